// What the handles of all types have in common.
import { InvalidArgument } from "./errors.js";
import {
  follow,
  storeOf,
  type LiveStore,
  type OnError,
  type Stop,
} from "./live.js";
import {
  checkNames,
  int64,
  positive,
  REQUEST_OPTIONS,
  requestWith,
  Verb,
  writePlace,
  type Mutation,
  type Name,
  type Place,
  type RequestOptions,
  type TokenOption,
  type TtlOption,
} from "./options.js";
import { checked, request, type Reply, type Writer } from "./protocol.js";
import { decode, readingOf, type Observed, type Reading } from "./results.js";
import {
  pages,
  readerOf,
  type Mode,
  type Target,
  type WriteResult,
} from "./target.js";
import { isBytes, owned, type Data } from "./text.js";

export type WriteOptions = TtlOption & TokenOption;
type Change = Omit<Mutation, "place" | "token"> & { below?: Name<Data> };

/** What a handle inherits from its bucket. */
export interface Context<M extends Mode> {
  readonly target: Target<M>;
  readonly options: RequestOptions;
  readonly isBinary: boolean;
}

export interface Conditions<Unchanged> {
  absent?: boolean;
  /** The token of `observe()`; for a json document, a result of `read()`. */
  unchanged?: Unchanged;
  /** For counters, and strings that hold an integer. */
  atLeast?: number | bigint;
}

/** Unlike `instanceof`, it accepts those of other realms. */
function isDate(value: unknown): value is Date {
  return Object.prototype.toString.call(value) === "[object Date]";
}

/** Names an object or a field whose value has the type V. It holds no data. */
export abstract class Handle<M extends Mode, V, Unchanged = Uint8Array> {
  constructor(
    protected readonly context: Context<M>,
    protected readonly place: Place,
  ) {}

  /** Returns a handle with other request options. */
  withOptions(more: RequestOptions): this {
    checkNames(more, REQUEST_OPTIONS);
    const options = { ...this.context.options, ...more };
    const Same = this.constructor as new (...all: unknown[]) => this;
    return new Same({ ...this.context, options }, this.place);
  }

  /** Returns the whole value, or the type's empty value if it is absent. */
  async read(this: Handle<"direct", V, Unchanged>): Promise<V> {
    return this.valueIn(await this.call(this.readRequest(false)));
  }

  /** Returns the whole value with its token, presence and expiry time. */
  async observe(this: Handle<"direct", V, Unchanged>): Promise<Observed<V>> {
    const reply = await this.call(this.readRequest(true));
    return { ...readingOf(this.valueIn(reply), reply), token: reply.token };
  }

  /** Calls `listener` with the value, and with the latest after each change. */
  live(
    this: Handle<"direct", V, Unchanged>,
    listener: (latest: Reading<V>) => void,
    onError?: OnError,
  ): Stop {
    const message = request("liveValue")
      .data(this.place.bucket)
      .data(this.place.object.name)
      .data(this.readRequest(false).bytes);
    const convert = (reply: Reply): Reading<V> =>
      readingOf(this.valueIn(reply), reply);
    const runtime = readerOf(this.context.target);
    return follow(runtime, message, convert, listener, onError);
  }

  liveStore(this: Handle<"direct", V, Unchanged>): LiveStore<Reading<V>> {
    return storeOf((listener, onError) => this.live(listener, onError));
  }

  /** Removes the observed content. It needs a whole object, not a field. */
  delete(options?: TokenOption): WriteResult<M> {
    return this.mutate(() => ({ verb: Verb.Delete }), options, ["token"]);
  }

  /** Makes an existing object expire after milliseconds, or at a time. */
  expire(when: number | Date, options?: TokenOption): WriteResult<M> {
    const make = (): Change =>
      isDate(when)
        ? { verb: Verb.ExpireAt, amount: int64("the time", when.getTime()) }
        : { verb: Verb.ExpireIn, amount: BigInt(positive("the TTL", when)) };
    return this.mutate(make, options, ["token"]);
  }

  /** Removes the expiry time. */
  persist(options?: TokenOption): WriteResult<M> {
    return this.mutate(() => ({ verb: Verb.Persist }), options, ["token"]);
  }

  /** Adds conditions on the value as it is before the batch. */
  require(
    this: Handle<"batched", V, Unchanged>,
    conditions: Conditions<Unchanged>,
  ): void {
    checkNames(conditions, ["absent", "unchanged", "atLeast"]);
    const { place, context } = this;
    const all: Mutation[] = [];
    if (conditions.absent) all.push({ place, verb: Verb.RequireAbsent });
    // A condition that is undefined by mistake must not be skipped.
    if ("unchanged" in conditions) {
      const token = this.tokenOf(conditions.unchanged);
      all.push({ place, verb: Verb.RequireUnchanged, token });
    }
    if ("atLeast" in conditions) {
      const amount = int64("atLeast", conditions.atLeast ?? NaN);
      all.push({ place, verb: Verb.RequireAtLeast, amount });
    }
    if (all.length === 0 || (context.target.mode as Mode) !== "batched") {
      throw new InvalidArgument(
        "require() needs a batch, and absent, unchanged or atLeast",
      );
    }
    context.target.write(() => all, context.options);
  }

  protected tokenOf(read: unknown): Uint8Array {
    if (isBytes(read)) return read;
    throw new TypeError("`unchanged` must be the token of observe()");
  }

  protected valueIn(reply: Reply): V {
    return decode(reply.view, this.context.isBinary) as V;
  }

  protected begin(
    method: string,
    wantsToken = false,
    place = this.place,
  ): Writer {
    return writePlace(
      requestWith(method, this.context.options, wantsToken),
      place,
    );
  }

  protected readRequest(wantsToken: boolean): Writer {
    return this.begin("read", wantsToken).number(0);
  }

  protected async call(message: Writer, writes = false): Promise<Reply> {
    return checked(
      await readerOf(this.context.target).call(message, { writes }),
    );
  }

  protected pages(): AsyncGenerator<Reply> {
    return pages(this.context.target, () => this.begin("read"));
  }

  protected below(name: Name<Data>): Place {
    return {
      ...this.place,
      path: [...this.place.path, { ...name, name: owned(name.name) }],
    };
  }

  protected mutate(
    make: () => Change,
    options: WriteOptions = {},
    names: (keyof WriteOptions)[] = ["ttlMs", "token"],
  ): WriteResult<M> {
    const mutations = (): Mutation[] => {
      checkNames(options, names);
      return this.mutationsOf(make(), options);
    };
    return this.context.target.write(mutations, this.context.options);
  }

  protected mutationsOf(change: Change, options: WriteOptions): Mutation[] {
    const place = change.below ? this.below(change.below) : this.place;
    const isEmpty = change.elements?.length === 0 || change.amount === 0n;
    const isNoOp =
      isEmpty && (change.verb === Verb.Add || change.verb === Verb.Remove);
    const all: Mutation[] = isNoOp
      ? []
      : [{ ...change, place, token: options.token }];
    if (options.ttlMs !== undefined) {
      const amount = BigInt(positive("ttlMs", options.ttlMs));
      all.push({ place: { ...place, path: [] }, verb: Verb.ExpireIn, amount });
    }
    return all;
  }
}

export abstract class Clearable<M extends Mode, V> extends Handle<M, V> {
  /** Removes the observed content. */
  clear(options?: TokenOption): WriteResult<M> {
    return this.mutate(() => ({ verb: Verb.Clear }), options, ["token"]);
  }
}
