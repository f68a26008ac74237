// js_test.py copies the example of docs/sharing.md into sharing.mjs.
import assert from "node:assert/strict";
import { test } from "node:test";

import { openEdge } from "dovetail";

import { newDirectory, until } from "./setup.mjs";
import { share } from "./sharing.mjs";
import { tokenOf, urls } from "./tokens.mjs";

async function edgeOf(t, user) {
  const token = () => tokenOf({ sub: user });
  const options = { nodes: urls, user, token };
  const edge = await openEdge(newDirectory(), options);
  t.after(() => edge.close());
  return edge;
}

test("a guest adds an item, and loses the list when removed", async (t) => {
  const [ann, bob] = [await edgeOf(t, "auth0|ann"), await edgeOf(t, "bob")];
  const list = await share(ann, bob);
  const item = (db) => db.bucket("lists").json(`${list}item/1`);
  await until(async () => (await item(ann).read())?.title === "Tea");
  await until(async () => {
    // An edge learns of a removal at the latest with a change 5 s after it.
    await item(ann).increment("/changes");
    return (await bob.status()).subscriptions.some((it) => it.refusal);
  });
  await assert.rejects(item(bob).read(), /has not downloaded/);
  await assert.rejects(bob.sync(), /is refused/);
  await bob.sync({ ignoreRefusedSubscriptions: true });
});
