// Runs one instance of the module in turns, until it is stopped or fails.
//
// No reply or network frame leaves before the commits of its turn, and of all
// earlier ones, are stored. So a crash never takes back a write that has resolved
// or been uploaded. Only live results leave at once: a screen must not wait for
// the disk, and they are sent again if the commit fails.
import { errorOf, messageOf, NoEffect, ResourceExhausted } from "./errors.js";
import type { Address, Host, LogStep, Socket, WriteId } from "./host.js";
import type { Instance } from "./instance.js";
import {
  Event,
  Input,
  Reader,
  readReply,
  Writer,
  type Reply,
} from "./protocol.js";

export interface DriverEvents {
  reply(id: number, bytes: Uint8Array): void;
  isLive(id: number): boolean;
  token(): Promise<string>;
  /** Once. With a NoEffect, no unanswered request has stored anything. */
  failed(error: unknown): void;
}

function lacksRoom(reply: Reply): boolean {
  return reply.code !== 0 && errorOf(reply) instanceof ResourceExhausted;
}

export class Driver {
  readonly #instance: Instance;
  readonly #host: Host;
  readonly #events: DriverEvents;
  readonly #sockets = new Map<number, Socket>();
  readonly #writeIds = new Map<number, WriteId>();
  #input = new Writer();
  #isTurnDue = false;
  #timer: ReturnType<typeof setTimeout> | undefined;
  #steps: LogStep[] = [];
  #effects: (() => void)[] = [];
  #liveResults: (() => void)[] = [];
  #storing: Promise<void> | undefined;
  #hasTrapped = false;
  #isStopped = false;

  constructor(instance: Instance, host: Host, events: DriverEvents) {
    this.#instance = instance;
    this.#host = host;
    this.#events = events;
  }

  /** Returns the writer for the rest of the message. */
  send(kind: Input, id: number): Writer {
    this.turnSoon();
    return this.#input.number(kind).number(id);
  }

  /** Has the reply to a request stored together with its commit. */
  storeReply(id: number, write: WriteId): void {
    this.#writeIds.set(id, write);
  }

  /** Resolves once it no longer uses the log. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    clearTimeout(this.#timer);
    for (const socket of this.#sockets.values()) socket.close();
    this.#sockets.clear();
    await this.#storing;
  }

  turnSoon(): void {
    if (this.#isTurnDue) return;
    this.#isTurnDue = true;
    this.#host.soon(() => {
      this.turn();
    });
  }

  /** `wallMs` replaces the device's time during this turn. */
  turn(wallMs?: number): void {
    this.#isTurnDue = false;
    const input = this.#input.bytes;
    this.#input = new Writer();
    if (this.#isStopped || this.#hasTrapped) return;
    clearTimeout(this.#timer);
    try {
      const output = new Reader(this.#instance.turn(input, wallMs));
      while (!output.isAtEnd) this.#take(output);
    } catch (cause) {
      this.#hasTrapped = true;
      const message = `the WebAssembly module has failed: ${messageOf(cause)}`;
      this.#effects.push(() => {
        this.#events.failed(new NoEffect(message, { cause }));
      });
    }
    this.#release(this.#liveResults.splice(0));
    this.#storeAndRelease();
  }

  /**
   * Lets `work` use the log between two writes, unless this has stopped. If it
   * rejects, this fails as after a write.
   */
  async borrowLog<T>(work: () => Promise<T>): Promise<T | undefined> {
    while (this.#storing !== undefined) await this.#storing;
    if (this.#isStopped) return undefined;
    const result = work().catch((error: unknown) => {
      this.#fail(error);
      return undefined;
    });
    const resume = (): void => {
      this.#storing = undefined;
      if (!this.#isStopped) this.#storeAndRelease();
    };
    this.#storing = result.then(resume);
    return result;
  }

  #storeAndRelease(): void {
    if (this.#storing !== undefined) return;
    if (this.#steps.length === 0) this.#release(this.#effects.splice(0));
    else this.#storing = this.#store();
  }

  #take(output: Reader<ArrayBuffer>): void {
    const event = output.number() as Event;
    if (event === Event.Commit) {
      const sync = output.flag();
      this.#steps.push({ kind: "record", bytes: output.bytes(), sync });
    } else if (event === Event.SnapshotBegins) {
      this.#steps.push({ kind: "snapshot begins" });
    } else if (event === Event.SnapshotEnds) {
      this.#steps.push({ kind: "snapshot ends" });
    } else if (event === Event.WakeIn) {
      this.#wakeIn(output.number());
    } else {
      const id = output.number();
      const isLive = event === Event.Reply && this.#events.isLive(id);
      const queue = isLive ? this.#liveResults : this.#effects;
      queue.push(this.#effectOf(event, id, output));
    }
  }

  #wakeIn(ms: number): void {
    if (ms === 0) this.turnSoon();
    else this.#timer = setTimeout(this.turn.bind(this), ms);
  }

  #effectOf(event: Event, id: number, output: Reader<ArrayBuffer>): () => void {
    if (event === Event.Dial) {
      const address = {
        host: output.text(),
        port: output.number(),
        url: output.text(),
      };
      return this.#dial.bind(this, id, address);
    }
    if (event === Event.NeedToken) return this.#getToken.bind(this, id);
    if (event === Event.Close) {
      return () => {
        this.#sockets.get(id)?.close();
        this.#sockets.delete(id);
      };
    }
    const bytes = output.bytes();
    const write = event === Event.Reply && this.#writeIds.get(id);
    if (write) {
      this.#writeIds.delete(id);
      // A write that found no room has had no effect, so it may be repeated.
      if (!lacksRoom(readReply(bytes)))
        this.#steps.push({ kind: "receipt", write, reply: bytes.slice() });
    }
    return () => {
      if (event === Event.Send) this.#sockets.get(id)?.send(bytes);
      else this.#events.reply(id, bytes);
    };
  }

  /** The turns that run meanwhile share the next write. */
  async #store(): Promise<void> {
    do {
      const effects = this.#effects.splice(0);
      try {
        await this.#host.log?.write(this.#steps.splice(0));
      } catch (error) {
        this.#fail(error);
      }
      this.#release(effects);
    } while (!this.#isStopped && this.#steps.length + this.#effects.length > 0);
    this.#storing = undefined;
  }

  #fail(error: unknown): void {
    if (!this.#isStopped) this.#events.failed(error);
    this.#isStopped = true;
  }

  #release(effects: (() => void)[]): void {
    for (const effect of effects) {
      if (!this.#isStopped) effect();
    }
  }

  #getToken(id: number): void {
    this.#events.token().then(
      (token) => this.send(Input.Token, id).number(true).data(token),
      (error: unknown) =>
        this.send(Input.Token, id).number(false).data(messageOf(error)),
    );
  }

  #dial(id: number, address: Address): void {
    const socket = this.#host.dial(address, {
      connected: () => this.send(Input.Connected, id),
      received: (bytes) => this.send(Input.Received, id).data(bytes),
      closed: (reason) => {
        if (this.#sockets.delete(id)) this.send(Input.Closed, id).data(reason);
      },
    });
    this.#sockets.set(id, socket);
  }
}
