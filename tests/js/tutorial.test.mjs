// "Try it" of docs/tutorial.md. js_test.py has copied that page's files here.
import assert from "node:assert/strict";
import { test } from "node:test";

import { build, preview } from "vite";

import { launch } from "./browser.mjs";

const WAIT = { timeout: 90_000, polling: 50 };

function shows(page, text) {
  const holds = (text) => document.body.innerText.includes(text);
  return page.waitForFunction(holds, WAIT, text);
}

async function enter(page, label, text) {
  await page.bringToFront();
  await page.type(`[aria-label="${label}"]`, `${text}\n`);
}

test("two users share a list, also after an offline reload", async (t) => {
  await build({ logLevel: "warn" });
  let site = await preview({ preview: { port: 0, host: "127.0.0.1" } });
  const { port } = site.httpServer.address();
  t.after(() => site.close());
  const browser = await launch();
  t.after(() => browser.close());
  const errors = [];
  const open = async (query) => {
    const page = await browser.newPage();
    page.on("pageerror", (error) => errors.push(String(error)));
    page.on("dialog", (it) => errors.push(it.message()) && it.accept());
    await page.goto(`http://127.0.0.1:${port}/?${query}`);
    return page;
  };

  const ann = await open("user=ann");
  await shows(ann, "Online");
  await enter(ann, "Add", "Tea");
  await shows(ann, "Tea, added by ann");
  await shows(ann, "0 unsent");
  await enter(ann, "Add", " ");
  await shows(ann, "Enter 1 to 60 characters.");

  const bob = await open("user=bob&owner=ann");
  await shows(bob, "Ask ann for an invitation.");
  await enter(ann, "Invite", "bob");
  await shows(bob, "1 to buy");
  await bob.bringToFront();
  await bob.click("[type=checkbox]");
  await shows(ann, "0 to buy");

  // Without the site there is no token, and so no connection to the cluster.
  await bob.waitForFunction(() => caches.match("/"), WAIT);
  await site.close();
  await bob.reload();
  await shows(bob, "Tea, added by ann");
  await enter(bob, "Add", "Rice");
  await shows(bob, "Offline, 1 unsent");
  site = await preview({ preview: { port, host: "127.0.0.1" } });
  await shows(ann, "Rice, added by bob");

  await ann.bringToFront();
  await ann.click("section > button");
  await shows(bob, "Ask ann for an invitation.");
  assert.deepEqual(errors, []);
});
