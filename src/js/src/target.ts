// Where the calls of handles go: to a database at once, or into a batch.
import {
  FailedPrecondition,
  InvalidArgument,
  NoEffect,
  Unavailable,
} from "./errors.js";
import {
  encodeMutation,
  requestWith,
  writeName,
  type Mutation,
  type Name,
  type RequestOptions,
} from "./options.js";
import { checked, type Reply, type Writer } from "./protocol.js";
import { typeName, writtenOf, type Written } from "./results.js";
import type { Runtime } from "./runtime.js";
import type { Data } from "./text.js";

export type Mode = "direct" | "batched";
/** In a batch, writes return nothing. */
export type WriteResult<M extends Mode> = M extends "direct"
  ? Promise<Written>
  : undefined;

const PAGE_SIZE = 1000;

export interface Target<M extends Mode> {
  readonly mode: M;
  readonly runtime: Runtime;
  /** What `make` throws rejects a direct write, and is thrown in a batch. */
  write(make: () => Mutation[], options: RequestOptions): WriteResult<M>;
}

async function send(
  runtime: Runtime,
  mutations: Uint8Array[],
  options: RequestOptions,
): Promise<Written> {
  const message = requestWith("write", options);
  if (mutations.length === 0) {
    const none = { replicas: 0, fallbackNodes: 0, fsynced: false };
    return { changed: false, ...none, complete: true };
  }
  message.list(mutations, (bytes) => message.raw(bytes));
  return writtenOf(checked(await runtime.call(message, { writes: true })));
}

export class DirectTarget implements Target<"direct"> {
  readonly mode = "direct";

  constructor(readonly runtime: Runtime) {}

  async write(
    make: () => Mutation[],
    options: RequestOptions,
  ): Promise<Written> {
    return send(this.runtime, make().map(encodeMutation), options);
  }
}

export class BatchTarget implements Target<"batched"> {
  readonly mode = "batched";
  #parts: Promise<Uint8Array[]>[] | undefined = [];
  readonly #undos: (() => void)[] = [];

  constructor(readonly runtime: Runtime) {}

  write(make: () => Mutation[], options: RequestOptions): undefined {
    this.#check(options).push(Promise.resolve(make().map(encodeMutation)));
  }

  /** For mutations that the module has to prepare. */
  writeLater(make: () => Promise<Mutation[]>, options: RequestOptions): void {
    const parts = this.#check(options);
    const part = make().then((all) => all.map(encodeMutation));
    part.catch(() => undefined); // run() rejects with it
    parts.push(part);
  }

  async run(fill: () => unknown, options: RequestOptions): Promise<Written> {
    const parts = this.#check({});
    let isSent = false;
    try {
      try {
        const filled = fill() as PromiseLike<unknown> | undefined;
        if (typeof filled?.then === "function") await filled;
      } finally {
        this.#parts = undefined;
      }
      return await this.runtime.keepOpenFor(
        Promise.all(parts).then((all) => {
          isSent = true;
          return send(this.runtime, all.flat(), options);
        }),
      );
    } catch (error) {
      await Promise.allSettled(parts);
      if (!isSent || error instanceof NoEffect) {
        for (const undo of this.#undos) undo();
      }
      throw error;
    }
  }

  /** Calls `undo` if the batch fails and has certainly had no effect. */
  onNoEffect(undo: () => void): void {
    this.#undos.push(undo);
  }

  #check(options: RequestOptions): Promise<Uint8Array[]>[] {
    if (this.#parts === undefined) {
      throw new FailedPrecondition("use a batch inside its callback");
    }
    if (Object.keys(options).length > 0) {
      throw new InvalidArgument("pass options to batch(), not to its handles");
    }
    return this.#parts;
  }
}

/** The runtime for anything but a plain write. */
export function readerOf(target: Target<Mode>): Runtime {
  if (target.mode === "direct") return target.runtime;
  throw new InvalidArgument("a batch cannot read, or insert into a list");
}

/** The replies for all pages of a collection or listing; no snapshot. */
export async function* pages(
  target: Target<Mode>,
  begin: () => Writer,
): AsyncGenerator<Reply> {
  for (let after: Name<Data>[] = []; ;) {
    const message = begin().number(1);
    message.list(after, (name) => writeName(message, name)).number(PAGE_SIZE);
    const reply = checked(await readerOf(target).call(message));
    yield reply;
    if (!reply.more) return;
    const element = reply.view.values.at(-1);
    const field = reply.view.fields.at(-1);
    if (element !== undefined) {
      after = [{ name: element, type: "set" }];
    } else if (field !== undefined) {
      after = [{ name: field.name, type: typeName(field.type) }];
    } else {
      throw new Unavailable("cannot continue after an empty page; retry");
    }
  }
}
