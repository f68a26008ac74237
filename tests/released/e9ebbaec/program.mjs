// A program as users wrote it for e9ebbaec: the npm package in Node.js.
// It is never changed.
//
//   node program.mjs HOST:PORT DIRECTORY WEB_URL TOKEN_FILE
import { deepEqual, equal, ok, rejects } from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { argv } from "node:process";
import { setTimeout as sleep } from "node:timers/promises";

import * as dovetail from "dovetail";
import { WebSocket } from "ws";

const NAMES = `atomic ConditionFailed connect DataLoss DeadlineExceeded
  DovetailError encodeClaim FailedPrecondition InvalidArgument NoEffect openEdge
  OutcomeUnknown PermissionDenied ResourceExhausted Unauthenticated
  Unavailable`.split(/\s+/);

const [node, directory, url, tokenFile] = argv.slice(2);

async function all(items) {
  const list = [];
  for await (const item of items) list.push(item);
  return list;
}

async function until(holds) {
  while (!holds()) await sleep(10);
}

const keysOf = (found) => found?.documents.map((it) => it.key).join();

async function useValues(bucket) {
  const code = bucket.register("code");
  await code.write("1234", { ttlMs: 600_000 });
  const seen = await code.observe();
  ok(seen.value === "1234" && seen.present && seen.expires instanceof Date);
  await code.persist();
  equal((await code.observe()).expires, undefined);
  await code.expire(3_600_000);
  equal((await bucket.binary().register("code").read())[0], 0x31);
  await code.clear({ token: seen.token });
  equal(await code.withOptions({ r: "all" }).read(), undefined);
  await bucket.string("k").write("40");
  await bucket.string("k").add(2);
  equal(await bucket.string("k").read(), "42");
  await bucket.mv("k").write("a");
  await bucket.mv("k").writeBlind("b");
  deepEqual((await bucket.mv("k").read()).sort(), ["a", "b"]);
  for (const flag of [bucket.ewflag("k"), bucket.dwflag("k")]) {
    await flag.enable();
    equal(await flag.read(), true);
    await flag.disable();
    equal(await flag.read(), false);
  }
  await bucket.counter("k").add(5n);
  await bucket.counter("k").reset();
  await bucket.counter("k").add();
  equal(await bucket.counter("k").read(), 1n);
  await bucket.hll("day").add(["a", "b"]);
  await bucket.hll("week").merge(await bucket.hll("day").sketch());
  equal(await bucket.hll("week").read(), 2);
  deepEqual(await all(bucket.keys("w")), [{ key: "week", type: "hll" }]);
}

async function useCollections(bucket) {
  for (const cart of [bucket.set("k"), bucket.rwset("k")]) {
    await cart.add(["milk", "bread"]);
    await cart.remove("bread");
    ok(await cart.contains("milk"));
    deepEqual(await all(cart), ["milk"]);
    await cart.delete();
  }
  await bucket.gset("k").add("x");
  deepEqual(await bucket.gset("k").read(), new Set(["x"]));
  const ranks = bucket.zset("k");
  await ranks.add("ann", 1.5);
  await ranks.increment("bob", 2);
  equal(await ranks.score("bob"), 2);
  await ranks.remove("bob");
  deepEqual(await ranks.read(), new Map([["ann", 1.5]]));
  deepEqual(await all(ranks.items()), [{ member: "ann", score: 1.5 }]);
  const queue = bucket.list("k");
  await queue.pushBack("x");
  await queue.pushFront("y");
  const [first, second] = await all(queue.items());
  await queue.write(first.position, "b");
  await queue.remove(second.position);
  await queue.insert(0, "a");
  await queue.insertAfter(first.position, "c");
  deepEqual(await queue.read(), ["a", "b", "c"]);
  const user = bucket.map("k");
  await user.set("tags").add("admin");
  await user.map("more").counter("visits").add();
  equal((await user.read()).get("more").get("visits", "counter"), 1n);
  await user.remove("more", "map");
  equal((await all(user.items())).length, 1);
}

async function useDocuments(bucket) {
  const trip = bucket.json("trip");
  await trip.write({ at: dovetail.atomic([1, 2]), old: 1, stops: ["b"] });
  await trip.set("/title", "Alps");
  await trip.remove("/old");
  await trip.insert("/stops/-", "a");
  await trip.move("/stops/1", "/stops/0");
  await trip.increment("/likes", 3);
  await trip.update({ title: null }, { create: false });
  await trip.purge();
  const seen = await trip.read();
  deepEqual(seen, { at: [1, 2], likes: 3, stops: ["a", "b"] });
  await trip.save({ ...seen, at: undefined }, { from: seen });
  await trip.edit((it) => it.stops.push("c"));
  deepEqual(await trip.read(), { likes: 3, stops: ["a", "b", "c"] });
  equal((await trip.conflicts()).size, 0);

  let latest;
  const list = bucket.json("list");
  const stop = list.live(({ value }) => (latest = value));
  await list.edit((it) => it.items.push("tea"), { default: { items: [] } });
  await until(() => latest?.items[0] === "tea");
  stop();
}

