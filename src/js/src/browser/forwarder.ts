// The requests of one tab. Each goes to the current leader, and again to the next
// one until it is answered.
import {
  errorOf,
  NoEffect,
  OutcomeUnknown,
  reportUncaught,
  type DovetailError,
} from "../errors.js";
import { readReply, type Reply } from "../protocol.js";
import { isBytes } from "../text.js";
import type { Body, Request, RequestKind, Response } from "./messages.js";

export interface Forwarded {
  readonly kind: RequestKind;
  readonly bytes: Uint8Array;
  take(reply: Reply): void;
  fail(error: unknown): void;
}

interface Entry extends Forwarded {
  sends: number;
  isInOutbox: boolean;
}

export class Forwarder {
  readonly #post: (body: Body) => void;
  readonly #calls = new Map<number, Entry>();
  readonly #streams = new Map<number, Entry>();
  #lastId = 0;
  #oldestId = 1; // no call has a lower one
  #term: string | undefined;

  constructor(post: (body: Body) => void) {
    this.#post = post;
  }

  get hasCalls(): boolean {
    return this.#calls.size > 0;
  }

  get term(): string | undefined {
    return this.#term;
  }

  /** Returns the function that cancels it. */
  add(request: Forwarded): () => void {
    const id = ++this.#lastId;
    const entry = { ...request, sends: 0, isInOutbox: false };
    const all = request.kind === "stream" ? this.#streams : this.#calls;
    all.set(id, entry);
    this.#send(id, entry);
    return () => {
      if (all.delete(id)) this.#post({ type: "cancel", id });
    };
  }

  /** Passes on each unanswered write once. From then on it counts as sent. */
  copyToOutbox(
    add: (write: Pick<Request, "id" | "settled" | "bytes">) => void,
  ): void {
    for (const [id, entry] of this.#calls) {
      if (entry.kind !== "write" || entry.isInOutbox) continue;
      ++entry.sends;
      add({ id, settled: this.#settledBefore(id), bytes: entry.bytes });
      entry.isInOutbox = true;
    }
  }

  setTerm(term: string | undefined): void {
    if (term === this.#term) return;
    this.#term = term;
    for (const [id, entry] of [...this.#calls, ...this.#streams])
      this.#send(id, entry);
  }

  onResponse({ term, id, outcome }: Response): void {
    if (term !== this.#term) return;
    const entry = this.#calls.get(id) ?? this.#streams.get(id);
    this.#calls.delete(id);
    if (!isBytes(outcome)) {
      // An earlier leader may have stored it.
      if (entry) this.#fail(entry, errorOf(outcome), entry.sends > 1);
      return;
    }
    const reply = readReply(outcome);
    if (reply.code !== 0) this.#streams.delete(id);
    try {
      entry?.take(reply);
    } catch (error) {
      reportUncaught(error);
    }
  }

  /** Fails the calls for which `matches` holds. Streams go on. */
  failCalls(
    error: DovetailError,
    matches: (wasSentWrite: boolean) => boolean = () => true,
  ): void {
    for (const [id, entry] of [...this.#calls]) {
      if (!matches(entry.kind === "write" && entry.sends > 0)) continue;
      this.#calls.delete(id);
      this.#fail(entry, error, entry.sends > 0);
    }
  }

  /** Ends everything. Streams are told only if `tellsStreams`. */
  end(error: DovetailError, tellsStreams: boolean): void {
    this.#term = undefined;
    this.failCalls(error);
    const streams = [...this.#streams.values()];
    this.#streams.clear();
    for (const entry of tellsStreams ? streams : []) entry.fail(error);
  }

  #fail(entry: Entry, error: DovetailError, mayBeStored: boolean): void {
    const isInDoubt =
      entry.kind === "write" && mayBeStored && error instanceof NoEffect;
    entry.fail(
      isInDoubt ? new OutcomeUnknown(error.message, error.code) : error,
    );
  }

  #send(id: number, entry: Entry): void {
    const term = this.#term;
    if (term === undefined) return;
    const { kind, bytes } = entry;
    ++entry.sends;
    this.#post({
      type: "request",
      term,
      id,
      settled: this.#settledBefore(id),
      kind,
      bytes,
    });
  }

  #settledBefore(id: number): number {
    while (this.#oldestId < id && !this.#calls.has(this.#oldestId))
      ++this.#oldestId;
    return this.#oldestId;
  }
}
