// Matches requests with replies, and replaces an instance that has failed by a
// new one, which starts from the log.
import { Driver } from "./driver.js";
import {
  FailedPrecondition,
  messageOf,
  NoEffect,
  OutcomeUnknown,
  reportUncaught,
  ResourceExhausted,
} from "./errors.js";
import type { Host } from "./host.js";
import { Instance } from "./instance.js";
import {
  checked,
  Input,
  readReply,
  request,
  Writer,
  type Reply,
} from "./protocol.js";

const RESTART_PAUSE_MAX_MS = 5_000;
const TROUBLE_SHOWN_MS = 60_000;
const ROOM_CHECK_MS = 1_000;

export interface CallOptions {
  writes?: boolean;
  signal?: AbortSignal | undefined;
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

function closedError(): Error {
  return new FailedPrecondition("the database is closed");
}

export class Runtime {
  readonly #host: Host;
  readonly #opening: Uint8Array;
  readonly #calls = new Map<number, Call>();
  readonly #streams = new Map<number, Stream>();
  readonly #writes = new Set<Promise<unknown>>();
  #lastId = 0;
  #driver: Driver | undefined; // while it is ready for requests
  #restarting: Promise<void> | undefined;
  #closing: Promise<void> | undefined;
  #isDiskFull = false;
  #timer: ReturnType<typeof setTimeout> | undefined;
  #failure = { message: "", atMs: -Infinity, pauseMs: 0 };

  private constructor(host: Host, opening: Uint8Array) {
    this.#host = host;
    this.#opening = opening;
  }

  /** It takes over the host's log, also if it fails. */
  static async open(host: Host, opening: Writer): Promise<Runtime> {
    const runtime = new Runtime(host, opening.bytes);
    try {
      await runtime.#start();
    } catch (error) {
      await host.log?.close(false);
      throw error;
    }
    return runtime;
  }

  /** Why the instance was replaced recently; empty if it was not. */
  get trouble(): string {
    const { message, atMs } = this.#failure;
    const isRecent = performance.now() - atMs < TROUBLE_SHOWN_MS;
    return isRecent || this.#isDiskFull ? message : "";
  }

  /** Resolves also with the reply of an error. */
  async call(message: Writer, options: CallOptions = {}): Promise<Reply> {
    options.signal?.throwIfAborted();
    if (this.#closing !== undefined) throw closedError();
    const ask = async (): Promise<Reply> =>
      this.#ask(this.#driver ?? (await this.#ready()), message, options);
    return options.writes === true ? this.keepOpenFor(ask()) : ask();
  }

  /** A close() that is called meanwhile waits for `write`. */
  keepOpenFor<T>(write: Promise<T>): Promise<T> {
    this.#writes.add(write);
    return write.finally(() => this.#writes.delete(write));
  }

  /** For a request with many replies, which end with an error or with stop. */
  stream(message: Writer, take: (reply: Reply) => void): () => void {
    if (this.#closing !== undefined) throw closedError();
    const id = ++this.#lastId;
    this.#streams.set(id, { bytes: message.bytes, take });
    this.#driver?.send(Input.Request, id).data(message.bytes);
    return () => {
      if (this.#streams.delete(id)) this.#driver?.send(Input.Cancel, id);
    };
  }

  /** A wipe that is refused leaves it open. */
  async close(how: "keep" | "wipe" | "force"): Promise<void> {
    if (this.#writes.size > 0) await Promise.allSettled(this.#writes);
    if (this.#closing !== undefined && how !== "keep") throw closedError();
    return (this.#closing ??= this.#close(how));
  }

  async #close(how: "keep" | "wipe" | "force"): Promise<void> {
    let failure: { error: unknown } | undefined;
    try {
      const driver = this.#driver ?? (await this.#ready());
      const message = request("close").number(how === "wipe");
      checked(await this.#ask(driver, message));
    } catch (error) {
      if (how === "wipe") {
        this.#closing = undefined;
        throw error;
      }
      if (how === "keep") failure = { error };
    }
    clearTimeout(this.#timer);
    this.#streams.clear();
    const stopped = this.#driver?.stop();
    this.#driver = undefined;
    this.#rejectCalls(closedError());
    await stopped;
    await this.#restarting?.catch(() => undefined); // its callers were told
    await this.#host.log?.close(how !== "keep");
    if (failure !== undefined) throw failure.error;
  }

  #ask(
    driver: Driver,
    message: Writer,
    { writes = false, signal }: CallOptions = {},
  ): Promise<Reply> {
    const id = ++this.#lastId;
    const reply = new Promise<Reply>((resolve, reject) => {
      this.#calls.set(id, { writes, resolve, reject });
    });
    driver.send(Input.Request, id).data(message.bytes);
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

  #onReply(id: number, bytes: Uint8Array): void {
    const reply = readReply(bytes);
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
      instance.turn(new Writer().number(Input.Record).data(record).bytes);
    });
    const driver: Driver = new Driver(instance, this.#host, {
      reply: this.#onReply.bind(this),
      failed: (error) => {
        this.#onFailed(driver, error);
      },
    });
    driver.send(Input.DiskFull, Number(this.#isDiskFull));
    try {
      checked(await this.#ask(driver, new Writer().raw(this.#opening)));
    } catch (error) {
      await driver.stop();
      throw error;
    }
    this.#driver = driver;
    for (const [id, { bytes }] of this.#streams) {
      driver.send(Input.Request, id).data(bytes);
    }
    if (this.#isDiskFull) this.#awaitRoom();
  }

  #onFailed(driver: Driver, error: unknown): void {
    const wasReady = driver === this.#driver;
    const stopped = driver.stop();
    clearTimeout(this.#timer);
    this.#driver = undefined;
    this.#isDiskFull = error instanceof ResourceExhausted;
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
      await this.#start();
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
      if (this.#restarting === undefined) this.#restart();
      await this.#restarting;
    }
    return this.#driver;
  }

  #awaitRoom(): void {
    const driver = this.#driver;
    const check = async (): Promise<void> => {
      const hasRoom = await this.#host.log?.hasRoom();
      if (driver !== this.#driver) return;
      this.#isDiskFull = hasRoom === false;
      if (this.#isDiskFull) this.#awaitRoom();
      else driver?.send(Input.DiskFull, 0);
    };
    this.#timer = setTimeout(() => void check(), ROOM_CHECK_MS);
  }
}
