// Buckets and maps, which hold named values of any type.
import { InvalidArgument } from "./errors.js";
import { Clearable, type Context } from "./handle.js";
import { Json } from "./json.js";
import type { JsonObject } from "./json_text.js";
import {
  follow,
  storeOf,
  type LiveStore,
  type OnError,
  type Stop,
} from "./live.js";
import {
  checkNames,
  requestWith,
  Verb,
  type Place,
  type TokenOption,
  type TypeName,
} from "./options.js";
import { checked, type Reply } from "./protocol.js";
import {
  askIndexes,
  BOUND_NAMES,
  buildIndex,
  checkWhole,
  FILTER_NAMES,
  foundOf,
  liveResults,
  QUERY_NAMES,
  queryRequest,
  totalsOf,
  type Bounds,
  type Filter,
  type Found,
  type Index,
  type IndexOptions,
  type Query,
  type Totals,
  type TotalsQuery,
} from "./queries.js";
import {
  decode,
  fieldOf,
  typeName,
  unreadableIn,
  type Field,
  type Fields,
  type Unreadable,
} from "./results.js";
import type { Runtime } from "./runtime.js";
import { pages, readerOf, type Mode, type WriteResult } from "./target.js";
import { owned, type Data } from "./text.js";
import {
  Counter,
  Flag,
  GrowSet,
  HyperLogLog,
  List,
  MultiValue,
  Register,
  RemovableSet,
  SortedSet,
  StringValue,
} from "./values.js";

/** Typed fields, each of which merges by its own rules. */
export class MapValue<M extends Mode, S> extends Clearable<M, Fields> {
  /** Removes the observed content of a field: `remove("tags", "set")`. */
  remove(name: Data, type: TypeName, options?: TokenOption): WriteResult<M> {
    const make = () => ({ verb: Verb.RemoveField, field: { name, type } });
    return this.mutate(make, options, ["token"]);
  }

  /** Iterates over the fields, a page at a time. */
  async *items(): AsyncGenerator<Field> {
    for await (const { view } of this.pages()) {
      yield* view.fields.map((it) => fieldOf(it, this.context.isBinary));
    }
  }

  /** A last-writer-wins register. */
  register(name: Data): Register<M, S> {
    return new Register(this.context, this.below({ name, type: "register" }));
  }

  /** A multi-value register. */
  mv(name: Data): MultiValue<M, S> {
    return new MultiValue(this.context, this.below({ name, type: "mv" }));
  }

  /** A register that can be incremented. */
  string(name: Data): StringValue<M, S> {
    return new StringValue(this.context, this.below({ name, type: "string" }));
  }

  /** An add-wins set. */
  set(name: Data): RemovableSet<M, S> {
    return new RemovableSet(this.context, this.below({ name, type: "set" }));
  }

  /** A remove-wins set. */
  rwset(name: Data): RemovableSet<M, S> {
    return new RemovableSet(this.context, this.below({ name, type: "rwset" }));
  }

  /** A grow-only set. */
  gset(name: Data): GrowSet<M, S> {
    return new GrowSet(this.context, this.below({ name, type: "gset" }));
  }

  /** An enable-wins flag, initially false. */
  ewflag(name: Data): Flag<M> {
    return new Flag(this.context, this.below({ name, type: "ewflag" }));
  }

  /** A disable-wins flag, initially true. */
  dwflag(name: Data): Flag<M> {
    return new Flag(this.context, this.below({ name, type: "dwflag" }));
  }

  /** A resettable counter. */
  counter(name: Data): Counter<M> {
    return new Counter(this.context, this.below({ name, type: "counter" }));
  }

  /** A map with typed fields. */
  map(name: Data): MapValue<M, S> {
    return new MapValue(this.context, this.below({ name, type: "map" }));
  }
}

export interface KeyRange {
  start?: Data;
  /** Exclusive. */
  end?: Data;
}

export interface ItemOptions extends KeyRange {
  /** Gets each object that cannot be read. Without it, the first one throws. */
  onUnreadable?: (object: Unreadable) => void;
}

