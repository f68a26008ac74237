// The same calls on a client and on an edge.
import assert from "node:assert/strict";
import { setUncaughtExceptionCaptureCallback } from "node:process";
import { test } from "node:test";

import * as dovetail from "dovetail";

import { all, newClient, newEdge, nodes, unique, until } from "./setup.mjs";

const { deepEqual, equal, rejects } = assert;

function both(name, body) {
  test(`client: ${name}`, async (t) => {
    const [db, bucket] = [await newClient(t), unique()];
    await body(db.bucket(bucket, { w: "all" }), db, bucket);
  });
  test(`edge: ${name}`, async (t) => {
    const [db, bucket] = [await newEdge(t), unique()];
    await db.subscribe(bucket);
    await db.sync();
    await body(db.bucket(bucket), db, bucket);
    await db.sync();
    equal((await db.status()).pending, 0);
  });
}

both("tokens, TTLs and absent values", async (b) => {
  const tags = b.set("tags");
  await tags.add(["a", "b"]);
  const { token, present, complete, expires } = await tags.observe();
  deepEqual([present, complete, expires], [true, true, undefined]);
  await tags.add("c", { ttlMs: 3_600_000 });
  await tags.clear({ token });
  deepEqual(await tags.read(), new Set(["c"]));
  assert.ok((await tags.observe()).expires > new Date());
  await tags.persist();
  equal((await tags.observe()).expires, undefined);
  deepEqual(
    [await tags.contains("c"), await tags.contains("a")],
    [true, false],
  );
  equal((await tags.remove("absent")).changed, false);
  equal((await b.counter("n").add(0)).changed, false);
  equal(await b.register("r").read(), undefined);
  equal(await b.json("j").read(), undefined);
});

both("large numbers and binary data lose nothing", async (b) => {
  await b.counter("n").add(2n ** 60n + 1n);
  equal(await b.counter("n").read(), 2n ** 60n + 1n);
  await rejects(b.counter("n").add(2 ** 60), dovetail.InvalidArgument);
  await rejects(b.counter("n").add(2n ** 63n), dovetail.InvalidArgument);
  const bytes = Uint8Array.of(
    0xef,
    0xbb,
    0xbf,
    0,
    0xff,
    0xed,
    0xa0,
    0x80,
    0xc3,
  );
  await b.register(bytes).write(bytes);
  const [, { key }] = await all(b.keys());
  deepEqual(await b.binary().register(key).read(), bytes);
  equal(await b.register(bytes).read(), key);
  await rejects(b.register("half \ud83d").write(""), dovetail.InvalidArgument);
  // The memory grows during these calls.
  const large = Uint8Array.from({ length: 1 << 20 }, (_, i) => i * 7);
  const names = Array.from({ length: 12 }, (_, i) => `large${i}`);
  await Promise.all(names.map((it) => b.register(it).write(large)));
  for (const it of names)
    deepEqual(await b.binary().register(it).read(), large);
});

both("collections are read in pages", async (b) => {
  const names = Array.from({ length: 2500 }, (_, i) => String(10_000 + i));
  for (let i = 0; i < names.length; i += 500) {
    await b.set("s").add(names.slice(i, i + 500));
  }
  deepEqual(await all(b.set("s")), names);
  await Promise.all(names.map((name) => b.counter(`k${name}`).add()));
  const listed = await all(b.items("k", { start: "k10001" }));
  equal(listed.length, 2499);
  deepEqual(listed[0], { key: "k10001", type: "counter", value: 1n });
});

