// How a log gets space back on a full disk, where there is no room for a
// snapshot: it keeps a reserve, and removes what later records have superseded.
import { Reader, Writer } from "./protocol.js";

/** What the module may store; see src/js/wasm/logged_storage.h. */
export const enum Room {
  Enough,
  ForRemovals,
  None,
}

/** Released when the disk is full, so that `unsubscribe()` can be stored. */
export const RESERVE_BYTES = 256 << 10;
const ENOUGH_BYTES = RESERVE_BYTES + (1 << 20);
const REMOVAL_BYTES = 16 << 10;
/** Rewriting is not worth less than this. */
export const SAVED_BYTES_MIN = 4096;

const RECORD_VERSION = 1;
const HAS_VALUE = 0x80;

interface Entry {
  family: number;
  key: Uint8Array;
  value: Uint8Array | undefined;
}

/** Grammar: docs/formats.md, "JavaScript edge". */
function entriesOf(record: Uint8Array): Entry[] {
  const entries: Entry[] = [];
  for (const input = new Reader(record.subarray(1)); !input.isAtEnd;) {
    const head = input.byte();
    const key = input.bytes();
    const value = head & HAS_VALUE ? input.bytes() : undefined;
    entries.push({ family: head & ~HAS_VALUE, key, value });
  }
  return entries;
}

function hasDeletes(record: Uint8Array): boolean {
  return entriesOf(record).some((it) => it.value === undefined);
}

/** Takes the stored records from the newest to the oldest. */
export class RecordFilter {
  readonly #laterKeys = new Set<string>();
  // It gives each byte a character of its own.
  readonly #decoder = new TextDecoder("latin1");

  /** Returns the record without the rows that a later entry sets or deletes. */
  withoutSuperseded(record: Uint8Array): Uint8Array {
    const kept = entriesOf(record)
      .reverse()
      .filter(({ family, key }) => {
        const name = `${String(family)} ${this.#decoder.decode(key)}`;
        return !this.#laterKeys.has(name) && this.#laterKeys.add(name);
      });
    if (kept.length === 0) return new Uint8Array();
    const out = new Writer().number(RECORD_VERSION);
    for (const { family, key, value } of kept) {
      out.raw(Uint8Array.of(family | (value ? HAS_VALUE : 0))).data(key);
      if (value) out.data(value);
    }
    return out.bytes.slice();
  }
}

/** The storage of a log. A method that finds no room does without. */
export interface SpaceStore {
  keepReserve(): Promise<void>;
  releaseReserve(): Promise<void>;
  /** Rewrites the stored records through a RecordFilter. */
  shrink(): Promise<void>;
  /** Tries to store that many bytes, and deletes them again. */
  fits(bytes: number): Promise<boolean>;
  /** For a store that does not return freed space at once. */
  reclaim?(): Promise<void>;
}

export class LogSpace {
  readonly #store: SpaceStore;
  #mayShrink = true;

  constructor(store: SpaceStore) {
    this.#store = store;
  }

  async onLoaded(): Promise<void> {
    this.#mayShrink = true;
    await this.#store.keepReserve();
  }

  onRecord(record: Uint8Array): void {
    this.#mayShrink ||= hasDeletes(record);
  }

  async makeRoom(known: Room): Promise<Room> {
    const store = this.#store;
    await store.releaseReserve();
    if (this.#mayShrink) await store.shrink();
    this.#mayShrink = false;
    await store.reclaim?.();
    if (await store.fits(ENOUGH_BYTES)) {
      await store.keepReserve();
      return Room.Enough;
    }
    // A probe can leave garbage in a browser, so room for removals is assumed
    // until a write fails.
    return known === Room.ForRemovals || (await store.fits(REMOVAL_BYTES))
      ? Room.ForRemovals
      : Room.None;
  }
}
