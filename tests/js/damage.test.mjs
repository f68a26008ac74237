// Edges that cannot be opened say why, and can be deleted.
/* global db, dovetail, localStorage, mine, notes */
import assert from "node:assert/strict";
import * as fs from "node:fs";
import { join } from "node:path";
import process from "node:process";
import { after, test } from "node:test";

import * as inNode from "dovetail";

import { launch, newPage, newTab, openIn, serve } from "./browser.mjs";
import { newDirectory, newEdge } from "./setup.mjs";
import { newUser, urls } from "./tokens.mjs";

const { deepEqual, equal, ok, rejects } = assert;

const OFFLINE = { autoSync: false };
const DATA_LOSS = { name: "DataLoss", message: /deleteEdge/ };

const browser = await launch();
after(() => browser.close());

const nameOf = (user) => `dovetail/test/${user}`;
const deleteIn = (page, user) =>
  page.evaluate((user) => dovetail.deleteEdge("test", { user }), user);

/** `change` runs in the page, with the store `log` and its number of records. */
function changeLog(change) {
  return (page, user) =>
    page.evaluate(
      async (name, change) => {
        const wait = (request) =>
          new Promise((got) => (request.onsuccess = () => got(request.result)));
        const open = await wait(indexedDB.open(name));
        const log = open.transaction("log", "readwrite").objectStore("log");
        (0, eval)(change)(log, await wait(log.count()));
        open.close();
        await new Promise((done) => (log.transaction.oncomplete = done));
      },
      nameOf(user),
      String(change),
    );
}

/** Chromium keeps large values in files, which this deletes. */
function deleteLargeValues() {
  const flag = "--user-data-dir=";
  const argument = browser
    .process()
    .spawnargs.find((it) => it.startsWith(flag));
  const root = join(argument.slice(flag.length), "Default/IndexedDB");
  const files = fs
    .readdirSync(root, { recursive: true })
    .map((it) => join(root, it))
    .filter((it) => it.includes(".blob/") && fs.statSync(it).isFile());
  ok(files.length > 0, "this Chromium stores large values elsewhere");
  for (const file of files) fs.rmSync(file);
}

const BROWSER_FAULTS = {
  "a lost file": [DATA_LOSS, deleteLargeValues],
  "a missing record": [DATA_LOSS, changeLog((log) => log.delete(1))],
  "a missing record between two reads": [
    DATA_LOSS,
    changeLog((log, count) => {
      for (let sequence = count; sequence < 600; ++sequence)
        log.add({ sequence, tab: "other", parts: [] });
      log.delete(512);
    }),
  ],
  "a malformed record": [
    DATA_LOSS,
    changeLog((log) => log.put({ sequence: 1 })),
  ],
  "a corrupt record": [
    DATA_LOSS,
    changeLog((log, sequence) =>
      log.add({ sequence, tab: "other", parts: [Uint8Array.of(1, 99)] }),
    ),
  ],
  "no object stores": [
    DATA_LOSS,
    (page, user) =>
      page.evaluate(async (name) => {
        indexedDB.deleteDatabase(name);
        const request = indexedDB.open(name);
        await new Promise((opened) => (request.onsuccess = opened));
        request.result.close();
      }, nameOf(user)),
  ],
  "a newer record": [
    { name: "FailedPrecondition", message: /newer version/ },
    changeLog((log, sequence) =>
      log.add({ sequence, tab: "other", parts: [Uint8Array.of(99)] }),
    ),
  ],
};

// On SQLite, large values are in the database itself.
if (process.env.CHROMIUM_FEATURES?.includes("IdbSqliteBackingStore")) {
  delete BROWSER_FAULTS["a lost file"];
}

for (const [fault, [expected, cause]] of Object.entries(BROWSER_FAULTS)) {
  test(`a browser's edge with ${fault} can be deleted`, async (t) => {
    const user = newUser();
    const page = await newTab(t, browser, await serve(t), user, OFFLINE);
    await page.evaluate(async () => {
      const random = () => crypto.getRandomValues(new Uint8Array(60_000));
      await db.batch((batch) => {
        for (const key of "abcd")
          batch.bucket("notes").register(`${mine}${key}`).write(random());
      });
      await db.close();
    });
    await cause(page, user);
    await page.reload();
    await rejects(openIn(page, user, OFFLINE), expected);
    await deleteIn(page, user);
    await openIn(page, user, OFFLINE);
    const { pending, trouble } = await page.evaluate(() => db.status());
    deepEqual({ pending, trouble }, { pending: 0, trouble: "" });
  });
}

