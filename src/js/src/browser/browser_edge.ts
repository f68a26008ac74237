// What an edge has in addition in a browser, which can delete its storage.
import { Edge, type EdgeStatus, type SyncOptions } from "../edge.js";
import { messageOf } from "../errors.js";
import { checked, Writer, type Reply } from "../protocol.js";
import { owned, toText, type Data } from "../text.js";
import { clearedError, type Tab } from "./tab.js";

export interface BrowserEdgeStatus extends EdgeStatus {
  /** The browser has promised not to evict the data; see `persist()`. */
  persisted: boolean;
}

export class BrowserEdge extends Edge<BrowserEdgeStatus> {
  /** To restore after the storage was cleared. */
  readonly #subscriptions = new Map<string, [bucket: Data, prefix: Data]>();
  #isPersisted = false;
  /** Until `sync()` has reported it. */
  #loss: Error | undefined;
  readonly #tab: Tab;

  private constructor(tab: Tab, user: string) {
    super(tab, user);
    this.#tab = tab;
  }

  /** It closes `tab` if it fails. */
  static async open(tab: Tab, user: string): Promise<BrowserEdge> {
    const edge = new BrowserEdge(tab, user);
    try {
      const [{ subscriptions }, isPersisted] = await Promise.all([
        edge.status(),
        navigator.storage.persisted(),
      ]);
      for (const { bucket, prefix } of subscriptions)
        edge.#remember(bucket, prefix);
      edge.#isPersisted = isPersisted;
    } catch (error) {
      await tab.close("keep");
      throw error;
    }
    if (tab.wasCleared) edge.#loss = clearedError();
    tab.onCleared = edge.#recover.bind(edge);
    return edge;
  }

  /** Asks the browser never to evict the data, and returns its answer. */
  async persist(): Promise<boolean> {
    return (this.#isPersisted = await navigator.storage.persist());
  }

  override async subscribe(bucket: Data, prefix: Data = ""): Promise<void> {
    await super.subscribe(bucket, prefix);
    this.#remember(bucket, prefix);
  }

  override async unsubscribe(bucket: Data, prefix: Data = ""): Promise<void> {
    await super.unsubscribe(bucket, prefix);
    this.#subscriptions.delete(keyOf(bucket, prefix));
  }

  /** It also fails once with DataLoss after the storage was cleared. */
  override async sync(options?: SyncOptions): Promise<void> {
    await super.sync(options);
    const loss = this.#loss;
    if (loss === undefined) return;
    this.#loss = undefined;
    this.#tab.acknowledgeLoss();
    throw loss;
  }

  protected override statusOf(reply: Reply): BrowserEdgeStatus {
    const status = super.statusOf(reply);
    status.persisted = this.#isPersisted;
    if (this.#loss !== undefined) {
      status.trouble = this.#loss.message;
      this.#tab.acknowledgeLoss();
    }
    return status;
  }

  #remember(bucket: Data, prefix: Data): void {
    this.#subscriptions.set(keyOf(bucket, prefix), [
      owned(bucket),
      owned(prefix),
    ]);
  }

  #recover(): void {
    const loss = (this.#loss = clearedError());
    for (const [bucket, prefix] of this.#subscriptions.values()) {
      this.subscribe(bucket, prefix).catch((error: unknown) => {
        loss.message += `; cannot subscribe again: ${messageOf(error)}`;
      });
    }
    for (const message of this.#tab.indexRequests.values()) {
      this.#tab
        .call(message)
        .then(checked)
        .catch((error: unknown) => {
          loss.message += `; cannot create an index again: ${messageOf(error)}`;
        });
    }
  }
}

function keyOf(bucket: Data, prefix: Data): string {
  return toText(new Writer().data(bucket).data(prefix).bytes);
}
