// A handle for each type of value, except maps and json (docs/semantics.md).
// S is the type in which values are read: string or Uint8Array.
import { InvalidArgument } from "./errors.js";
import { Clearable, Handle, type WriteOptions } from "./handle.js";
import {
  checkNames,
  int64,
  requestWith,
  Verb,
  writePlace,
  type TokenOption,
  type TtlOption,
} from "./options.js";
import { decode, decodeBytes, writtenOf, type Written } from "./results.js";
import type { Mode, WriteResult } from "./target.js";
import { describe, isBytes, type Data } from "./text.js";

/** One element, or up to 1,000 that change atomically. */
export type Elements = Data | Iterable<Data>;

function listOf(elements: Elements): Data[] {
  const isOne = typeof elements === "string" || isBytes(elements);
  return isOne ? [elements] : [...elements];
}

abstract class Writable<M extends Mode, V> extends Clearable<M, V> {
  /** Replaces the observed values. */
  write(value: Data, options?: WriteOptions): WriteResult<M> {
    return this.mutate(() => ({ verb: Verb.Write, value }), options);
  }
}

/** One value. The last of concurrent writes wins. */
export class Register<M extends Mode, S> extends Writable<M, S | undefined> {}

/** A register that can be incremented while it holds an integer. */
export class StringValue<M extends Mode, S> extends Register<M, S> {
  add(amount: number | bigint = 1, options?: TtlOption): WriteResult<M> {
    const make = () => ({
      verb: Verb.Add,
      amount: int64("the amount", amount),
    });
    return this.mutate(make, options, ["ttlMs"]);
  }
}

/** A register that keeps all concurrent values. */
export class MultiValue<M extends Mode, S> extends Writable<M, S[]> {
  /** Adds a value without replacing any. */
  writeBlind(value: Data, options?: TtlOption): WriteResult<M> {
    const make = () => ({ verb: Verb.WriteBlind, value });
    return this.mutate(make, options, ["ttlMs"]);
  }
}

/** An integer to which all concurrent increments contribute. */
export class Counter<M extends Mode> extends Handle<M, bigint> {
  /** Increments by a positive or negative amount. */
  add(amount: number | bigint = 1, options?: TtlOption): WriteResult<M> {
    const make = () => ({
      verb: Verb.Add,
      amount: int64("the amount", amount),
    });
    return this.mutate(make, options, ["ttlMs"]);
  }

  /** Cancels the observed increments. */
  reset(options?: TokenOption): WriteResult<M> {
    return this.mutate(() => ({ verb: Verb.Reset }), options, ["token"]);
  }
}

/** An enable-wins or disable-wins boolean. */
export class Flag<M extends Mode> extends Handle<M, boolean> {
  enable(options?: WriteOptions): WriteResult<M> {
    return this.mutate(() => ({ verb: Verb.Enable }), options);
  }

  disable(options?: WriteOptions): WriteResult<M> {
    return this.mutate(() => ({ verb: Verb.Disable }), options);
  }
}

/** A set without removal. It iterates in byte order, a page at a time. */
export class GrowSet<M extends Mode, S> extends Handle<M, Set<S>> {
  add(elements: Elements, options?: WriteOptions): WriteResult<M> {
    const make = () => ({ verb: Verb.Add, elements: listOf(elements) });
    return this.mutate(make, options);
  }

  async contains(this: GrowSet<"direct", S>, element: Data): Promise<boolean> {
    return (await this.call(this.begin("contains").data(element))).view.flag;
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<S> {
    for await (const { view } of this.pages()) {
      yield* view.values.map(
        (it) => decodeBytes(it, this.context.isBinary) as S,
      );
    }
  }
}

/** An add-wins or remove-wins set. */
export class RemovableSet<M extends Mode, S> extends GrowSet<M, S> {
  /** A missing element is not an error. */
  remove(elements: Elements, options?: TokenOption): WriteResult<M> {
    const make = () => ({ verb: Verb.Remove, elements: listOf(elements) });
    return this.mutate(make, options, ["token"]);
  }