export interface Key {
  key: string;
  type: TypeName;
}

/** A namespace of objects. It does not have to be created. */
export class Bucket<M extends Mode = "direct", S = string> {
  constructor(
    private readonly context: Context<M>,
    private readonly name: Data,
  ) {
    this.name = owned(name);
  }

  /** Returns the same bucket, with values read as bytes instead of text. */
  binary(): Bucket<M, Uint8Array> {
    return new Bucket({ ...this.context, isBinary: true }, this.name);
  }

  /** A JSON document. T is not checked against what is stored. */
  json<T extends object = JsonObject>(name: Data): Json<M, T> {
    return new Json(this.context, this.placeOf(name, "json"));
  }

  /** A last-writer-wins register. */
  register(name: Data): Register<M, S> {
    return new Register(this.context, this.placeOf(name, "register"));
  }

  /** A multi-value register. */
  mv(name: Data): MultiValue<M, S> {
    return new MultiValue(this.context, this.placeOf(name, "mv"));
  }

  /** A register that can be incremented. */
  string(name: Data): StringValue<M, S> {
    return new StringValue(this.context, this.placeOf(name, "string"));
  }

  /** An add-wins set. */
  set(name: Data): RemovableSet<M, S> {
    return new RemovableSet(this.context, this.placeOf(name, "set"));
  }

  /** A remove-wins set. */
  rwset(name: Data): RemovableSet<M, S> {
    return new RemovableSet(this.context, this.placeOf(name, "rwset"));
  }

  /** A grow-only set. */
  gset(name: Data): GrowSet<M, S> {
    return new GrowSet(this.context, this.placeOf(name, "gset"));
  }

  /** An enable-wins flag, initially false. */
  ewflag(name: Data): Flag<M> {
    return new Flag(this.context, this.placeOf(name, "ewflag"));
  }

  /** A disable-wins flag, initially true. */
  dwflag(name: Data): Flag<M> {
    return new Flag(this.context, this.placeOf(name, "dwflag"));
  }

  /** A resettable counter. */
  counter(name: Data): Counter<M> {
    return new Counter(this.context, this.placeOf(name, "counter"));
  }

  /** A map with typed fields. */
  map(name: Data): MapValue<M, S> {
    return new MapValue(this.context, this.placeOf(name, "map"));
  }

  /** A set of members with scores. */
  zset(name: Data): SortedSet<M> {
    return new SortedSet(this.context, this.placeOf(name, "zset"));
  }

  /** A list. */
  list(name: Data): List<M, S> {
    return new List(this.context, this.placeOf(name, "list"));
  }

  /** A HyperLogLog. */
  hll(name: Data): HyperLogLog<M> {
    return new HyperLogLog(this.context, this.placeOf(name, "hll"));
  }

  /** Iterates over the objects with that prefix, a page at a time. */
  async *keys(prefix: Data = "", range: KeyRange = {}): AsyncGenerator<Key> {
    checkNames(range, ["start", "end"]);
    for await (const { view } of this.scan(prefix, range, false)) {
      yield* view.fields.map((it) => ({
        key: it.name,
        type: typeName(it.type),
      }));
    }
  }

  /** Like `keys()`, with the whole value of each object. */
  async *items(
    prefix: Data = "",
    range: ItemOptions = {},
  ): AsyncGenerator<Key & { value: unknown }> {
    checkNames(range, ["start", "end", "onUnreadable"]);
    for await (const reply of this.scan(prefix, range, true)) {
      for (const object of unreadableIn(reply)) range.onUnreadable?.(object);
      for (const { name, type, view: inner } of reply.view.fields) {
        const value = decode(inner, this.context.isBinary);
        yield { key: name, type: typeName(type), value };
      }
    }
  }

  /** Returns the documents that match. It needs an index, or `scan`. */
  async find<T = JsonObject>(query: Query & Bounds = {}): Promise<Found<T>> {
    checkNames(query, [...QUERY_NAMES, ...BOUND_NAMES]);
    return foundOf(this.name, checkWhole(query, await this.run(query)));
  }

