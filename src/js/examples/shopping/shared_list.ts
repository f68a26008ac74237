// One list. Its keys begin with the tag {l:OWNER:ID}, so they share a partition,
// a subscription, and the set `editors` that the cluster's rules refer to.
import type { Bucket, Edge, Stop } from "dovetail";

import { report } from "./page.js";

export interface Item {
  name: string;
  quantity: number;
  done: boolean;
  addedAt: number;
  /** The schema lets nobody write another's name here. */
  addedBy: string;
}

export interface StoredItem {
  key: string;
  value: Item;
}

/** Undefined unless it is the tag of a list. */
export const ownerOf = (tag: string): string | undefined =>
  /^\{l:([^:{}]+):[^{}]+\}$/.exec(tag)?.[1];

export class SharedList {
  readonly owner: string;
  readonly isMine: boolean;
  readonly noteKey: string;
  readonly #keys: Bucket;
  readonly #items: string;

  constructor(
    readonly db: Edge,
    readonly tag: string,
  ) {
    this.owner = ownerOf(tag) ?? "";
    this.isMine = this.owner === db.user;
    this.noteKey = `${tag}note`;
    this.#keys = db.bucket("lists");
    this.#items = `${tag}item/`;
  }

  async setTitle(title: string): Promise<void> {
    await this.#keys.json(`${this.tag}info`).write({ title });
  }

  /** The title is undefined while this device does not have the list. */
  onTitle(listener: (title: string | undefined) => void): Stop {
    const info = this.#keys.json<{ title: string }>(`${this.tag}info`);
    return info.live(({ value }) => listener(value?.title), report);
  }

  async addItem(name: string, quantity: number): Promise<void> {
    await this.#keys.json<Item>(this.#items + crypto.randomUUID()).write({
      name,
      quantity,
      done: false,
      addedAt: Date.now(),
      addedBy: this.db.user,
    });
  }

  async setDone(key: string, done: boolean): Promise<void> {
    await this.#keys.json(key).set("/done", done);
  }

  async deleteItem(key: string): Promise<void> {
    await this.#keys.json(key).delete();
  }

  onItems(listener: (items: StoredItem[]) => void): Stop {
    return this.#keys.live<Item>(
      { prefix: this.#items },
      ({ documents }) =>
        listener(
          documents.toSorted((a, b) => a.value.addedAt - b.value.addedAt),
        ),
      report,
    );
  }

  /** Counts the items that are still to buy. */
  onCount(listener: (count: number) => void): Stop {
    return this.#keys.liveTotals(
      // A list is small enough to need no index.
      { prefix: this.#items, where: [["/done", "==", false]], scan: true },
      ({ count }) => listener(count),
      report,
    );
  }

  async addMember(user: string): Promise<void> {
    await this.#keys.rwset(`${this.tag}editors`).add(user);
  }

  async removeMember(user: string): Promise<void> {
    await this.#keys.rwset(`${this.tag}editors`).remove(user);
  }

  /** The owner comes first. */
  onPeople(listener: (users: string[]) => void): Stop {
    return this.#keys
      .rwset(`${this.tag}editors`)
      .live(
        ({ value }) => listener([...new Set([this.owner, ...value])]),
        report,
      );
  }

  /** The cluster refuses the subscription of a user who is not a member. */
  onAccess(listener: (isRefused: boolean) => void): Stop {
    return this.db.onStatus(({ subscriptions }) => {
      const own = subscriptions.find((it) => it.prefix === this.tag);
      listener(Boolean(own?.refusal));
    }, report);
  }

  /** The set stays: its removals outweigh invitations that arrive late. */
  async deleteContents(): Promise<void> {
    const editors = this.#keys.rwset(`${this.tag}editors`);
    for (const user of await editors.read()) await editors.remove(user);
    const { documents } = await this.#keys.find({ prefix: this.#items });
    for (const { key } of documents) await this.deleteItem(key);
    await this.#keys.list(this.noteKey).delete();
    await this.#keys.json(`${this.tag}info`).delete();
  }
}
