// A program as users wrote it for f51e1539: examples from its manual, with what
// that release added to the npm package. It is never changed.
//
//   node program.mjs HOST:PORT DIRECTORY WEB_URL TOKEN_FILE
import { deepEqual, equal, ok, rejects } from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { argv } from "node:process";

import { connect, deleteEdge, openEdge } from "dovetail";

const [node, directory, url, tokenFile] = argv.slice(2);

async function useEdge(db) {
  const token = (await readFile(tokenFile, "utf8")).trim();
  const edge = await openEdge(`${directory}/notes`, {
    nodes: [url],
    user: "ann",
    token: () => token,
  });
  const mine = `{u:${edge.user}}`;
  await edge.subscribe("notes", mine);
  await edge.bucket("notes").list(`${mine}todo`).pushBack("milk");
  await edge.sync({ ignoreRefusedSubscriptions: true });
  await edge.close();
  deepEqual(await db.bucket("notes").list(`${mine}todo`).read(), ["milk"]);
  await deleteEdge(`${directory}/notes`);
}

async function useQueries(orders) {
  await orders.createIndex("/lines/~*/sku");
  await orders.json("7").write({ lines: [{ sku: "tea" }], total: 3 });
  await orders.json("8").write({ lines: [{ sku: "jam" }], total: 4 });
  const where = [["/lines/~*/sku", "==", "tea"]];
  const found = await orders.find({ where, partial: true, deadlineMs: 60_000 });
  ok(found.complete);
  const [{ key, value }] = found.documents;
  await orders.json(key).save({ ...value, total: 5 }, { from: value });
  equal(await orders.count({ where }), 1);
  equal(await orders.sum("/total", { scan: true }), 9);
}

async function useWatch(db) {
  const values = {};
  let cursor;
  for await (const page of db.watch("js-orders", { prefix: "7" })) {
    for (const { key, value } of page.objects) values[key] = value;
    cursor = page.cursor ?? cursor;
    if (page.caughtUp) break;
  }
  deepEqual(values, { 7: { lines: [{ sku: "tea" }], total: 5 } });
  await db.bucket("js-orders").json("7").delete();
  for await (const page of db.watch("js-orders", { prefix: "7", cursor }))
    if (page.objects.some((it) => !it.present)) break;
}

async function useErrors(db) {
  const item = db.bucket("lists").json("item/js");
  await item.write({ title: "Tea", createdBy: "ann" });
  await rejects(item.set("/lines", 7), { pointer: "/lines", keyword: "type" });
  const sale = db.batch((batch) => {
    const shop = batch.bucket("js");
    shop.json("{tea}:order").require({ absent: true });
    shop.counter("{tea}:stock").require({ atLeast: 1 });
    shop.counter("{tea}:stock").add(-1);
  });
  await rejects(sale, { index: 1 });
}

const db = await connect(node, { identity: "", timeoutMs: 20_000 });
await useEdge(db);
await useQueries(db.bucket("js-orders", { w: "quorum" }));
await useWatch(db);
await useErrors(db);
await db.close();
