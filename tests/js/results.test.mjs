// Saves, and the results of queries. tests/bindings/saves_test.py runs it.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";

import { ref } from "@vue/reactivity";
import * as dovetail from "dovetail";

import { all, newClient, newEdge, unique, until } from "./setup.mjs";

const { deepEqual, equal, notEqual, ok, rejects } = assert;

function onBoth(name, run) {
  for (const [kind, open] of [
    ["an edge", newEdge],
    ["a client", newClient],
  ]) {
    test(`${name}, on ${kind}`, async (t) => {
      const db = await open(t);
      const bucketName = unique();
      if (open === newEdge) {
        await db.subscribe(bucketName);
        await db.sync();
      }
      await run(db.bucket(bucketName), { t, db, bucketName });
    });
  }
}

/** Returns an object whose `now` is the latest result. */
function following(t, start) {
  const latest = {};
  t.after(start((result) => (latest.now = result)));
  return latest;
}

test("two drafts that change different places give both changes", async (t) => {
  const db = await newEdge(t);
  const pairs = JSON.parse(readFileSync("pairs.json", "utf8"));
  for (const { base, splices, merged } of pairs) {
    const bucket = db.bucket(unique());
    const document = bucket.json("k");
    await document.write(base);
    const found = (await bucket.find()).documents[0].value;
    for (const [i, draft] of [await document.read(), found].entries()) {
      for (const [path, index, count, values] of splices[i]) {
        path
          .reduce((it, step) => it[step], draft)
          .splice(index, count, ...values);
      }
      await document.save(draft);
    }
    deepEqual(await document.read(), merged, JSON.stringify({ base, splices }));
  }
});

onBoth("of several copies of a form the last saved is stored", async (b) => {
  const form = b.json("form");
  await form.write({ a: 1, l: [] });
  const seen = await form.read();
  await form.set("/other", true);
  for (const copy of [
    { a: 2 },
    { a: 1 },
    ...["t", "te", "tea"].map((t) => ({ l: [{ id: "1", t }] })),
    {},
  ]) {
    await form.save({ ...seen, ...copy }, { from: seen });
    deepEqual(await form.read(), { ...seen, ...copy, other: true });
  }
});

onBoth("a row is as good as a read", async (b, { t }) => {
  const document = b.json("k");
  await document.write({ price: dovetail.atomic({ n: 10, cur: "EUR" }) });
  const live = following(t, (take) => b.live({}, take));
  await until(() => live.now);
  const row = live.now.documents[0].value;
  await document.save({ ...row, seen: true }, { from: row });
  await document.write((await b.find()).documents[0].value);
  await rejects(document.set("/price/n", 1), /atomic/);
  await rejects(b.json("other").save(row), dovetail.InvalidArgument);
});

test("a row counts as unchanged until a copy of it is saved", async (t) => {
  const [db, name] = [await newClient(t), unique()];
  const document = db.bucket(name).json("k");
  await document.write({});
  const require = (unchanged) =>
    db.batch((it) => it.bucket(name).json("k").require({ unchanged }));
  const seen = (await db.bucket(name).find()).documents[0].value;
  await require(seen);
  await document.save({ n: 1 }, { from: seen });
  await rejects(require(seen), dovetail.ConditionFailed);
  await require(await document.read());
});

onBoth(
  "a batch without effect leaves its drafts usable",
  async (b, { db, bucketName }) => {
    await b.json("k").write({ list: [1] });
    const row = (await b.find()).documents[0].value;
    const save = (more) =>
      db.batch((it) => {
        const document = it.bucket(bucketName).json("k");
        document.save({ list: [1, 2] }, { from: row });
        more(document);
      });
    const fail = () => {
      throw new RangeError();
    };
    await rejects(save(fail), RangeError);
    await rejects(
      save((it) => it.require({ absent: true })),
      dovetail.NoEffect,
    );
    await save(() => undefined);
    deepEqual(await b.json("k").read(), { list: [1, 2] });
    await rejects(
      save(() => undefined),
      dovetail.FailedPrecondition,
    );
  },
);

