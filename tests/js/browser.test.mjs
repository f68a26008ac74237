// The edge in Chromium: tabs, IndexedDB, tokens and versions.
/* global connection, db, failure, late, mine, notes, told */
import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { createHmac, generateKeyPairSync, randomBytes } from "node:crypto";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import { env } from "node:process";
import { after, test } from "node:test";

import {
  crash,
  freeze,
  isLeader,
  launch,
  newPage,
  newTab,
  openIn,
  serve,
} from "./browser.mjs";
import { newClient, newDirectory, until } from "./setup.mjs";
import { newUser, tokenOf, unsigned, urls } from "./tokens.mjs";

const { deepEqual, equal, match, ok, rejects } = assert;

const browser = await launch();
after(() => browser.close());

/** The first tab leads. */
async function newTabs(t, count, options, user = newUser()) {
  const origin = await serve(t);
  const tabs = [];
  while (tabs.length < count)
    tabs.push(await newTab(t, browser, origin, user, options));
  const server = (await newClient(t)).bucket("notes", { r: "all", w: "all" });
  return { tabs, origin, user, server, key: `{u:${user}}` };
}

const add = (tab) => tab.evaluate(() => notes.counter(mine).add(1));
const count = (tab) =>
  tab.evaluate(async () => Number(await notes.counter(mine).read()));
const sync = (tab) => tab.evaluate(() => db.sync());
const status = (tab) => tab.evaluate(() => db.status());

function records(tab) {
  return tab.evaluate(async () => {
    const wait = (request) =>
      new Promise((got) => (request.onsuccess = () => got(request.result)));
    const [{ name }] = await indexedDB.databases();
    const open = await wait(indexedDB.open(name));
    const number = await wait(
      open.transaction("log").objectStore("log").count(),
    );
    open.close();
    return number;
  });
}

test("a write that has resolved survives a crash and a reload", async (t) => {
  const offline = { autoSync: false };
  const { tabs, origin, user, server, key } = await newTabs(t, 1, offline);
  for (let i = 0; i < 20; ++i) await add(tabs[0]);
  await crash(tabs[0]);
  const tab = await newTab(t, browser, origin, user, offline);
  await add(tab);
  await tab.reload();
  await openIn(tab, user, offline);
  equal(await count(tab), 21);
  await sync(tab);
  equal(await server.counter(key).read(), 21n);
});

test("a write shows at once, and resolves when it is on disk", async (t) => {
  const { tabs } = await newTabs(t, 1, { autoSync: false });
  const outcome = await tabs[0].evaluate(async () => {
    let shown;
    notes.counter(mine).live(({ value }) => (shown = value));
    await until(() => shown === 0n);
    const [{ name }] = await indexedDB.databases();
    const opening = indexedDB.open(name);
    await new Promise((opened) => (opening.onsuccess = opened));
    // No other transaction commits while this one has a request under way.
    const log = opening.result
      .transaction("log", "readwrite")
      .objectStore("log");
    let blocks = true;
    const block = () => blocks && (log.count().onsuccess = block);
    block();
    const durabilities = [];
    const { transaction } = IDBDatabase.prototype;
    IDBDatabase.prototype.transaction = function (store, mode, options) {
      durabilities.push(options?.durability);
      return transaction.call(this, store, mode, options);
    };
    let hasResolved = false;
    const write = notes.counter(mine).add(1);
    write.then(() => (hasResolved = true));
    await until(() => shown === 1n);
    const resolvedEarly = hasResolved;
    blocks = false;
    await write;
    opening.result.close();
    return { resolvedEarly, isStrict: durabilities.includes("strict") };
  });
  deepEqual(outcome, { resolvedEarly: false, isStrict: true });
});