  /** Returns how many documents `find()` would return. */
  async count(query: Filter & Omit<Bounds, "partial"> = {}): Promise<number> {
    checkNames(query, [...FILTER_NAMES, "deadlineMs", "signal"]);
    return (await this.totals(query)).count;
  }

  /** Returns the sum of the numbers at `field` in those documents. */
  async sum(
    field: string,
    query: Filter & Omit<Bounds, "partial"> = {},
  ): Promise<number> {
    checkNames(query, [...FILTER_NAMES, "deadlineMs", "signal"]);
    if (typeof field !== "string" || field === "") {
      throw new InvalidArgument('sum() takes a field first, such as "/total"');
    }
    return (await this.totals({ ...query, sum: field })).sum;
  }

  /** Returns both of those, and whether they are complete. */
  async totals(query: TotalsQuery & Bounds = {}): Promise<Totals> {
    checkNames(query, [...FILTER_NAMES, ...BOUND_NAMES, "sum"]);
    return totalsOf(await this.run({ ...query, sum: query.sum ?? "" }));
  }

  /**
   * Calls `listener` with the result, and with the latest after each change.
   * Rows that have not changed stay the same objects.
   */
  live<T = JsonObject>(
    query: Query,
    listener: (latest: Found<T>) => void,
    onError?: OnError,
  ): Stop {
    checkNames(query, QUERY_NAMES);
    const { options } = this.context;
    const message = queryRequest("liveQuery", this.name, query, options);
    return follow(
      this.reader,
      message,
      liveResults<T>(this.name),
      listener,
      onError,
    );
  }

  liveStore<T = JsonObject>(query: Query): LiveStore<Found<T>> {
    return storeOf((listener, onError) => this.live(query, listener, onError));
  }

  /** Calls `listener` with the totals, and with the latest after each change. */
  liveTotals(
    query: TotalsQuery,
    listener: (latest: Totals) => void,
    onError?: OnError,
  ): Stop {
    checkNames(query, [...FILTER_NAMES, "sum"]);
    const totals = { ...query, sum: query.sum ?? "" };
    const message = queryRequest(
      "liveQuery",
      this.name,
      totals,
      this.context.options,
    );
    return follow(this.reader, message, totalsOf, listener, onError);
  }

  liveTotalsStore(query: TotalsQuery): LiveStore<Totals> {
    return storeOf((listener, onError) =>
      this.liveTotals(query, listener, onError),
    );
  }

  /** Creates an index unless it exists, and by default waits until it is built. */
  async createIndex(
    field: string,
    options: IndexOptions & { wait?: boolean } = {},
  ): Promise<Index> {
    return buildIndex(this.reader, this.name, field, options);
  }

  /** Drops an index, and returns the others. */
  async dropIndex(field: string, options?: IndexOptions): Promise<Index[]> {
    return askIndexes(this.reader, "dropIndex", this.name, field, options);
  }

  async indexes(): Promise<Index[]> {
    return askIndexes(this.reader, "indexes", this.name);
  }

  private get reader(): Runtime {
    return readerOf(this.context.target);
  }

  private async run(query: Query & Bounds & TotalsQuery): Promise<Reply> {
    const message = queryRequest(
      "find",
      this.name,
      query,
      this.context.options,
    );
    return checked(await this.reader.call(message, { signal: query.signal }));
  }

  private placeOf(name: Data, type: TypeName): Place {
    return { bucket: this.name, object: { name: owned(name), type }, path: [] };
  }

  private scan(
    prefix: Data,
    range: ItemOptions,
    values: boolean,
  ): AsyncGenerator<Reply> {
    return pages(this.context.target, () =>
      requestWith("scan", this.context.options)
        .data(this.name)
        .data(prefix)
        .data(range.start ?? "")
        .data(range.end ?? "")
        .number(values)
        .number(range.onUnreadable !== undefined),
    );
  }
}