both("lists, sorted sets, maps and sketches", async (b) => {
  await b.list("l").pushBack("c");
  await b.list("l").pushFront("a");
  const [first, last] = await all(b.list("l").items());
  await b.list("l").insertAfter(first.position, "b");
  await b.list("l").write(last.position, "C");
  await b.list("l").remove(first.position);
  deepEqual(await b.list("l").read(), ["b", "C"]);
  await b.zset("z").add("low", -Infinity);
  await b.zset("z").increment("ann", 0.25);
  deepEqual(await all(b.zset("z").items()), [
    { member: "ann", score: 0.25 },
    { member: "low", score: -Infinity },
  ]);
  equal(await b.zset("z").score("bob"), undefined);
  for (const score of [2 ** 53 + 2, -(2 ** 69), 1e22, 5e-324]) {
    await b.zset("large").add("m", score);
    equal(await b.zset("large").score("m"), score);
  }
  await b.map("m").counter("x").add(2);
  await b.map("m").register("x").write("two");
  const fields = await b.map("m").read();
  equal(fields.get("x", "counter"), 2n);
  assert.throws(() => fields.get("x"), /several types/);
  await b.hll("h").add(["a", "b"]);
  await b.hll("copy").merge(await b.hll("h").sketch());
  equal(await b.hll("copy").read(), 2);
});

both("a batch applies whole, or not at all", async (b, db, name) => {
  const draft = await b.json("{t}j").read({ n: 1 });
  await db.batch(
    (batch) => {
      batch.bucket(name).json("{t}j").save(draft);
      batch.bucket(name).counter("{t}n").add(5);
    },
    { w: "all" },
  );
  deepEqual(await b.json("{t}j").read(), { n: 1 });
  let escaped;
  const failing = db.batch((batch) => {
    escaped = batch.bucket(name).counter("{t}n");
    escaped.add(1);
    throw new RangeError("the program's own");
  });
  await rejects(failing, RangeError);
  assert.throws(() => escaped.add(1), dovetail.FailedPrecondition);
  equal(await b.counter("{t}n").read(), 5n);
});

both("a save writes only what has changed", async (b) => {
  const order = b.json("order");
  const id = 2n ** 63n - 1n;
  const note = 'x\\" 12345678901234567890';
  await order.write({
    id,
    note,
    price: dovetail.atomic({ eur: 1 }),
    lines: [{ n: 1 }],
  });
  const seen = await order.read();
  await order.insert("/lines/-", { n: 2 });
  await order.increment("/lines/0/n", 10);
  await order.save({ ...seen, paid: true, gone: undefined }, { from: seen });
  deepEqual(await order.read(), {
    ...{ id, note, paid: true, price: { eur: 1 } },
    lines: [{ n: 11 }, { n: 2 }],
  });
  await rejects(order.set("/price/eur", 2), dovetail.NoEffect);
  await rejects(order.save({ id }), /pass the original as `from`/);
  await rejects(order.set("/x", { y: [NaN] }), /NaN, at "\/y\/0"/);
  await rejects(order.set("/x", undefined), TypeError);
  await rejects(order.write({ tags: new Set() }), /Set, at "\/tags"/);
});

both("edits of one document do not overtake each other", async (b) => {
  const add = () => b.json("j").edit((it) => ++it.n, { default: { n: 0 } });
  await Promise.all([add(), add(), add()]);
  deepEqual(await b.json("j").read(), { n: 3 });
  await rejects(
    b.json("absent").edit(() => {}),
    dovetail.FailedPrecondition,
  );
});

both("an edit refuses a callback whose result it would drop", async (b) => {
  const doc = b.json("j");
  await doc.write({ large: 2 ** 62, list: [{ n: 1 }] });
  await rejects(
    doc.edit((it) => ({ ...it, paid: true })),
    /must modify/,
  );
  await rejects(
    doc.edit(async () => {}),
    /synchronous/,
  );
  await doc.edit((it) => it.list.pop());
  await doc.edit((it) => (it.to = {}));
  deepEqual(await doc.read(), { large: 2 ** 62, list: [], to: {} });
});

both("a handle keeps its key when the buffer is reused", async (b) => {
  const key = Uint8Array.of(97);
  const handle = b.map(key).counter(key);
  key[0] = 98;
  await handle.add();
  equal(await b.map("a").counter("a").read(), 1n);
});

test("close() waits for the writes before it", async (t) => {
  for (const db of [await newClient(t), await newEdge(t)]) {
    const name = unique();
    await Promise.all([
      db.bucket(name).counter("n").add(),
      db
        .bucket(name)
        .json("j")
        .edit(() => {}, { default: {} }),
      db.batch((batch) => batch.bucket(name).counter("n").add()),
      db.close(),
    ]);
    await rejects(db.bucket(name).counter("n").add(), /closed/);
  }
});