test("live values follow other tabs and the cluster, under any leader", async (t) => {
  const { tabs, server, key } = await newTabs(t, 3);
  await tabs[2].evaluate(() => {
    const store = notes.counter(mine).liveStore();
    store.subscribe(() => (globalThis.seen = store.getSnapshot().latest.value));
  });
  const sees = (number) =>
    tabs[2].evaluate(
      (it) => until(() => globalThis.seen === BigInt(it)),
      number,
    );
  await add(tabs[1]);
  await sees(1);
  await tabs[0].close();
  await server.counter(key).add(1);
  await sees(2);
  await tabs[1].evaluate(() => db.close());
  await add(tabs[2]);
  await sees(3);
});

test("a leader that was frozen through compactions overwrites nothing", async (t) => {
  const { tabs, server, key } = await newTabs(t, 2);
  // It resumes with a write to make, before it hears that it was replaced.
  await tabs[0].evaluate(
    () =>
      void (globalThis.late = new Promise((wake) => setTimeout(wake, 500)).then(
        () => notes.counter(mine).add(1),
      )),
  );
  const resume = await freeze(tabs[0]);
  await tabs[1].evaluate(async () => {
    for (let i = 0; i < 150; ++i) {
      await notes.register(mine).write("x".repeat(100_000));
      await notes.counter(mine).add(1);
      if (i % 10 === 0) await db.sync();
    }
  });
  ok((await records(tabs[1])) < 300);
  await resume();
  await tabs[0].evaluate(() => late);
  await crash(tabs[1]);
  equal(await count(tabs[0]), 151);
  await sync(tabs[0]);
  equal(await server.counter(key).read(), 151n);
});

test("a hidden leader answers without its timers", async (t) => {
  const { tabs, server, key } = await newTabs(t, 2);
  await tabs[0].evaluate(() => {
    for (let id = setTimeout(() => 0); id > 0; --id) clearTimeout(id);
    globalThis.setTimeout = globalThis.setInterval = () => 0;
  });
  for (let i = 0; i < 20; ++i) await add(tabs[1]);
  await sync(tabs[1]);
  equal(await server.counter(key).read(), 20n);
  ok(await isLeader(tabs[0]));
});

test("the edge goes on after IndexedDB has closed", async (t) => {
  const tab = await newPage(t, browser, await serve(t));
  await tab.evaluate(() => {
    const { transaction } = IDBDatabase.prototype;
    IDBDatabase.prototype.transaction = function (...all) {
      return transaction.apply((globalThis.connection = this), all);
    };
  });
  await openIn(tab, newUser(), { autoSync: false });
  for (let i = 0; i < 3; ++i) {
    await tab.evaluate(() => connection.close());
    await add(tab);
  }
  equal(await count(tab), 3);
});

test("a full store refuses writes, still uploads, and recovers", async (t) => {
  const origin = await serve(t);
  const session = await (await newPage(t, browser, origin)).createCDPSession();
  const limit = (quotaSize) =>
    session.send("Storage.overrideQuotaForOrigin", { origin, quotaSize });
  await limit(3 << 20);
  const user = newUser();
  const tab = await newTab(t, browser, origin, user, { autoSync: false });
  const [written, error] = await tab.evaluate(async () => {
    for (let i = 0; i < 1000; ++i) {
      const value = crypto.getRandomValues(new Uint8Array(60_000));
      const error = await failure(notes.register(mine + i).write(value));
      if (error !== "none") return [i, error];
    }
  });
  match(error, /ResourceExhausted.*full/);
  match((await status(tab)).trouble, /full/);
  await tab.reload();
  await openIn(tab, user);
  const server = (await newClient(t)).bucket("notes", { r: "all" });
  await until(() => server.register(`{u:${user}}${written - 1}`).read());
  equal(await server.register(`{u:${user}}${written}`).read(), undefined);
  await limit(1 << 30);
  await tab.evaluate(() =>
    until(async () => (await failure(notes.counter(mine).add(1))) === "none"),
  );
  await sync(tab);
  equal((await status(tab)).trouble, "");
  equal(await server.counter(`{u:${user}}`).read(), 1n);
});

// A known defect: with IndexedDB on SQLite and a busy machine, an edge at its
// quota sometimes refuses the very change that would free space.
const FREES_SPACE = { todo: Boolean(env.CHROMIUM_FEATURES) };

