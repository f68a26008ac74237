// An edge as one tab sees it. Of the tabs that have it open, one leads
// (leader.ts), and all send their requests there.
import {
  closedError,
  DataLoss,
  FailedPrecondition,
  reportUncaught,
  ResourceExhausted,
  statusOf,
  type DovetailError,
} from "../errors.js";
import { errorReply, type Reply, type Writer } from "../protocol.js";
import { Runtime, type CallOptions, type Closing } from "../runtime.js";
import { Election } from "./election.js";
import { Forwarder } from "./forwarder.js";
import { outdatedError, storageError } from "./idb.js";
import { Leader, type EdgeSetup } from "./leader.js";
import {
  VERSION,
  type Announcement,
  type Body,
  type Message,
} from "./messages.js";
import { Outbox } from "./outbox.js";
import { Presence } from "./presence.js";
import { StoreMarker } from "./store_marker.js";

// So many terms in a row that last less than a second mean that the storage fails.
const SHORT_TERMS_MAX = 20;

export function clearedError(): DovetailError {
  return new DataLoss(
    "the edge's storage was cleared, with any writes that were still pending",
  );
}

export class Tab extends Runtime {
  /** Called when the edge has started again with an empty database. */
  onCleared: () => void = () => undefined;
  /** Whether that has happened, perhaps before this tab was opened. */
  wasCleared = false;

  readonly #setup: EdgeSetup;
  readonly #presence: Presence;
  readonly #marker: StoreMarker;
  readonly #outbox: Outbox;
  readonly #channel: BroadcastChannel;
  readonly #election: Election;
  readonly #forwarder = new Forwarder(this.#post.bind(this));
  readonly #listening = new AbortController();
  #leader: Leader | undefined; // of this tab
  #store: string | undefined;
  #trouble = "";
  #isSuspended = false; // the page may never run another task
  #ended: DovetailError | undefined;
  #closing: Promise<void> | undefined;
  #onEvicted: (() => void) | undefined; // during a wipe by this tab

