// Wrote indexeddb.json with the npm package of f51e1539, through
// `js_test.py --record`. It only downloads from the nodes, so the edge fits the
// archived data.
/* global addEventListener, db, kept */
import { ok } from "node:assert/strict";
import { readFile, writeFile } from "node:fs/promises";
import { argv } from "node:process";
import { test } from "node:test";

import { launch, serve } from "./browser.mjs";
import { dumpStorage } from "./site_storage.mjs";

const [, url, tokenFile, , storageFile] = argv.slice(2);
const token = (await readFile(tokenFile, "utf8")).trim();

async function openTab(browser, origin) {
  const page = await browser.newPage();
  await page.goto(origin);
  const open = async (url, token) => {
    const { openEdge } = await import("dovetail");
    globalThis.db = await openEdge("kept", {
      nodes: [url],
      user: "ann",
      token: () => token,
      autoSync: false,
    });
    globalThis.kept = db.bucket("kept");
  };
  await page.evaluate(open, url, token);
  return page;
}

/** The outbox gets one of each request: "write", "insert" and "save". */
async function writeWhenLeft() {
  const draft = await kept.json("closing").read({});
  addEventListener("pagehide", () => {
    kept.counter("closing").add(1);
    kept.list("closing").pushBack("first");
    kept.list("closing").pushBack("third");
    kept.list("closing").insert(1, "second");
    kept.json("closing").save(Object.assign(draft, { text: "saved" }));
    db.batch((batch) => batch.bucket("kept").counter("closing").add(10));
  });
}

test("record", async (t) => {
  const browser = await launch();
  t.after(() => browser.close());
  const origin = await serve(t);
  const first = await openTab(browser, origin);
  await first.evaluate(async () => {
    await db.subscribe("kept");
    await db.subscribe("timed");
    await kept.createIndex("/due");
    await db.sync();
    await kept.json("native").edit((it) => {
      it.city = "Wels";
      it.stops.push("e");
    });
    await kept.json("native").move("/stops/2", "/stops/0");
    await kept.set("persisted").add("x", { ttlMs: 5000 });
    await kept.set("persisted").persist();
    await kept.set("extended").add("x", { ttlMs: 5000 });
    await kept.set("extended").expire(100 * 365 * 86_400_000);
    await kept.set("expired").add("x", { ttlMs: 5000 });
  });

  // A write through another tab leaves a receipt, and a new leader a fence.
  const second = await openTab(browser, origin);
  await second.evaluate(() => kept.json("native").increment("/likes", 4));
  await first.close();
  await second.evaluate(async () => {
    await db.batch((batch) => {
      batch.bucket("kept").counter("{s}:stock").add(-2);
      batch.bucket("kept").json("{s}:order").write({ count: 2 });
    });
    await db.bucket("timed").set("offline").add("b");
  });

  await second.evaluate(writeWhenLeft);
  await second.reload();
  const storage = await dumpStorage(second);
  ok(storage.includes("/outbox/"));
  // Only the reserve is that long. Its bytes are random, and are never read.
  await writeFile(storageFile, storage.replace(/"[^"]{300000,}"/, '""'));
});
