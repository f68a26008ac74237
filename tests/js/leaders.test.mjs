// Three tabs increment a counter while their leaders crash and freeze.
/* global db, mine, notes, running */
import assert from "node:assert/strict";
import { randomInt } from "node:crypto";
import { after, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import { crash, freeze, isLeader, launch, newTab, serve } from "./browser.mjs";
import { newClient, until } from "./setup.mjs";
import { newUser } from "./tokens.mjs";

const browser = await launch();
after(() => browser.close());

// Each increment has a name in a set, which shows losses and repetitions. The
// filler makes the log grow, so that failures also hit compactions.
function increment(tab) {
  const run = async () => {
    for (let i = 0; !globalThis.stops; ++i) {
      await db.batch((batch) => {
        const bucket = batch.bucket("notes");
        bucket.counter(mine).add(1);
        bucket.set(mine).add(`${tab}:${i}`);
        bucket.register(mine).write("x".repeat(20_000));
      });
      console.log(`done ${tab}:${i}`);
      await new Promise((wake) => setTimeout(wake, 30));
    }
  };
  globalThis.running = run().catch((error) => console.log(`failed ${error}`));
}

async function keysOfLog() {
  const [{ name }] = await indexedDB.databases();
  const wait = (request) =>
    new Promise((got) => (request.onsuccess = () => got(request.result)));
  const database = await wait(indexedDB.open(name));
  const log = await wait(
    database.transaction("log").objectStore("log").getAll(),
  );
  database.close();
  return {
    firstWithData: log.find((it) => it.parts.length > 0).sequence,
    last: log.at(-1).sequence,
  };
}

async function fillAndSync() {
  for (let i = 0; i < 10; ++i)
    await notes.register(mine).write("x".repeat(100_000));
  await db.sync();
}

async function countDuring(t, failures, rewrite) {
  const origin = await serve(t, { rewrite });
  const user = newUser();
  const done = new Set();
  const errors = [];
  let opened = 0;
  const open = async () => {
    // An upload can hide that a write was not stored, so some leaders are offline.
    const options = { autoSync: opened % 3 === 0 };
    const page = await newTab(t, browser, origin, user, options);
    const tab = { page, count: 0, hasCrashed: false };
    tab.page.on("error", () => (tab.hasCrashed = true));
    tab.page.on("pageerror", (error) => errors.push(String(error)));
    tab.page.on("console", (message) => {
      const [word, name] = message.text().split(" ");
      if (word === "failed") errors.push(message.text());
      if (word === "done") tab.count += done.add(name) && 1;
    });
    await tab.page.evaluate(increment, ++opened);
    return tab;
  };
  const progress = async (some) => {
    const goals = some.map((it) => it.count + 2);
    const missing = () =>
      some.map((it, i) =>
        it.hasCrashed ? 0 : Math.max(0, goals[i] - it.count),
      );
    await until(() => {
      assert.deepEqual(errors, []);
      return !missing().some(Boolean);
    }).catch(async (error) => {
      const locks = await some[0].page.evaluate(() => navigator.locks.query());
      t.diagnostic(JSON.stringify({ missing: missing(), locks }));
      throw error;
    });
  };
  const tabs = [await open(), await open(), await open()];
  // On rare occasions Chromium loses a renderer by itself. To the edge that is
  // one more crash, but if it happens again and again, the edge is the cause.
  let unplanned = 0;
  const settle = async () => {
    await progress(tabs);
    const at = tabs.findIndex((it) => it.hasCrashed);
    if (at < 0) return;
    t.diagnostic("a tab has crashed by itself");
    assert.ok(++unplanned <= 2, "tabs keep crashing");
    await tabs[at].page.close();
    tabs[at] = await open();
    await settle();
  };
  for (let round = 1; round <= failures; ++round) {
    await settle();
    let at = 0;
    await until(() => isLeader(tabs[(at = randomInt(3))].page));
    await sleep(randomInt(50));
    if (round % 5 === 0) {
      const resume = await freeze(tabs[at].page);
      await progress(tabs.filter((it) => it !== tabs[at]));
      await resume();
    } else {
      await crash(tabs[at].page);
      tabs[at] = await open();
    }
  }
  await settle();
  for (const { page } of tabs)
    await page.evaluate(() => ((globalThis.stops = true), running));
  const count = await tabs[0].page.evaluate(async () => {
    await db.sync();
    return Number(await notes.counter(mine).read());
  });
  const { firstWithData } = await tabs[0].page.evaluate(keysOfLog);
  const stored = (await newClient(t)).bucket("notes", { r: "all" });
  const names = await stored.set(`{u:${user}}`).read();
  assert.deepEqual(errors, []);
  assert.deepEqual(
    [...done].filter((it) => !names.has(it)),
    [],
    "lost",
  );
  assert.equal(Number(await stored.counter(`{u:${user}}`).read()), names.size);
  assert.equal(count, names.size);
  assert.ok(
    firstWithData > 10 || failures < 100,
    "the log was never compacted",
  );
}

test("the total is exact after 100 failures", (t) => countDuring(t, 100));

test("it is not if replies leave before their commit is stored", async (t) => {
  const early = `
    const steps = this.#steps.splice(0);
    this.#release(effects.splice(0));
    await new Promise((wake) => setTimeout(wake, 200));
    await this.#host.log?.write(steps);`;
  const rewrite = (text) =>
    text.replace("await this.#host.log?.write(this.#steps.splice(0));", early);
  await assert.rejects(countDuring(t, 14, rewrite), /lost/);
});

// The statement of IdbLog before which the new leader freezes.
const STEPS_OF_A_TAKEOVER = {
  "before its first record": "const record = this.#recordOf({ parts: [] });",
  "after its first record": "const later = await transact(",
};

for (const [when, statement] of Object.entries(STEPS_OF_A_TAKEOVER)) {
  test(`a leader that freezes ${when} blocks and harms nothing`, async (t) => {
    const rewrite = (text) => text.replace(statement, `debugger; ${statement}`);
    const [origin, user] = [await serve(t, { rewrite }), newUser()];
    const open = () => newTab(t, browser, origin, user, { autoSync: false });
    const add = (page) => page.evaluate(() => notes.counter(mine).add(1));
    const [first, second] = [await open(), await open()];
    await add(first);
    const session = await second.createCDPSession();
    await session.send("Debugger.enable");
    const paused = new Promise((wake) => session.once("Debugger.paused", wake));
    await first.close();
    await paused;

    const third = await open();
    await add(third);
    const before = await third.evaluate(keysOfLog);
    await until(async () => {
      await third.evaluate(fillAndSync);
      const { firstWithData } = await third.evaluate(keysOfLog);
      return firstWithData > before.last;
    });
    await third.close();
    await session.detach();
    await add(second);
    await second.close();
    const count = await (
      await open()
    ).evaluate(async () => Number(await notes.counter(mine).read()));
    assert.equal(count, 3);
  });
}
