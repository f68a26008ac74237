// JSON documents (docs/json.md).
import {
  findDraft,
  nameOf,
  newDraft,
  parseDraft,
  remember,
  type Draft,
} from "./drafts.js";
import {
  FailedPrecondition,
  InvalidArgument,
  NoEffect,
  Unavailable,
} from "./errors.js";
import { Handle, type WriteOptions } from "./handle.js";
import {
  containersIn,
  Encoded,
  outlineOf,
  parseJson,
  type JsonObject,
} from "./json_text.js";
import {
  checkNames,
  int64,
  requestWith,
  Verb,
  type Mutation,
  type TtlOption,
} from "./options.js";
import { checked, request, type Reply, type Writer } from "./protocol.js";
import { writtenOf, type Written } from "./results.js";
import type { Runtime } from "./runtime.js";
import { BatchTarget, type Mode, type WriteResult } from "./target.js";
import { toText } from "./text.js";

/** The last `edit()` of each document that has one under way. */
const edits = new WeakMap<Runtime, Map<string, Promise<unknown>>>();

/** Refuses results that the caller would expect to be saved or awaited. */
function applyChange<T>(change: (document: T) => unknown, draft: T): void {
  const before = containersIn(draft);
  const result = change(draft);
  if (
    typeof (result as PromiseLike<unknown> | null | undefined)?.then ===
    "function"
  ) {
    throw new TypeError("edit() needs a synchronous callback; use save()");
  }
  const isObject = Object.prototype.toString.call(result) === "[object Object]";
  if (isObject && !before.has(result) && !containersIn(draft).has(result)) {
    throw new TypeError(
      "the callback of edit() must modify the document, not return another; " +
        "for a changed copy, use save(copy, { from })",
    );
  }
}

export interface SaveOptions<T> extends TtlOption {
  /**
   * The result of `read()` or of a query, if the saved value is a changed copy
   * of it. Of several copies with the same `from`, the last saved is stored.
   */
  from?: T;
}

export interface EditOptions<T> extends TtlOption {
  /** What to start from if the document is absent. */
  default?: T;
}

/**
 * A JSON object that is whole or absent, and whose concurrent edits merge.
 *
 * `write` and `set` replace; `edit`, `save` and `update` merge. A `pointer` is
 * a JSON Pointer such as "/stops/0/town", and "-" is the end of an array.
 */
export class Json<M extends Mode, T extends object = JsonObject> extends Handle<
  M,
  T | undefined,
  T
