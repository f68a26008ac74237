// The rows of a live query. The module sends only those that have changed, each
// with its place: the bytes that it sorts by (src/js/wasm/live_requests.cc).
import type { Reply, View } from "./protocol.js";

export interface Row<T> {
  key: string;
  value: T;
}

/** A row, and the draft that it was made from. */
export type ParseRow<T> = (field: Field) => [Row<T>, Uint8Array];
type Field = View["fields"][number];

interface Entry<T> {
  readonly place: Uint8Array;
  readonly token: Uint8Array;
  readonly row: Row<T>;
}

// Each splice moves the rest of the array, so more changes are sorted in.
const SPLICES_MAX = 64;

function compare(a: Uint8Array, b: Uint8Array): number {
  const common = Math.min(a.length, b.length);
  let at = 0;
  while (at < common && a[at] === b[at]) ++at;
  return at < common ? (a[at] ?? 0) - (b[at] ?? 0) : a.length - b.length;
}

export class LiveRows<T> {
  readonly #parse: ParseRow<T>;
  #entries: Entry<T>[] = [];
  /** Those of the entries. Copying an array is much faster than mapping one. */
  #rows: Row<T>[] = [];

  constructor(parse: ParseRow<T>) {
    this.#parse = parse;
  }

  /** Returns a new array, in which unchanged rows are the same objects. */
  apply({ view, changed }: Reply): Row<T>[] {
    const changes = view.values.map((place, i) => {
      const [index, old] = this.#find(place);
      return { index, old, next: this.#entryOf(place, view.fields[i], old) };
    });
    if (changed && changes.length <= SPLICES_MAX) {
      // From the back, so that the other indexes stay right.
      for (const { index, old, next } of changes.reverse()) {
        this.#entries.splice(index, old ? 1 : 0, ...next);
        this.#rows.splice(index, old ? 1 : 0, ...next.map((it) => it.row));
      }
    } else {
      // The first reply of a new leader or instance has all rows.
      const gone = new Set(changes.map((it) => it.old));
      this.#entries = (changed ? this.#entries : [])
        .filter((it) => !gone.has(it))
        .concat(changes.flatMap((it) => it.next))
        .sort((a, b) => compare(a.place, b.place));
      this.#rows = this.#entries.map((it) => it.row);
    }
    return this.#rows.slice();
  }

  /** Where it belongs, and the entry that is at that very place. */
  #find(place: Uint8Array): [number, Entry<T> | undefined] {
    let low = 0;
    for (let high = this.#entries.length; low < high;) {
      const middle = (low + high) >>> 1;
      const order = compare(this.#entries[middle]?.place ?? place, place);
      if (order === 0) return [middle, this.#entries[middle]];
      if (order < 0) low = middle + 1;
      else high = middle;
    }
    return [low, undefined];
  }

  /** None if the row has gone. */
  #entryOf(
    place: Uint8Array,
    field: Field | undefined,
    old: Entry<T> | undefined,
  ): Entry<T>[] {
    const latest = field?.view.values[1];
    if (field === undefined || latest === undefined) return [];
    if (old && compare(old.token, latest) === 0) return [old];
    const [row, token] = this.#parse(field);
    return [{ place: place.slice(), token, row }];
  }
}