  private constructor(setup: EdgeSetup) {
    super();
    this.#setup = setup;
    this.#presence = new Presence(setup.name);
    this.#marker = new StoreMarker(setup.name);
    this.#store = this.#marker.store;
    this.#outbox = new Outbox(setup.name);
    this.#channel = new BroadcastChannel(setup.name);
    this.#election = new Election(setup.name, {
      lead: this.#lead.bind(this),
      failed: this.#onFailed.bind(this),
      needsLeader: () =>
        this.#forwarder.hasCalls ||
        typeof document === "undefined" ||
        !document.hidden,
      ping: () => {
        this.#post({ type: "ping" });
      },
    });
  }

  static async open(setup: EdgeSetup): Promise<Tab> {
    const tab = new Tab(setup);
    try {
      await tab.#presence.enter(tab.#endAfterWipe.bind(tab));
    } catch (error) {
      tab.#channel.close();
      throw storageError(error);
    }
    tab.#listen();
    tab.#election.enter();
    return tab;
  }

  get trouble(): string {
    return this.#trouble;
  }

  /** Until this is called, each page that opens the edge reports the loss. */
  acknowledgeLoss(): void {
    if (this.#ended === undefined) this.#marker.write(this.#store);
  }

  async call(message: Writer, options: CallOptions = {}): Promise<Reply> {
    const { writes = false, syncs = false, signal } = options;
    signal?.throwIfAborted();
    this.#checkOpen();
    const kind = writes ? "write" : syncs ? "sync" : "read";
    const settled = signal && new AbortController();
    const reply = new Promise<Reply>((take, fail) => {
      const cancel = this.#forwarder.add({
        kind,
        bytes: message.bytes,
        take,
        fail,
      });
      const abort = (): void => {
        cancel();
        fail(signal?.reason as Error);
      };
      if (settled)
        signal.addEventListener("abort", abort, { signal: settled.signal });
    });
    if (this.#isSuspended) this.#fillOutbox();
    try {
      return await (writes ? this.keepOpenFor(reply) : reply);
    } finally {
      settled?.abort();
    }
  }

  stream(message: Writer, take: (reply: Reply) => void): () => void {
    this.#checkOpen();
    const fail = (error: unknown): void => {
      try {
        take(errorReply(statusOf(error)));
      } catch (thrown) {
        reportUncaught(thrown);
      }
    };
    return this.#forwarder.add({
      kind: "stream",
      bytes: message.bytes,
      take,
      fail,
    });
  }

  protected async closeNow(how: Closing): Promise<void> {
    if (how === "keep") return (this.#closing ??= this.#close());
    this.#checkOpen();
    return new Promise((wiped, fail) => {
      this.#onEvicted = wiped;
      this.#forwarder.add({
        kind: how,
        bytes: new Uint8Array(),
        take: () => undefined,
        fail: (error: Error) => {
          this.#onEvicted = undefined;
          fail(error);
        },
      });
    });
  }

  async #close(): Promise<void> {
    try {
      await this.#leader?.resign();
    } finally {
      this.#end(closedError(), false);
    }
  }

  #checkOpen(): void {
    if (this.#ended !== undefined) throw this.#ended;
    if (this.#closing !== undefined) throw closedError();
  }

  #end(why: DovetailError, tellsStreams: boolean): void {
    if (this.#ended !== undefined) return;
    this.#ended = why;
    this.#listening.abort();
    this.#election.leave();
    this.#presence.leave();
    this.#channel.close();
    this.#forwarder.end(why, tellsStreams);
  }

  #endAfterWipe(): void {
    this.#marker.remove(this.#store);
    if (this.#store !== undefined) this.#outbox.clear(this.#store);
    const wiped = this.#onEvicted;
    wiped?.();
    this.#end(
      wiped
        ? closedError()
        : new FailedPrecondition("another tab has wiped this edge"),
      !wiped,
    );
  }

  // --- Leading ---

  async #lead(deposed: AbortSignal): Promise<void> {
    deposed.addEventListener("abort", () =>
      this.#leader?.abandon("write nothing"),
    );
    for (let short = 0; !deposed.aborted && this.#closing === undefined;) {
      // The lock may have come before the news of a wipe.
      const open = await this.#presence.openTabs();
      if (!open.has(this.#presence.tab)) this.#endAfterWipe();
      if (deposed.aborted) return;
      const beganMs = performance.now();
      const leader = (this.#leader = new Leader(
        this.#setup,
        this.#presence,
        this.#post.bind(this),
      ));
      try {
        await leader.run();
      } finally {
        if (this.#leader === leader) this.#leader = undefined;
        this.#forwarder.setTerm(undefined);
      }
      short = performance.now() - beganMs < 1_000 ? short + 1 : 0;
      if (short > SHORT_TERMS_MAX) throw new Error("it keeps closing");
    }
  }

  #onFailed(cause: unknown): void {
    const error = storageError(cause);
    // Trying again cannot help, and would keep a newer tab from leading.
    if (error instanceof FailedPrecondition) this.#end(error, true);
    else this.#forwarder.failCalls(error);
  }

  // --- The outbox ---

  /** Also if another tab leads, because that one may be closing too. */
  #fillOutbox(): void {
    const { tab } = this.#presence;
    this.#forwarder.copyToOutbox((write) => {
      const entry = { ...write, tab, store: this.#store, atMs: Date.now() };
      if (this.#outbox.add(entry)) return;
      // It is not rejected, because it still applies if the page is resumed.
      reportUncaught(
        new ResourceExhausted(
          "cannot keep a write as the page closes: localStorage is full or blocked",
        ),
      );
    });
  }

  /** Every page does this, because a leader in a worker cannot read the outbox. */
  #sendOutbox(term = this.#forwarder.term): void {
    if (term === undefined) return;
    const entries = this.#outbox.takeNew();
    if (entries.length > 0) this.#post({ type: "outbox", term, entries });
  }

  // --- Messages and events ---

  #listen(): void {
    const { signal } = this.#listening;
    const on = (
      target: EventTarget,
      type: string,
      listener: () => void,
    ): void => {
      target.addEventListener(type, listener, { signal });
    };
    const suspend = (): void => {
      this.#isSuspended = true;
      this.#fillOutbox();
      this.#leader?.abandon("end the writer");
      this.#election.leave();
    };
    const resume = (): void => {
      this.#isSuspended = false;
      this.#sendOutbox();
      this.#election.enter();
    };
    this.#channel.onmessage = ({ data }: MessageEvent<Message>) => {
      this.#receive(data);
    };
    on(globalThis, "online", () => this.#leader?.wake());
    if (typeof document === "undefined") return;
    on(globalThis, "pagehide", suspend);
    // As Firefox closes a tab, it may abort the one listener that is running.
    on(globalThis, "pagehide", suspend.bind(undefined));
    on(globalThis, "pageshow", resume);
    on(document, "freeze", suspend);
    on(document, "resume", resume);
    const onStorage = (event: StorageEvent): void => {
      if (this.#outbox.isAdded(event)) this.#sendOutbox();
    };
    addEventListener("storage", onStorage, { signal });
  }

  #post(body: Body): void {
    if (this.#ended !== undefined) return;
    const { tab } = this.#presence;
    const message: Message = { ...body, from: tab, version: VERSION };
    const isForLeader = ["request", "cancel", "outbox"].includes(body.type);
    const isLocal = isForLeader
      ? this.#leader !== undefined
      : "to" in body && body.to === tab;
    if (isLocal || body.type === "leader") this.#receive(message);
    if (!isLocal) this.#channel.postMessage(message);
  }

  #receive(message: Message): void {
    const isOwn = message.from === this.#presence.tab;
    if (message.version !== VERSION) {
      this.#onOtherVersion(message);
    } else if (message.type === "leader") {
      // While this tab leads, that one has been replaced.
      if (isOwn || this.#leader === undefined) this.#onLeader(message);
    } else if (message.type === "response") {
      this.#election.heardLeader();
      if (message.to !== this.#presence.tab) return;
      this.#trouble = message.trouble;
      this.#forwarder.onResponse(message);
    } else if (message.type === "outbox applied") {
      if (message.to === this.#presence.tab)
        this.#outbox.remove(message.writes);
    } else if (message.type === "need token") {
      if (message.to === this.#presence.tab)
        void this.#giveToken(message.rejected);
    } else {
      this.#leader?.handle(message);
    }
  }

  #onOtherVersion({ type, version }: Message): void {
    if (version.localeCompare(VERSION, "en", { numeric: true }) > 0) {
      this.#leader?.abandon("end the writer");
      this.#end(outdatedError(), true);
    } else if (type === "ping") {
      // Any message makes that tab close its edge.
      this.#post({ type: "ping" });
    }
  }

  #onLeader({ term, store }: Announcement): void {
    this.#election.heardLeader();
    const wasCleared = store !== undefined && store !== (this.#store ?? store);
    if (this.#store === undefined) this.#marker.write(store);
    this.#store = store ?? this.#store;
    if (wasCleared) {
      this.wasCleared = true;
      // Their receipts are gone, and they may have been uploaded.
      this.#forwarder.failCalls(clearedError(), (wasSentWrite) => wasSentWrite);
      this.#forwarder.setTerm(undefined);
      this.onCleared();
    }
    if (term !== this.#forwarder.term) {
      // Before this tab's requests, which must see those writes.
      this.#outbox.forgetTaken();
      if (term !== undefined) this.#sendOutbox(term);
    }
    this.#forwarder.setTerm(term);
  }

  async #giveToken(rejected: boolean): Promise<void> {
    // The leader then asks the other tabs, and reports its own function's error.
    const token = await this.#setup.host.token(rejected).catch(() => undefined);
    this.#post({ type: "token", token });
  }
}
