// Makes the calls of Library in tests/real/callers.py through the npm package.
import { argv, stdin, stdout } from "node:process";
import { createInterface } from "node:readline";

import { ConditionFailed, connect, DovetailError, openEdge } from "dovetail";

function handleOf(db, { type, bucket, key, path = [] }) {
  return path
    .map((field) => field.split(":"))
    .reduce(
      (map, [name, kind]) => map[kind](name),
      db.bucket(bucket)[path.length > 0 ? "map" : type](key),
    );
}

function methodAndArguments(operation) {
  const { type, verb, elements, value, amount } = operation;
  if (verb === "require-absent") return ["require", { absent: true }];
  if (verb === "expire") return [verb, operation.ttl_ms];
  if (verb === "expire-at") return ["expire", new Date(operation.at_ms)];
  if (verb === "remove-field") return ["remove", ...operation.field.split(":")];
  if (verb === "patch") return Object.values(value[0]);
  const method = verb.replace(/-(.)/, (_, letter) => letter.toUpperCase());
  const given =
    elements && (type === "zset" || type === "list")
      ? [elements[0], value && Number(value)]
      : [elements, value, amount];
  return [method, ...given.filter((it) => it !== undefined)];
}

function call(db, operation) {
  const [method, ...given] = methodAndArguments(operation);
  if (operation.ttl) given.push({ ttlMs: operation.ttl });
  return handleOf(db, operation)[method](...given);
}

async function resultOf(db, operation) {
  try {
    const value = await (operation.batch
      ? db.batch((batch) => operation.batch.forEach((it) => call(batch, it)))
      : call(db, operation));
    return { ok: true, value: (operation.verb === "read" && value) || null };
  } catch (error) {
    if (!(error instanceof DovetailError)) throw error;
    return {
      ok: false,
      code: error.code,
      message: error.message,
      maybe: error.mayHaveTakenEffect,
      condition_failed: error instanceof ConditionFailed,
    };
  }
}

const { edge, nodes, identity } = JSON.parse(argv[2]);
const db = await (edge
  ? openEdge(edge, { nodes, identity, autoSync: false })
  : connect(nodes));
const answers = {
  run: (operations) => Promise.all(operations.map((it) => resultOf(db, it))),
  subscribe: (bucket, prefix) => db.subscribe(bucket, prefix),
  sync: () =>
    db.sync().then(
      () => true,
      () => false,
    ),
  refused: async () => (await db.refused()).map((it) => it.mutations[0].key),
};
for await (const line of createInterface({ input: stdin })) {
  const [name, ...given] = JSON.parse(line);
  stdout.write(`${JSON.stringify((await answers[name](...given)) ?? null)}\n`);
}
await db.close();