test("at the quota, unsubscribing makes room", FREES_SPACE, async (t) => {
  const origin = await serve(t);
  const session = await (await newPage(t, browser, origin)).createCDPSession();
  await session.send("Storage.overrideQuotaForOrigin", {
    origin,
    quotaSize: 4 << 20,
  });
  const user = newUser();
  const tab = await newTab(t, browser, origin, user, { autoSync: false });
  const server = (await newClient(t)).bucket("notes", { r: "all", w: "all" });
  for (let i = 0; i < 12; ++i)
    await server.register(`{u:${user}}photo${i}`).write(randomBytes(512 << 10));
  await add(tab);
  await rejects(sync(tab), /full/);
  await tab.evaluate(() => db.unsubscribe("notes", mine));
  await tab.evaluate(() =>
    until(async () => (await failure(notes.counter(mine).add(1))) === "none"),
  );
  await tab.evaluate(() => notes.register(mine).write(new Uint8Array(500_000)));
  await tab.reload();
  await openIn(tab, user, { autoSync: true });
  await until(async () => (await server.counter(`{u:${user}}`).read()) === 2n);
});

test("at the quota, deleting values makes room", FREES_SPACE, async (t) => {
  const origin = await serve(t);
  const session = await (await newPage(t, browser, origin)).createCDPSession();
  await session.send("Storage.overrideQuotaForOrigin", {
    origin,
    quotaSize: 6e6,
  });
  const tab = await newTab(t, browser, origin, newUser());
  await tab.evaluate(async () => {
    const value = () => crypto.getRandomValues(new Uint8Array(50_000));
    const write = (i) => failure(notes.register(mine + i).write(value()));
    let count = 0;
    await db.sync();
    while ((await write(count)) === "none") ++count;
    await failure(db.sync());
    for (let i = 0; i < count; ++i)
      if (i % 4 !== 0) await notes.register(mine + i).delete();
    await until(async () => (await write(1)) === "none");
  });
});

test("lookups that prompt a compaction cover the log behind an old fence", async (t) => {
  const page = await newPage(t, browser, await serve(t));
  const sequences = Array.from({ length: 64 }, (_, i) => 10_000 + i);
  const asked = await page.evaluate(async (sequences) => {
    const folder = "./node_modules/dovetail/dist/browser";
    const { LOG, openDatabase, transact } = await import(`${folder}/idb.js`);
    const { IdbSpace } = await import(`${folder}/idb_space.js`);
    const open = await openDatabase("fenced");
    for (const sequence of [1, ...sequences])
      await transact(open, LOG, "relaxed", (it) => it.add({ sequence }));
    const { prototype } = globalThis.IDBObjectStore;
    const { get } = prototype;
    const keys = [];
    prototype.get = function (key) {
      keys.push(key);
      return get.call(this, key);
    };
    await new IdbSpace(open).reclaim();
    return keys;
  }, sequences);
  const passedOver = (sequence) => !asked.includes(sequence + 0.5);
  deepEqual(sequences.slice(0, -1).filter(passedOver), []);
});

test("cleared storage is reported, and the data is fetched again", async (t) => {
  const { tabs, origin } = await newTabs(t, 2, { autoSync: false });
  await add(tabs[1]);
  await sync(tabs[1]);
  await add(tabs[1]);
  const session = await tabs[0].createCDPSession();
  await session.send("Storage.clearDataForOrigin", {
    origin,
    storageTypes: "indexeddb",
  });
  for (const tab of tabs) {
    await until(async () => /was cleared/.test((await status(tab)).trouble));
    await rejects(sync(tab), /was cleared/);
    await until(async () => (await sync(tab), (await count(tab)) === 1));
  }
});

