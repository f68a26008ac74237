// What clients and edges have in common.
import { Bucket } from "./containers.js";
import { checkNames, REQUEST_OPTIONS, type RequestOptions } from "./options.js";
import { checked, request } from "./protocol.js";
import { NeverProxied } from "./proxies.js";
import type { Written } from "./results.js";
import type { Runtime } from "./runtime.js";
import { BatchTarget, DirectTarget } from "./target.js";
import type { Data } from "./text.js";
import { watch, type Changes, type WatchOptions } from "./watch.js";

export interface Batch {
  /** Returns a bucket whose handles write to this batch. */
  bucket(name: Data): Bucket<"batched">;
}

export class Database extends NeverProxied {
  constructor(protected readonly runtime: Runtime) {
    super();
  }

  bucket(name: Data, options: RequestOptions = {}): Bucket {
    checkNames(options, REQUEST_OPTIONS);
    const target = new DirectTarget(this.runtime);
    return new Bucket(
      { target, options: { ...options }, isBinary: false },
      name,
    );
  }

  /**
   * Applies the writes that `fill` makes atomically, or none if it throws. All
   * keys must be in one partition, for example by sharing a {tag}.
   */
  async batch(
    fill: (batch: Batch) => unknown,
    options: RequestOptions = {},
  ): Promise<Written> {
    checkNames(options, REQUEST_OPTIONS);
    const target = new BatchTarget(this.runtime);
    const context = { target, options: {}, isBinary: false };
    const batch: Batch = { bucket: (name) => new Bucket(context, name) };
    return target.run(() => fill(batch), options);
  }

  /** Waits for earlier writes, and ends live values. An edge does not sync. */
  close(): Promise<void> {
    return this.runtime.close("keep");
  }
}

/** Sends each call to a node. */
export class Client extends Database {
  readonly #closed = new AbortController();

  /** Yields the objects of a bucket, and then their changes, in pages. */
  watch(bucket: Data, options: WatchOptions = {}): AsyncGenerator<Changes> {
    checkNames(options, ["prefix", "cursor", "signal"]);
    return watch(this.runtime, bucket, options, this.#closed.signal);
  }

  override close(): Promise<void> {
    this.#closed.abort();
    return super.close();
  }

  /** Rejects with the reason while a live value or query is not up to date. */
  async checkLive(): Promise<void> {
    checked(await this.runtime.call(request("checkLive")));
  }
}