onBoth("live rows equal a query, and keep their identity", async (b, { t }) => {
  for (const limit of [undefined, 5]) {
    const query = { prefix: `${limit}:`, orderBy: "/n", scan: true, limit };
    const live = following(t, (take) => b.live(query, take));
    const write = (key, n) => b.json(query.prefix + key).write({ n });
    const settled = async () => {
      const expected = JSON.stringify((await b.find(query)).documents);
      await until(() => JSON.stringify(live.now?.documents) === expected);
      return new Map(live.now.documents.map((row) => [row.key, row]));
    };
    let serial = 0;
    // One change at a time, and more than are spliced in.
    for (const count of [100, 1, 1, 2, 1, 90, 1, 3, 1]) {
      const before = await settled();
      const keys = Array.from({ length: count }, () => (++serial * 37) % 101);
      await Promise.all(
        keys.map((key, i) =>
          (serial + i) % 7 === 0
            ? b.json(query.prefix + key).delete()
            : write(key, ((key * serial) % 53) + serial / 1000),
        ),
      );
      const changed = new Set(keys.map((key) => query.prefix + key));
      for (const [key, row] of await settled()) {
        if (changed.has(key)) notEqual(row, before.get(key));
        else if (before.has(key) && !limit) equal(row, before.get(key));
      }
    }
  }
});

onBoth("totals", async (b, { t, db, bucketName }) => {
  await db.subscribe?.(bucketName);
  await db.sync?.();
  await b.createIndex("/lines/~*/sku");
  const tea = { where: [["/lines/~*/sku", "==", "tea"]] };
  const live = following(t, (take) =>
    b.liveTotals({ ...tea, sum: "/total" }, take),
  );
  for (const [key, sku] of ["tea", "tea", "rum"].entries()) {
    await b.json(`${key}`).write({ total: (key + 1) / 10, lines: [{ sku }] });
  }
  deepEqual([await b.count(tea), await b.sum("/total", tea)], [2, 0.3]);
  equal((await b.find(tea)).candidates, 2);
  await until(() => live.now?.count === 2);
  deepEqual(live.now, { count: 2, sum: 0.3, exactSum: "0.3", complete: true });
  await b.json("0").delete();
  await until(() => live.now.sum === 0.2);
  await rejects(b.count({ limit: 1 }), TypeError);
});

test("a query ends at its deadline, and with its signal", async (t) => {
  const b = (await newClient(t)).bucket(unique());
  await Promise.all(
    Array.from({ length: 500 }, (_, i) => b.json(`${i}`).write({})),
  );
  await rejects(b.find({ deadlineMs: 1 }), dovetail.DeadlineExceeded);
  const user = new AbortController();
  const query = b.count({ signal: user.signal });
  user.abort();
  await rejects(query, { name: "AbortError" });
  equal(await b.count({ deadlineMs: 600_000 }), 500);
});

test("a document that cannot be read is named", async (t) => {
  const [client, edge, name] = [await newClient(t), await newEdge(t), "small"];
  await client.bucket(name, { w: "all" }).json("m").write({ note: "" });
  await edge.subscribe(name);
  await edge.sync();
  const b = edge.bucket(name);
  const live = following(t, (take) => b.live({}, take));
  const value = following(t, (take) => b.json("m").live(take));
  await b.json("m").set("/note", "x".repeat(200));
  await rejects(edge.sync(), dovetail.NoEffect);
  await edge.discardAll();
  await b.json("n").write({});
  await until(() => live.now?.documents.at(-1)?.key === "n");
  const summary = ({ documents, unreadable, complete }) => [
    documents.length,
    unreadable?.map((it) => it.key),
    complete,
  ];
  deepEqual(summary(live.now), [1, ["m"], false]);
  deepEqual(summary(await b.find({ partial: true })), [1, ["m"], false]);
  await until(() => value.now?.complete === false && !value.now.present);
  await rejects(b.find(), dovetail.Unavailable);
  await rejects(all(b.items()), dovetail.Unavailable);
  const omitted = [];
  const onUnreadable = (it) => omitted.push(it.key);
  equal((await all(b.items("", { onUnreadable }))).length, 1);
  deepEqual(omitted, ["m"]);
  await edge.sync();
  await until(() => live.now.complete && value.now.present);
  deepEqual(summary(live.now), [2, undefined, true]);
});

onBoth(
  "handles and drafts work behind Vue's proxies",
  async (b, { db, bucketName }) => {
    await b.json("k").write({ l: [{ a: 1 }], at: dovetail.atomic([1]) });
    const handle = ref(db).value.bucket(bucketName).json("k");
    const draft = ref(await ref(handle).value.read());
    await b.json("k").set("/l/0/theirs", 1);
    for (const a of [2, 3]) {
      draft.value.l[0].a = a;
      draft.value.more = dovetail.atomic([a]);
      await ref(b).value.json("k").save(draft.value);
    }
    deepEqual((await handle.read()).l, [{ a: 3, theirs: 1 }]);
    await rejects(handle.set("/more/0", 0), /atomic/);
    ok((await ref({ b }).value.b.find()).documents.length === 1);
  },
);
