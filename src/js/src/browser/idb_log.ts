// The log of an edge in IndexedDB: one numbered record for each group commit.
//
// The numbers fence a leader that was replaced while it was frozen. A new leader
// begins with an empty record, and add() fails if the number is taken. Compaction
// and a wipe keep that record while the tab that it fences is still connected.
//
// Every transaction commits at once, so a frozen tab blocks no other. A tab that
// freezes before its empty record may thus add it under a number that compaction
// has freed meanwhile. It deletes that record again, and readers tolerate it.
import { Unavailable } from "../errors.js";
import type { Log, LogStep, WriteId } from "../host.js";
import { LogSpace, type Room } from "../log_space.js";
import {
  damageError,
  deleteDatabase,
  isNamed,
  LOG,
  META,
  openDatabase,
  openingError,
  storageError,
  transact,
} from "./idb.js";
import { IdbSpace } from "./idb_space.js";
import { randomId, type Presence } from "./presence.js";
import {
  decodeReceipts,
  encodeReceipts,
  Receipts,
  type Receipt,
} from "./receipts.js";

interface Contents {
  /** The module's records. */
  parts: Uint8Array[];
  receipts?: Uint8Array;
}

interface StoredRecord extends Contents {
  sequence: number;
  tab: string;
  /** The tab that wrote the record before, if it was another. */
  fences?: string;
}

export interface LogEvents {
  /** Another tab has written, or the database was closed. Open it again. */
  lost(): void;
  beforeWipe(): Promise<void>;
}

const RECORDS_PER_READ = 512;

function isRecord(value: unknown): value is StoredRecord {
  const { tab, parts } = (value ?? {}) as Partial<StoredRecord>;
  return (
    typeof tab === "string" &&
    Array.isArray(parts) &&
    parts.every((it) => ArrayBuffer.isView(it))
  );
}

export class IdbLog implements Log {
  readonly #db: IDBDatabase;
  readonly #space: LogSpace;
  readonly #presence: Presence;
  readonly #events: LogEvents;
  readonly #disconnect: () => void;
  #receipts = new Receipts();
  readonly #fences = new Map<string, number>(); // by the tab that is fenced
  #next = 0;
  #lastTab = "";
  #hasData = false; // in the records before #next
  #isLeading = false; // the next leader will fence it
  #snapshotBegin = 0;

