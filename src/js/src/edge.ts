// Edge replicas, which work offline and sync later (docs/edge.md).
import { Database } from "./database.js";
import {
  errorOf,
  FailedPrecondition,
  violationIn,
  type SchemaViolation,
} from "./errors.js";
import { parseJson } from "./json_text.js";
import {
  follow,
  storeOf,
  type LiveStore,
  type OnError,
  type Stop,
} from "./live.js";
import { checkNames, positive, type TypeName } from "./options.js";
import { checked, request, type Reply, type Writer } from "./protocol.js";
import { reportOf } from "./results.js";
import type { Runtime } from "./runtime.js";
import type { Data } from "./text.js";

export interface Subscription {
  bucket: string;
  prefix: string;
  fetched: boolean;
  /** Empty unless the cluster has refused it. */
  refusal: string;
}

export interface EdgeStatus {
  name: string;
  connected: boolean;
  /** Empty while it is offline. */
  connectedTo: string;
  /** There is no valid token. Local work goes on, and nothing is lost. */
  needsLogin: boolean;
  /** What is wrong with the storage, the connection or the cluster. */
  trouble: string;
  /** Writes that no majority has on disk yet. */
  pending: number;
  pendingBytes: number;
  /** Of `pending`: on disk at a majority of one region. */
  regional: number;
  /** Included in `pending`. */
  refused: number;
  lostEdits: number;
  partitions: number;
  partitionsBehind: number;
  lastSync: Date | undefined;
  subscriptions: Subscription[];
}

export interface PendingMutation {
  bucket: string;
  key: string;
  type: TypeName;
  path: string[];
  verb: string;
  elements: string[];
  value: string;
  amount: bigint;
}

export interface RefusedWrite extends SchemaViolation {
  reason: string;
  written: Date;
  mutations: PendingMutation[];
}

export interface PendingWrite extends RefusedWrite {
  state: "waiting" | "taken" | "regional" | "refused";
}

/** An edit that reached the cluster after the removal of its target. */
export interface LostEdit {
  bucket: string;
  key: string;
  written: Date;
  op: "set" | "insert" | "move" | "increment";
  pointer: string;
  /** Undefined for a move. */
  value: unknown;
}

export interface SyncOptions {
  /** How long it may go without progress; by default 30 s. */
  timeoutMs?: number;
  signal?: AbortSignal;
  /** It then resolves if all writes are safe and all other subscriptions are fetched. */
  ignoreRefusedSubscriptions?: boolean;
}

/**
 * The module reports a refused subscription last, so only after a sync that is
 * otherwise complete (FullSync::Conclude). It has no error code of its own.
 */
function isOnlyRefusedSubscription(reply: Reply): boolean {
  return (
    errorOf(reply) instanceof FailedPrecondition &&
    reply.message.startsWith("the subscription to ")
  );
}

function withViolation<T extends RefusedWrite>(write: T): T {
  return { ...write, ...violationIn(write.reason) };
}

/** A local replica. Its reads and writes never wait for the network. */
export class Edge<Status extends EdgeStatus = EdgeStatus> extends Database {
  /** `user` is the end user's subject as rules and keys have it, or empty. */
  constructor(
    runtime: Runtime,
    readonly user: string,
  ) {
    super(runtime);
  }

  /** Mirrors the keys that start with `prefix`, also after a restart. */
  async subscribe(bucket: Data, prefix: Data = ""): Promise<void> {
    await this.change(request("subscribe").data(bucket).data(prefix));
  }

  /** Ends a subscription and drops its data. Pending writes stay. */
  async unsubscribe(bucket: Data, prefix: Data = ""): Promise<void> {
    await this.change(request("unsubscribe").data(bucket).data(prefix));
  }

  /** Frees local copies that are neither pending nor subscribed. */
  async evict(bucket: Data, prefix: Data = ""): Promise<void> {
    await this.change(request("evict").data(bucket).data(prefix));
  }

