// A client's watch.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { env } from "node:process";
import { test } from "node:test";

import { InvalidArgument } from "dovetail";

import { all, newClient, nodes, unique } from "./setup.mjs";

const { deepEqual, equal, rejects } = assert;

async function catchUp(pages) {
  const values = {};
  for await (const page of pages) {
    for (const { key, value } of page.objects) values[key] = value;
    if (page.caughtUp) return { values, cursor: page.cursor };
  }
}

test("existing objects come first, and a cursor continues", async (t) => {
  const [db, name] = [await newClient(t), unique()];
  const bucket = db.bucket(name, { w: "all" });
  const expected = { aSet: new Set(["x"]), aCount: 2n };
  for (let n = 0; n < 40; ++n) expected[`a${n}`] = { n };
  for (let n = 0; n < 40; ++n) await bucket.json(`a${n}`).write({ n });
  await bucket.set("aSet").add("x");
  await bucket.counter("aCount").add(2);
  await bucket.register("other").write("v");
  const { values, cursor } = await catchUp(db.watch(name, { prefix: "a" }));
  deepEqual(values, expected);

  await bucket.json("a1").delete();
  await bucket.counter("aCount").add(1);
  const other = await newClient(t);
  const later = await catchUp(other.watch(name, { prefix: "a", cursor }));
  deepEqual(later.values, { a1: undefined, aCount: 3n });
  for (const wrong of [cursor, "not a cursor!"])
    await rejects(db.watch(name, { cursor: wrong }).next(), InvalidArgument);
});

test("a cursor is that of the command line", async (t) => {
  const [db, name] = [await newClient(t), unique()];
  await db.bucket(name, { w: "all" }).register("old").write("v");
  writeFileSync(name, (await catchUp(db.watch(name))).cursor);
  const flags = ["--node", nodes[0], "--no-follow", "--cursor-file", name];
  const said = execFileSync(`${env.DOVETAIL_BIN}/dovetail`, [
    "watch",
    name,
    ...flags,
  ]);
  assert.doesNotMatch(said.toString(), /"change"|"missed"/);
  const cursor = readFileSync(name, "utf8").trim();
  deepEqual((await catchUp(db.watch(name, { cursor }))).values, {});
});

test("a waiting watch gets the next change", async (t) => {
  const [db, name] = [await newClient(t), unique()];
  for await (const { objects, missed } of db.watch(name)) {
    equal(missed, false);
    if (objects.length === 0) {
      await db.bucket(name).register("k").write("v");
      continue;
    }
    deepEqual(objects[0], {
      key: "k",
      type: "register",
      present: true,
      value: "v",
    });
    break;
  }
});

test("a signal or close() ends a waiting watch", async (t) => {
  const [db, control] = [await newClient(t), new AbortController()];
  const aborted = db.watch(unique(), { signal: control.signal });
  const closed = db.watch(unique());
  await Promise.all([aborted.next(), closed.next()]);
  const ends = [all(aborted), all(closed)];
  control.abort();
  await ends[0];
  await db.close();
  await ends[1];
});
