// Converts between JavaScript values and the JSON text of documents. Integers
// beyond 2^53 are bigints, because a save would otherwise write them back
// rounded.
import { InvalidArgument } from "./errors.js";
import type { Writer } from "./protocol.js";
import { unwrapped } from "./proxies.js";
import { describe } from "./text.js";

export type JsonValue =
  null | boolean | number | bigint | string | JsonValue[] | JsonObject;
export interface JsonObject {
  [name: string]: JsonValue | undefined;
}

const DEPTH_MAX = 100;
const atomics = new WeakSet<object>();

/** Returns a copy of an object or array that is only ever replaced whole. */
export function atomic<T extends object>(value: T): T {
  const copy = (Array.isArray(value) ? value.slice() : { ...value }) as T;
  atomics.add(copy);
  return copy;
}

/** `atomicPointers` name the values to be marked as atomic. */
export function parseJson(
  text: string,
  atomicPointers: string[] = [],
): unknown {
  // A reviver makes parsing several times slower.
  const reviver = /\d{16}/.test(text) ? withBigints : undefined;
  const value: unknown = JSON.parse(text, reviver);
  for (const pointer of atomicPointers) {
    let inner = value;
    for (const step of pointer.split("/").slice(1)) {
      const name = step.replaceAll("~1", "/").replaceAll("~0", "~");
      inner = (inner as Record<string, unknown>)[name];
    }
    atomics.add(inner as object);
  }
  return value;
}

function withBigints(
  _name: string,
  value: unknown,
  context?: { source?: string },
): unknown {
  if (typeof value !== "number" || Math.abs(value) <= Number.MAX_SAFE_INTEGER) {
    return value;
  }
  if (context?.source === undefined) {
    throw new TypeError("this browser cannot read integers beyond 2^53");
  }
  return /^-?\d+$/.test(context.source) ? BigInt(context.source) : value;
}

/**
 * The containers in a value as they were: by name in an object, and in an array
 * each element with its own. It lets a save recognize the elements.
 */
export type Outline = undefined | Map<string, Outline> | [unknown, Outline][];

function isContainer(value: unknown): value is object {
  return typeof value === "object" && value !== null;
}

export function outlineOf(given: unknown): Outline {
  const value = unwrapped(given);
  if (!isContainer(value) || atomics.has(value)) return undefined;
  if (Array.isArray(value))
    return value.map((it: unknown) => [unwrapped(it), outlineOf(it)]);
  let members: Map<string, Outline> | undefined;
  for (const [name, member] of Object.entries(value)) {
    if (isContainer(member)) {
      (members ??= new Map<string, Outline>()).set(name, outlineOf(member));
    }
  }
  return members;
}

/** All objects and arrays in `value`, and itself. */
export function containersIn(value: unknown): Set<unknown> {
  const all = new Set([value]);
  for (const it of all) {
    for (const inner of Object.values(it as object)) {
      if (isContainer(inner)) all.add(inner);
    }
  }
  return all;
}

/** A value as JSON text, with what the text cannot say. */
export class Encoded {
  readonly text: string;
  readonly atomic: string[] = [];
  readonly #origins: [string, number[]][] = [];
  readonly #path: (string | number)[] = [];

  constructor(value: unknown, before?: Outline) {
    this.text = this.#encode(value, before);
  }

  /** As a dovetail_json. */
  writeTo(out: Writer): Writer {
    return out
      .data(this.text)
      .list(this.atomic, (pointer) => out.data(pointer))
      .list(this.#origins, ([pointer, indexes]) =>
        out.data(pointer).list(indexes, (index) => out.number(index + 1)),
      );
  }

  get #pointer(): string {
    const escape = (step: string | number): string =>
      `/${String(step).replaceAll("~", "~0").replaceAll("/", "~1")}`;
    return this.#path.map(escape).join("");
  }

  #encode(given: unknown, before: Outline): string {
    const toJson = (given as { toJSON?: unknown } | null | undefined)?.toJSON;
    const value: unknown =
      isContainer(given) && typeof toJson === "function"
        ? toJson.call(given)
        : unwrapped(given);
    if (typeof value === "bigint") return String(value);
    // In full digits it would be read back as a bigint of another value.
    if (Number.isInteger(value) && !Number.isSafeInteger(value)) {
      return (value as number).toExponential();
    }
    if (value === null || Number.isFinite(value)) return JSON.stringify(value);
    if (typeof value === "string" || typeof value === "boolean") {
      return JSON.stringify(value);
    }
    const kind = Object.prototype.toString.call(value);
    if (kind !== "[object Object]" && kind !== "[object Array]") {
      const what = typeof value === "number" ? String(value) : describe(value);
      throw new TypeError(`JSON cannot hold ${what}, at "${this.#pointer}"`);
    }
    if (this.#path.length >= DEPTH_MAX) {
      throw new InvalidArgument(
        `the value is nested deeper than ${String(DEPTH_MAX)} levels, or ` +
          `contains itself, at "${this.#pointer.slice(0, 60)}"`,
      );
    }
    if (atomics.has(value as object)) this.atomic.push(this.#pointer);
    return Array.isArray(value)
      ? this.#encodeArray(value, Array.isArray(before) ? before : [])
      : this.#encodeObject(value as object, before);
  }

  #below(step: string | number, value: unknown, before: Outline): string {
    this.#path.push(step);
    const text = this.#encode(value, before);
    this.#path.pop();
    return text;
  }

  #encodeObject(value: object, before: Outline): string {
    const members: string[] = [];
    for (const [name, member] of Object.entries(value)) {
      if (member === undefined) continue;
      const its = before instanceof Map ? before.get(name) : undefined;
      members.push(`${JSON.stringify(name)}:${this.#below(name, member, its)}`);
    }
    return `{${members.join(",")}}`;
  }

  #encodeArray(value: unknown[], before: [unknown, Outline][]): string {
    const indexes = new Map<unknown, number>();
    before.forEach(([element], index) => {
      if (isContainer(element)) indexes.set(element, index);
    });
    const origins: number[] = [];
    const elements = Array.from(value, (element, index) => {
      const origin = indexes.get(unwrapped(element)) ?? -1;
      indexes.delete(unwrapped(element));
      origins.push(origin);
      return this.#below(index, element, before[origin]?.[1]);
    });
    if (origins.some((origin) => origin >= 0)) {
      this.#origins.push([this.#pointer, origins]);
    }
    return `[${elements.join(",")}]`;
  }
}
