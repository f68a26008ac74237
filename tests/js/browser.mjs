// Drives a browser, and serves it the installed package.
/* global db, dovetail, getToken, mine */
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { createServer } from "node:http";
import { extname, join } from "node:path";
import { env, getuid } from "node:process";

import puppeteer from "puppeteer-core";

import { tokenOf, urls } from "./tokens.mjs";

const TYPES = {
  ".html": "text/html",
  ".js": "text/javascript",
  ".wasm": "application/wasm",
};
export const IMPORT_MAP = `<script type="importmap">
  {"imports": {"dovetail": "./node_modules/dovetail/dist/browser/index.js"}}
  </script>`;

export function launch(browser = "chrome", extraPrefsFirefox = {}) {
  const program = browser === "chrome" ? "chromium" : "firefox-esr";
  const args = [
    "--disable-gpu",
    "--disable-quic",
    "--disable-component-update",
    `--enable-features=${env.CHROMIUM_FEATURES ?? ""}`,
  ];
  if (getuid() === 0) args.push("--no-sandbox");
  return puppeteer.launch({
    browser,
    extraPrefsFirefox,
    executablePath: execFileSync("which", [program]).toString().trim(),
    args: browser === "chrome" ? args : [],
    protocolTimeout: 600_000,
  });
}

/** A new origin, with its own storage. `rewrite` can change any script. */
export async function serve(t, { root = ".", rewrite = (text) => text } = {}) {
  const server = createServer(async (request, response) => {
    const { pathname, searchParams } = new URL(request.url, "http://localhost");
    const send = (body, type) =>
      response
        .writeHead(200, {
          "Content-Type": type ?? "text/plain",
          "Cache-Control": "no-store",
        })
        .end(body);
    if (pathname === "/")
      return send(`<!doctype html>${IMPORT_MAP}`, "text/html");
    if (pathname === "/token") {
      const exp = Date.now() / 1000 + Number(searchParams.get("seconds"));
      return send(tokenOf({ sub: searchParams.get("user"), exp }));
    }
    try {
      const bytes = await readFile(join(root, pathname));
      const type = extname(pathname);
      send(type === ".js" ? rewrite(String(bytes)) : bytes, TYPES[type]);
    } catch {
      response.writeHead(404).end();
    }
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close().closeAllConnections());
  return `http://localhost:${server.address().port}`;
}

export async function newPage(t, browser, url) {
  const page = await browser.newPage();
  t.after(() => page.isClosed() || page.close());
  await page.goto(url);
  return page;
}

/**
 * Gives the page the globals `dovetail`, `db`, `notes`, `mine` (the user's
 * prefix), `until`, `failure` and `getToken`, which can be replaced.
 * `rejected` is what the latest request for a token has said.
 */
export function openIn(page, user, options = {}) {
  const open = async (user, options) => {
    const g = globalThis;
    g.until = async (holds) => {
      for (const end = Date.now() + 60_000; !(await holds());) {
        if (Date.now() > end) throw new Error(`never: ${holds}`);
        await new Promise((wake) => setTimeout(wake, 10));
      }
    };
    g.failure = (work) => work.then(() => "none", String);
    g.getToken ??= async (seconds = 3600) =>
      (
        await fetch(
          `/token?${new URLSearchParams({ user: g.subject, seconds })}`,
        )
      ).text();
    g.subject = user;
    g.dovetail = await import("dovetail");
    g.db = await dovetail.openEdge("test", {
      user,
      token: (rejected = false) => {
        g.rejected = rejected;
        return getToken();
      },
      ...options,
    });
    g.notes = db.bucket("notes");
    g.mine = `{u:${db.user}}`;
    await db.subscribe("notes", mine);
  };
  return page.evaluate(open, user, { nodes: urls, ...options });
}

export async function newTab(t, browser, origin, user, options) {
  const page = await newPage(t, browser, origin);
  await openIn(page, user, options);
  return page;
}

export function isLeader(page) {
  return page.evaluate(() =>
    navigator.locks.request("probe", async () => {
      const { held } = await navigator.locks.query();
      const holder = (end) =>
        held.find((it) => it.name.endsWith(end))?.clientId;
      return holder("/leader") === holder("probe");
    }),
  );
}

export async function crash(page) {
  const session = await page.createCDPSession();
  const crashed = new Promise((resolve) => page.once("error", resolve));
  session.send("Page.crash").catch(() => undefined); // it never answers
  await crashed;
  await page.close();
}

/** Stops its JavaScript without any event, and returns what resumes it. */
export async function freeze(page) {
  const session = await page.createCDPSession();
  await session.send("Debugger.enable");
  const paused = new Promise((resolve) =>
    session.once("Debugger.paused", resolve),
  );
  // Browsers freeze a page between tasks. Debugger.pause could also stop it
  // between the start of a transaction and its commit.
  await session.send("Runtime.evaluate", {
    expression: "setTimeout(() => { debugger; })",
  });
  await paused;
  return async () => {
    await session.send("Debugger.resume");
    await session.detach();
  };
}
