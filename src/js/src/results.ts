// What reads and writes return.
import { InvalidArgument } from "./errors.js";
import { parseJson } from "./json_text.js";
import { TYPE_NAMES, type Name, type TypeName } from "./options.js";
import type { Reply, View } from "./protocol.js";
import { toText } from "./text.js";

/** An acknowledged write. */
export interface Written {
  /** False if nothing that it would remove was observed. */
  changed: boolean;
  /** How many have acknowledged it; 0 on an edge. */
  replicas: number;
  /** How many of those do not own the key. */
  fallbackNodes: number;
  fsynced: boolean;
  /** False if an edge removed from a key that it lacks. */
  complete: boolean;
}

/** A value with its metadata. */
export interface Reading<V> {
  value: V;
  /** Tells an absent object from an empty value, such as 0. */
  present: boolean;
  expires: Date | undefined;
  /** False if an edge has not subscribed to the key, or not fetched it. */
  complete: boolean;
}

export interface Observed<V> extends Reading<V> {
  /** Limits a later write to what this read has observed. */
  token: Uint8Array;
}

export interface Field extends Name {
  readonly value: unknown;
}

/** The fields of a map, in the order of their names. */
export class Fields implements Iterable<Field> {
  constructor(readonly all: readonly Field[]) {}

  /** Without `type`, the name must be unique. */
  get(name: string, type?: TypeName): unknown {
    const found = this.all.filter(
      (it) => it.name === name && it.type === (type ?? it.type),
    );
    if (found.length <= 1) return found[0]?.value;
    const types = found.map((it) => it.type).join(", ");
    throw new InvalidArgument(`"${name}" has several types: ${types}`);
  }

  [Symbol.iterator](): Iterator<Field> {
    return this.all[Symbol.iterator]();
  }
}

export function typeName(type: number): TypeName {
  const name = TYPE_NAMES[type - 1];
  if (name === undefined) throw new RangeError(`no type ${String(type)}`);
  return name;
}

export function decodeBytes(bytes: Uint8Array, isBinary: boolean): unknown {
  return isBinary ? bytes.slice() : toText(bytes);
}

export function decode(view: View, isBinary: boolean): unknown {
  const values = (): unknown[] =>
    view.values.map((it) => decodeBytes(it, isBinary));
  const [first] = view.values;
  switch (typeName(view.type)) {
    case "register":
    case "string":
      return values()[0];
    case "mv":
      return values();
    case "set":
    case "rwset":
    case "gset":
      return new Set(values());
    case "ewflag":
    case "dwflag":
      return view.flag;
    case "counter":
      return view.number;
    case "hll":
      return Number(view.number);
    case "score":
      return first && Number(toText(first).replace("inf", "Infinity"));
    case "map":
      return new Fields(view.fields.map((it) => fieldOf(it, isBinary)));
    case "zset":
      return new Map(
        view.fields.map((it) => [it.name, decode(it.view, false)]),
      );
    case "list":
      return view.fields.map((it) => decode(it.view, isBinary));
    case "json":
      return first && parseJson(toText(first));
  }
}

export function fieldOf(it: View["fields"][number], isBinary: boolean): Field {
  const value = decode(it.view, isBinary);
  return { name: it.name, type: typeName(it.type), value };
}

/** A report of the C API, with names in camel case and times as dates. */
export function reportOf(view: View): unknown {
  const type = typeName(view.type);
  if (type === "list") return view.fields.map((it) => reportOf(it.view));
  if (type === "counter") return Number(view.number);
  if (type !== "map") return decode(view, false);
  const entries = view.fields.map(({ name, view: inner }) => {
    const camel = name
      .replace(/_ms$/, "")
      .replace(/_(.)/g, (_all, letter: string) => letter.toUpperCase());
    if (name === "amount") return [name, inner.number];
    const isTime = name.endsWith("_ms");
    return [camel, isTime ? dateOf(Number(inner.number)) : reportOf(inner)];
  });
  return Object.fromEntries(entries);
}

function dateOf(ms: number): Date | undefined {
  return ms === 0 ? undefined : new Date(ms);
}

/** An object that a partial result leaves out. */
export interface Unreadable {
  key: string;
  type: TypeName;
  why: string;
}

export function unreadableIn({ unreadable }: Reply): Unreadable[] {
  return unreadable.fields.map(({ name, type, view }) => ({
    key: name,
    type: typeName(type),
    why: view.values.map(toText).join(),
  }));
}

export function readingOf<V>(value: V, reply: Reply): Reading<V> {
  const { view, expiresMs, complete } = reply;
  return { value, present: view.present, expires: dateOf(expiresMs), complete };
}

export function writtenOf(reply: Reply): Written {
  const { changed, replicas, fallbackNodes, fsynced, complete } = reply;
  return { changed, replicas, fallbackNodes, fsynced, complete };
}