  /** `id` changes when the database is cleared or wiped. */
  private constructor(
    readonly id: string,
    db: IDBDatabase,
    presence: Presence,
    events: LogEvents,
    release: () => void,
  ) {
    this.#disconnect = () => {
      db.close();
      release();
    };
    this.#db = db;
    this.#space = new LogSpace(new IdbSpace(db, () => this.#fencedEnd()));
    this.#presence = presence;
    this.#events = events;
    db.onclose = db.onversionchange = () => {
      this.#disconnect();
      events.lost();
    };
  }

  static async open(
    name: string,
    presence: Presence,
    events: LogEvents,
  ): Promise<IdbLog> {
    const release = await presence.connect();
    let db: IDBDatabase | undefined;
    try {
      db = await openDatabase(name);
      const id: unknown = await transact(db, META, "read", (it) =>
        it.get("id"),
      );
      return new IdbLog(String(id), db, presence, events, release);
    } catch (error) {
      db?.close();
      release();
      throw openingError(error);
    }
  }

  async load(take: (record: Uint8Array) => void): Promise<void> {
    this.#receipts = new Receipts();
    this.#fences.clear();
    this.#next = 0;
    this.#lastTab = "";
    this.#hasData = false;
    this.#isLeading = false;
    try {
      do {
        await this.#readToEnd(take);
      } while (!(await this.#tryToLead()));
      await this.#space.onLoaded();
    } catch (error) {
      throw this.#errorOf(error);
    }
  }

  async write(steps: readonly LogStep[]): Promise<void> {
    const parts: Uint8Array[] = [];
    const receipts: Receipt[] = [];
    let syncs = false;
    let dropBefore: number | undefined;
    for (const step of steps) {
      if (step.kind === "record") {
        // A view would be stored with its whole buffer.
        if (step.bytes.length > 0) parts.push(step.bytes.slice());
        syncs ||= step.sync;
        this.#space.onRecord(step.bytes);
      } else if (step.kind === "receipt") {
        receipts.push(step);
      } else if (step.kind === "snapshot begins") {
        this.#snapshotBegin = this.#next;
      } else {
        dropBefore = this.#snapshotBegin;
      }
    }
    const kept = dropBefore === undefined ? [] : await this.#neededReceipts();
    try {
      await this.#lead();
      await this.#append(
        { parts, receipts: encodeReceipts([...kept, ...receipts]) },
        syncs,
      );
    } catch (error) {
      // After any other error, it is not certain that nothing was stored.
      const isCertain =
        this.#isLost(error) || isNamed(error, "QuotaExceededError");
      throw isCertain ? this.#errorOf(error) : error;
    }
    for (const receipt of receipts) this.#receipts.add(receipt);
    if (dropBefore !== undefined) await this.#compact(dropBefore);
  }

  replyTo(write: WriteId): Uint8Array | undefined {
    return this.#receipts.replyTo(write);
  }

  isSettled(write: WriteId): boolean {
    return this.#receipts.isSettled(write);
  }

  async makeRoom(known: Room): Promise<Room> {
    try {
      return await this.#space.makeRoom(known);
    } catch (error) {
      throw this.#errorOf(error);
    }
  }

  async close(wipe: boolean): Promise<void> {
    let deletes: boolean;
    try {
      if (!wipe) return;
      await this.#events.beforeWipe();
      const others = await this.#presence.connectedTabs();
      others.delete(this.#presence.tab);
      await this.#dropBefore(Infinity, others, "strict");
      // A frozen tab would block the deletion, and with it the next opening.
      deletes = others.size === 0;
      if (!deletes)
        await transact(this.#db, META, "strict", (it) =>
          it.put(randomId(), "id"),
        );
    } finally {
      this.#disconnect();
    }
    if (deletes) await deleteDatabase(this.#db.name);
  }

  #isLost(error: unknown): boolean {
    return (
      isNamed(error, "ConstraintError") || isNamed(error, "InvalidStateError")
    );
  }

  #errorOf(error: unknown): unknown {
    if (this.#isLost(error)) this.#events.lost();
    return storageError(error);
  }

  async #readToEnd(take: (record: Uint8Array) => void): Promise<void> {
    for (let isAtEnd = false; !isAtEnd;) {
      // From the last record that it has read, to tell compaction from damage.
      const rest = IDBKeyRange.lowerBound(this.#next - 1);
      const page: unknown[] = await transact(this.#db, LOG, "read", (it) =>
        it.getAll(rest, RECORDS_PER_READ),
      );
      if (!page.every(isRecord))
        throw damageError(`a record of ${this.#description} is malformed`);
      const fresh = page.filter((it) => it.sequence >= this.#next);
      const isLastKept =
        page[0]?.sequence === this.#next - 1 && page[0].tab === this.#lastTab;
      const isAtGap = fresh[0] !== undefined && this.#isAfterGap(fresh[0]);
      if (!isLastKept && (this.#hasData || isAtGap)) {
        this.#events.lost();
        throw new Unavailable("another tab has compacted the edge's log");
      }
      for (const record of fresh) this.#replay(record, take);
      isAtEnd = page.length < RECORDS_PER_READ;
    }
  }

  get #description(): string {
    return `the IndexedDB database ${this.#db.name}`;
  }

  /** Gaps are expected only behind the empty records of other tabs, at the start. */
  #isAfterGap({ sequence, tab }: StoredRecord): boolean {
    const mustFollow = this.#hasData || (tab !== "" && tab === this.#lastTab);
    return mustFollow && sequence !== this.#next;
  }

  #replay(record: StoredRecord, take: (record: Uint8Array) => void): void {
    if (this.#isAfterGap(record))
      throw damageError(
        `record ${this.#next} of ${this.#description} is missing`,
      );
    // The module counts empty records too, so that they lead to a compaction.
    if (record.parts.length === 0) take(new Uint8Array());
    for (const part of record.parts) take(part);
    for (const receipt of decodeReceipts(record.receipts ?? new Uint8Array())) {
      this.#receipts.add(receipt);
    }
    this.#advancePast(record);
  }

  #advancePast({ sequence, tab, fences, parts }: StoredRecord): void {
    if (fences !== undefined) this.#fences.set(fences, sequence);
    this.#next = sequence + 1;
    this.#lastTab = tab;
    this.#hasData ||= parts.length > 0;
  }

  /** Returns false if there are more records to read. */
  async #tryToLead(): Promise<boolean> {
    try {
      await this.#lead();
    } catch (error) {
      if (isNamed(error, "ConstraintError")) return false;
      // A full edge must still open. It tries again before it writes.
      if (!isNamed(error, "QuotaExceededError")) throw error;
    }
    return true;
  }

  /** Adds the empty record. Fails with a ConstraintError unless that is the last. */
  async #lead(): Promise<void> {
    if (this.#isLeading) return;
    const record = this.#recordOf({ parts: [] });
    await transact(this.#db, LOG, "relaxed", (it) => it.add(record));
    const later: unknown = await transact(this.#db, LOG, "read", (it) =>
      it.get(IDBKeyRange.lowerBound(record.sequence, true)),
    );
    if (later === undefined) {
      this.#isLeading = true;
      this.#advancePast(record);
      return;
    }
    const isFenced =
      isRecord(later) &&
      later.sequence === record.sequence + 1 &&
      later.fences === record.tab;
    // Version 0.3.0 would take the gap behind it for damage.
    if (!isFenced)
      await transact(this.#db, LOG, "relaxed", (it) =>
        it.delete(record.sequence),
      );
    throw new DOMException("another tab has written", "ConstraintError");
  }

  /** The number that another leader would take. */
  async #fencedEnd(): Promise<number> {
    await this.#lead();
    return this.#next;
  }

  #recordOf(contents: Contents): StoredRecord {
    const { tab } = this.#presence;
    const record: StoredRecord = { sequence: this.#next, tab, ...contents };
    if (this.#lastTab !== "" && this.#lastTab !== tab)
      record.fences = this.#lastTab;
    return record;
  }

  async #append(contents: Contents, syncs: boolean): Promise<void> {
    const record = this.#recordOf(contents);
    const durability = syncs ? "strict" : "relaxed";
    await transact(this.#db, LOG, durability, (it) => it.add(record));
    this.#advancePast(record);
  }

  async #neededReceipts(): Promise<Receipt[]> {
    this.#receipts.dropOld(await this.#presence.openTabs());
    return this.#receipts.all();
  }

  /** Except for the fences of the `connected` tabs. */
  async #dropBefore(
    before: number,
    connected: ReadonlySet<string>,
    durability: IDBTransactionDurability,
  ): Promise<void> {
    await transact(this.#db, LOG, durability, (log) => {
      const dropped = log.delete(IDBKeyRange.upperBound(before, true));
      for (const [fences, sequence] of this.#fences) {
        if (!connected.has(fences)) this.#fences.delete(fences);
        else if (sequence < before)
          log.put({ sequence, tab: "", fences, parts: [] });
      }
      return dropped;
    });
  }

  async #compact(before: number): Promise<void> {
    try {
      const connected = await this.#presence.connectedTabs();
      await this.#dropBefore(before, connected, "relaxed");
    } catch (error) {
      // The write has succeeded, and the next snapshot drops these records too.
      if (this.#isLost(error)) this.#events.lost();
      else if (!isNamed(error, "QuotaExceededError")) throw error;
    }
  }
}
