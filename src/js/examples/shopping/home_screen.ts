// The user's invitations and lists.
import type { Account, Received } from "./account.js";
import { onSubmit } from "./form.js";
import {
  element,
  fromTemplate,
  nameOf,
  onClick,
  Rows,
  showAvatar,
  type Row,
} from "./page.js";
import { SharedList } from "./shared_list.js";

type Open = (tag: string) => void;

export const countText = (count: number): string =>
  count === 0 ? "Nothing to buy" : `${count} to buy`;

function invitationRow(account: Account, invitation: Received): Row<Received> {
  const node = fromTemplate("#invitation");
  showAvatar(element(".avatar", node), invitation.sender);
  element("small", node).textContent =
    `${nameOf(invitation.sender)} invites you`;
  onClick(element(".accept", node), () => account.accept(invitation));
  onClick(element(".decline", node), () => account.decline(invitation));
  const update = ({ title = "" }: Received): void => {
    element("b", node).textContent = title;
  };
  return { node, update };
}

function listRow(list: SharedList, open: Open): Row<string> {
  const node = fromTemplate("#card");
  const people = new Rows<string>(element(".faces", node), String, (user) => ({
    node: showAvatar(fromTemplate("#face"), user),
  }));
  onClick(element("button", node), () => open(list.tag));
  const stops = [
    list.onTitle((title = `${nameOf(list.owner)}’s list`) => {
      element("b", node).textContent = title;
    }),
    list.onCount((count) => {
      element(".count", node).textContent = countText(count);
    }),
    list.onPeople(people.show),
    list.onAccess((isRefused) => node.classList.toggle("refused", isRefused)),
  ];
  return { node, stops };
}

export function homeScreen(account: Account, open: Open): Row<string> {
  const node = fromTemplate("#home");
  const invitations = new Rows<Received>(
    element("#invitations", node),
    (it) => it.key,
    (it) => invitationRow(account, it),
  );
  const lists = new Rows<string>(element("#lists", node), String, (tag) =>
    listRow(new SharedList(account.db, tag), open),
  );
  onSubmit(element("form", node), async (field) =>
    open(await account.createList(field("title"))),
  );
  const stops = [
    account.onInvitations(invitations.show),
    account.onLists(lists.show),
    lists.clear,
  ];
  return { node, stops };
}
