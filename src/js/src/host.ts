// What the package needs of its environment; node/ provides it for Node.js.

/** A change to the log of an edge; see src/js/wasm/logged_storage.h. */
export type LogStep =
  | { kind: "record"; bytes: Uint8Array; sync: boolean }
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
  /** Whether to write again after ResourceExhausted. It never rejects. */
  hasRoom(): Promise<boolean>;
  close(wipe: boolean): Promise<void>;
}

export interface SocketEvents {
  connected(): void;
  received(bytes: Uint8Array): void;
  closed(reason: string): void;
}

export interface Socket {
  send(bytes: Uint8Array): void;
  close(): void;
}

export interface Host {
  readonly module: WebAssembly.Module;
  /** Undefined for a client. */
  readonly log: Log | undefined;
  /** It calls nothing before it has returned, and does not throw. */
  dial(host: string, port: number, events: SocketEvents): Socket;
  /** In a later task, without the least delay of a timer. */
  soon(task: () => void): void;
  fillRandom(bytes: Uint8Array): void;
}