test("indexes and live queries outlast cleared storage", async (t) => {
  const { tabs, origin, server, key } = await newTabs(t, 2);
  for (const tab of tabs) {
    await tab.evaluate(async () => {
      await notes.createIndex("/s");
      const query = { prefix: mine, where: [["/s", "==", 1]] };
      const show = (it) =>
        (globalThis.told = it.documents?.length ?? String(it));
      notes.live(query, show, show);
    });
  }
  const session = await tabs[0].createCDPSession();
  await session.send("Storage.clearDataForOrigin", {
    origin,
    storageTypes: "indexeddb",
  });
  for (const tab of tabs)
    await until(async () => /was cleared/.test((await status(tab)).trouble));
  await server.json(key).write({ s: 1 });
  for (const tab of tabs) await tab.evaluate(() => until(() => told === 1));
});

test("storage that was cleared while no tab was open is reported", async (t) => {
  const offline = { autoSync: false };
  const { tabs, origin, user } = await newTabs(t, 1, offline);
  const [tab] = tabs;
  await add(tab);
  await tab.reload();
  const session = await tab.createCDPSession();
  await session.send("Storage.clearDataForOrigin", {
    origin,
    storageTypes: "indexeddb",
  });
  // This page closes before it could learn of the loss.
  await openIn(tab, user, offline);
  await tab.reload();
  await openIn(tab, user, offline);
  match((await status(tab)).trouble, /was cleared/);
  await rejects(sync(tab), /was cleared/);
  await sync(tab);
  // Neither a reload nor a wipe is a loss.
  for (const isWiped of [false, true]) {
    if (isWiped) await tab.evaluate(() => db.wipe());
    await tab.reload();
    await openIn(tab, user, offline);
    await sync(tab);
  }
});

test("an expired token and a failing callback lose nothing", async (t) => {
  const origin = await serve(t);
  const user = newUser();
  const tab = await newPage(t, browser, origin);
  await tab.evaluate((user) => {
    globalThis.getToken = async () =>
      (await fetch(`/token?user=${user}&seconds=3`)).text();
  }, user);
  await openIn(tab, user);
  await add(tab);
  await sync(tab);
  await tab.evaluate(async () => {
    globalThis.getToken = () => {
      throw new Error("offline");
    };
    await until(async () => (await db.status()).needsLogin);
  });
  await add(tab);
  match(
    await tab.evaluate(() => failure(db.sync())),
    /Unauthenticated.*offline/,
  );
  equal(await count(tab), 2);
  // The user logs in again, in a tab that does not lead.
  const other = await newTab(t, browser, origin, user);
  await sync(other);
  const { needsLogin, pending, refused } = await status(tab);
  deepEqual([needsLogin, pending, refused], [false, 0, 0]);
});

test("a logout closes every tab, and the next user inherits nothing", async (t) => {
  const { tabs, server, key, user } = await newTabs(t, 3, { autoSync: false });
  await add(tabs[0]);
  await rejects(
    tabs[1].evaluate(() => db.wipe()),
    /1 pending write/,
  );
  await add(tabs[2]);
  await tabs[2].evaluate(() => {
    db.onStatus(
      () => undefined,
      (error) => (globalThis.told = error.message),
    );
  });
  const resume = await freeze(tabs[2]);
  await tabs[1].evaluate(() => db.wipe({ force: true }));
  await resume();
  match(
    await tabs[2].evaluate(
      async () => (await until(() => globalThis.told), told),
    ),
    /wiped/,
  );
  for (const tab of tabs) await rejects(count(tab), /wiped|closed/);
  deepEqual(await tabs[0].evaluate(() => indexedDB.databases()), []);
  await openIn(tabs[0], newUser());
  await sync(tabs[0]);
  equal(
    await tabs[0].evaluate(
      async (it) => Number(await notes.counter(it).read()),
      key,
    ),
    0,
  );
  await openIn(tabs[1], user);
  await sync(tabs[1]);
  equal(await server.counter(key).read(), 0n);
});

