// What the documents that were read remember, so that `save()` finds the edits.
import { outlineOf, parseJson, type Outline } from "./json_text.js";
import { writePlace, type Place } from "./options.js";
import { Writer } from "./protocol.js";
import { unwrapped } from "./proxies.js";
import { toText } from "./text.js";

/**
 * What the next save is compared with. A read and its saved copies share it, so
 * that the last saved one is stored.
 */
export interface Base {
  state: Uint8Array;
  outline: Outline;
  isSaving: boolean;
}

export interface Draft {
  readonly place: Place;
  /** What this very value has seen, for `unchanged`. */
  readonly token: Uint8Array;
  readonly base: Base;
}

const drafts = new WeakMap<object, Draft>();

export function nameOf(place: Place): string {
  return toText(writePlace(new Writer(), place).bytes);
}

export function remember<T extends object>(value: T, draft: Draft): T {
  drafts.set(unwrapped(value), draft);
  return value;
}

/** `outline` is undefined for a default, of which nothing is stored. */
export function newDraft(
  place: Place,
  token: Uint8Array,
  outline: Outline,
): Draft {
  return { place, token, base: { state: token, outline, isSaving: false } };
}

/** A stored document, from its text and the pointers of its atomic values. */
export function parseDraft(
  place: Place,
  token: Uint8Array,
  text: Uint8Array,
  atomic: Uint8Array[],
): object {
  const value = parseJson(toText(text), atomic.map(toText)) as object;
  return remember(value, newDraft(place, token, outlineOf(value)));
}

export function findDraft(value: unknown): Draft | undefined {
  return drafts.get(unwrapped(value) as object);
}
