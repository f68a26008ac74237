// js_test.py has copied the files of docs/recipes.md here, and passes that
// page's commands as arguments.
import assert from "node:assert/strict";
import { Buffer, File } from "node:buffer";
import { execSync } from "node:child_process";
import { createHash, randomUUID } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:http";
import { argv } from "node:process";
import { test } from "node:test";

import { openEdge, PermissionDenied } from "dovetail";

import { convert } from "./convert.js";
import { urlOfFile } from "./file_server.js";
import { Files } from "./files.js";
import { newClient, newDirectory, until } from "./setup.mjs";
import { tokenOf, urls } from "./tokens.mjs";

const [grantFiles, allowBoth, tryNew, setNew, check] = argv.slice(2);
const run = (command) => execSync(command, { stdio: "pipe" });
// The commands go to the same node, so a change applies at once.
const nodes = urls.slice(0, 1);
const fails = (promise) => promise.then(() => false, Boolean);

async function edgeOf(t, user, tag) {
  const token = () => tokenOf({ sub: user });
  const options = { nodes, user, token, autoSync: false };
  const edge = await openEdge(newDirectory(), options);
  t.after(() => edge.close());
  await edge.subscribe("lists", tag);
  return edge;
}

/** What the recipe uses of a browser's Cache. */
class Outbox extends Map {
  put = async (url, response) => this.set(url, await response.blob());
  match = async (url) =>
    this.has(url) ? new Response(this.get(url)) : undefined;
  keys = async () => Array.from(this, ([url]) => ({ url }));
}

/** An object store. Returns the function that signs its URLs. */
async function newStorage(t) {
  const [objects, signed] = [new Map(), new Map()];
  const server = createServer(async (request, response) => {
    const { method, name, sha256 } = signed.get(request.url);
    const body = Buffer.concat(await request.toArray());
    if (method === "PUT") {
      assert.equal(createHash("sha256").update(body).digest("hex"), sha256);
      objects.set(name, body);
    }
    response.writeHead(objects.has(name) ? 200 : 404).end(objects.get(name));
  }).listen(0, "127.0.0.1");
  await once(server, "listening");
  t.after(() => server.close());
  return (grant) => {
    const path = `/${randomUUID()}`;
    signed.set(path, grant);
    return `http://127.0.0.1:${server.address().port}${path}`;
  };
}

test("members get a list's attachments, and nobody else does", async (t) => {
  run(grantFiles);
  const server = { nodes, sign: await newStorage(t) };
  let isOnline = false;
  const filesOf = async (user, tag) =>
    new Files(await edgeOf(t, user, tag), new Outbox(), async (...what) => {
      if (!isOnline) throw new Error("offline");
      return urlOfFile(server, tokenOf({ sub: user }), ...what);
    });
  const tag = "{l:ann:files}";
  const [ann, bob] = [await filesOf("ann", tag), await filesOf("bob", tag)];
  const editors = ann.db.bucket("lists").rwset(`${tag}editors`);
  await editors.add("bob");
  await ann.db.sync();

  const text = "ü".repeat(1_000_000);
  const key = await bob.attach(tag, new File([text], "receipt.txt"));
  assert.equal(await (await bob.download(key)).text(), text);
  assert.equal((await bob.upload())[0].key, key);
  isOnline = true;
  assert.equal(await ann.download(key), undefined);
  assert.deepEqual([await bob.upload(), bob.outbox.size], [[], 0]);
  assert.equal(await (await ann.download(key)).text(), text);

  const eve = await filesOf("eve", "{l:eve:1}");
  await assert.rejects(eve.download(key), PermissionDenied);
  const reference = await bob.db.bucket("lists").json(key).read();
  await eve.db.bucket("lists").json("{l:eve:1}file/1").write(reference);
  await eve.db.sync();
  assert.equal(await eve.download("{l:eve:1}file/1"), undefined);

  await editors.remove("bob");
  await ann.db.sync();
  await until(() => fails(bob.download(key)));
});

test("a schema changes while an old version is in use", async (t) => {
  const tag = "{l:ann:versions}";
  const item = (db, id) => db.bucket("lists").json(`${tag}item/${id}`);
  const [old, current] = [
    await edgeOf(t, "ann", tag),
    await edgeOf(t, "ann", tag),
  ];
  await item(old, 1).write({ name: "Tea", note: "green" });

  run(allowBoth);
  await current.sync();
  await item(current, 2).write({ name: "Rice", quantity: 2 });
  await current.sync();
  await old.sync();
  await item(old, 2).edit((it) => (it.note = "brown"));
  await old.sync();
  assert.throws(() => run(tryNew), /2 invalid/);

  const admin = await newClient(t);
  await convert(admin);
  await item(old, 3).write({ name: "Salt" });
  await item(old, 2).set("/name", "Wild rice");
  for (const command of [tryNew, setNew, check]) run(command);
  await assert.rejects(old.sync(), /refused/);
  const [{ pointer, keyword }, ...others] = await old.refused();
  assert.deepEqual([pointer, keyword, others], ["/quantity", "required", []]);
  await assert.rejects(item(old, 1).set("/note", "x"), { pointer: "/note" });

  run(allowBoth);
  await old.sync();
  await convert(admin);
  for (const command of [setNew, check]) run(command);
  assert.deepEqual(
    await Promise.all([1, 2, 3].map((id) => item(admin, id).read())),
    [
      { name: "Tea", quantity: 1 },
      { name: "Wild rice", quantity: 2 },
      { name: "Salt", quantity: 1 },
    ],
  );
});
