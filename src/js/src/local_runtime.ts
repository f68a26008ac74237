// Matches requests with replies, and replaces an instance that has failed by a
// new one, which starts from the log.
import { Driver } from "./driver.js";
import {
  closedError,
  DataLoss,
  errorOf,
  messageOf,
  NoEffect,
  OutcomeUnknown,
  reportUncaught,
  ResourceExhausted,
} from "./errors.js";
import type { Host } from "./host.js";
import { Instance } from "./instance.js";
import { Room } from "./log_space.js";
import {
  checked,
  Event,
  Input,
  Reader,
  readReply,
  request,
  Writer,
  type Reply,
} from "./protocol.js";
import { Runtime, type CallOptions, type Closing } from "./runtime.js";
import { TokenFeedback } from "./token_feedback.js";

const RESTART_PAUSE_MAX_MS = 5_000;
const TROUBLE_SHOWN_MS = 60_000;
const ROOM_CHECK_MS = 1_000;

interface LocalCallOptions extends CallOptions {
  /** The device's time when the call was made, if that was in an earlier run. */
  wallMs?: number | undefined;
}

interface Call {
  writes: boolean;
  resolve(reply: Reply): void;
  reject(error: unknown): void;
}

interface Stream {
  bytes: Uint8Array;
  take(reply: Reply): void;
}

/** The module does not know how an application deletes an edge. */
function checkOpened(reply: Reply): void {
  if (reply.code === 0) return;
  const error = errorOf(reply);
  if (!(error instanceof DataLoss)) throw error;
  throw new DataLoss(`${error.message}; call deleteEdge() to start over`);
}

/** Throws if the module refuses the record, before the log has written anything. */
function replay(instance: Instance, record: Uint8Array): void {
  const input = new Writer().number(Input.Record).data(record);
  const output = new Reader(instance.turn(input.bytes));
  if (output.isAtEnd || (output.number() as Event) !== Event.Reply) return;
  output.number(); // the id
  checkOpened(readReply(output.bytes()));
}

export class LocalRuntime extends Runtime {
  readonly #host: Host;
  readonly #opening: Uint8Array;
  readonly #calls = new Map<number, Call>();
  readonly #streams = new Map<number, Stream>();
  #lastId = 0;
  #driver: Driver | undefined; // while it is ready for requests
  #restarting: Promise<void> | undefined;
  #closing: Promise<void> | undefined;
  #isStopped = false;
  #room = Room.Enough;
  #timer: ReturnType<typeof setTimeout> | undefined;
  #failure = { message: "", atMs: -Infinity, pauseMs: 0 };

  private constructor(host: Host, opening: Uint8Array) {
    super();
    this.#host = host;
    this.#opening = opening;
  }

