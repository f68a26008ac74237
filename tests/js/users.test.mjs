// End users in Node.js, and the Yjs provider of the examples.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { randomInt } from "node:crypto";
import { env } from "node:process";
import { test } from "node:test";

import { connect, openEdge } from "dovetail";
import { WebSocket } from "ws";
import * as Y from "yjs";

import { all, newClient, newDirectory, nodes, until } from "./setup.mjs";
import { newUser, tokenOf, urls } from "./tokens.mjs";
import { DovetailProvider } from "./yjs_provider.js";

const { equal, ok, rejects } = assert;

async function edgeOf(t, user, options) {
  const token = () => tokenOf({ sub: user });
  const edge = await openEdge(newDirectory(), {
    nodes: urls,
    user,
    token,
    WebSocket,
    ...options,
  });
  t.after(() => edge.close());
  await edge.subscribe("notes", `{u:${user}}`);
  return edge;
}

test("the live values of a client share one connection", async (t) => {
  const sub = newUser();
  let sockets = 0;
  let messages = 0;
  class Counted extends WebSocket {
    constructor(url) {
      super(url);
      ++sockets;
      this.on("message", () => ++messages);
    }
  }
  const db = await connect(urls, {
    token: () => tokenOf({ sub }),
    WebSocket: Counted,
  });
  t.after(() => db.close());
  const seen = Array(40).fill(undefined);
  const counter = (i) => db.bucket("notes").counter(`{u:${sub}}${i}`);
  const stops = seen.map((_, i) =>
    counter(i).live(({ value }) => (seen[i] = value)),
  );
  await until(() => seen.every((it) => it === 0n));
  stops[0]();
  for (const i of seen.keys()) await counter(i).add(1);
  await until(() => seen.every((it, i) => it === (i === 0 ? 0n : 1n)));
  await db.checkLive();
  equal(sockets, 2);
  ok(messages < 1000, "the watches keep replacing each other");
});

test("a client reports that its live values are stale", async (t) => {
  const sub = newUser();
  let token = tokenOf({ sub, exp: Date.now() / 1000 + 3 });
  const db = await connect(urls, { token: () => token, WebSocket });
  t.after(() => db.close());
  let seen;
  db.bucket("notes")
    .counter(`{u:${sub}}`)
    .live(({ value }) => (seen = value));
  await until(() =>
    db.checkLive().catch((error) => error.name === "Unauthenticated"),
  );
  await (await newClient(t)).bucket("notes").counter(`{u:${sub}}`).add(1);
  token = tokenOf({ sub });
  await until(() => seen === 1n);
});

function admin(...words) {
  execFileSync(`${env.DOVETAIL_BIN}/dovetail`, ["--node", nodes[0], ...words]);
}

test("a sync and a renewal both pick up new claims", async (t) => {
  admin("grant", "user/*", "read,list,write", "notes", "{t:$teams}");
  const sub = newUser();
  const teams = [];
  const token = () => tokenOf({ sub, teams, exp: Date.now() / 1000 + 8 });
  const edge = await edgeOf(t, sub, { token });
  const join = async (team) => {
    await edge.subscribe("notes", `{t:${team}}`);
    await edge.bucket("notes").counter(`{t:${team}}`).add(1);
  };
  await edge.sync();
  teams.push("red");
  await join("red");
  await edge.sync();
  await join("blue");
  await rejects(edge.sync(), /no rule/);
  teams.push("blue");
  await until(async () => {
    const { pending, subscriptions } = await edge.status();
    return pending === 0 && subscriptions.every((it) => it.fetched);
  });
});

const ONLY_WRITES = { ignoreRefusedSubscriptions: true };

/** An edge whose user has been removed from a list that it subscribes to. */
async function removedMember(t) {
  const user = newUser();
  const list = `{l:${user}}`;
  const rule = [`user/${user}`, "read,list,write", "notes", list];
  admin("grant", ...rule);
  const edge = await edgeOf(t, user, { autoSync: false });
  await edge.subscribe("notes", list);
  const syncs = () =>
    edge.sync().then(
      () => true,
      () => false,
    );
  await until(syncs);
  admin("revoke", ...rule);
  // An edge may ask any node.
  for (const url of urls) {
    const token = () => tokenOf({ sub: user });
    const db = await connect(url, { token, WebSocket });
    const read = () => db.bucket("notes").register(list).read();
    await until(() =>
      read().then(
        () => false,
        (it) => it.name === "PermissionDenied",
      ),
    );
    await db.close();
  }
  await until(async () => !(await syncs()));
  return { edge, list, mine: `{u:${user}}`, notes: edge.bucket("notes") };
}