test("a logout and the next login do not wait for a frozen leader", async (t) => {
  const { tabs, user } = await newTabs(t, 2, { autoSync: false });
  await add(tabs[0]);
  await tabs[0].evaluate(() => {
    globalThis.setInterval(() => failure(notes.register(mine).write("v")), 1);
  });
  const resume = await freeze(tabs[0]);
  await tabs[1].evaluate(() => db.wipe({ force: true }));
  await openIn(tabs[1], user, { autoSync: false });
  equal(await count(tabs[1]), 0);
  await resume();
  await until(() =>
    count(tabs[0]).then(
      () => false,
      (it) => /wiped/.test(it),
    ),
  );
  await tabs[1].reload();
  await openIn(tabs[1], user, { autoSync: false });
  equal(await count(tabs[1]), 0);
});

test("opening and syncing say that the storage is full", async (t) => {
  const origin = await serve(t);
  const tab = await newPage(t, browser, origin);
  const session = await tab.createCDPSession();
  const limit = (quotaSize) =>
    session.send("Storage.overrideQuotaForOrigin", { origin, quotaSize });
  await limit(1000);
  await rejects(openIn(tab, newUser()), /full/);
  await limit(500_000);
  await openIn(tab, newUser(), { autoSync: false });
  await tab.evaluate(() =>
    until(async () => {
      const value = crypto.getRandomValues(new Uint8Array(60_000));
      return (await failure(notes.register(mine).write(value))) !== "none";
    }),
  );
  await rejects(sync(tab), /full/);
});

test("an old tab that meets a newer version asks for a reload", async (t) => {
  const { version } = JSON.parse(
    readFileSync("node_modules/dovetail/package.json"),
  );
  let served = version;
  const rewrite = (text) =>
    text.replace(`VERSION = "${version}"`, `VERSION = "${served}"`);
  const origin = await serve(t, { rewrite });
  const user = newUser();
  const old = await newTab(t, browser, origin, user);
  await add(old);
  served = "10.0.0";
  const newer = await newTab(t, browser, origin, user);
  await rejects(add(old), /reload/);
  equal(await count(newer), 1);
  served = version;
  await rejects(newTab(t, browser, origin, user), /reload/);
});

for (const what of ["database", "record"]) {
  test(`a tab writes nothing after a newer ${what}`, async (t) => {
    const { tabs, origin, user } = await newTabs(t, 1, { autoSync: false });
    await tabs[0].evaluate(async (what) => {
      await db.flush();
      const wait = (request) =>
        new Promise((got) => (request.onsuccess = () => got(request.result)));
      const [{ name }] = await indexedDB.databases();
      const open = await wait(
        indexedDB.open(name, what === "database" ? 2 : 1),
      );
      const log = open.transaction("log", "readwrite").objectStore("log");
      const sequence = await wait(log.count());
      if (what === "record")
        await wait(
          log.add({ sequence, tab: "new", parts: [Uint8Array.of(99)] }),
        );
      open.close();
    }, what);
    const before = await records(tabs[0]);
    await rejects(add(tabs[0]), /reload/);
    await rejects(newTab(t, browser, origin, user), /reload/);
    equal(await records(tabs[0]), before);
  });
}

function readAs(page, nodes, token, key) {
  const read = async (nodes, token, key) => {
    const { connect } = await import("dovetail");
    let client;
    try {
      client = await connect(nodes, { token: () => token });
      return await client.bucket("notes").register(key).read();
    } catch (error) {
      return error.name;
    } finally {
      await client?.close();
    }
  };
  return page.evaluate(read, nodes, token, key);
}

test("only Ann's own valid token reads her keys", async (t) => {
  const page = await newPage(t, browser, await serve(t));
  await (
    await newClient(t)
  )
    .bucket("notes", { w: "all" })
    .register("{u:ann}")
    .write("secret");
  const read = (token) => readAs(page, urls, token, "{u:ann}");
  const ann = { sub: "ann" };
  const hs256 = unsigned({ alg: "HS256" }, ann);
  const mac = createHmac(
    "sha256",
    readFileSync(`${env.DOVETAIL_CA}/jwks.json`),
  );
  for (const token of [
    null,
    `${unsigned({ alg: "none" }, ann)}.`,
    `${hs256}.${mac.update(hs256).digest("base64url")}`,
    tokenOf({ ...ann, aud: "other" }),
    tokenOf({ ...ann, groups: "x".repeat(40_000) }),
  ]) {
    equal(await read(token), "Unauthenticated");
  }
  for (const sub of ["*", "an", "ann}"])
    equal(await read(tokenOf({ sub })), "PermissionDenied");
  equal(await read(tokenOf(ann)), "secret");
});

