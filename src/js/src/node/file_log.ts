// The log of an edge as numbered files in its directory. Each snapshot begins a
// new file, and its end deletes the earlier ones. The files are so small that
// the reserve can hold a copy of one (../log_space.ts).
import { randomBytes } from "node:crypto";
import { existsSync, writeSync } from "node:fs";
import {
  mkdir,
  open,
  readdir,
  readFile,
  rename,
  rm,
  writeFile,
  type FileHandle,
} from "node:fs/promises";
import { dirname, join, resolve } from "node:path";

import {
  DataLoss,
  DovetailError,
  FailedPrecondition,
  messageOf,
  ResourceExhausted,
  Unavailable,
} from "../errors.js";
import type { Log, LogStep } from "../host.js";
import {
  LogSpace,
  RecordFilter,
  RESERVE_BYTES,
  SAVED_BYTES_MIN,
  type Room,
} from "../log_space.js";
import { lockDirectory, LOCK_PREFIX } from "./directory_lock.js";
import { filterFrames, frameOf, readFrames, wasSynced } from "./log_frames.js";

// It names the first file that is needed, so that a missing one is noticed.
const MARK = "EDGE";
const MARK_TEXT = /^dovetail edge, JavaScript layout 1, from (\d+)\n$/;
const LOG_FILE = /^(\d+)\.log$/;
// RocksDB's have six digits.
const OWN_LOG_FILE = /^\d{8,}\.log$/;
const RESERVE = `${MARK}.reserve`;
const SCRATCH = `${MARK}.room`;

/** For a failure that has changed nothing. */
function errorOf(cause: unknown, directory: string): DovetailError {
  if (cause instanceof DovetailError) return cause;
  const { code } = cause as NodeJS.ErrnoException;
  const isFull = code === "ENOSPC" || code === "EDQUOT";
  const message = `cannot use the edge in ${directory}: ${messageOf(cause)}`;
  return new (isFull ? ResourceExhausted : Unavailable)(message, { cause });
}

/** Whether a directory with this file can still become a new edge. */
function mayPrecedeEdge(name: string): boolean {
  return (
    name.startsWith(LOCK_PREFIX) ||
    name.startsWith(MARK) ||
    name === "lost+found"
  );
}

/** Whether a directory with these files holds only an edge of this package. */
function isOnlyEdge(names: readonly string[]): boolean {
  return names.every((it) => mayPrecedeEdge(it) || OWN_LOG_FILE.test(it));
}

async function syncPath(path: string, flags: "r" | "r+"): Promise<void> {
  const handle = await open(path, flags);
  try {
    await handle.sync();
  } finally {
    await handle.close();
  }
}

/** Windows flushes only what is open for writing. */
function syncFile(path: string): Promise<void> {
  return syncPath(path, "r+");
}

/** On Windows, Node.js cannot flush a directory; NTFS journals its changes. */
async function syncDirectory(path: string): Promise<void> {
  if (process.platform !== "win32") await syncPath(path, "r");
}