test("a user who was removed from a list can log out", async (t) => {
  const { edge, mine, notes } = await removedMember(t);
  await rejects(edge.sync(), {
    name: "FailedPrecondition",
    message: /subscription .* is refused/,
  });
  await notes.counter(mine).add(1);
  await edge.sync(ONLY_WRITES);
  await edge.wipe();
  const server = (await newClient(t)).bucket("notes", { r: "all" });
  equal(await server.counter(mine).read(), 1n);
});

test("ignoring a refused subscription hides no lost or refused write", async (t) => {
  const { edge, list, mine, notes } = await removedMember(t);
  await notes.json(mine).write({ item: {} });
  await edge.sync(ONLY_WRITES);
  const server = (await newClient(t)).bucket("notes", { r: "all", w: "all" });
  await until(() => server.json(mine).read());
  await server.json(mine).remove("/item");
  await notes.json(mine).set("/item/count", 2);
  await rejects(edge.sync(ONLY_WRITES), /1 edit\(s\)/);
  await edge.sync(ONLY_WRITES);
  await notes.counter(list).add(1);
  await rejects(edge.sync(ONLY_WRITES), /1 refused/);
});

test("a denied user is told so, and keeps the local data", async (t) => {
  const user = newUser();
  admin("deny", `user/${user}`);
  const token = () => tokenOf({ sub: user });
  for (const url of urls) {
    const enter = async () =>
      (await connect(url, { token, WebSocket })).close();
    await until(() => enter().catch((it) => it.name === "PermissionDenied"));
  }
  const edge = await edgeOf(t, user);
  await edge.bucket("notes").counter(`{u:${user}}`).add(1);
  await rejects(edge.sync(), { name: "PermissionDenied" });
  const { pending, needsLogin } = await edge.status();
  assert.deepEqual([pending, needsLogin], [1, false]);
});

test("credentials that would be ignored are refused", async () => {
  const token = () => "";
  await rejects(connect(nodes, { token, WebSocket }), /go with WebSocket/);
  await rejects(connect(urls, { WebSocket }), /need `token`/);
  await rejects(
    openEdge(newDirectory(), { nodes: urls, token, WebSocket }),
    /needs `user`/,
  );
});

test("three Yjs writers compact without coordination, and lose nothing", async (t) => {
  const user = newUser();
  const key = `{u:${user}}`;
  const writers = [];
  while (writers.length < 3) {
    const edge = await edgeOf(t, user, { autoSync: false });
    const document = new Y.Doc();
    const provider = new DovetailProvider(
      document,
      edge,
      "notes",
      key,
      assert.ifError,
    );
    t.after(() => provider.destroy());
    writers.push({ edge, text: document.getText(), provider });
  }
  const typed = [];
  for (let i = 0; i < 1000; ++i) {
    const { edge, text, provider } = writers[randomInt(3)];
    typed.push(String.fromCharCode(0x100 + i));
    text.insert(randomInt(text.length + 1), typed.at(-1));
    await provider.stored();
    if (randomInt(17) === 0) await provider.compact();
    if (randomInt(30) === 0) await edge.sync();
  }
  await until(async () => {
    for (const { edge } of writers) await edge.sync();
    return writers.every(({ text }) => text.length === typed.length);
  });
  await writers[0].provider.compact();
  const updates = await all(
    writers[0].edge.bucket("notes").binary().list(key).items(),
  );
  const fresh = new Y.Doc();
  for (const { value } of updates) Y.applyUpdate(fresh, value);
  equal([...String(fresh.getText())].sort().join(""), typed.join(""));
  for (const { text } of writers) equal(String(text), String(fresh.getText()));
  equal(updates.length, 1);
});
