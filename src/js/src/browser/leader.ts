// One term of a tab as the leader: it runs the edge, and serves the requests of
// all tabs, its own included. When the term ends, the tabs repeat their
// unanswered requests in the next one.
import { statusOf, type Status } from "../errors.js";
import type { Host } from "../host.js";
import { LocalRuntime } from "../local_runtime.js";
import { request, Writer, type Reply } from "../protocol.js";
import { IdbLog } from "./idb_log.js";
import type { Body, Message, Request } from "./messages.js";
import type { OutboxEntry } from "./outbox.js";
import { randomId, type Presence } from "./presence.js";
import { TabTokens } from "./tab_tokens.js";
import { TabWrites, type WriteTime } from "./tab_writes.js";

export interface EdgeSetup {
  /** Of the database, the locks and the channel. */
  readonly name: string;
  readonly opening: Writer;
  readonly host: Host;
}

/** What cancels each request of a tab that is under way, by id. */
type Running = Map<number, () => void>;

export class Leader {
  readonly #setup: EdgeSetup;
  readonly #presence: Presence;
  readonly #post: (body: Body) => void;
  readonly #tokens: TabTokens;
  readonly #term = randomId();
  readonly #ended = new AbortController();
  readonly #tabs = new Map<string, Running>();
  #runtime: LocalRuntime | undefined; // while it takes requests
  #writes: TabWrites | undefined; // once the edge is open
  /** After a login, an earlier time would look like a clock that was set back. */
  #outboxTime: WriteTime = "when it was made";
  #store: string | undefined;
  #deferred: Message[] | undefined; // during a wipe
  #wipingTab = "";

