// The frames of a log file. Grammar: docs/formats.md, "JavaScript edge".
import { createHash } from "node:crypto";

const MAGIC = Buffer.from("DVTL");
const CHECKED_FROM = 12;
const HEADER_BYTES = 22;

function checksumOf(frame: Buffer): Buffer {
  const hash = createHash("sha256").update(frame.subarray(CHECKED_FROM));
  return hash.digest().subarray(0, CHECKED_FROM - MAGIC.length);
}

/** `syncedBytes`: how much of the file is known to be on stable storage. */
export function frameOf(record: Uint8Array, syncedBytes: number): Buffer {
  const frame = Buffer.allocUnsafe(HEADER_BYTES + record.length);
  frame.writeUInt32LE(record.length, CHECKED_FROM);
  frame.writeUIntLE(syncedBytes, CHECKED_FROM + 4, 6);
  frame.set(record, HEADER_BYTES);
  frame.set(checksumOf(frame), MAGIC.length);
  frame.set(MAGIC);
  return frame;
}

function frameAt(file: Buffer, at: number): Buffer | undefined {
  if (at + HEADER_BYTES > file.length) return undefined;
  const end = at + HEADER_BYTES + file.readUInt32LE(at + CHECKED_FROM);
  const frame = file.subarray(at, end);
  const isValid =
    end <= file.length &&
    MAGIC.equals(frame.subarray(0, MAGIC.length)) &&
    checksumOf(frame).equals(frame.subarray(MAGIC.length, CHECKED_FROM));
  return isValid ? frame : undefined;
}

/** Passes on the records up to the first invalid frame; returns its offset. */
export function readFrames(
  file: Buffer,
  take: (record: Buffer) => void,
): number {
  let at = 0;
  for (let frame; (frame = frameAt(file, at)); at += frame.length) {
    take(frame.subarray(HEADER_BYTES));
  }
  return at;
}

/**
 * The contents of a file that is fsynced before it replaces `file`. `filter`
 * gets the records from the last to the first.
 */
export function filterFrames(
  file: Buffer,
  filter: (record: Uint8Array) => Uint8Array,
): Buffer {
  const records: Uint8Array[] = [];
  if (readFrames(file, (it) => records.push(it)) < file.length)
    throw new Error("a log file is corrupt");
  const kept = records
    .reverse()
    .map(filter)
    .filter((it) => it.length > 0);
  const frames: Buffer[] = [];
  let size = 0;
  // The last frame lets the next start tell damage from a torn write.
  for (const record of [...kept.reverse(), new Uint8Array()]) {
    const frame = frameOf(record, size);
    frames.push(frame);
    size += frame.length;
  }
  return Buffer.concat(frames);
}

/** Whether a later frame says that the byte at `offset` had been fsynced. */
export function wasSynced(file: Buffer, offset: number): boolean {
  for (let at = offset; (at = file.indexOf(MAGIC, at + 1)) >= 0;) {
    const synced = frameAt(file, at)?.readUIntLE(CHECKED_FROM + 4, 6) ?? 0;
    if (synced > offset) return true;
  }
  return false;
}
