// What handles send their requests to: the module in this program
// (local_runtime.ts), or in whichever tab runs the edge (browser/tab.ts).
import type { WriteId } from "./host.js";
import type { Reply, Writer } from "./protocol.js";
import { NeverProxied } from "./proxies.js";

export interface CallOptions {
  writes?: boolean;
  /** It needs the network now. */
  syncs?: boolean;
  signal?: AbortSignal | undefined;
  writeId?: WriteId | undefined;
}

export type Closing = "keep" | "wipe" | "force";

export abstract class Runtime extends NeverProxied {
  /** The requests that have created indexes, to repeat if the storage is lost. */
  readonly indexRequests = new Map<string, Writer>();
  readonly #writes = new Set<Promise<unknown>>();

  /** Why the module was restarted recently; empty if it was not. */
  abstract get trouble(): string;

  /** Resolves also with the reply of an error. */
  abstract call(message: Writer, options?: CallOptions): Promise<Reply>;

  /** For a request with many replies, which end with an error or with stop. */
  abstract stream(message: Writer, take: (reply: Reply) => void): () => void;

  /** A close() that is called meanwhile waits for `write`. */
  keepOpenFor<T>(write: Promise<T>): Promise<T> {
    this.#writes.add(write);
    return write.finally(() => this.#writes.delete(write));
  }

  /** A wipe that is refused leaves it open. */
  async close(how: Closing): Promise<void> {
    if (this.#writes.size > 0) await Promise.allSettled(this.#writes);
    await this.closeNow(how);
  }

  protected abstract closeNow(how: Closing): Promise<void>;
}
