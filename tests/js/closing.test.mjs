// Writes that a page makes as it is unloaded or frozen.
/* global addEventListener, Blob, db, dispatchEvent, Event, localStorage, location,
   mine, notes, Storage, Worker, written */
import assert from "node:assert/strict";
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
import { newClient, until } from "./setup.mjs";
import { newUser } from "./tokens.mjs";

const { deepEqual, equal, match } = assert;

const OFFLINE = { autoSync: false };
const LARGE_BYTES = 900_000;

const browser = await launch();
after(() => browser.close());

const count = (page) =>
  page.evaluate(async () => Number(await notes.counter(mine).read()));
const outboxKeys = (page) =>
  page.evaluate(() =>
    Object.keys(localStorage).filter((key) => key.includes("/outbox/")),
  );

/** Each listener makes every kind of write, to keys that have its name. */
function listen(page, when) {
  return page.evaluate((when) => {
    for (const type of ["pagehide", "visibilitychange"]) {
      const key = (kind) => `${mine}${type} ${when} ${kind}`;
      const save = () => {
        if (!globalThis.drafts) return;
        notes.counter(key("counter")).add(1);
        notes.list(key("list")).pushBack("first");
        notes.list(key("list")).pushBack("third");
        notes.list(key("list")).insert(1, "second");
        notes.json(key("set")).write({ text: "" });
        notes.json(key("set")).set("/text", "set");
        const draft = globalThis.drafts[`${type} ${when}`];
        notes.json(key("save")).save(Object.assign(draft, { text: "saved" }));
        db.batch((it) => it.bucket("notes").counter(key("batch")).add(1));
      };
      addEventListener(type, save, { once: true });
    }
  }, when);
}

const LISTENERS = ["pagehide", "visibilitychange"].flatMap((type) => [
  `${type} before`,
  `${type} after`,
]);

async function newSavingTab(t, origin, user, itsBrowser = browser) {
  const page = await newPage(t, itsBrowser, origin);
  await listen(page, "before");
  await openIn(page, user, OFFLINE);
  await listen(page, "after");
  await page.evaluate(async (names) => {
    const drafts = {};
    for (const name of names)
      drafts[name] = await notes.json(`${mine}${name} save`).read({});
    globalThis.drafts = drafts;
  }, LISTENERS);
  return page;
}

async function expectSaved(page) {
  for (const name of LISTENERS) {
    const values = await page.evaluate(async (name) => {
      const key = (kind) => `${mine}${name} ${kind}`;
      return [
        Number(await notes.counter(key("counter")).read()),
        await notes.list(key("list")).read(),
        await notes.json(key("set")).read({}),
        await notes.json(key("save")).read({}),
        Number(await notes.counter(key("batch")).read()),
      ];
    }, name);
    deepEqual(
      [name, ...values],
      [
        name,
        1,
        ["first", "second", "third"],
        { text: "set" },
        { text: "saved" },
        1,
      ],
    );
  }
}

/** Changes of localStorage reach other processes with a delay. */
async function expectSavedSoon(page) {
  await until(() =>
    expectSaved(page).then(
      () => true,
      () => false,
    ),
  );
  await until(async () => (await outboxKeys(page)).length === 0);
  await expectSaved(page);
}

const EXITS = {
  "a reload": (page) => page.reload(),
  "a navigation": (page) => page.goto("about:blank"),
  closing: (page) => page.close(),
};

for (const [exit, leave] of Object.entries(EXITS)) {
  test(`the only tab keeps its last writes through ${exit}`, async (t) => {
    const [origin, user] = [await serve(t), newUser()];
    await leave(await newSavingTab(t, origin, user));
    await expectSavedSoon(await newTab(t, browser, origin, user, OFFLINE));
  });
}

test("Firefox keeps a tab's last writes too", async (t) => {
  // Otherwise it aborts one of this test's listeners at a random statement.
  const firefox = await launch("firefox", {
    "dom.abort_script_on_child_shutdown": false,
  });
  try {
    for (const [exit, leave] of Object.entries(EXITS)) {
      await t.test(exit, async (t) => {
        const [origin, user] = [await serve(t), newUser()];
        await leave(await newSavingTab(t, origin, user, firefox));
        await expectSavedSoon(await newTab(t, firefox, origin, user, OFFLINE));
      });
    }
  } finally {
    await firefox.close();
  }
});