> {
  /**
   * If the document is absent: undefined, or a copy of `fallback`. Without
   * that, an edge that cannot tell rejects with Unavailable.
   */
  override read(this: Json<"direct", T>): Promise<T | undefined>;
  override read(this: Json<"direct", T>, fallback: T): Promise<T>;
  override async read(fallback?: T): Promise<T | undefined> {
    const reply = await this.call(this.readRequest());
    if (reply.view.present) return this.valueIn(reply);
    if (fallback !== undefined) {
      const { text, atomic } = new Encoded(fallback);
      return remember(
        parseJson(text, atomic) as T,
        newDraft(this.place, reply.token, undefined),
      );
    }
    if (reply.complete) return undefined;
    throw new Unavailable(
      "this edge has not downloaded the document, so it cannot tell whether " +
        "it exists; subscribe and sync, or pass a default",
    );
  }

  /** Returns the values that lost against concurrent ones, by pointer. */
  async conflicts(this: Json<"direct", T>): Promise<Map<string, unknown[]>> {
    const { fields } = (await this.call(this.begin("conflicts"))).view;
    return new Map(
      fields.map(({ name, view }) => [
        name,
        view.values.map((text) => parseJson(toText(text))),
      ]),
    );
  }

  /** Replaces the document. Of concurrent writes, one wins as a whole. */
  write(document: T, options?: WriteOptions): WriteResult<M> {
    return this.mutate(() => {
      const { text, atomic } = new Encoded(document);
      // A read of an atomic member gives a value that can be a document.
      const elements = atomic.filter((pointer) => pointer !== "");
      return { verb: Verb.Write, value: text, elements };
    }, options);
  }

  /**
   * Reads the document, lets `change` modify it, and saves it. The edits of one
   * document through one database run one after the other.
   */
  async edit(
    this: Json<"direct", T>,
    change: (document: T) => unknown,
    options: EditOptions<T> = {},
  ): Promise<Written> {
    checkNames(options, ["default", "ttlMs"]);
    const { default: fallback, ...ttl } = options;
    const run = async (): Promise<Written> => {
      const draft = await (fallback ? this.read(fallback) : this.read());
      if (draft === undefined) {
        throw new FailedPrecondition("the document is absent; pass a default");
      }
      applyChange(change, draft);
      return this.save(draft, ttl);
    };
    const { runtime } = this.context.target;
    const last = edits.get(runtime) ?? new Map<string, Promise<unknown>>();
    const name = nameOf(this.place);
    const own = last.get(name)?.then(run, run) ?? run();
    edits.set(runtime, last.set(name, own));
    return runtime
      .keepOpenFor(own)
      .finally(() => last.get(name) === own && last.delete(name));
  }

  /**
   * Writes the changes to a result of `read()`, and keeps those of others. It
   * can be edited and saved again, unless this is in a batch.
   */
  save(edited: T, options: SaveOptions<T> = {}): WriteResult<M> {
    const { target, options: given } = this.context;
    if (!(target instanceof BatchTarget)) {
      return this.saveNow(edited, options) as WriteResult<M>;
    }
    const prepare = async (): Promise<Mutation[]> => {
      const { base } = this.draftOf(options.from ?? edited, "save()");
      const before = { ...base };
      const reply = await this.sendDraft(request("prepare"), edited, options);
      target.onNoEffect(() => Object.assign(base, before));
      const value = reply.view.values[0] ?? "";
      return this.mutationsOf({ verb: Verb.Edit, value }, options);
    };
    target.writeLater(prepare, given);
    return undefined as WriteResult<M>;
  }

  /** Applies a JSON Merge Patch, in which null removes a member. */
  update(
    changes: object,
    options: TtlOption & { create?: boolean } = {},
  ): WriteResult<M> {
    const { create = false, ...ttl } = options;
    return this.patch(() => ({ op: "update", value: changes, create }), ttl);
  }

  /** Replaces or adds a member or an element, as a whole. */
  set(pointer: string, value: unknown, options?: TtlOption): WriteResult<M> {
    return this.patch(() => ({ op: "set", path: pointer, value }), options);
  }

  /** Removes a member, which may be missing, or an element. */
  remove(pointer: string, options?: TtlOption): WriteResult<M> {
    return this.patch(() => ({ op: "remove", path: pointer }), options);
  }

  /** Inserts before that element. At "-" it creates a missing array. */
  insert(pointer: string, value: unknown, options?: TtlOption): WriteResult<M> {
    return this.patch(() => ({ op: "insert", path: pointer, value }), options);
  }

  /** Moves an element within its array, with its concurrent edits. */
  move(from: string, to: string, options?: TtlOption): WriteResult<M> {
    return this.patch(() => ({ op: "move", from, path: to }), options);
  }

  /** Adds to an integer. A missing member starts at 0. */
  increment(
    pointer: string,
    amount: number | bigint = 1,
    options?: TtlOption,
  ): WriteResult<M> {
    const step = { op: "increment", path: pointer };
    return this.patch(
      () => ({ ...step, value: int64("the amount", amount) }),
      options,
    );
  }

  /** Removes all conflicts, and edits whose targets have not arrived. */
  purge(): WriteResult<M> {
    return this.patch(() => ({ op: "purge" }));
  }

  protected override readRequest(): Writer {
    return this.begin("readJson");
  }

  protected override valueIn({ view, token }: Reply): T | undefined {
    const [text, ...atomic] = view.values;
    if (!view.present || text === undefined) return undefined;
    return parseDraft(this.place, token, text, atomic) as T;
  }

  protected override tokenOf(read: unknown): Uint8Array {
    return this.draftOf(read, "`unchanged`").token;
  }

  private draftOf(read: unknown, user: string): Draft {
    const draft = findDraft(read);
    if (draft && nameOf(draft.place) === nameOf(this.place)) return draft;
    throw new InvalidArgument(
      `${user} needs this document as read() or a query has returned it. To save a changed ` +
        "copy, pass the original as `from`; to replace the document, use write()",
    );
  }

  private async saveNow(edited: T, options: SaveOptions<T>): Promise<Written> {
    const message = requestWith("save", {
      ...this.context.options,
      ...options,
    });
    return writtenOf(await this.sendDraft(message, edited, options));
  }

  private async sendDraft(
    message: Writer,
    edited: T,
    options: SaveOptions<T>,
  ): Promise<Reply> {
    checkNames(options, ["from", "ttlMs"]);
    const { base } = this.draftOf(options.from ?? edited, "save()");
    if (base.isSaving) {
      throw new FailedPrecondition(
        "an earlier save of this draft is under way or was interrupted; " +
          "read the document again",
      );
    }
    new Encoded(edited, base.outline).writeTo(message.data(base.state));
    const outline = outlineOf(edited);
    const { runtime, mode } = this.context.target;
    base.isSaving = true;
    const reply = await runtime
      .call(message, { writes: mode === "direct" })
      .catch((error: unknown) => {
        base.isSaving = !(error instanceof NoEffect);
        throw error;
      });
    base.isSaving = false;
    if (reply.token.length > 0) base.state = reply.token;
    const { token } = checked(reply);
    base.outline = outline;
    remember(edited, { place: this.place, token, base });
    return reply;
  }

  private patch(make: () => JsonStep, options?: TtlOption): WriteResult<M> {
    const encode = () => {
      const step = make();
      let members = JSON.stringify({ ...step, value: undefined }).slice(1, -1);
      if ("value" in step) {
        const { text, atomic } = new Encoded(step.value);
        members += `,"value":${text}`;
        if (atomic.length > 0) members += `,"atomic":${JSON.stringify(atomic)}`;
      }
      return { verb: Verb.Patch, value: `[{${members}}]` };
    };
    return this.mutate(encode, options, ["ttlMs"]);
  }
}

interface JsonStep {
  op: string;
  path?: string;
  from?: string;
  value?: unknown;
  create?: boolean;
}