async function useQueries(bucket) {
  await bucket.json("{q}a").write({ due: 1 });
  await bucket.json("{q}b").write({ due: 2 });
  deepEqual(await all(bucket.items("{q}", { start: "{q}b", end: "{q}c" })), [
    { key: "{q}b", type: "json", value: { due: 2 } },
  ]);

  const latest = { perTag: true, descending: true };
  await bucket.createIndex("/due", { ...latest, wait: true });
  const [index] = await bucket.indexes();
  ok(index.field === "/due" && index.perTag && index.builtPercent === 100);
  const query = {
    where: [["/due", "<", 5]],
    prefix: "{q}",
    orderBy: "/due",
    descending: true,
    limit: 1,
  };
  const page = await bucket.find(query);
  deepEqual(page.documents, [{ key: "{q}b", value: { due: 2 } }]);
  equal(keysOf(await bucket.find({ ...query, after: page.cursor })), "{q}a");
  deepEqual(await bucket.dropIndex("/due", latest), []);
  await rejects(bucket.find(query), dovetail.FailedPrecondition);

  let found;
  const stop = bucket.live({ ...query, scan: true }, (it) => (found = it));
  const store = bucket.liveStore({ ...query, scan: true });
  const unsubscribe = store.subscribe(() => undefined);
  await bucket.json("{q}c").write({ due: 3 });
  await until(() => keysOf(found) === "{q}c");
  await until(() => keysOf(store.getSnapshot().latest) === "{q}c");
  unsubscribe();
  stop();
}

async function useConditions(db) {
  const stock = db.bucket("js").counter("{tea}stock");
  await stock.add(3);
  const { token } = await stock.observe();
  const sell = (batch) => {
    const shop = batch.bucket("js");
    shop.counter("{tea}stock").require({ atLeast: 2, unchanged: token });
    shop.json("{tea}order").require({ absent: true });
    shop.counter("{tea}stock").add(-2);
    shop.json("{tea}order").write({});
  };
  await db.batch(sell, { durability: "fsync" });
  await rejects(db.batch(sell), dovetail.ConditionFailed);
  equal(await stock.read(), 1n);
}

async function useEdge(edge, db) {
  const plan = db.bucket("js").json("plan");
  await plan.write({ day: {} });
  await edge.subscribe("js", "plan");
  await edge.sync({ timeoutMs: 60_000, signal: new AbortController().signal });
  ok((await edge.bucket("js").find({ prefix: "plan" })).complete);

  let status;
  const stop = edge.onStatus((latest) => (status = latest));
  await edge.bucket("js").json("plan").set("/day/at", 9);
  await edge.flush();
  await until(() => status?.pending === 1);
  stop();
  ok(status.pendingBytes > 0 && status.subscriptions[0].fetched);
  const [write] = await edge.pending(10);
  ok(write.state === "waiting" && write.mutations[0].key === "plan");

  await plan.remove("/day");
  await rejects(plan.set("/day/at", 10), dovetail.FailedPrecondition);
  await rejects(edge.sync(), dovetail.FailedPrecondition);
  equal((await edge.status()).lostEdits, 1);
  const [{ key, op, pointer, value }] = await edge.lostEdits(10);
  deepEqual([key, op, pointer, value], ["plan", "set", "/day/at", 9]);
  equal(await edge.dismiss("js", "plan"), 1);
  equal(await edge.dismissAll(), 0);
  await edge.unsubscribe("js", "plan");
  await edge.evict("js");
  await rejects(edge.bucket("js").json("plan").read(), dovetail.Unavailable);
}

async function useLogin() {
  const valid = (await readFile(tokenFile, "utf8")).trim();
  let current = "no token";
  const login = { token: () => current, WebSocket };
  const edge = await dovetail.openEdge(`${directory}/js-user-edge`, {
    ...login,
    nodes: [url],
    user: "ann",
    autoSync: false,
  });
  const mine = `{u:${edge.user}}js`;
  await edge.bucket("notes").json(mine).write({});
  await rejects(edge.sync(), dovetail.Unauthenticated);
  ok((await edge.status()).needsLogin);
  current = valid;
  await edge.bucket("notes").json("{u:bob}js").write({});
  await rejects(edge.sync(), dovetail.FailedPrecondition);
  equal((await edge.refused(10))[0].mutations[0].key, "{u:bob}js");
  equal(await edge.discard("notes", "{u:bob}js"), 1);
  equal(await edge.discardAll(), 0);
  await edge.sync();
  await edge.wipe();

  const db = await dovetail.connect(url, login);
  const notes = db.bucket("notes");
  deepEqual(await notes.json(mine).read(), {});
  await rejects(notes.json("{u:bob}js").read(), dovetail.PermissionDenied);
  await db.close();
  equal(dovetail.encodeClaim("auth0|1"), "auth0%7C1");
}

for (const name of NAMES) ok(name in dovetail, name);
const db = await dovetail.connect([node], { identity: "", timeoutMs: 20_000 });
const edge = await dovetail.openEdge(`${directory}/js-edge`, {
  nodes: [node],
  autoSync: false,
  bytesMax: 16 << 20,
  pendingBytesMax: 1 << 20,
  acceptNewCluster: false,
});
await useConditions(db);
await useEdge(edge, db);
const levels = { r: 1, w: "quorum", quorums: "strict" };
for (const bucket of [db.bucket("js", levels), edge.bucket("js-edge")]) {
  await useValues(bucket);
  await useCollections(bucket);
  await useDocuments(bucket);
  await useQueries(bucket);
}
await db.checkLive();
await db.close();
await rejects(edge.wipe(), dovetail.FailedPrecondition);
await edge.wipe({ force: true });
await useLogin();