  constructor(
    setup: EdgeSetup,
    presence: Presence,
    post: (body: Body) => void,
  ) {
    this.#setup = setup;
    this.#presence = presence;
    this.#post = post;
    this.#tokens = new TabTokens(presence.tab, {
      own: (rejected) => setup.host.token(rejected),
      ask: (to, rejected) => {
        post({ type: "need token", to, rejected });
      },
    });
  }

  /** Resolves when the term has ended. Rejects if the edge cannot be opened. */
  async run(): Promise<void> {
    const { signal } = this.#ended;
    const ended = new Promise((resolve) => {
      signal.addEventListener("abort", resolve);
    });
    this.#announce();
    try {
      await Promise.race([this.#open(), ended]);
    } catch (error) {
      if (!signal.aborted) throw error;
    }
    await ended;
  }

  /** Ends the term at once. */
  abandon(how: "end the writer" | "write nothing"): void {
    const runtime = this.#runtime;
    this.#runtime = undefined;
    this.#ended.abort();
    runtime?.abandon(how);
  }

  /** Ends the term once everything is on disk. */
  async resign(): Promise<void> {
    const runtime = this.#runtime;
    this.#runtime = undefined;
    this.#ended.signal.addEventListener("abort", () => {
      runtime?.abandon("write nothing");
    });
    try {
      await runtime?.close("keep");
    } catch (error) {
      if (!this.#ended.signal.aborted) throw error;
    } finally {
      this.#ended.abort();
    }
  }

  /** Reconnects now, instead of after the pause that follows a failure. */
  wake(): void {
    // Whatever fails this also appears in the status.
    this.#runtime?.call(request("wake")).catch(() => undefined);
  }

  handle(message: Message): void {
    if (this.#ended.signal.aborted) return;
    if (message.type === "ping") {
      this.#runtime?.runTimers();
      this.#announce();
    } else if (message.type === "token") {
      this.#tokens.onToken(message.from, message.token);
    } else if (this.#deferred !== undefined) {
      this.#deferred.push(message);
    } else if (message.type === "cancel") {
      this.#tabs.get(message.from)?.get(message.id)?.();
    } else if (message.type === "outbox" && message.term === this.#term) {
      void this.#applyOutbox(message.from, message.entries);
    } else if (message.type === "request" && message.term === this.#term) {
      if (this.#runtime && this.#writes)
        this.#start(this.#runtime, this.#writes, message.from, message);
    }
  }

  async #open(): Promise<void> {
    const { name, host, opening } = this.#setup;
    const log = await IdbLog.open(name, this.#presence, {
      lost: () => {
        this.abandon("write nothing");
      },
      beforeWipe: () => this.#evictOtherTabs(),
    });
    // A term that has ended must not fence the next one.
    if (this.#ended.signal.aborted) return log.close(false);
    const closeLog = (): void => void log.close(false);
    this.#ended.signal.addEventListener("abort", closeLog);
    const token = this.#token.bind(this);
    const runtime = await LocalRuntime.open({ ...host, log, token }, opening);
    this.#ended.signal.removeEventListener("abort", closeLog);
    if (this.#ended.signal.aborted) {
      runtime.abandon("write nothing");
      return;
    }
    this.#runtime = runtime;
    this.#writes = new TabWrites(runtime, log);
    this.#store = log.id;
    this.#announce();
  }

  #announce(): void {
    const term = this.#runtime && this.#term;
    this.#post({ type: "leader", term, store: this.#store });
  }

  #runningOf(tab: string): Running {
    const known = this.#tabs.get(tab);
    if (known !== undefined) return known;
    const running: Running = new Map();
    this.#tabs.set(tab, running);
    this.#tokens.prefer(tab);
    this.#presence.watch(tab, this.#ended.signal, () => {
      for (const cancel of running.values()) cancel();
      this.#tabs.delete(tab);
      this.#tokens.forget(tab);
    });
    return running;
  }

  #start(
    runtime: LocalRuntime,
    writes: TabWrites,
    tab: string,
    asked: Request,
  ): void {
    const { id, kind, settled } = asked;
    const running = this.#runningOf(tab);
    const message = new Writer().raw(asked.bytes);
    const respond = (outcome: Uint8Array | Status): void => {
      const { trouble } = runtime;
      this.#post({
        type: "response",
        to: tab,
        term: this.#term,
        id,
        outcome,
        trouble,
      });
    };
    const reply = ({ bytes }: Reply): void => {
      // A view would be sent with its whole buffer.
      respond(tab === this.#presence.tab ? bytes : bytes.slice());
    };
    if (kind === "wipe" || kind === "force") {
      void this.#wipe(runtime, tab, kind, respond);
    } else if (kind === "stream") {
      running.get(id)?.();
      const stop = runtime.stream(message, reply);
      running.set(id, () => {
        running.delete(id);
        stop();
      });
    } else if (!running.has(id)) {
      if (kind === "sync") this.#tokens.prefer(tab);
      const canceller = kind === "write" ? undefined : new AbortController();
      running.set(id, () => canceller?.abort());
      const call =
        kind === "write"
          ? writes.apply({ tab, id, settled }, asked.bytes)
          : runtime.call(message, { signal: canceller?.signal });
      void call
        .then(reply, (error: unknown) => {
          if (this.#runtime !== undefined) respond(statusOf(error));
        })
        .finally(() => running.delete(id));
    }
  }

  async #applyOutbox(to: string, entries: OutboxEntry[]): Promise<void> {
    const writes = await this.#writes?.applyOutbox(entries, this.#outboxTime);
    if (writes) this.#post({ type: "outbox applied", to, writes });
  }

  /** The tab that has asked learns of its success by being evicted. */
  async #wipe(
    runtime: LocalRuntime,
    tab: string,
    how: "wipe" | "force",
    refuse: (why: Status) => void,
  ): Promise<void> {
    const deferred: Message[] = (this.#deferred = []);
    this.#wipingTab = tab;
    try {
      await runtime.close(how);
      for (const it of new Set([tab, this.#presence.tab]))
        await this.#presence.evict(it);
    } catch (error) {
      if (this.#runtime !== undefined) refuse(statusOf(error));
    }
    this.#deferred = undefined;
    if (runtime.isClosed) this.abandon("write nothing");
    for (const message of deferred) this.handle(message);
  }

  /** Before the data goes, so that no tab fetches it again. */
  async #evictOtherTabs(): Promise<void> {
    for (const tab of await this.#presence.openTabs()) {
      if (tab !== this.#wipingTab && tab !== this.#presence.tab)
        await this.#presence.evict(tab);
    }
  }

  #token(rejected: boolean): Promise<string> {
    this.#outboxTime = "now";
    return this.#tokens.next(rejected);
  }
}