  /**
   * Sends pending writes and fetches changes. After a failure it can be
   * repeated. It also fails once after it has found new `lostEdits()`.
   */
  async sync(options: SyncOptions = {}): Promise<void> {
    checkNames(options, ["timeoutMs", "signal", "ignoreRefusedSubscriptions"]);
    const { timeoutMs = 30_000, signal } = options;
    const message = request("sync").number(positive("timeoutMs", timeoutMs));
    const reply = await this.runtime.call(message, { signal, syncs: true });
    if (options.ignoreRefusedSubscriptions && isOnlyRefusedSubscription(reply))
      return;
    checked(reply);
  }

  /** Fsyncs the local writes that asked for `wal`, now instead of within a second. */
  async flush(): Promise<void> {
    await this.call(request("flush"));
  }

  async status(): Promise<Status> {
    return this.statusOf(await this.call(request("status")));
  }

  /**
   * Calls `listener` with the status, and after each change of it. `onError` is
   * told if another tab wipes the edge, or runs a newer version.
   */
  onStatus(listener: (latest: Status) => void, onError?: OnError): Stop {
    const convert = this.statusOf.bind(this);
    return follow(
      this.runtime,
      request("liveStatus"),
      convert,
      listener,
      onError,
    );
  }

  statusStore(): LiveStore<Status> {
    return storeOf((listener, onError) => this.onStatus(listener, onError));
  }

  /** The oldest writes that the cluster does not have safely. */
  async pending(limit = 100): Promise<PendingWrite[]> {
    const { writes } = await this.report<PendingWrite>("pending", limit);
    return writes.map(withViolation);
  }

  /** The oldest writes that `discardAll()` would drop. */
  async refused(limit = 100): Promise<RefusedWrite[]> {
    const { writes } = await this.report<RefusedWrite>("refused", limit);
    return writes.map(withViolation);
  }

  /** Drops the refused writes to a key, and returns their number. */
  async discard(bucket: Data, key: Data): Promise<number> {
    return this.count(request("discard").number(1).data(bucket).data(key));
  }

  discardAll(): Promise<number> {
    return this.count(request("discard").number(0));
  }

  /** The oldest lost edits. They are kept until dismissed. */
  async lostEdits(limit = 100): Promise<LostEdit[]> {
    const { edits } = await this.report<LostEdit>("lostEdits", limit);
    return edits.map((edit) => ({
      ...edit,
      value: edit.value === "" ? undefined : parseJson(edit.value as string),
    }));
  }

  /** Forgets the lost edits of a key, and returns their number. */
  async dismiss(bucket: Data, key: Data): Promise<number> {
    return this.count(request("dismiss").number(1).data(bucket).data(key));
  }

  dismissAll(): Promise<number> {
    return this.count(request("dismiss").number(0));
  }

  /**
   * Closes the edge and deletes its data. Without `force`, it refuses and stays
   * open if it has pending writes or lost edits.
   */
  async wipe(options: { force?: boolean } = {}): Promise<void> {
    checkNames(options, ["force"]);
    await this.runtime.close(options.force === true ? "force" : "wipe");
  }

  private async call(message: Writer): Promise<Reply> {
    return checked(await this.runtime.call(message));
  }

  private async change(message: Writer): Promise<Reply> {
    return checked(await this.runtime.call(message, { writes: true }));
  }

  private async count(message: Writer): Promise<number> {
    return Number((await this.change(message)).view.number);
  }

  private async report<T>(
    method: string,
    limit: number,
  ): Promise<{ writes: T[]; edits: T[] }> {
    const message = request(method).number(positive("limit", limit));
    const { view } = await this.call(message);
    return reportOf(view) as { writes: T[]; edits: T[] };
  }

  protected statusOf({ view }: Reply): Status {
    const status = reportOf(view) as Status & { diskLostWrites?: boolean };
    delete status.diskLostWrites; // a log that has lost writes does not open
    status.connected = status.connectedTo !== "";
    status.trouble = this.runtime.trouble || status.trouble;
    return status;
  }
}
