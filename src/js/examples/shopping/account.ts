// A user's lists and inbox. Everything here also works offline.
import type { Edge, Stop } from "dovetail";

import { report } from "./page.js";
import { ownerOf, SharedList } from "./shared_list.js";

interface Message {
  kind: "invitation" | "left";
  title?: string;
}

/** Only the sender is verified, by the rule for the key. */
export interface Received extends Message {
  key: string;
  sender: string;
  tag: string;
}

export class Account {
  readonly #inbox: string;
  readonly #tagsKey: string;
  #following = Promise.resolve();

  private constructor(readonly db: Edge) {
    this.#inbox = `{${db.user}}`;
    this.#tagsKey = `{u:${db.user}}lists`;
  }

  static async open(db: Edge): Promise<Account> {
    const account = new Account(db);
    await db.subscribe("users", account.#tagsKey);
    await db.subscribe("inbox", account.#inbox);
    account.onLists((tags) => account.#follow(tags));
    account.#onMessages((messages) => {
      for (const it of messages) account.#handle(it).catch(report);
    });
    return account;
  }

  onLists(listener: (tags: string[]) => void): Stop {
    const tags = this.db.bucket("users").set(this.#tagsKey);
    return tags.live(({ value }) => listener([...value]), report);
  }

  onInvitations(listener: (invitations: Received[]) => void): Stop {
    return this.#onMessages((messages) =>
      listener(messages.filter(isInvitation)),
    );
  }

  async createList(title: string): Promise<string> {
    const tag = `{l:${this.db.user}:${crypto.randomUUID()}}`;
    await new SharedList(this.db, tag).setTitle(title);
    await this.db.bucket("users").set(this.#tagsKey).add(tag);
    return tag;
  }

  async invite(list: SharedList, title: string, user: string): Promise<void> {
    await list.addMember(user);
    await this.#send(user, list, { kind: "invitation", title });
  }

  async accept({ key, tag }: Received): Promise<void> {
    await this.db.bucket("users").set(this.#tagsKey).add(tag);
    await this.db.bucket("inbox").json(key).delete();
    // Otherwise a list that was refused before would wait for the next retry.
    // Whatever makes this fail is shown with the status.
    this.db.sync({ ignoreRefusedSubscriptions: true }).catch(console.info);
  }

  async decline({ key, tag }: Received): Promise<void> {
    await this.giveUp(new SharedList(this.db, tag));
    await this.db.bucket("inbox").json(key).delete();
  }

  /** Deletes the user's own list, or leaves another's. */
  async giveUp(list: SharedList): Promise<void> {
    if (list.isMine) await list.deleteContents();
    else await this.#send(list.owner, list, { kind: "left" });
    await this.db.bucket("users").set(this.#tagsKey).remove(list.tag);
  }

  async #send(to: string, list: SharedList, message: Message): Promise<void> {
    const key = `{${to}}${this.db.user}/${list.tag}`;
    await this.db.bucket("inbox").json<Message>(key).write(message);
  }

  #onMessages(listener: (messages: Received[]) => void): Stop {
    const parse = (key: string, message: Message): Received => {
      const [sender = "", ...rest] = key.slice(this.#inbox.length).split("/");
      return { ...message, key, sender, tag: rest.join("/") };
    };
    return this.db
      .bucket("inbox")
      .live<Message>(
        { prefix: this.#inbox },
        ({ documents }) =>
          listener(documents.map(({ key, value }) => parse(key, value))),
        report,
      );
  }

  /** Only the owner can change a list's members, so those who leave ask. */
  async #handle(message: Received): Promise<void> {
    if (isInvitation(message)) return;
    const list = new SharedList(this.db, message.tag);
    if (message.kind === "left" && list.isMine)
      await list.removeMember(message.sender);
    await this.db.bucket("inbox").json(message.key).delete();
  }

  /** Subscribes to exactly these lists, whichever device has chosen them. */
  #follow(tags: string[]): void {
    const update = async (): Promise<void> => {
      for (const { bucket, prefix } of (await this.db.status()).subscriptions) {
        if (bucket === "lists" && !tags.includes(prefix))
          await this.db.unsubscribe(bucket, prefix);
      }
      for (const tag of tags) await this.db.subscribe("lists", tag);
    };
    this.#following = this.#following.then(update).catch(report);
  }
}

function isInvitation({ kind, sender, tag }: Received): boolean {
  return kind === "invitation" && ownerOf(tag) === sender;
}