test("a leader applies the last writes of another tab once", async (t) => {
  const [origin, user] = [await serve(t), newUser()];
  const leader = await newTab(t, browser, origin, user, OFFLINE);
  await (await newSavingTab(t, origin, user)).close();
  await expectSavedSoon(leader);
});

test("a tab keeps its last writes if its leader is gone too", async (t) => {
  const [origin, user] = [await serve(t), newUser()];
  const leader = await newTab(t, browser, origin, user, OFFLINE);
  const page = await newSavingTab(t, origin, user);
  await freeze(leader);
  await page.close();
  await crash(leader);
  await expectSavedSoon(await newTab(t, browser, origin, user, OFFLINE));
});

/** `write` runs in the page, after the edge's own listener. */
async function reloadAfter(page, write) {
  await page.evaluate(`addEventListener("pagehide", ${write})`);
  await page.reload();
}

test("a last write can be large, and keeps its time", async (t) => {
  const user = newUser();
  const page = await newTab(t, browser, await serve(t), user);
  await page.evaluate((size) => {
    globalThis.written = "x".repeat(size);
    return db.sync();
  }, LARGE_BYTES);
  await reloadAfter(page, () => {
    notes.register(`${mine}large`).write(written);
    notes.register(mine).write("older");
  });
  const server = (await newClient(t)).bucket("notes", { r: "all", w: "all" });
  await server.register(`{u:${user}}`).write("newer");
  await openIn(page, user);
  await page.evaluate(() => db.sync());
  const read = (key) => server.register(`{u:${user}}${key}`).read();
  equal((await read("large"))?.length, LARGE_BYTES);
  equal(await read(""), "newer");
});

test("the edge recovers if its own listener is aborted", async (t) => {
  const user = newUser();
  const page = await newPage(t, browser, await serve(t));
  await page.evaluate(() => {
    addEventListener("pagehide", () => {
      notes.counter(mine).add(1);
      const { setItem } = Storage.prototype;
      Storage.prototype.setItem = () => {
        Storage.prototype.setItem = setItem;
        throw new Error("aborted");
      };
    });
  });
  await openIn(page, user, OFFLINE);
  await page.reload();
  await openIn(page, user, OFFLINE);
  equal(await count(page), 1);
});

// A later version must apply what this one has left.
test("an outbox entry of version 0.4.0 applies", async (t) => {
  const page = await newTab(t, browser, await serve(t), "ann", OFFLINE);
  await page.evaluate((base64) => {
    const store = localStorage.getItem("dovetail/test/ann/store");
    const entry = {
      format: 1,
      id: 3,
      settled: 3,
      tab: "t",
      store,
      atMs: 1e12,
      base64,
    };
    localStorage.setItem("dovetail/test/ann/outbox/t/3", JSON.stringify(entry));
  }, "BXdyaXRlAAAAAAAAAAAAAAAAAAAAAAAAAAAAAQVub3Rlcwd7dTphbm59CAABAAAAAAAAAAAAAQABAA==");
  await page.reload();
  await openIn(page, "ann", OFFLINE);
  equal(await count(page), 1);
});

test("a last write that fails is reported, and the others apply", async (t) => {
  const user = newUser();
  const page = await newTab(t, browser, await serve(t), user, OFFLINE);
  await reloadAfter(page, () => {
    notes.json(mine).set("/of/an/absent/document", 1);
    notes.counter(mine).add(1);
  });
  await openIn(page, user, OFFLINE);
  const { trouble, pending } = await page.evaluate(() => db.status());
  match(trouble, /a write that a page made as it closed/);
  equal(pending, 1);
  await until(async () => (await outboxKeys(page)).length === 0);
});

/** The page adds 1 as it freezes. Returns what resumes it. */
async function addAndFreeze(page) {
  await page.evaluate(() => {
    document.addEventListener("freeze", () => {
      globalThis.written = notes.counter(mine).add(1);
    });
  });
  const session = await page.createCDPSession();
  const enter = (state) => session.send("Page.setWebLifecycleState", { state });
  await enter("frozen");
  await until(() => page.evaluate(() => "written" in globalThis));
  return () => enter("active");
}

test("a page that is frozen and then discarded keeps its last write", async (t) => {
  const [origin, user] = [await serve(t), newUser()];
  const page = await newTab(t, browser, origin, user, OFFLINE);
  await addAndFreeze(page);
  await crash(page);
  equal(await count(await newTab(t, browser, origin, user, OFFLINE)), 1);
});

