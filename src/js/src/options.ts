// Checks the arguments of the API, and encodes them as in dovetail.h.
import { InvalidArgument } from "./errors.js";
import { request, Writer } from "./protocol.js";
import { describe, type Data } from "./text.js";

export const TYPE_NAMES = [
  "register",
  "mv",
  "set",
  "rwset",
  "gset",
  "ewflag",
  "dwflag",
  "counter",
  "map",
  "string",
  "zset",
  "list",
  "score",
  "hll",
  "json",
] as const;
export type TypeName = (typeof TYPE_NAMES)[number];

export const enum Verb {
  Add = 1,
  Remove,
  Clear,
  Write,
  WriteBlind,
  Enable,
  Disable,
  Reset,
  RemoveField,
  Delete,
  ExpireIn,
  ExpireAt,
  Persist,
  PushBack,
  PushFront,
  Patch,
  Edit,
  RequireAbsent,
  RequireUnchanged,
  RequireAtLeast,
}

const LEVELS = [
  "quorum",
  "all",
  "local_one",
  "local_quorum",
  "each_quorum",
] as const;
export type Level = number | "one" | (typeof LEVELS)[number];

/** They override the bucket's properties. An edge uses only `durability`. */
export interface RequestOptions {
  r?: Level;
  w?: Level;
  quorums?: "sloppy" | "strict";
  durability?: "wal" | "fsync";
  timeoutMs?: number;
}
export const REQUEST_OPTIONS = ["r", "w", "quorums", "durability", "timeoutMs"];

export interface TtlOption {
  /** Sets the object's time to live, atomically with the write. */
  ttlMs?: number;
}

export interface TokenOption {
  /** From `observe()`: the write affects only what that has seen. */
  token?: Uint8Array;
}

/** A misspelled option must not be ignored. */
export function checkNames(options: unknown, names: readonly string[]): void {
  if (typeof options !== "object" || options === null) {
    throw new TypeError(`expected options, not ${describe(options)}`);
  }
  for (const name of Object.keys(options)) {
    if (names.includes(name)) continue;
    throw new TypeError(
      `unknown option "${name}"; this call takes ${names.join(", ")}`,
    );
  }
}

/** Counts from 1; 0 for undefined. */
export function choice(
  name: string,
  given: string | undefined,
  choices: readonly string[],
): number {
  if (given === undefined) return 0;
  if (choices.includes(given)) return choices.indexOf(given) + 1;
  throw new InvalidArgument(
    `${name} must be one of ${choices.join(", ")}, not "${given}"`,
  );
}

/** Rounds up; 0 for undefined. */
export function positive(name: string, given: number | undefined): number {
  if (given === undefined) return 0;
  if (typeof given !== "number") {
    throw new TypeError(`${name} must be a number, not ${describe(given)}`);
  }
  if (given > 0 && given <= Number.MAX_SAFE_INTEGER) return Math.ceil(given);
  throw new InvalidArgument(`${name} must be positive and finite`);
}

export function int64(name: string, given: number | bigint): bigint {
  if (Number.isSafeInteger(given)) return BigInt(given);
  if (typeof given === "bigint" && BigInt.asIntN(64, given) === given) {
    return given;
  }
  throw new InvalidArgument(
    `${name} must be a safe integer or a 64-bit bigint, not ${String(given)}`,
  );
}

function level(name: string, given: Level | undefined): bigint {
  if (given === "one") return 1n;
  if (typeof given !== "number") return BigInt(-choice(name, given, LEVELS));
  if (Number.isInteger(given) && given >= 1 && given < 2 ** 31) {
    return BigInt(given);
  }
  throw new InvalidArgument(`${name} must be an integer of at least 1`);
}

/** Begins a request whose first argument is a dovetail_options. */
export function requestWith(
  method: string,
  options: RequestOptions & TtlOption,
  wantsToken = false,
): Writer {
  return request(method)
    .signed(level("r", options.r))
    .signed(level("w", options.w))
    .number(choice("quorums", options.quorums, ["sloppy", "strict"]))
    .number(choice("durability", options.durability, ["wal", "fsync"]))
    .number(positive("timeoutMs", options.timeoutMs))
    .number(positive("ttlMs", options.ttlMs))
    .number(wantsToken);
}

/** A key or a field. The type is part of its identity. */
export interface Name<D extends Data = string> {
  readonly name: D;
  readonly type: TypeName;
}

export interface Place {
  readonly bucket: Data;
  readonly object: Name<Data>;
  readonly path: readonly Name<Data>[];
}

export function writeName(out: Writer, { name, type }: Name<Data>): Writer {
  return out.data(name).number(choice("the type", type, TYPE_NAMES));
}

export function writePlace(out: Writer, place: Place): Writer {
  return writeName(out.data(place.bucket), place.object).list(
    place.path,
    (name) => writeName(out, name),
  );
}

export interface Mutation {
  place: Place;
  verb: Verb;
  elements?: readonly Data[];
  value?: Data;
  amount?: bigint;
  field?: Name<Data>;
  token?: Uint8Array | undefined;
}

export function encodeMutation(it: Mutation): Uint8Array {
  if (it.token?.length === 0) throw new InvalidArgument("the token is empty");
  const out = new Writer();
  writePlace(out, it.place)
    .number(it.verb)
    .list(it.elements ?? [], (element) => out.data(element))
    // A value that is undefined by mistake must not become an empty one.
    .data("value" in it ? it.value : "")
    .signed(it.amount ?? 0n);
  writeName(out, it.field ?? { name: "", type: "register" });
  return out.data(it.token ?? "").bytes;
}
