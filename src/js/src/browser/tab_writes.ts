// How a leader applies the writes of tabs. A write can arrive as a request, from
// the outbox, or both, in this term and in earlier ones. It applies once.
import { messageOf } from "../errors.js";
import type { WriteId } from "../host.js";
import type { LocalRuntime } from "../local_runtime.js";
import { checked, Writer, type Reply } from "../protocol.js";
import type { IdbLog } from "./idb_log.js";
import type { OutboxEntry } from "./outbox.js";

/** The time that orders a write among those of other devices, and starts its TTL. */
export type WriteTime = "when it was made" | "now";

function keyOf({ tab, id }: WriteId): string {
  return `${tab}/${id}`;
}

/** It keeps the order within each tab, even if the clock was set back. */
function inOrderOfTime(entries: readonly OutboxEntry[]): OutboxEntry[] {
  const latestMs = new Map<string, number>();
  const nowMs = Date.now();
  return [...entries]
    .sort((a, b) => a.id - b.id)
    .map((entry) => {
      const atMs = Math.max(entry.atMs, latestMs.get(entry.tab) ?? 0);
      latestMs.set(entry.tab, atMs);
      return { ...entry, atMs: Math.min(atMs, nowMs) };
    })
    .sort((a, b) => a.atMs - b.atMs);
}

export class TabWrites {
  readonly #runtime: LocalRuntime;
  readonly #log: IdbLog;
  /** The writes that have no receipt yet. */
  readonly #running = new Map<string, Promise<Reply>>();

  constructor(runtime: LocalRuntime, log: IdbLog) {
    this.#runtime = runtime;
    this.#log = log;
  }

  apply(write: WriteId, bytes: Uint8Array, wallMs?: number): Promise<Reply> {
    const { tab, id, settled } = write;
    const key = keyOf(write);
    const reply =
      this.#running.get(key) ??
      this.#runtime
        .call(new Writer().raw(bytes), {
          writes: true,
          writeId: { tab, id, settled },
          wallMs,
        })
        .finally(() => this.#running.delete(key));
    this.#running.set(key, reply);
    return reply;
  }

  /** Returns the entries that no later term needs to repeat. */
  async applyOutbox(
    entries: readonly OutboxEntry[],
    time: WriteTime,
  ): Promise<WriteId[]> {
    const done: WriteId[] = [];
    const applyOne = async (entry: OutboxEntry): Promise<void> => {
      try {
        await this.#applyEntry(entry, time);
      } catch (error) {
        if (!this.#runtime.takesRequests) return;
        // Nobody awaits it.
        this.#runtime.reportTrouble(
          `a write that a page made as it closed has failed: ${messageOf(error)}`,
        );
      }
      done.push({ tab: entry.tab, id: entry.id, settled: entry.settled });
    };
    await Promise.all(inOrderOfTime(entries).map(applyOne));
    return done;
  }

  async #applyEntry(entry: OutboxEntry, time: WriteTime): Promise<void> {
    // The edge was wiped or cleared, or the page was resumed and had its reply.
    if (entry.store !== this.#log.id || this.#log.isSettled(entry)) return;
    const { bytes, atMs } = entry;
    const isKnown = this.#running.has(keyOf(entry)) || this.#log.replyTo(entry);
    if (bytes === undefined && !isKnown)
      throw new Error("there was no room for it in localStorage");
    const wallMs = time === "now" ? undefined : atMs;
    checked(await this.apply(entry, bytes ?? new Uint8Array(), wallMs));
  }
}