  /** It takes over the host's log, also if it fails. */
  static async open(host: Host, opening: Writer): Promise<LocalRuntime> {
    const runtime = new LocalRuntime(host, opening.bytes);
    try {
      await runtime.#start().catch((error: unknown) => {
        // As for a call: the next instance knows that the disk is full.
        if (runtime.#room === Room.Enough) throw error;
        return runtime.#start();
      });
    } catch (error) {
      await host.log?.close(false);
      throw error;
    }
    return runtime;
  }

  get trouble(): string {
    const { message, atMs } = this.#failure;
    const isRecent = performance.now() - atMs < TROUBLE_SHOWN_MS;
    return isRecent || this.#room !== Room.Enough ? message : "";
  }

  async call(message: Writer, options: LocalCallOptions = {}): Promise<Reply> {
    options.signal?.throwIfAborted();
    if (this.#closing !== undefined) throw closedError();
    const ask = async (): Promise<Reply> =>
      this.#ask(this.#driver ?? (await this.#ready()), message, options);
    // A commit that finds the disk full fails all calls under way. The next
    // instance knows of that, and refuses only those that need room.
    const reply = ask().catch((error: unknown) => {
      if (error instanceof ResourceExhausted) return ask();
      throw error;
    });
    return options.writes === true ? this.keepOpenFor(reply) : reply;
  }

  stream(message: Writer, take: (reply: Reply) => void): () => void {
    if (this.#closing !== undefined) throw closedError();
    const id = ++this.#lastId;
    this.#streams.set(id, { bytes: message.bytes, take });
    this.#driver?.send(Input.Request, id).data(message.bytes);
    return () => {
      if (this.#streams.delete(id)) this.#driver?.send(Input.Cancel, id);
    };
  }

  get isClosed(): boolean {
    return this.#isStopped;
  }

  get takesRequests(): boolean {
    return this.#closing === undefined;
  }

  /** Shows a failure that no caller can be told of in `trouble`, for a while. */
  reportTrouble(message: string): void {
    this.#failure = { ...this.#failure, message, atMs: performance.now() };
  }

  /** Runs the timers that are due, which a browser delays in a hidden tab. */
  runTimers(): void {
    this.#driver?.turnSoon();
  }

  /**
   * Closes at once, for a tab that is going away or has lost the log. Calls
   * that it rejects may have taken effect.
   */
  abandon(how: "end the writer" | "write nothing"): void {
    if (how === "end the writer" && this.#closing === undefined) {
      this.#driver
        ?.send(Input.Request, 0)
        .data(request("close").number(false).bytes);
      this.#driver?.turn();
    }
    const stopped = this.#stop();
    this.#closing ??= stopped.then(() => this.#host.log?.close(false));
  }

  protected async closeNow(how: Closing): Promise<void> {
    if (this.#closing !== undefined && how !== "keep") throw closedError();
    return (this.#closing ??= this.#close(how));
  }

  async #close(how: Closing): Promise<void> {
    let failure: { error: unknown } | undefined;
    try {
      const driver = this.#driver ?? (await this.#ready());
      const message = request("close").number(how === "wipe");
      checked(await this.#ask(driver, message));
    } catch (error) {
      if (how === "wipe" && !this.#isStopped) {
        this.#closing = undefined;
        throw error;
      }
      if (this.#isStopped) how = "keep"; // another tab may have the log by now
      if (how === "keep") failure = { error };
    }
    await this.#stop();
    await this.#host.log?.close(how !== "keep");
    if (failure !== undefined) throw failure.error;
  }

  async #stop(): Promise<void> {
    this.#isStopped = true;
    clearTimeout(this.#timer);
    this.#streams.clear();
    const stopped = this.#driver?.stop();
    this.#driver = undefined;
    this.#rejectCalls(closedError());
    await stopped;
    await this.#restarting?.catch(() => undefined); // its callers were told
  }

  #ask(
    driver: Driver,
    message: Writer,
    { writes = false, signal, writeId, wallMs }: LocalCallOptions = {},
  ): Promise<Reply> {
    const stored = writeId && this.#host.log?.replyTo?.(writeId);
    if (stored) return Promise.resolve(readReply(stored));
    const id = ++this.#lastId;
    const reply = new Promise<Reply>((resolve, reject) => {
      this.#calls.set(id, { writes, resolve, reject });
    });
    // Earlier input must not see that time.
    if (wallMs !== undefined) driver.turn();
    driver.send(Input.Request, id).data(message.bytes);
    if (writeId && this.#room !== Room.None) driver.storeReply(id, writeId);
    if (wallMs !== undefined) driver.turn(wallMs);
    if (signal === undefined) return reply;
    const abort = (): void => {
      this.#calls.get(id)?.reject(signal.reason);
      if (this.#calls.delete(id)) driver.send(Input.Cancel, id);
    };
    if (signal.aborted) abort();
    signal.addEventListener("abort", abort);
    return reply.finally(() => {
      signal.removeEventListener("abort", abort);
    });
  }

  #onReply(id: number, reply: Reply): void {
    this.#calls.get(id)?.resolve(reply);
    this.#calls.delete(id);
    const stream = this.#streams.get(id);
    if (reply.code !== 0) this.#streams.delete(id);
    try {
      stream?.take(reply);
    } catch (error) {
      reportUncaught(error);
    }
  }

  #rejectCalls(cause: unknown): void {
    const message = messageOf(cause);
    const isDefinite = cause instanceof NoEffect;
    const error = isDefinite ? cause : new NoEffect(message, { cause });
    // A client's write may have reached a node.
    const isInDoubt = !isDefinite || this.#host.log === undefined;
    for (const call of this.#calls.values()) {
      call.reject(
        call.writes && isInDoubt
          ? new OutcomeUnknown(message, error.code, { cause })
          : error,
      );
    }
    this.#calls.clear();
  }

  // --- Instances ---

  async #start(): Promise<void> {
    const instance = await Instance.create(this.#host);
    await this.#host.log?.load((record) => {
      replay(instance, record);
    });
    // The calls that are repeated must not meet the same failure again.
    if (this.#room !== Room.Enough) {
      const room = await this.#makeRoom();
      this.#room = room === Room.None ? room : Room.ForRemovals;
    }
    const tokens = new TokenFeedback(this.#host);
    const driver: Driver = new Driver(instance, this.#host, {
      reply: (id, bytes) => {
        const reply = readReply(bytes);
        tokens.onReply(reply);
        this.#onReply(id, reply);
      },
      isLive: (id) => this.#streams.has(id),
      token: () => tokens.nextToken((message) => this.#ask(driver, message)),
      failed: (error) => {
        this.#onFailed(driver, error);
      },
    });
    driver.send(Input.Room, this.#room);
    try {
      checkOpened(await this.#ask(driver, new Writer().raw(this.#opening)));
      if (this.#isStopped) throw closedError();
    } catch (error) {
      await driver.stop();
      throw error;
    }
    this.#driver = driver;
    for (const [id, { bytes }] of this.#streams) {
      driver.send(Input.Request, id).data(bytes);
    }
    if (this.#room !== Room.Enough) this.#awaitRoom(driver);
  }

  #onFailed(driver: Driver, error: unknown): void {
    const wasReady = driver === this.#driver;
    const stopped = driver.stop();
    clearTimeout(this.#timer);
    this.#driver = undefined;
    this.#room = error instanceof ResourceExhausted ? Room.None : Room.Enough;
    this.#noteFailure(error);
    this.#rejectCalls(error);
    if (wasReady && this.#closing === undefined) this.#restart(stopped);
  }

  #noteFailure(error: unknown): void {
    const atMs = performance.now();
    const isRepeated = atMs - this.#failure.atMs < 2 * RESTART_PAUSE_MAX_MS;
    const longer = 2 * this.#failure.pauseMs + 50;
    const pauseMs = isRepeated ? Math.min(longer, RESTART_PAUSE_MAX_MS) : 0;
    this.#failure = { message: messageOf(error), atMs, pauseMs };
  }

  #restart(stopped?: Promise<void>): void {
    clearTimeout(this.#timer);
    const attempt = async (): Promise<void> => {
      await stopped;
      await new Promise((wake) => setTimeout(wake, this.#failure.pauseMs));
      if (!this.#isStopped) await this.#start();
    };
    this.#restarting = attempt().finally(() => (this.#restarting = undefined));
    this.#restarting.catch((error: unknown) => {
      this.#noteFailure(error);
      // Syncing and live values must resume without a call.
      if (this.#closing !== undefined) return;
      this.#timer = setTimeout(() => {
        this.#restart();
      }, RESTART_PAUSE_MAX_MS);
    });
  }

  async #ready(): Promise<Driver> {
    while (this.#driver === undefined) {
      if (this.#isStopped) throw closedError();
      if (this.#restarting === undefined) this.#restart();
      await this.#restarting;
    }
    return this.#driver;
  }

  async #makeRoom(): Promise<Room | undefined> {
    try {
      return await this.#host.log?.makeRoom(this.#room);
    } catch (error) {
      if (error instanceof ResourceExhausted) return Room.None;
      throw error;
    }
  }

  #awaitRoom(driver: Driver): void {
    const check = async (): Promise<void> => {
      const room = await driver.borrowLog(() => this.#makeRoom());
      if (driver !== this.#driver) return;
      this.#room = room ?? Room.Enough;
      driver.send(Input.Room, this.#room);
      if (this.#room === Room.Enough) this.#failure.message = "";
      else this.#awaitRoom(driver);
    };
    this.#timer = setTimeout(() => void check(), ROOM_CHECK_MS);
  }
}
