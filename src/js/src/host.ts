// What the package needs of its environment; node/ and browser/ provide it.
import type { Room } from "./log_space.js";

/** Names a write of a tab, so that it applies once if the tab repeats it. */
export interface WriteId {
  readonly tab: string;
  readonly id: number;
  /** The tab will never repeat a write with a lower id. */
  readonly settled: number;
}

/** A change to the log of an edge; see src/js/wasm/logged_storage.h. */
export type LogStep =
  | { kind: "record"; bytes: Uint8Array; sync: boolean }
  | { kind: "receipt"; write: WriteId; reply: Uint8Array }
  | { kind: "snapshot begins" }
  | { kind: "snapshot ends" };

/** The log of an edge. Its methods are called one at a time. */
export interface Log {
  /** Passes on all records, oldest first. Also after a failed write. */
  load(take: (record: Uint8Array) => void): Promise<void>;
  /**
   * When it resolves, the records survive a crash of the process. It rejects
   * with a NoEffect only if it has stored none of them.
   */
  write(steps: readonly LogStep[]): Promise<void>;
  /** The reply in a receipt that is stored. */
  replyTo?(write: WriteId): Uint8Array | undefined;
  /** After ResourceExhausted: frees what it can. */
  makeRoom(known: Room): Promise<Room>;
  close(wipe: boolean): Promise<void>;
}

export interface Address {
  readonly host: string;
  readonly port: number;
  /** Empty unless it is a WebSocket. */
  readonly url: string;
}

export interface SocketEvents {
  connected(): void;
  received(bytes: Uint8Array): void;
  closed(reason: string): void;
}

export interface Socket {
  send(bytes: Uint8Array<ArrayBuffer>): void;
  close(): void;
}

export interface Host {
  readonly module: WebAssembly.Module;
  /** Undefined for a client. */
  readonly log: Log | undefined;
  /** It calls nothing before it has returned, and does not throw. */
  dial(address: Address, events: SocketEvents): Socket;
  /**
   * The end user's. It settles within seconds. `rejected`: the cluster has
   * rejected the token that it last returned.
   */
  token(rejected: boolean): Promise<string>;
  /** In a later task, without the least delay of a timer. */
  soon(task: () => void): void;
  fillRandom(bytes: Uint8Array<ArrayBuffer>): void;
}