test("deleting an edge closes it in every tab, and leaves nothing", async (t) => {
  const [origin, user, other] = [await serve(t), newUser(), newUser()];
  const tabs = [];
  for (const it of [user, user, other])
    tabs.push(await newTab(t, browser, origin, it, OFFLINE));
  const add = (tab) => tab.evaluate(() => notes.counter(mine).add(1));
  await add(tabs[1]);
  const page = await newPage(t, browser, origin);
  await page.evaluate(async (name) => {
    globalThis.dovetail = await import("dovetail");
    localStorage.setItem(`${name}/outbox/tab/1`, "{}");
  }, nameOf(user));
  await deleteIn(page, user);
  await deleteIn(page, user);
  for (const tab of tabs.slice(0, 2)) await rejects(add(tab), /wiped/);
  await add(tabs[2]);
  const stored = await page.evaluate(async () => [
    ...(await indexedDB.databases()).map((it) => it.name),
    ...Object.keys(localStorage),
  ]);
  deepEqual(stored, [nameOf(other), `${nameOf(other)}/store`]);
});

const LOG = "00000001.log";
const NODE_FAULTS = {
  "a corrupt log": [
    DATA_LOSS,
    (at) => fs.writeFileSync(at(LOG), "x", { flag: "r+" }),
  ],
  "a missing log": [DATA_LOSS, (at) => fs.rmSync(at(LOG))],
  "a missing mark": [DATA_LOSS, (at) => fs.rmSync(at("EDGE"))],
  "an unknown mark": [
    { name: "FailedPrecondition", message: /layout/ },
    (at) => fs.writeFileSync(at("EDGE"), "?"),
  ],
};

for (const [fault, [expected, cause]] of Object.entries(NODE_FAULTS)) {
  test(`a directory with ${fault} can be deleted`, async (t) => {
    const directory = newDirectory();
    const edge = await newEdge(t, {}, directory);
    await edge.bucket("b").counter("n").add();
    await edge.close();
    cause((name) => join(directory, name));
    await rejects(newEdge(t, {}, directory), expected);
    await inNode.deleteEdge(directory);
    deepEqual(fs.readdirSync(directory), []);
    equal((await (await newEdge(t, {}, directory)).status()).pending, 0);
  });
}

test("a directory with another user's writes can be deleted", async (t) => {
  const directory = newDirectory();
  const openAs = (user) => {
    const login = { nodes: urls, user, token: () => "" };
    return newEdge(t, { ...login, identity: "" }, directory);
  };
  const ann = await openAs("ann");
  await ann.bucket("b").counter("n").add();
  await ann.close();
  await rejects(openAs("bob"), { name: "FailedPrecondition" });
  await inNode.deleteEdge(directory);
  await openAs("bob");
});

test("deleteEdge() deletes neither an open edge nor other files", async (t) => {
  const directory = newDirectory();
  await inNode.deleteEdge(directory);
  equal(fs.existsSync(directory), false);
  const edge = await newEdge(t, {}, directory);
  await rejects(inNode.deleteEdge(directory), /already open/);
  await edge.close();
  fs.writeFileSync(join(directory, "letter.txt"), "");
  await inNode.deleteEdge(directory);
  deepEqual(fs.readdirSync(directory), ["letter.txt"]);
  for (const names of [["000003.log"], ["EDGE", "store"], ["1.log", LOG]]) {
    const foreign = newDirectory();
    fs.mkdirSync(foreign);
    for (const name of names) fs.writeFileSync(join(foreign, name), "");
    await rejects(inNode.deleteEdge(foreign), /nothing was deleted/);
    deepEqual(fs.readdirSync(foreign).sort(), names.sort());
  }
});