test("a subscriber that throws does not starve the others", async (t) => {
  const { subscribe } = (await newEdge(t)).statusStore();
  const thrown = new Promise((it) => setUncaughtExceptionCaptureCallback(it));
  t.after(() => setUncaughtExceptionCaptureCallback(null));
  const stop = subscribe(() => {
    stop();
    throw new RangeError("the program's own");
  });
  await new Promise((called) => subscribe(called));
  assert.ok((await thrown) instanceof RangeError);
});

both("queries, also live ones", async (b) => {
  const query = { where: [["/due", ">", 1]], limit: 2 };
  await rejects(b.find(query), dovetail.FailedPrecondition);
  equal((await b.createIndex("/due")).builtPercent, 100);
  let keys;
  const stop = b.live(query, (found) => {
    keys = found.documents.map((it) => it.key).join();
  });
  for (const due of [4, 3, 2, 1]) await b.json(`d${due}`).write({ due });
  const page = await b.find(query);
  deepEqual(page.documents[0], { key: "d2", value: { due: 2 } });
  const rest = await b.find({ ...query, after: page.cursor });
  deepEqual([rest.documents.length, rest.cursor], [1, undefined]);
  await until(() => keys === "d2,d3");
  await b.json("d2").delete();
  await until(() => keys === "d3,d4");
  stop();
  deepEqual(await b.dropIndex("/due"), []);
  const error = await new Promise((ended) => b.live(query, assert.fail, ended));
  assert.ok(error instanceof dovetail.FailedPrecondition);
});

both(
  "a live store changes with its value, and when that expires",
  async (b) => {
    const { subscribe, getSnapshot } = b.register("r").liveStore();
    equal(getSnapshot().latest, undefined);
    let calls = 0;
    const stop = subscribe(() => ++calls);
    await until(() => getSnapshot().latest?.present === false);
    await b.register("r").write("x");
    await until(() => getSnapshot().latest.value === "x");
    equal(getSnapshot(), getSnapshot());
    equal(calls, 2);
    await b.register("r").expire(300);
    await until(() => !getSnapshot().latest.present);
    stop();
  },
);

both("mistakes are refused and change nothing", async (b) => {
  await rejects(b.register("r").write("x", { ttl: 5 }), /unknown option "ttl"/);
  await rejects(b.register("r").write(undefined), TypeError);
  await rejects(b.register("r").write(7), TypeError);
  await rejects(b.register("r").expire(undefined), dovetail.InvalidArgument);
  await rejects(b.register("").write("x"), dovetail.InvalidArgument);
  await rejects(b.zset("z").add("m", NaN), dovetail.InvalidArgument);
  const huge = new Uint8Array(20 << 20);
  await rejects(b.register("r").write(huge), dovetail.ResourceExhausted);
  deepEqual(await all(b.keys()), []);
});

test("a client's batch can have conditions", async (t) => {
  const [db, name] = [await newClient(t), unique()];
  await db.bucket(name).counter("stock").add(3);
  const sell = () =>
    db.batch((batch) => {
      batch.bucket(name).counter("stock").require({ atLeast: 2 });
      batch.bucket(name).counter("stock").add(-2);
    });
  await sell();
  await rejects(sell(), dovetail.ConditionFailed);
  await rejects(sell(), { index: 0 });
  const twoConditions = db.batch((batch) => {
    batch.bucket(name).counter("stock").require({ atLeast: 1 });
    batch.bucket(name).counter("stock").require({ absent: true });
  });
  await rejects(twoConditions, { index: 1 });
  await db.close();
  await rejects(sell(), /closed/);
});

test("a client says why it cannot connect", async () => {
  await rejects(dovetail.connect(nodes, { identity: "" }), /requires TLS/);
  await rejects(dovetail.connect(nodes, { identity: "no.pem" }), /no\.pem/);
  await rejects(dovetail.connect("nowhere"), /is not HOST:PORT/);
});
