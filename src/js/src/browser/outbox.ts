// The writes that had no reply when their page was unloaded or frozen. Such a
// page runs no further task, so it can wait neither for a leader nor for an
// earlier commit. It leaves them in localStorage, and the pages that are open or
// open later pass them to the leader.
//
// IndexedDB cannot do this: when the page goes, Chromium aborts the transactions
// that wait for another, even after commit().
// Layout: docs/formats.md, "JavaScript edge".
import type { WriteId } from "../host.js";
import { withStorage } from "./local_storage.js";

export interface OutboxEntry extends WriteId {
  /** IdbLog.id of the log that the write was meant for. */
  readonly store: string | undefined;
  /** The device's time when the page stored it. */
  readonly atMs: number;
  /** The request to the module. Undefined if there was no room for it. */
  readonly bytes: Uint8Array | undefined;
}

type Stored = Omit<OutboxEntry, "bytes"> & { format: number; base64?: string };

// It covers the encoding of the requests "write", "insert" and "save".
const FORMAT = 1;

// Each is an argument of one call.
const CHARACTERS_PER_CALL = 8192;

function toBase64(bytes: Uint8Array): string {
  let text = "";
  for (let at = 0; at < bytes.length; at += CHARACTERS_PER_CALL)
    text += String.fromCharCode(
      ...bytes.subarray(at, at + CHARACTERS_PER_CALL),
    );
  return btoa(text);
}

/** Undefined if another script, or a later release, has written it. */
function parse(text: string): OutboxEntry | undefined {
  try {
    const { format, base64, ...rest } = JSON.parse(text) as Stored;
    if (format !== FORMAT) return undefined;
    if (base64 === undefined) return { ...rest, bytes: undefined };
    const bytes = Uint8Array.from(atob(base64), (it) => it.charCodeAt(0));
    return { ...rest, bytes };
  } catch {
    return undefined;
  }
}

export class Outbox {
  readonly #prefix: string;
  /** The keys that `takeNew` has returned. */
  readonly #taken = new Set<string>();

  constructor(edge: string) {
    this.#prefix = `${edge}/outbox/`;
  }

  /** Without room it returns false, and tries to leave a note of the write. */
  add({ bytes, ...rest }: OutboxEntry & { bytes: Uint8Array }): boolean {
    const put = (stored: Omit<Stored, "format">): boolean =>
      withStorage((storage) => {
        storage.setItem(
          this.#keyOf(rest),
          JSON.stringify({ format: FORMAT, ...stored }),
        );
        return true;
      }) ?? false;
    if (put({ ...rest, base64: toBase64(bytes) })) return true;
    put(rest);
    return false;
  }

  isAdded({ key, newValue }: StorageEvent): boolean {
    return newValue !== null && key?.startsWith(this.#prefix) === true;
  }

  /** Returns each entry once, until `forgetTaken` is called. */
  takeNew(): OutboxEntry[] {
    const keys = this.#keys().filter((key) => !this.#taken.has(key));
    for (const key of keys) this.#taken.add(key);
    return keys.flatMap((key) => this.#read(key) ?? []);
  }

  forgetTaken(): void {
    this.#taken.clear();
  }

  remove(writes: readonly WriteId[]): void {
    for (const write of writes) this.#remove(this.#keyOf(write));
  }

  /** With `store`, it keeps the entries for the log that has replaced that one. */
  clear(store?: string): void {
    for (const key of this.#keys()) {
      const its = this.#read(key)?.store;
      if (its === undefined || its === (store ?? its)) this.#remove(key);
    }
  }

  #keyOf({ tab, id }: WriteId): string {
    return `${this.#prefix}${tab}/${id}`;
  }

  #keys(): string[] {
    const all = withStorage((storage) => Object.keys(storage)) ?? [];
    return all.filter((key) => key.startsWith(this.#prefix));
  }

  #read(key: string): OutboxEntry | undefined {
    const text = withStorage((storage) => storage.getItem(key));
    return typeof text === "string" ? parse(text) : undefined;
  }

  #remove(key: string): void {
    this.#taken.delete(key);
    withStorage((storage) => {
      storage.removeItem(key);
    });
  }
}
