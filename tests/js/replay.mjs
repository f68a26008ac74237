// Applies the history on standard input to a bucket, through a client or an
// edge, and prints what it then reads: node replay.mjs client|edge BUCKET
import { readFileSync } from "node:fs";
import { argv, stdout } from "node:process";

import { connect, NoEffect, openEdge } from "dovetail";

import { all, identity, newDirectory, nodes } from "./setup.mjs";

function plain(_name, value) {
  if (typeof value === "bigint") return Number(value);
  if (value instanceof Set) return [...value].sort();
  if (value instanceof Map) return Object.fromEntries(value);
  if (!Array.isArray(value?.all)) return value ?? null;
  return Object.fromEntries(value.all.map((it) => [it.name, it.value]));
}

const [kind, name] = argv.slice(2);
const db = await (kind === "edge"
  ? openEdge(newDirectory(), { nodes, identity })
  : connect(nodes, { timeoutMs: 60_000 }));
const bucket = db.bucket(name, { w: "all" });
await db.subscribe?.(name);
await db.sync?.();
const refused = [];
for (const [path, verb, given] of JSON.parse(readFileSync(0, "utf8"))) {
  const handle = path.reduce((outer, [type, key]) => outer[type](key), bucket);
  const method = verb.replace(/_(.)/g, (_, letter) => letter.toUpperCase());
  const error = await handle[method](...given).then(
    () => undefined,
    (it) => it,
  );
  if (error !== undefined && !(error instanceof NoEffect)) throw error;
  refused.push(error?.code ?? null);
}
const items = await all(bucket.items());
const values = Object.fromEntries(items.map((it) => [it.key, it.value]));
stdout.write(JSON.stringify({ refused, values }, plain));
await db.sync?.();
await db.close();
