// The edges that a README.md in tests/released describes keep their pending
// writes. tests/released/js_test.py runs this beside nodes with that data.
/* global db, localStorage */
import { deepEqual, equal, ok } from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { argv } from "node:process";
import { test } from "node:test";

import { connect, openEdge } from "dovetail";

import { launch, serve } from "./browser.mjs";
import { loadStorage } from "./site_storage.mjs";

const [node, url, tokenFile, edgeDirectory, storageFile, release] =
  argv.slice(2);
// Release 0.3.0 had no outbox, and its document has one more member.
const hasOutbox = release !== "e9ebbaec";
const POSITION = release === "e9ebbaec" ? { at: [48.3, 14.3] } : {};

async function newClient(t) {
  const client = await connect(node, { identity: "", timeoutMs: 60_000 });
  t.after(() => client.close());
  return client;
}

test("the directory of an edge in Node.js opens and syncs", async (t) => {
  const options = { nodes: [node], autoSync: false };
  const edge = await openEdge(edgeDirectory, options);
  t.after(() => edge.close());
  const expectEdited = async (source) => {
    const { city, stops } = await source.bucket("kept").json("browser").read();
    deepEqual({ city, stops }, { city: "Graz", stops: ["a", "b", "c", "d"] });
  };
  ok((await edge.status()).pending > 0);
  await expectEdited(edge);
  await edge.sync();
  equal((await edge.status()).pending, 0);
  await expectEdited(edge);
  await expectEdited(await newClient(t));
});

/** Of an edge or a client. It also runs in a page, so it stands alone. */
async function contentsOf(source) {
  const kept = source.bucket("kept");
  const elements = async (set) => [...(await set.read())];
  const { documents } = await kept.find({ where: [["/due", "<", 3]] });
  return {
    native: await kept.json("native").read(),
    dueSoon: documents.map((it) => it.key),
    stock: Number(await kept.counter("{s}:stock").read()),
    order: await kept.json("{s}:order").read(),
    persisted: await elements(kept.set("persisted")),
    extended: await elements(kept.set("extended")),
    expired: await elements(kept.set("expired")),
    timed: await elements(source.bucket("timed").set("offline")),
    closing: [
      Number(await kept.counter("closing").read()),
      await kept.list("closing").read(),
      await kept.json("closing").read({}),
    ],
  };
}

const CONTENTS = {
  native: {
    ...POSITION,
    city: "Wels",
    likes: 5,
    stops: ["c", "a", "b", "e"],
  },
  dueSoon: ["{c0}:6", "{c0}:12"],
  stock: 1,
  order: { count: 2 },
  persisted: ["x"],
  extended: ["x"],
  expired: [],
  timed: ["b"],
  closing: hasOutbox
    ? [11, ["first", "second", "third"], { text: "saved" }]
    : [0, [], {}],
};

test("the IndexedDB of an edge in a browser opens and syncs", async (t) => {
  const browser = await launch();
  try {
    const page = await browser.newPage();
    await page.goto(await serve(t));
    await loadStorage(page, await readFile(storageFile, "utf8"));
    const token = (await readFile(tokenFile, "utf8")).trim();
    const open = () =>
      page.evaluate(
        async (url, token) => {
          const { openEdge } = await import("dovetail");
          globalThis.db = await openEdge("kept", {
            nodes: [url],
            user: "ann",
            token: () => token,
            autoSync: false,
          });
        },
        url,
        token,
      );
    const pending = () =>
      page.evaluate(async () => (await db.status()).pending);
    const contents = () => page.evaluate(`(${contentsOf})(db)`);
    const client = await newClient(t);

    await open();
    await page.waitForFunction(
      () => !Object.keys(localStorage).some((key) => key.includes("/outbox/")),
    );
    equal(await pending(), hasOutbox ? 16 : 10);
    deepEqual(await contents(), CONTENTS);
    await page.evaluate(() => db.sync());
    equal(await pending(), 0);
    deepEqual(await contentsOf(client), CONTENTS);
    const timed = await client.bucket("timed").set("offline").observe();
    ok(timed.expires, "the bucket's default TTL applies");

    // The log now has records of both releases.
    await page.evaluate(() => db.bucket("kept").counter("{s}:stock").add(10));
    await page.reload();
    await open();
    await client.bucket("kept").counter("{s}:stock").add(100);
    await page.evaluate(() => db.sync());
    deepEqual(await contents(), { ...CONTENTS, stock: 111 });
    deepEqual(await contentsOf(client), { ...CONTENTS, stock: 111 });
  } finally {
    await browser.close();
  }
});