test("the last write of a frozen page applies once if it resumes", async (t) => {
  const [origin, user] = [await serve(t), newUser()];
  const page = await newTab(t, browser, origin, user, OFFLINE);
  const other = await newTab(t, browser, origin, user, OFFLINE);
  const resume = await addAndFreeze(page);
  await until(async () => (await count(other)) > 0);
  await resume();
  await page.evaluate(() => written);
  equal(await count(other), 1);
});

// Chromium does not put a page that holds a Web Lock into that cache.
test("a page from the back/forward cache gets its replies", async (t) => {
  const page = await newTab(t, browser, await serve(t), newUser(), OFFLINE);
  await page.evaluate(() => {
    const early = notes.counter(mine).add(1);
    dispatchEvent(new Event("pagehide"));
    globalThis.written = Promise.all([early, notes.counter(mine).add(10)]);
  });
  equal((await outboxKeys(page)).length, 2);
  const sum = await page.evaluate(async () => {
    dispatchEvent(new Event("pageshow"));
    await written;
    return Number(await notes.counter(mine).read());
  });
  equal(sum, 11);
});

test("an entry that stays in the outbox never applies again", async (t) => {
  const user = newUser();
  const page = await newTab(t, browser, await serve(t), user, OFFLINE);
  // As after a crash of the browser before it has written the removal.
  const keepOutbox = () =>
    page.evaluate(() => void (Storage.prototype.removeItem = () => undefined));
  await keepOutbox();
  // The tab's later writes drop this one's receipt.
  await page.evaluate(async () => {
    dispatchEvent(new Event("pagehide"));
    const write = notes.counter(mine).add(1);
    dispatchEvent(new Event("pageshow"));
    await write;
    await notes.counter(mine).add(10);
  });
  await reloadAfter(page, () => notes.counter(mine).add(100));
  await keepOutbox();
  await openIn(page, user, OFFLINE);
  // Enough for a compaction, which drops old receipts.
  await page.evaluate(async () => {
    await db.unsubscribe("notes", mine);
    for (let i = 0; i < 4; ++i) {
      await notes.register(mine).write("x".repeat(500_000));
      await db.sync();
      await db.evict("notes");
    }
  });
  equal((await outboxKeys(page)).length, 2);
  await page.reload();
  await openIn(page, user, OFFLINE);
  await page.evaluate(() => db.sync());
  const server = (await newClient(t)).bucket("notes", { r: "all" });
  equal(await server.counter(`{u:${user}}`).read(), 111n);
});

test("a last write without room is reported", async (t) => {
  const user = newUser();
  const page = await newTab(t, browser, await serve(t), user, OFFLINE);
  await reloadAfter(page, () => {
    try {
      for (let i = 0; ; ++i) localStorage.setItem(i, "x".repeat(50_000));
    } catch {
      localStorage.removeItem(0);
    }
    notes.register(mine).write("x".repeat(200_000));
  });
  await openIn(page, user, OFFLINE);
  const { trouble } = await page.evaluate(() => db.status());
  match(trouble, /no room for it in localStorage/);
});

test("a leader in a worker gets the last writes of pages", async (t) => {
  const [origin, user] = [await serve(t), newUser()];
  const page = await newTab(t, browser, origin, user, OFFLINE);
  await reloadAfter(page, () => notes.counter(mine).add(1));
  await page.evaluate(async (user) => {
    const code = `
      import { openEdge } from "${location.origin}/node_modules/dovetail/dist/browser/index.js";
      await openEdge("test", { user: "${user}", token: () => "", autoSync: false });
      postMessage("open");`;
    const url = URL.createObjectURL(
      new Blob([code], { type: "text/javascript" }),
    );
    globalThis.worker = new Worker(url, { type: "module" });
    await new Promise((opened) => (globalThis.worker.onmessage = opened));
  }, user);
  await openIn(page, user, OFFLINE);
  equal(await isLeader(page), false);
  equal(await count(page), 1);
});

test("a wipe deletes the outbox", async (t) => {
  const [origin, user] = [await serve(t), newUser()];
  const page = await newTab(t, browser, origin, user, OFFLINE);
  const other = await newTab(t, browser, origin, user, OFFLINE);
  await page.evaluate(() => void (Storage.prototype.removeItem = () => {}));
  await other.evaluate(async () => {
    dispatchEvent(new Event("pagehide"));
    await notes.counter(mine).add(1);
  });
  equal((await outboxKeys(other)).length, 1);
  await other.evaluate(() => db.wipe({ force: true }));
  deepEqual(await outboxKeys(other), []);
});
