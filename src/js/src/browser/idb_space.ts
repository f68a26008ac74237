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
  resultOf,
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
// A file of 2 MiB is compacted after 128 of them.
const MISSES = 512;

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

/** Makes Chromium flush its recent writes, and delete its obsolete files. */
async function deleteScratchDatabase(db: IDBDatabase): Promise<void> {
  const name = `${db.name}/scratch`;
  // It stays empty, so that it can be created even if garbage exceeds the quota.
  // If that fails, the space returns when the browser compacts by itself.
  const scratch = await resultOf(indexedDB.open(name)).catch(() => undefined);
  scratch?.close();
  await deleteDatabase(name);
}

/** LevelDB compacts a file into the next level once enough lookups have missed in it. */
async function missInLog(db: IDBDatabase): Promise<void> {
  // The oldest records may be fences, with gaps after them.
  const newest = await transact(db, LOG, "read", (it) =>
    it.openKeyCursor(null, "prev"),
  );
  const last = newest?.key;
  if (typeof last !== "number") return;
  const records = await transact(db, LOG, "read", (it) => it.count());
  await transact(db, LOG, "read", (log) => {
    // Sequence numbers are integers, so no such key exists.
    const miss = (i: number) =>
      log.get(last - Math.floor((i * records) / MISSES) - 0.5);
    for (let i = 1; i < MISSES; ++i) miss(i);
    return miss(0);
  });
}

/** Chromium counts overwritten records until its LevelDB has compacted them. */
async function urgeCompaction(db: IDBDatabase): Promise<void> {
  await deleteScratchDatabase(db);
  await missInLog(db);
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