export class FileLog implements Log {
  readonly #directory: string;
  readonly #unlock: () => Promise<void>;
  #file: FileHandle | undefined; // the last
  #number = 0;
  #snapshotNumber = 0; // of the file in which the last snapshot began
  #size = 0;
  #syncedSize = 0;
  #hasAppended = false;
  readonly #space = new LogSpace({
    keepReserve: () => this.#keepReserve(),
    releaseReserve: () => this.#dropSpareFiles(),
    shrink: async () => {
      for (let goesOn = true; goesOn;) goesOn = await this.#shrink();
    },
    fits: async (bytes) => {
      const fits = await this.#writeIfRoom(SCRATCH, randomBytes(bytes));
      await this.#dropSpareFiles();
      return fits;
    },
  });

  private constructor(directory: string, unlock: () => Promise<void>) {
    this.#directory = directory;
    this.#unlock = unlock;
  }

  static async open(path: string): Promise<FileLog> {
    const directory = resolve(path);
    try {
      await mkdir(directory, { recursive: true, mode: 0o700 });
      return new FileLog(directory, await lockDirectory(directory));
    } catch (error) {
      throw errorOf(error, directory);
    }
  }

  static async delete(path: string): Promise<void> {
    const directory = resolve(path);
    try {
      const log = new FileLog(directory, await lockDirectory(directory));
      await log.#deleteUnread().finally(() => log.close(false));
    } catch (error) {
      const { code, path: missing } = error as NodeJS.ErrnoException;
      if (code !== "ENOENT" || missing !== directory)
        throw errorOf(error, directory);
    }
  }

  async load(take: (record: Uint8Array) => void): Promise<void> {
    try {
      await this.#closeFile();
      const numbers = await this.#neededFiles();
      for (const number of numbers) {
        this.#number = number;
        const path = this.#pathOf(number);
        const bytes = await readFile(path);
        this.#size = readFrames(bytes, take);
        // Otherwise it is the remainder of a write that was interrupted.
        const wasWhole =
          number !== numbers.at(-1) || wasSynced(bytes, this.#size);
        if (this.#size < bytes.length && wasWhole) {
          throw this.#damage(
            `${path} is corrupt at byte ${String(this.#size)}`,
          );
        }
      }
      this.#file = await open(this.#pathOf(this.#number), "r+");
      await this.#file.truncate(this.#size);
      await this.#sync();
      await this.#space.onLoaded();
    } catch (error) {
      throw errorOf(error, this.#directory);
    }
  }

  async write(steps: readonly LogStep[]): Promise<void> {
    const before = { number: this.#number, size: this.#size };
    let syncs = false;
    try {
      for (const step of steps) {
        if (step.kind === "record") {
          if (this.#size >= RESERVE_BYTES) await this.#beginFile();
          if (step.bytes.length > 0) this.#append(step.bytes);
          syncs ||= step.sync;
          this.#space.onRecord(step.bytes);
        } else if (step.kind === "snapshot begins") {
          await this.#beginFile();
          this.#snapshotNumber = this.#number;
        }
      }
    } catch (error) {
      // Until these succeed, some of the records may be stored.
      await this.#takeBack(before.number, before.size);
      throw errorOf(error, this.#directory);
    }
    if (syncs) await this.#sync();
    // A snapshot that has begun after that end needs the files before it.
    const last = steps.findLast((step) => step.kind !== "record");
    if (last?.kind === "snapshot ends") await this.#dropEarlierFiles();
  }

  async makeRoom(known: Room): Promise<Room> {
    try {
      return await this.#space.makeRoom(known);
    } catch (error) {
      throw errorOf(error, this.#directory);
    }
  }

  async close(wipe: boolean): Promise<void> {
    try {
      if (wipe) {
        await this.#wipe();
      } else if (this.#file !== undefined && this.#hasAppended) {
        this.#confirmSynced();
      }
    } finally {
      await this.#closeFile();
      await this.#unlock();
    }
  }

  #pathOf(number: number): string {
    return join(this.#directory, `${String(number).padStart(8, "0")}.log`);
  }

  #damage(what: string): DataLoss {
    return new DataLoss(
      `${what}, and any pending writes after that are lost; restore the ` +
        "directory, or call deleteEdge() to start over",
    );
  }

  async #numbers(): Promise<number[]> {
    const names = await readdir(this.#directory);
    const numbers = names.map((name) => Number(LOG_FILE.exec(name)?.[1]));
    return numbers.filter(Number.isInteger).sort((a, b) => a - b);
  }

  async #neededFiles(): Promise<number[]> {
    const names = await readdir(this.#directory);
    if (!names.includes(MARK)) await this.#create(names);
    const mark = join(this.#directory, MARK);
    const first = Number(MARK_TEXT.exec(await readFile(mark, "utf8"))?.[1]);
    if (Number.isNaN(first)) {
      throw new FailedPrecondition(
        `${mark} specifies a layout that this package does not support; it ` +
          "may be that of a native edge, or of a newer version",
      );
    }
    if (first === 0) return this.#finishCreating();
    const numbers = (await this.#numbers()).filter((it) => it >= first);
    const present = numbers.filter((it, index) => it === first + index).length;
    if (present > 0 && present === numbers.length) return numbers;
    throw this.#damage(`${this.#pathOf(first + present)} is missing`);
  }

  async #create(names: string[]): Promise<void> {
    if (!names.every(mayPrecedeEdge)) {
      if (isOnlyEdge(names))
        throw this.#damage(`${join(this.#directory, MARK)} is missing`);
      throw new FailedPrecondition(
        `${this.#directory} is not an edge directory and is not empty; use a ` +
          "new directory",
      );
    }
    await this.#writeMark(0);
    await syncDirectory(dirname(this.#directory));
  }

  /** The mark has 0 while an edge is created or wiped. */
  async #finishCreating(): Promise<number[]> {
    for (const number of await this.#numbers()) await rm(this.#pathOf(number));
    await writeFile(this.#pathOf(1), "");
    await syncDirectory(this.#directory);
    await this.#writeMark(1);
    return [1];
  }

  async #writeMark(first: number): Promise<void> {
    const path = join(this.#directory, MARK);
    const text = `dovetail edge, JavaScript layout 1, from ${String(first)}\n`;
    await writeFile(`${path}.new`, text);
    await syncFile(`${path}.new`);
    await rename(`${path}.new`, path);
    await syncDirectory(this.#directory);
  }

  /** It blocks, but only for a copy into the page cache. */
  #append(record: Uint8Array): void {
    const frame = frameOf(record, this.#syncedSize);
    const fd = this.#file?.fd ?? -1;
    for (let done = 0; done < frame.length;) {
      done += writeSync(
        fd,
        frame,
        done,
        frame.length - done,
        this.#size + done,
      );
    }
    this.#size += frame.length;
    this.#hasAppended = true;
  }

  async #sync(): Promise<void> {
    await this.#file?.datasync();
    this.#syncedSize = this.#size;
  }

  /** Lets the next start tell damage to the last records from a torn write. */
  #confirmSynced(): void {
    try {
      this.#append(new Uint8Array());
    } catch (error) {
      if (!(errorOf(error, "") instanceof ResourceExhausted)) throw error;
    }
  }

  async #beginFile(): Promise<void> {
    await this.#sync();
    await this.#closeFile();
    this.#file = await open(this.#pathOf(++this.#number), "wx");
    this.#size = this.#syncedSize = 0;
    await syncDirectory(this.#directory);
  }

  async #takeBack(number: number, size: number): Promise<void> {
    await this.#closeFile();
    for (; this.#number > number; --this.#number) {
      await rm(this.#pathOf(this.#number), { force: true });
    }
    this.#file = await open(this.#pathOf(number), "r+");
    await this.#file.truncate((this.#size = size));
    await this.#sync();
    await syncDirectory(this.#directory);
  }

  async #writeIfRoom(name: string, bytes: Uint8Array): Promise<boolean> {
    const path = join(this.#directory, name);
    try {
      await writeFile(path, bytes);
      await syncFile(path);
      return true;
    } catch (error) {
      await rm(path, { force: true });
      if (errorOf(error, "") instanceof ResourceExhausted) return false;
      throw error;
    }
  }

  async #keepReserve(): Promise<void> {
    if (!existsSync(join(this.#directory, RESERVE)))
      await this.#writeIfRoom(RESERVE, randomBytes(RESERVE_BYTES));
  }

  async #dropSpareFiles(): Promise<void> {
    for (const name of [RESERVE, SCRATCH])
      await rm(join(this.#directory, name), { force: true });
  }

  /** Returns whether it has freed space, in which more files may fit. */
  async #shrink(): Promise<boolean> {
    // A power failure must not take the entries that supersede the others.
    await this.#sync();
    const filter = new RecordFilter();
    let hasShrunk = false;
    for (const number of (await this.#neededFiles()).reverse()) {
      const old = await readFile(this.#pathOf(number));
      const kept = filterFrames(old, (it) => filter.withoutSuperseded(it));
      if (
        kept.length + SAVED_BYTES_MIN > old.length ||
        !(await this.#writeIfRoom(SCRATCH, kept))
      )
        continue;
      await this.#closeFile();
      await rename(join(this.#directory, SCRATCH), this.#pathOf(number));
      if (number === this.#number) this.#size = this.#syncedSize = kept.length;
      await syncDirectory(this.#directory);
      this.#file = await open(this.#pathOf(this.#number), "r+");
      hasShrunk = true;
    }
    return hasShrunk;
  }

  async #dropEarlierFiles(): Promise<void> {
    await this.#writeMark(this.#snapshotNumber);
    for (const number of await this.#numbers()) {
      if (number < this.#snapshotNumber) await rm(this.#pathOf(number));
    }
  }

  async #wipe(): Promise<void> {
    await this.#closeFile();
    await this.#dropSpareFiles();
    await this.#writeMark(0);
    for (const number of await this.#numbers()) await rm(this.#pathOf(number));
    await syncDirectory(this.#directory);
    await rm(join(this.#directory, MARK));
  }

  /** Unlike a wipe it writes nothing, so it works on a full disk. */
  async #deleteUnread(): Promise<void> {
    const names = await readdir(this.#directory);
    const mark = join(this.#directory, MARK);
    const isEdge =
      isOnlyEdge(names) ||
      (names.includes(MARK) && MARK_TEXT.test(await readFile(mark, "utf8")));
    if (!isEdge) {
      throw new FailedPrecondition(
        `${this.#directory} has files that are not those of a JavaScript ` +
          "edge; nothing was deleted",
      );
    }
    await this.#dropSpareFiles();
    // The oldest first, so that a partial deletion cannot open as an edge.
    for (const number of await this.#numbers()) await rm(this.#pathOf(number));
    await syncDirectory(this.#directory);
    await rm(mark, { force: true });
    await syncDirectory(this.#directory);
  }

  async #closeFile(): Promise<void> {
    const file = this.#file;
    this.#file = undefined;
    await file?.close();
  }
}