  /** Removes the observed elements. */
  clear(options?: TokenOption): WriteResult<M> {
    return this.mutate(() => ({ verb: Verb.Clear }), options, ["token"]);
  }
}

/** Members with scores. It iterates in the byte order of the members. */
export class SortedSet<M extends Mode> extends Clearable<
  M,
  Map<string, number>
> {
  /** Sets the member's score. */
  add(member: Data, score: number, options?: WriteOptions): WriteResult<M> {
    return this.mutate(() => {
      if (typeof score !== "number") {
        throw new TypeError(`a score is a number, not ${describe(score)}`);
      }
      const below = { name: member, type: "score" } as const;
      return { verb: Verb.Write, below, value: String(score) };
    }, options);
  }

  /** Adds a multiple of 0.000001 to the member's score. */
  increment(member: Data, by = 1, options?: TtlOption): WriteResult<M> {
    const make = () => {
      const millionths = Math.round(by * 1e6);
      if (!(Math.abs(millionths - by * 1e6) <= Math.abs(millionths) * 1e-15)) {
        throw new InvalidArgument(
          `${String(by)} is not a multiple of 0.000001`,
        );
      }
      const amount = int64("the amount", BigInt(millionths));
      const below = { name: member, type: "score" } as const;
      return { verb: Verb.Add, below, amount };
    };
    return this.mutate(make, options, ["ttlMs"]);
  }

  remove(member: Data, options?: TokenOption): WriteResult<M> {
    const field = { name: member, type: "score" } as const;
    return this.mutate(() => ({ verb: Verb.RemoveField, field }), options, [
      "token",
    ]);
  }

  /** Undefined if it is not a member. */
  async score(
    this: SortedSet<"direct">,
    member: Data,
  ): Promise<number | undefined> {
    const place = this.below({ name: member, type: "score" });
    const { view } = await this.call(
      this.begin("read", false, place).number(0),
    );
    return decode(view, false) as number | undefined;
  }

  async *items(): AsyncGenerator<{ member: string; score: number }> {
    for await (const { view } of this.pages()) {
      for (const { name, view: score } of view.fields) {
        yield { member: name, score: decode(score, false) as number };
      }
    }
  }
}

/** A sequence in which each value has a stable position. */
export class List<M extends Mode, S> extends Clearable<M, S[]> {
  pushBack(value: Data, options?: TtlOption): WriteResult<M> {
    return this.mutate(() => ({ verb: Verb.PushBack, value }), options, [
      "ttlMs",
    ]);
  }

  pushFront(value: Data, options?: TtlOption): WriteResult<M> {
    return this.mutate(() => ({ verb: Verb.PushFront, value }), options, [
      "ttlMs",
    ]);
  }

  /** Inserts before that index; a negative one counts from the end. */
  insert(
    this: List<"direct", S>,
    index: number,
    value: Data,
    options: TtlOption = {},
  ): Promise<Written> {
    return this.insertAt("", index, value, options);
  }

  /** Inserts directly after a position from `items()`. */
  insertAfter(
    this: List<"direct", S>,
    position: string,
    value: Data,
    options: TtlOption = {},
  ): Promise<Written> {
    return this.insertAt(position, 0, value, options);
  }

  /** Replaces the value at a position from `items()`. */
  write(position: string, value: Data, options?: WriteOptions): WriteResult<M> {
    const below = { name: position, type: "register" } as const;
    return this.mutate(() => ({ verb: Verb.Write, below, value }), options);
  }

  /** Removes the value at a position from `items()`. */
  remove(position: string, options?: TokenOption): WriteResult<M> {
    const field = { name: position, type: "register" } as const;
    return this.mutate(() => ({ verb: Verb.RemoveField, field }), options, [
      "token",
    ]);
  }

  async *items(): AsyncGenerator<{ position: string; value: S }> {
    for await (const { view } of this.pages()) {
      for (const { name, view: item } of view.fields) {
        yield {
          position: name,
          value: decode(item, this.context.isBinary) as S,
        };
      }
    }
  }

  private async insertAt(
    after: string,
    index: number,
    value: Data,
    options: TtlOption,
  ): Promise<Written> {
    checkNames(options, ["ttlMs"]);
    const message = requestWith("insert", {
      ...this.context.options,
      ...options,
    });
    writePlace(message, this.place)
      .data(after)
      .signed(int64("the index", index))
      .data(value);
    return writtenOf(await this.call(message, true));
  }
}

/** An estimate of the number of distinct elements. */
export class HyperLogLog<M extends Mode> extends Handle<M, number> {
  add(elements: Elements, options?: TtlOption): WriteResult<M> {
    const make = () => ({ verb: Verb.Add, elements: listOf(elements) });
    return this.mutate(make, options, ["ttlMs"]);
  }

  /** Returns its state for `merge()`, or undefined if it is absent. */
  async sketch(this: HyperLogLog<"direct">): Promise<Uint8Array | undefined> {
    const { values } = (await this.call(this.readRequest(false))).view;
    const bytes = Uint8Array.from(values.flatMap((part) => [...part]));
    return bytes.length === 0 ? undefined : bytes;
  }

  /** Counts everything that another HyperLogLog has counted. */
  merge(sketch: Uint8Array, options?: TtlOption): WriteResult<M> {
    const make = () => ({ verb: Verb.Write, value: sketch });
    return this.mutate(make, options, ["ttlMs"]);
  }
}
