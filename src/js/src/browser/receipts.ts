// The replies to writes that tabs may repeat, because their leader has failed
// before they got the reply. They are stored with the writes.
import type { WriteId } from "../host.js";
import { Reader, Writer } from "../protocol.js";

export interface Receipt {
  readonly write: WriteId;
  readonly reply: Uint8Array;
}

/** Grammar: docs/formats.md, "JavaScript edge". */
export function encodeReceipts(receipts: readonly Receipt[]): Uint8Array {
  const out = new Writer();
  for (const { write, reply } of receipts) {
    out.data(write.tab).number(write.id).number(write.settled).data(reply);
  }
  return out.bytes.slice();
}

export function* decodeReceipts(bytes: Uint8Array): Generator<Receipt> {
  for (const input = new Reader(bytes); !input.isAtEnd;) {
    const write = {
      tab: input.text(),
      id: input.number(),
      settled: input.number(),
    };
    yield { write, reply: input.bytes() };
  }
}

// A closed tab's writes can still arrive from the outbox. That may also happen
// twice, because browsers write changes of localStorage to disk seconds later.
const CLOSED_TABS_MAX = 16;

export class Receipts {
  /** The tab that has written last is the last. */
  readonly #byTab = new Map<string, Map<number, Receipt>>();

  add(receipt: Receipt): void {
    const { tab, id, settled } = receipt.write;
    const its = this.#byTab.get(tab) ?? new Map<number, Receipt>();
    this.#byTab.delete(tab);
    this.#byTab.set(tab, its.set(id, receipt));
    // They were added in the order of their ids.
    for (const old of its.keys()) {
      if (old >= settled) break;
      its.delete(old);
    }
  }

  replyTo({ tab, id }: WriteId): Uint8Array | undefined {
    return this.#byTab.get(tab)?.get(id)?.reply;
  }

  /** Whether its tab no longer waits for it, so that its receipt may be gone. */
  isSettled({ tab, id }: WriteId): boolean {
    for (const { write } of this.#byTab.get(tab)?.values() ?? []) {
      if (id < write.settled) return true;
    }
    return false;
  }

  dropOld(openTabs: ReadonlySet<string>): void {
    const closed = [...this.#byTab.keys()].filter((it) => !openTabs.has(it));
    for (const tab of closed.slice(0, -CLOSED_TABS_MAX))
      this.#byTab.delete(tab);
  }

  all(): Receipt[] {
    return [...this.#byTab.values()].flatMap((its) => [...its.values()]);
  }
}
