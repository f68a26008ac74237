// What only an edge does: storing, syncing, and surviving failures.
import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { spawn, spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { once } from "node:events";
import * as fs from "node:fs";
import { createServer } from "node:net";
import { join } from "node:path";
import { execPath } from "node:process";
import { test } from "node:test";

import * as dovetail from "dovetail";

import { newClient, newDirectory, newEdge, unique, until } from "./setup.mjs";

const { deepEqual, equal, rejects } = assert;

const logsIn = (directory) =>
  fs
    .readdirSync(directory)
    .filter((name) => name.endsWith(".log"))
    .map((name) => join(directory, name));

async function closedEdge(t, increments) {
  const directory = newDirectory();
  const edge = await newEdge(t, {}, directory);
  for (let i = 0; i < increments; ++i)
    await edge.bucket("b").counter("n").add();
  await edge.close();
  return directory;
}

test("two devices edit offline, and converge", async (t) => {
  const name = unique();
  const devices = [await newEdge(t), await newEdge(t)];
  const [ann, bob] = devices.map((it) => it.bucket(name).json("list"));
  await rejects(ann.read(), /cannot tell/);
  await ann.write({ items: [{ name: "tea" }, { name: "milk" }] });
  const syncAll = async () => {
    for (const it of [...devices, ...devices]) await it.sync();
  };
  for (const it of devices) await it.subscribe(name);
  await until(async () => (await syncAll(), bob.read()));
  await ann.edit(({ items }) => items.reverse());
  await bob.edit(({ items }) => (items[0].done = true));
  equal((await devices[1].pending())[0].mutations[0].key, "list");
  await until(async () => (await syncAll(), (await ann.read()).items[1].done));
  deepEqual(await ann.read(), {
    items: [{ name: "milk" }, { done: true, name: "tea" }],
  });
  await until(async () => (await syncAll(), (await bob.read()).items[1].done));
  await ann.remove("/items/0");
  await devices[0].sync();
  await bob.set("/items/0/count", 2);
  await rejects(devices[1].sync(), /1 edit\(s\)/);
  const [{ pointer, value }] = await devices[1].lostEdits();
  deepEqual([pointer, value], ["/items/0/count", 2]);
  equal(await devices[1].dismissAll(), 1);
});

test("changes and the status arrive by themselves", async (t) => {
  const [edge, name] = [await newEdge(t, { autoSync: true }), unique()];
  let latest, status;
  edge
    .bucket(name)
    .counter("n")
    .live((it) => (latest = it));
  edge.onStatus((it) => (status = it));
  await until(() => latest?.complete === false);
  await edge.subscribe(name);
  await (await newClient(t)).bucket(name).counter("n").add(4);
  await edge.bucket(name).counter("n").add(1);
  await until(() => latest.value === 5n && latest.complete);
  await until(() => status.connected && status.pending === 0);
});

test("each resolved write counts once, however the process dies", async (t) => {
  const [directory, name] = [newDirectory(), unique()];
  let resolved = 0n;
  for (let run = 0; run < 20; ++run) {
    const child = spawn(execPath, ["incrementer.mjs", directory, name], {
      stdio: ["ignore", "pipe", "inherit"],
    });
    let dots = 0;
    child.stdout.on("data", (bytes) => {
      if ((dots += bytes.length) > 20 + 7 * run) child.kill("SIGKILL");
    });
    equal((await once(child, "close"))[1], "SIGKILL");
    const edge = await newEdge(t, {}, directory);
    const stored = await edge.bucket(name).counter("{t}n").read();
    const unconfirmed = stored - resolved - BigInt(dots);
    assert.ok(unconfirmed === 0n || unconfirmed === 1n, `${unconfirmed}`);
    resolved = stored;
    if (run % 4 === 3) await edge.sync();
    await edge.close();
  }
  const bucket = (await newClient(t)).bucket(name, { r: "all" });
  equal(await bucket.counter("{t}n").read(), resolved);
  assert.ok(!logsIn(directory)[0].endsWith("00000001.log"), "never compacted");
});

test("a directory belongs to one edge", async (t) => {
  const directory = join(newDirectory(), "long".repeat(40));
  const edge = await newEdge(t, {}, directory);
  await rejects(newEdge(t, {}, directory), /already open/);
  await edge.bucket(unique()).counter("n").add();
  await rejects(edge.wipe(), /1 pending write/);
  await edge.sync();
  await edge.wipe();
  deepEqual(fs.readdirSync(directory), []);
  fs.writeFileSync(join(directory, "letter.txt"), "");
  await rejects(newEdge(t, {}, directory), /not empty/);
});

test("a torn write is dropped, but damage is reported", async (t) => {
  const directory = await closedEdge(t, 5);
  const [log] = logsIn(directory);
  const intact = fs.readFileSync(log);
  fs.appendFileSync(log, intact.subarray(0, 30));
  const edge = await newEdge(t, {}, directory);
  equal(await edge.bucket("b").counter("n").read(), 5n);
  await edge.close();
  for (const at of [0, 13, intact.length >> 1, intact.length - 23]) {
    const damaged = Buffer.from(intact);
    damaged[at] ^= 1;
    fs.writeFileSync(log, damaged);
    await rejects(newEdge(t, {}, directory), dovetail.DataLoss);
    deepEqual(fs.readFileSync(log), damaged);
  }
  fs.rmSync(log);
  await rejects(newEdge(t, {}, directory), /is missing/);
});

test("a newer format is refused, and stays as it is", async (t) => {
  const directory = await closedEdge(t, 1);
  const [log] = logsIn(directory);
  const checked = Buffer.of(1, 0, 0, 0, 0, 0, 0, 0, 0, 0, /* version */ 2);
  const sum = createHash("sha256").update(checked).digest().subarray(0, 8);
  fs.appendFileSync(log, Buffer.concat([Buffer.from("DVTL"), sum, checked]));
  const before = fs.readFileSync(log);
  await rejects(newEdge(t, {}, directory), /newer version/);
  deepEqual(fs.readFileSync(log), before);
});

test("at its limit an edge refuses writes, until it has evicted", async (t) => {
  const [edge, name] = [await newEdge(t, { bytesMax: 1 << 20 }), unique()];
  const write = (i) =>
    edge.bucket(name).register(`k${i}`).write("x".repeat(50_000));
  await rejects(async () => {
    for (let i = 0; i < 100; ++i) await write(i);
  }, /bytesMax/);
  await edge.sync();
  await edge.evict(name);
  await write(0);
  await edge.subscribe(name);
  const client = (await newClient(t)).bucket(name, { w: "all" });
  for (const key of "ab") await client.register(key).write("x".repeat(900_000));
  await until(async () => {
    await client.counter("n").add();
    return edge.sync().catch((it) => it instanceof dovetail.ResourceExhausted);
  });
});

test("an edge that downloads have filled can be emptied", async (t) => {
  const [client, name] = [await newClient(t), unique()];
  const keys = Array.from({ length: 12 }, (_, i) => `p${i}`);
  for (const key of keys) {
    const theirs = client.bucket(name, { w: "all" }).register(key);
    await theirs.write("x".repeat(512 << 10));
  }
  for (const empty of [
    (edge) => edge.unsubscribe(name, "p"),
    async (edge) => {
      await edge.evict("other");
      await edge.bucket(name).dropIndex("/n");
      for (const key of keys) {
        const value = edge.bucket(name).register(key);
        if ((await value.observe()).present) await value.delete();
      }
    },
  ]) {
    const edge = await newEdge(t, { bytesMax: 4 << 20 });
    await edge.bucket(name).createIndex("/n");
    await edge.subscribe(name, "p");
    await rejects(edge.sync(), dovetail.ResourceExhausted);
    const write = () => edge.bucket("own").counter("n").add();
    await rejects(write(), /bytesMax/);
    await empty(edge);
    await write();
  }
});

test("the first sync of a full edge does not wait in vain", async (t) => {
  const [edge, name] = [await newEdge(t, { bytesMax: 1 << 20 }), unique()];
  await edge.subscribe(name);
  await rejects(async () => {
    for (let i = 0; i < 100; ++i) {
      await edge
        .bucket(name)
        .json(`${i}`)
        .write({ text: "x".repeat(20_000) });
    }
  }, /bytesMax/);
  // It asks for the number of partitions again only after 10 s.
  await edge
    .sync({ timeoutMs: 9000 })
    .catch((error) => assert.match(error.message, /bytesMax/));
  equal((await edge.status()).pending, 0);
});

test("a full edge follows removals and expiry in the cluster", async (t) => {
  const client = await newClient(t);
  for (const remove of [(it) => it.delete(), (it) => it.expire(1)]) {
    const name = unique();
    const documents = Array.from({ length: 80 }, (_, i) =>
      client.bucket(name, { w: "all" }).json(`${i}`),
    );
    for (const it of documents) await it.write({ text: "x".repeat(40_000) });
    const edge = await newEdge(t, { bytesMax: 1 << 20 });
    await edge.subscribe(name);
    await rejects(edge.sync(), dovetail.ResourceExhausted);
    for (const it of documents) await remove(it);
    await until(() =>
      edge.sync().then(
        () => true,
        () => false,
      ),
    );
    await edge.bucket(name).json("own").write({});
    equal(await edge.bucket(name).count(), 1);
  }
});

test("a full edge takes a download that removes more than it adds", async (t) => {
  const name = unique();
  const server = (await newClient(t)).bucket(name, { w: "all" });
  const edge = await newEdge(t, { bytesMax: 1 << 20 });
  await edge.subscribe(name, "{t}");
  await server.register("{t}large").write("x".repeat(600_000));
  await edge.sync();
  await server.register("{t}larger").write("x".repeat(700_000));
  await edge.sync();
  await rejects(edge.bucket(name).counter("n").add(), /bytesMax/);
  await server.register("{t}larger").write("small");
  await edge.sync();
  await edge.bucket(name).counter("n").add();
});

/** Undefined without root. */
function newDisk(t) {
  const disk = newDirectory();
  fs.mkdirSync(disk);
  const options = ["-t", "tmpfs", "-o", "size=4m", "tmpfs", disk];
  if (spawnSync("mount", options).status !== 0) return undefined;
  t.after(() => spawnSync("umount", ["--lazy", disk]));
  return disk;
}

test("on a full disk, unsubscribing makes room", async (t) => {
  const [disk, name] = [newDisk(t), unique()];
  if (!disk) return t.skip("needs root");
  const server = (await newClient(t)).bucket(name, { w: "all" });
  for (let i = 0; i < 25; ++i)
    await server.register(`p${i}`).write("x".repeat(100_000));
  const directory = join(disk, "edge");
  let edge = await newEdge(t, {}, directory);
  await edge.bucket(name).counter("n").add();
  await edge.subscribe(name, "p");
  await edge.sync();
  const fill = () => fs.writeFileSync(join(disk, "x"), Buffer.alloc(5 << 20));
  assert.throws(fill, /ENOSPC/);
  const large = edge.bucket(name).register("large").write("x".repeat(50_000));
  await rejects(large, dovetail.ResourceExhausted);
  await edge.unsubscribe(name, "p");
  await until(() =>
    edge
      .bucket(name)
      .counter("n")
      .add()
      .catch(() => false),
  );
  await edge.close();
  edge = await newEdge(t, {}, directory);
  deepEqual((await edge.status()).subscriptions, []);
  equal(await edge.bucket(name).register("p0").read(), undefined);
  await edge.sync();
  equal(await server.counter("n").read(), 2n);
});

test("on a full disk, an edge with half of its data deleted opens and writes", async (t) => {
  const [disk, name] = [newDisk(t), unique()];
  if (!disk) return t.skip("needs root");
  const open = () => newEdge(t, { autoSync: false }, join(disk, "edge"));
  let edge = await open();
  const value = (i) => edge.bucket(name).register(`${i}`);
  const text = "x".repeat(20_000);
  let count = 0;
  await rejects(async () => {
    for (; ; ++count) await value(count).write(text);
  }, dovetail.ResourceExhausted);
  for (let i = 0; i < count; i += 2) await value(i).delete();
  await edge.sync();
  await edge.close();
  edge = await open();
  await until(() =>
    value("new")
      .write(text)
      .catch(() => false),
  );
  await edge.close();
  edge = await open();
  for (let i = 0; i < count; ++i)
    equal(await value(i).read(), i % 2 === 0 ? undefined : text);
});

test("on a full disk, another failure of the storage is reported", async (t) => {
  const disk = newDisk(t);
  if (!disk) return t.skip("needs root");
  const directory = join(disk, "edge");
  const edge = await newEdge(t, { autoSync: false }, directory);
  const value = edge.bucket("b").register("r");
  await value.write("kept");
  const fill = () => fs.writeFileSync(join(disk, "x"), Buffer.alloc(5 << 20));
  assert.throws(fill, /ENOSPC/);
  await rejects(value.write("x".repeat(500_000)), dovetail.ResourceExhausted);
  // The edge writes this file to find out whether there is room again.
  const obstacle = join(directory, "EDGE.room");
  await until(() =>
    fs.promises.mkdir(obstacle).then(
      () => true,
      () => false,
    ),
  );
  fs.rmSync(join(disk, "x"));
  // If the edge was still restarting, that fails, and so does status().
  const trouble = () => edge.status().then((it) => it.trouble, String);
  await until(async () => /EDGE\.room/.test(await trouble()));
  fs.rmdirSync(obstacle);
  // A restart that has already met the obstacle may fail one more call.
  await until(() => value.read().catch(() => false));
  equal(await value.read(), "kept");
  await until(() => value.write("new").catch(() => false));
});

test("on a full disk an edge reads and uploads, and writes again later", async (t) => {
  const [disk, name] = [newDisk(t), unique()];
  if (!disk) return t.skip("needs root");
  const edge = await newEdge(t, {}, join(disk, "edge"));
  await edge.sync();
  const counter = edge.bucket(name).counter("n");
  let shown;
  counter.live(({ value }) => (shown = value));
  const fill = () =>
    fs.writeFileSync(join(disk, "other"), Buffer.alloc(5 << 20));
  assert.throws(fill, /ENOSPC/);
  let added = 0n;
  await rejects(async () => {
    for (; ; ++added) await counter.add();
  }, dovetail.ResourceExhausted);
  await rejects(counter.add(), dovetail.ResourceExhausted);
  equal(await counter.read(), added);
  assert.match((await edge.status()).trouble, /ENOSPC/);
  await edge.sync();
  equal((await edge.status()).pending, 0);
  fs.rmSync(join(disk, "other"));
  await until(() => counter.add().catch(() => false));
  await until(() => shown === added + 1n);
  await edge.sync();
  const bucket = (await newClient(t)).bucket(name, { r: "all" });
  equal(await bucket.counter("n").read(), added + 1n);
});

test("a malformed reply costs no data, and a sync can be aborted", async (t) => {
  let isSilent = false;
  const server = createServer((socket) => {
    socket.on("error", () => {}).resume();
    // One segment of one word: a pointer that leads out of it.
    const frame = Buffer.of(0, 0, 0, 0, 1, 0, 0, 0, 0, 4, 0, 0, 1, 0, 1, 0);
    if (!isSilent) socket.write(frame);
  });
  await once(server.listen(0, "127.0.0.1").unref(), "listening");
  const nodes = `127.0.0.1:${server.address().port}`;
  const edge = await newEdge(t, { nodes, identity: "" });
  await edge.bucket("b").counter("n").add(3);
  await rejects(edge.sync(), /module has failed/);
  equal(await edge.bucket("b").counter("n").read(), 3n);
  isSilent = true;
  await rejects(edge.sync({ signal: AbortSignal.timeout(50) }), {
    name: "TimeoutError",
  });
  await rejects(edge.sync({ timeoutMs: 50 }), /1 write is pending/);
  server.close();
});
