// One list: its people, its items and its note.
import { encodeClaim, type Stop } from "dovetail";
import * as Y from "yjs";

import { DovetailProvider } from "../yjs_provider.js";
import type { Account } from "./account.js";
import { onSubmit } from "./form.js";
import { countText } from "./home_screen.js";
import { bindTextArea } from "./note.js";
import {
  element,
  fromTemplate,
  nameOf,
  onClick,
  report,
  Rows,
  showAvatar,
  type Row,
} from "./page.js";
import type { SharedList, StoredItem } from "./shared_list.js";

function personRow(list: SharedList, user: string): Row<string> {
  const node = fromTemplate("#person");
  showAvatar(element(".avatar", node), user);
  element(".name", node).textContent = nameOf(user);
  const remove = element("button", node);
  remove.hidden = !list.isMine || user === list.owner;
  remove.setAttribute("aria-label", `Remove ${nameOf(user)}`);
  onClick(remove, () => list.removeMember(user));
  return { node };
}

function itemRow(list: SharedList, key: string): Row<StoredItem> {
  const node = fromTemplate("#item");
  const box = element<HTMLInputElement>("input", node);
  onClick(box, () => list.setDone(key, box.checked));
  onClick(element("button", node), () => list.deleteItem(key));
  const update = ({ value }: StoredItem): void => {
    box.checked = value.done;
    box.setAttribute("aria-label", value.name);
    element("button", node).setAttribute("aria-label", `Delete ${value.name}`);
    element(".name", node).textContent = value.name;
    element(".quantity", node).textContent =
      value.quantity > 1 ? `× ${value.quantity}` : "";
    showAvatar(element(".avatar", node), value.addedBy).title =
      `Added by ${nameOf(value.addedBy)}`;
  };
  return { node, update };
}

function showNote(list: SharedList, area: HTMLTextAreaElement): Stop {
  const note = new Y.Doc();
  const { db, noteKey } = list;
  const provider = new DovetailProvider(note, db, "lists", noteKey, report);
  bindTextArea(note, area);
  return () => provider.destroy();
}

export function listScreen(
  account: Account,
  list: SharedList,
  goHome: () => void,
): Row<string> {
  const node = fromTemplate("#list");
  const title = element("h3", node);
  const people = new Rows<string>(element("#people", node), String, (user) =>
    personRow(list, user),
  );
  const items = new Rows<StoredItem>(
    element("#items", node),
    (it) => it.key,
    (it) => itemRow(list, it.key),
  );

  onClick(element("#back", node), goHome);
  const giveUp = element("#give-up", node);
  giveUp.textContent = list.isMine ? "Delete" : "Leave";
  onClick(giveUp, async () => {
    if (!confirm(`${giveUp.textContent} “${title.textContent}”?`)) return;
    await account.giveUp(list);
    goHome();
  });
  element("#invite", node).hidden = !list.isMine;
  onSubmit(element("#invite", node), async (field) => {
    const user = encodeClaim(field("guest").toLowerCase());
    if (user === "" || user === list.owner) return;
    await account.invite(list, title.textContent, user);
  });
  onSubmit(element("#add", node), (field) =>
    list.addItem(field("name"), Number(field("quantity")) || 0),
  );

  const stops = [
    list.onTitle((text = `${nameOf(list.owner)}’s list`) => {
      title.textContent = text;
    }),
    list.onCount((count) => {
      element(".count", node).textContent = countText(count);
    }),
    list.onPeople(people.show),
    list.onItems(items.show),
    list.onAccess((isRefused) => node.classList.toggle("refused", isRefused)),
    showNote(list, element("#note", node)),
  ];
  return { node, stops };
}
