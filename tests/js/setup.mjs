// tests/bindings/js_test.py runs these tests beside the installed package, with
// a secured cluster in the environment.
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { join } from "node:path";
import { cwd, env } from "node:process";
import { setTimeout as sleep } from "node:timers/promises";

import { connect, openEdge } from "dovetail";

export const nodes = env.DOVETAIL_NODES.split(",");
export const identity = env.DOVETAIL_IDENTITY;

export const unique = () => `b${randomUUID().slice(0, 8)}`;
export const newDirectory = () => join(cwd(), unique());

export async function newClient(t) {
  const db = await connect(nodes, { timeoutMs: 60_000 });
  t.after(() => db.close());
  return db;
}

export async function newEdge(t, options = {}, directory = newDirectory()) {
  const all = { nodes, identity, autoSync: false, ...options };
  const edge = await openEdge(directory, all);
  t.after(() => edge.close());
  return edge;
}

export async function until(holds) {
  for (const end = Date.now() + 60_000; !(await holds()); await sleep(10)) {
    assert.ok(Date.now() < end, `never: ${holds}`);
  }
}

export async function all(items) {
  const list = [];
  for await (const item of items) list.push(item);
  return list;
}
