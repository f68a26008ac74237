// One user's device: the login, the state of syncing, and the current screen.
// cluster/setup.sh has the rules and schemas; there is no other backend.
import { openEdge, type BrowserEdgeStatus } from "dovetail";

import { Account } from "./account.js";
import { homeScreen } from "./home_screen.js";
import { listScreen } from "./list_screen.js";
import { NetworkSwitch } from "./network.js";
import { element, nameOf, onClick, report, Rows, showAvatar } from "./page.js";
import { SharedList } from "./shared_list.js";

const changes = (count: number): string =>
  `${count} ${count === 1 ? "change" : "changes"}`;

function showStatus(status: BrowserEdgeStatus): void {
  const waiting = status.pending - status.refused;
  let text = waiting === 0 ? "Synced" : `Sending ${changes(waiting)}…`;
  if (!status.connected) {
    text = status.needsLogin ? "Not logged in" : "Offline";
    if (waiting > 0) text += ` · ${changes(waiting)} waiting`;
  }
  element("#status").textContent = text;
  element("#status").classList.toggle("synced", text === "Synced");
  element("#refused").hidden = status.refused === 0;
  element("#refused span").textContent =
    `${changes(status.refused)} could not be saved.`;
}

/** The home screen has the empty tag. A reload returns to the same screen. */
function showScreens(account: Account): void {
  const key = `screen:${account.db.user}`;
  const open = (tag = ""): void => {
    sessionStorage.setItem(key, tag);
    screens.show([tag]);
  };
  const screens = new Rows<string>(element("main"), String, (tag) =>
    tag === ""
      ? homeScreen(account, open)
      : listScreen(account, new SharedList(account.db, tag), open),
  );
  open(sessionStorage.getItem(key) ?? "");
}

async function get(url: string): Promise<Response> {
  const response = await fetch(url);
  if (!response.ok) throw new Error(`${url}: HTTP status ${response.status}`);
  return response;
}

/** So that the page itself also loads without a network. */
async function cachePage(): Promise<void> {
  await navigator.serviceWorker.register("service_worker.js");
  await navigator.serviceWorker.ready;
  const loaded = performance.getEntriesByType("resource").map((it) => it.name);
  const cache = await caches.open("shopping");
  await cache.addAll([
    ...new Set([
      "./",
      location.href,
      ...loaded.filter((it) => !it.includes("/token")),
    ]),
  ]);
}

async function main(): Promise<void> {
  const user = new URLSearchParams(location.search).get("user") ?? "ann";
  element("#user").textContent = nameOf(user);
  showAvatar(element("#avatar"), user);
  const network = new NetworkSwitch(user, element("#online"));

  const db = await openEdge("shopping", {
    nodes: (await (await get("nodes.json")).json()) as string[],
    user,
    token: async () =>
      (await get(`token?user=${encodeURIComponent(user)}`)).text(),
    WebSocket: network.WebSocket,
  });
  db.onStatus((status) => {
    showStatus(status);
    if (status.lostEdits === 0) return;
    report("An item that you changed had been deleted on another device.");
    db.dismissAll().catch(report);
  }, report);
  onClick(element("#refused button"), () => db.discardAll());
  showScreens(await Account.open(db));

  await cachePage();
  document.body.dataset.cached = "";
}

main().catch(report);
