// Bytes from another realm, such as an iframe or a test runner's sandbox, are no
// instances of this realm's classes.
import assert from "node:assert/strict";
import { test } from "node:test";
import { runInNewContext } from "node:vm";

import { connect } from "dovetail";

import { newEdge, unique } from "./setup.mjs";
import { newUser, tokenOf, urls } from "./tokens.mjs";

const { deepEqual, equal, rejects } = assert;

const Foreign = runInNewContext("Uint8Array");
const foreign = (data) =>
  Foreign.from(
    typeof data === "string" ? new TextEncoder().encode(data) : data,
  );

/** Each uses foreign bytes, and returns what should be "v". */
const USES = {
  async "a bucket's name"(edge, name) {
    await edge.bucket(foreign(name)).register("k").write("v");
    return edge.bucket(name).register("k").read();
  },
  async "a key"(edge, name) {
    await edge.bucket(name).register("k").write("v");
    return edge.bucket(name).register(foreign("k")).read();
  },
  async "a key that is changed later"(edge, name) {
    const key = foreign("k");
    const register = edge.bucket(name).register(key);
    key.fill(0);
    await register.write("v");
    return edge.bucket(name).register("k").read();
  },
  async "a value"(edge, name) {
    await edge.bucket(name).register("k").write(foreign("v"));
    return edge.bucket(name).register("k").read();
  },
  async "one element"(edge, name) {
    await edge.bucket(name).set("k").add(foreign("v"));
    return [...(await edge.bucket(name).set("k").read())].join();
  },
  async "a list of elements"(edge, name) {
    await edge
      .bucket(name)
      .set("k")
      .add([foreign("v")]);
    return [...(await edge.bucket(name).set("k").read())].join();
  },
  async "a token"(edge, name) {
    const set = edge.bucket(name).set("k");
    await set.add("old");
    const { token } = await set.observe();
    await set.add("v");
    await set.clear({ token: foreign(token) });
    return [...(await set.read())].join();
  },
  async "a prefix"(edge, name) {
    await edge.subscribe(name, foreign("v"));
    return (await edge.status()).subscriptions[0].prefix;
  },
};

for (const [use, run] of Object.entries(USES)) {
  test(`${use} can come from another realm`, async (t) => {
    equal(await run(await newEdge(t), unique()), "v");
  });
}

test("other views and lookalikes are still refused", async (t) => {
  const register = (await newEdge(t)).bucket("b").register("k");
  for (const value of [
    runInNewContext("new Uint16Array(1)"),
    new DataView(new ArrayBuffer(1)),
    { [Symbol.toStringTag]: "Uint8Array", length: 0 },
  ])
    await rejects(register.write(value), /expected a string or a Uint8Array/);
});

test("a WebSocket's messages can come from another realm", async (t) => {
  class ForeignSocket extends WebSocket {
    set onmessage(listener) {
      super.onmessage = ({ data }) =>
        listener({ data: foreign(new Uint8Array(data)).buffer });
    }
  }
  const sub = newUser();
  const token = () => tokenOf({ sub });
  const db = await connect(urls, { token, WebSocket: ForeignSocket });
  t.after(() => db.close());
  deepEqual(await db.bucket("notes").list(`{u:${sub}}`).read(), []);
});
