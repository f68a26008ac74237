// What happens after the cluster has rejected a token.
/* global db, mine, notes */
import assert from "node:assert/strict";
import { after, test } from "node:test";

import { connect, openEdge } from "dovetail";
import { WebSocket } from "ws";

import { launch, newPage, newTab, openIn, serve } from "./browser.mjs";
import { newClient, newDirectory, until } from "./setup.mjs";
import { newUser, tokenOf, urls } from "./tokens.mjs";

const { deepEqual, equal, rejects } = assert;

const browser = await launch();
after(() => browser.close());

const expired = (sub) => tokenOf({ sub, exp: Date.now() / 1000 - 3600 });

/** By kind: the tokens that a tab returns, one after the other. */
const BAD_TOKENS = {
  "the same expired token": (sub) => [expired(sub)],
  "a new invalid token each time": (sub) =>
    Array.from({ length: 100 }, () => tokenOf({ sub, aud: "other" })),
  "another user's token": () => [tokenOf({ sub: newUser() })],
};

/** `tokens` are used in turn. */
function setTokens(page, tokens) {
  return page.evaluate((tokens) => {
    let calls = 0;
    globalThis.getToken = () => tokens[calls++ % tokens.length];
  }, tokens);
}

for (const [kind, badTokens] of Object.entries(BAD_TOKENS)) {
  for (const [bad, role] of ["the leader", "the latest tab"].entries()) {
    test(`other tabs are asked if ${role} has ${kind}`, async (t) => {
      const [origin, user] = [await serve(t), newUser()];
      const tabs = [];
      for (const index of [0, 1]) {
        tabs.push(await newPage(t, browser, origin));
        await setTokens(tabs[index], index === bad ? badTokens(user) : [null]);
        await openIn(tabs[index], user);
      }
      // A sync makes its tab the first to be asked.
      await rejects(tabs[bad].evaluate(() => db.sync()));
      await setTokens(tabs[1 - bad], [tokenOf({ sub: user })]);
      await tabs[0].evaluate(() => notes.counter(mine).add(1));
      const server = (await newClient(t)).bucket("notes", { r: "all" });
      await until(async () => await server.counter(`{u:${user}}`).read());
      equal(await tabs[1 - bad].evaluate(() => globalThis.rejected), false);
    });
  }
}

test("a tab is told that its token was rejected", async (t) => {
  const [origin, user] = [await serve(t), newUser()];
  const leader = await newTab(t, browser, origin, user, { autoSync: false });
  await setTokens(leader, [null]);
  const other = await newTab(t, browser, origin, user, { autoSync: false });
  await other.evaluate(
    (cached, fresh) => {
      globalThis.getToken = () => (globalThis.rejected ? fresh : cached);
    },
    expired(user),
    tokenOf({ sub: user }),
  );
  await other.evaluate(() => db.sync());
});

/** Like a library that refreshes its token only on demand. */
function cachingLogin(sub, first) {
  const login = { cached: first, told: [] };
  login.token = (rejected = "no argument") => {
    login.told.push(rejected);
    if (rejected === true) login.cached = tokenOf({ sub });
    return login.cached;
  };
  return login;
}

test("an edge tells its function of a rejected token, and only of that", async (t) => {
  const user = newUser();
  const login = cachingLogin(user, null);
  const { token } = login;
  const options = { nodes: urls[0], user, token, WebSocket, autoSync: false };
  const edge = await openEdge(newDirectory(), options);
  t.after(() => edge.close());
  await rejects(edge.sync(), /there is no token/);
  deepEqual(new Set(login.told.splice(0)), new Set(["no argument"]));
  login.cached = expired(user);
  await edge.subscribe("notes", `{u:${user}}`);
  await rejects(edge.sync(), /expired/);
  await edge.sync();
  deepEqual(login.told.slice(0, 2), ["no argument", true]);
  await until(async () => (await edge.sync(), login.told.length > 2));
  equal(login.told.at(-1), "no argument");
});

const CLIENT_USES = {
  call: (counter) => until(() => counter.read().catch(() => false)),
  "live value": async (counter) => {
    let seen;
    counter.live(({ value }) => (seen = value));
    await until(() => seen === 1n);
  },
};

for (const [use, awaitValue] of Object.entries(CLIENT_USES)) {
  test(`a client's ${use} tells the function of a rejected token`, async (t) => {
    const sub = newUser();
    const login = cachingLogin(sub, tokenOf({ sub }));
    const sockets = [];
    class Known extends WebSocket {
      constructor(url) {
        super(url);
        sockets.push(this);
      }
    }
    const db = await connect(urls, { token: login.token, WebSocket: Known });
    t.after(() => db.close());
    const counter = db.bucket("notes", { w: "all" }).counter(`{u:${sub}}`);
    await counter.add(1);
    login.cached = expired(sub);
    for (const socket of sockets) socket.terminate();
    await awaitValue(counter);
  });
}