async function startNode(t, directory, jwks) {
  const flags = `--cluster c --node n --listen 127.0.0.1:0 --web-listen 127.0.0.1:0 --jwt-issuer dovetail-ca --jwt-audience dovetail --jwks ${jwks} --data-dir`;
  const node = spawn(`${env.DOVETAIL_BIN}/dovetaild`, [
    ...flags.split(" "),
    directory,
  ]);
  t.after(() => node.kill("SIGKILL"));
  let log = "";
  node.stderr.on("data", (text) => (log += text));
  await until(() => log.includes("ready: "));
  return {
    node,
    url: /ws:\S+/.exec(log)[0],
    address: /clients (\S+),/.exec(log)[1],
  };
}

test("keys rotate, and a node restarts while the issuer is down", async (t) => {
  const pairs = [0, 1].map(() =>
    generateKeyPairSync("ec", { namedCurve: "P-256" }),
  );
  let current = 0;
  const issuer = createServer((_, response) => {
    const key = pairs[current].publicKey.export({ format: "jwk" });
    response.end(JSON.stringify({ keys: [{ ...key, kid: `${current}` }] }));
  });
  await once(issuer.listen(0, "127.0.0.1"), "listening");
  t.after(() => issuer.close());
  const start = startNode.bind(
    null,
    t,
    newDirectory(),
    `http://127.0.0.1:${issuer.address().port}`,
  );
  let { node, url, address } = await start();
  const cli = (words) =>
    spawnSync(
      `${env.DOVETAIL_BIN}/dovetail`,
      ["--identity", "", "--node", address, ...words.split(" ")],
      { env: {} },
    );
  await until(() => cli("grant user/* read notes {u:$sub}").status === 0);
  equal(cli("--durability fsync register write notes {u:ann} v").status, 0);
  const page = await newPage(t, browser, await serve(t));
  const read = (key) =>
    readAs(
      page,
      url,
      tokenOf({ sub: "ann" }, pairs[key].privateKey, `${key}`),
      "{u:ann}",
    );
  equal(await read(0), "v");
  current = 1;
  deepEqual([await read(1), await read(0)], ["v", "Unavailable"]);
  issuer.close();
  node.kill();
  await once(node, "exit");
  ({ url } = await start());
  equal(await read(1), "v");
});

test("large counters, binary keys and memory growth lose nothing", async (t) => {
  const { tabs, server } = await newTabs(t, 2, {}, "auth0|ü");
  const prefix = "{u:auth0%7C%C3%BC}";
  const intact = await tabs[1].evaluate(async () => {
    const name = Uint8Array.of(...new TextEncoder().encode(mine), 0, 255, 128);
    await notes.counter(name).add(2n ** 61n + 1n);
    const values = Array.from({ length: 12 }, (_, i) =>
      new Uint8Array(1_000_000).fill(200 + i),
    );
    const handle = (i) => notes.binary().register(mine + i);
    await Promise.all(values.map((it, i) => handle(i).write(it)));
    const read = await Promise.all(values.map((_, i) => handle(i).read()));
    await db.sync();
    return (
      (await notes.counter(name).read()) === 2n ** 61n + 1n &&
      read.every(
        (it, i) =>
          it.length === 1_000_000 && it.every((byte) => byte === 200 + i),
      )
    );
  });
  ok(intact);
  for (const tab of tabs) await tab.reload();
  await openIn(tabs[0], "auth0|ü", { autoSync: false });
  const length = async () => (await notes.register(mine + 11).read()).length;
  equal(await tabs[0].evaluate(length), 1_000_000);
  const name = Uint8Array.of(...new TextEncoder().encode(prefix), 0, 255, 128);
  equal(await server.counter(name).read(), 2n ** 61n + 1n);
});
