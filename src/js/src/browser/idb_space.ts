// Gets space back for a log in IndexedDB; see ../log_space.ts.
import {
  RecordFilter,
  RESERVE_BYTES,
  SAVED_BYTES_MIN,
  type SpaceStore,
} from "../log_space.js";
import {
  deleteDatabase,
  isNamed,
  LOG,
  META,
  openDatabase,
  transact,
} from "./idb.js";

interface StoredParts {
  sequence: number;
  tab: string;
  parts: Uint8Array[];
}

const RESERVE = "reserve";
const PROBE = "room";
const RECORDS_PER_READ = 64;
// One compaction reclaims only a part of the garbage.
const COMPACTING_CHECKS = [0, 1, 2, 4, 8, 16];

async function fitsQuota(write: Promise<unknown>): Promise<boolean> {
  try {
    await write;
    return true;
  } catch (error) {
    if (isNamed(error, "QuotaExceededError")) return false;
    throw error;
  }
}

function fill(db: IDBDatabase, key: string, size: number): Promise<boolean> {
  // A browser may compress it.
  const bytes = new Uint8Array(size).map(() => Math.random() * 256);
  return fitsQuota(transact(db, META, "relaxed", (it) => it.put(bytes, key)));
}

async function has(db: IDBDatabase, key: string): Promise<boolean> {
  return (await transact(db, META, "read", (it) => it.count(key))) > 0;
}

async function release(db: IDBDatabase, key: string): Promise<void> {
  if (await has(db, key))
    await transact(db, META, "relaxed", (it) => it.delete(key));
}

/**
 * Chromium counts overwritten records until it compacts its files, which it does
 * after a database was deleted.
 */
async function urgeCompaction(db: IDBDatabase): Promise<void> {
  const name = `${db.name}/scratch`;
  // Without room for it, the space returns when the browser compacts by itself.
  const scratch = await openDatabase(name).catch(() => undefined);
  scratch?.close();
  await deleteDatabase(name);
}

/**
 * Fails with a ConstraintError if another leader has taken the number `end`. That
 * one may have dropped the record, which must stay dropped.
 */
async function replace(
  db: IDBDatabase,
  record: StoredParts,
  end: number,
): Promise<void> {
  await transact(db, LOG, "relaxed", (log) => {
    const probe = log.add({ sequence: end });
    log.delete(end);
    log.put(record);
    return probe;
  });
}

function sizeOf(parts: readonly Uint8Array[]): number {
  return parts.reduce((sum, part) => sum + part.length, 0);
}

async function shrink(db: IDBDatabase, end: number): Promise<void> {
  const filter = new RecordFilter();
  for (let before = end; before > 0; before -= RECORDS_PER_READ) {
    const range = IDBKeyRange.bound(before - RECORDS_PER_READ, before - 1);
    const page = await transact(
      db,
      LOG,
      "read",
      (it) => it.getAll(range) as IDBRequest<StoredParts[]>,
    );
    if (page.length === 0) return;
    for (const record of page.reverse()) {
      const parts = record.parts
        .toReversed()
        .map((it) => filter.withoutSuperseded(it))
        .filter((it) => it.length > 0)
        .reverse();
      if (sizeOf(parts) + SAVED_BYTES_MIN <= sizeOf(record.parts))
        await fitsQuota(replace(db, { ...record, parts }, end));
    }
  }
}

export class IdbSpace implements SpaceStore {
  readonly #db: IDBDatabase;
  readonly #end: () => Promise<number>;
  #checksSinceShrink = 0;

  /** `end` returns the sequence number under which the next leader would write. */
  constructor(db: IDBDatabase, end: () => Promise<number>) {
    this.#db = db;
    this.#end = end;
  }

  async keepReserve(): Promise<void> {
    if (!(await has(this.#db, RESERVE)))
      await fill(this.#db, RESERVE, RESERVE_BYTES);
  }

  releaseReserve(): Promise<void> {
    return release(this.#db, RESERVE);
  }

  async shrink(): Promise<void> {
    await fitsQuota(this.#end().then((end) => shrink(this.#db, end)));
    this.#checksSinceShrink = 0;
  }

  async fits(bytes: number): Promise<boolean> {
    const fits = await fill(this.#db, PROBE, bytes);
    await release(this.#db, PROBE);
    return fits;
  }

  async reclaim(): Promise<void> {
    if (COMPACTING_CHECKS.includes(this.#checksSinceShrink++))
      await urgeCompaction(this.#db);
  }
}
