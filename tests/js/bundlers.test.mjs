// The README's example, in example.js, with no configuration for the package.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import {
  cpSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { join, resolve } from "node:path";
import { execPath } from "node:process";
import { after, test } from "node:test";
import { promisify } from "node:util";
import { gzipSync } from "node:zlib";

import * as vite from "vite";
import webpack from "webpack";

import { IMPORT_MAP, launch, newPage, serve } from "./browser.mjs";
import { newClient, until } from "./setup.mjs";
import { tokenOf, urls } from "./tokens.mjs";

const GZIPPED_BYTES_MAX = 550_000;

const browser = await launch();
after(() => browser.close());

const example = readFileSync("example.js", "utf8")
  .replace("ws://127.0.0.1:7301", urls[0])
  .replace("TOKEN", tokenOf({ sub: "ann" }));
writeFileSync("main.js", example);
const script = '<script type="module" src="./main.js"></script>';

/** Each run adds an item, and prints the list. */
async function check(t, run) {
  const list = (await newClient(t))
    .bucket("notes", { r: "all" })
    .list("{u:ann}todo");
  const before = (await list.read()).length;
  await run();
  await until(async () => (await list.read()).length === before + 1);
}

async function visit(t, root, path = "index.html") {
  await visitUrl(t, `${await serve(t, { root })}/${path}`);
}

async function visitUrl(t, url) {
  const page = await browser.newPage();
  t.after(() => page.close());
  const lines = [];
  page.on("pageerror", (error) => lines.push(error));
  page.on(
    "console",
    (message) =>
      message
        .args()[0]
        ?.jsonValue()
        .then((line) => lines.push(line))
        .catch(() => undefined), // the page has been closed
  );
  await page.goto(url);
  await until(() =>
    lines.some((it) =>
      it instanceof Error ? assert.ifError(it) : /milk/.test(it),
    ),
  );
}

function runInNode(file) {
  assert.match(
    String(execFileSync(execPath, [file], { stdio: "pipe" })),
    /milk/,
  );
}

test("it runs in Node.js", (t) => check(t, () => runInNode("main.js")));

test("it runs in a plain page", (t) => {
  writeFileSync("plain.html", IMPORT_MAP + script);
  return check(t, () => visit(t, ".", "plain.html"));
});

test("it runs in a production build of Vite, within the size limit", async (t) => {
  writeFileSync("index.html", script);
  await vite.build({ logLevel: "warn" });
  await check(t, () => visit(t, "dist"));
  const sizes = readdirSync("dist/assets").map((name) => [
    name,
    gzipSync(readFileSync(join("dist/assets", name)), { level: 9 }).length,
  ]);
  t.diagnostic(`gzipped: ${sizes.join(" ")}`);
  assert.ok(
    sizes.reduce((sum, [, size]) => sum + size, 0) <= GZIPPED_BYTES_MAX,
    String(sizes),
  );
});

test("it runs in the development server of Vite", async (t) => {
  writeFileSync("index.html", script);
  const server = await vite.createServer({
    logLevel: "warn",
    optimizeDeps: { entries: "index.html" },
    server: { host: "127.0.0.1", port: 0, watch: null },
  });
  t.after(() => server.close());
  await server.listen();
  await check(t, () => visitUrl(t, server.resolvedUrls.local[0]));
});

test("it runs in a server-side build of Vite", async (t) => {
  await vite.build({
    logLevel: "warn",
    build: { ssr: "main.js", outDir: "ssr" },
  });
  await check(t, () => runInNode("ssr/main.js"));
});

test("it runs in a production build of webpack", async (t) => {
  mkdirSync("packed");
  writeFileSync("packed/index.html", '<script src="./main.js"></script>');
  const stats = await promisify(webpack)({
    mode: "production",
    entry: "./main.js",
    output: { path: resolve("packed") },
  });
  assert.ok(!stats.hasErrors(), String(stats));
  await check(t, () => visit(t, "packed"));
});

test("it runs in a server bundle like that of Next.js with webpack", async (t) => {
  cpSync("node_modules/dovetail", "app/node_modules/dovetail", {
    recursive: true,
  });
  cpSync("main.js", "app/main.js");
  const stats = await promisify(webpack)({
    mode: "none",
    target: "node",
    entry: "./app/main.js",
    module: { parser: { javascript: { url: "relative" } } },
    output: {
      path: resolve("server"),
      filename: "main.cjs",
      publicPath: "/_next/",
    },
  });
  assert.ok(!stats.hasErrors(), String(stats));
  await check(t, () => runInNode("server/main.cjs"));
  rmSync("app", { recursive: true });
  assert.throws(() => runInNode("server/main.cjs"), /serverExternalPackages/);
});

const SCRIPTS = "script-src 'self' 'wasm-unsafe-eval'";
/** The policy, the options, and the outcome of a sync. */
const SETUPS = [
  [`${SCRIPTS}; connect-src 'self' ${urls[0]}`, {}, /^synced$/],
  ["default-src 'self'", {}, /add 'wasm-unsafe-eval' to script-src/],
  [`${SCRIPTS}; connect-src ${urls[0]}`, {}, /dovetail\.wasm.*connect-src/],
  [`${SCRIPTS}; connect-src 'self'`, {}, /add ws:\S+ to connect-src/],
  [SCRIPTS, { wasmUrl: "/" }, /wasmUrl.*optimizeDeps\.exclude/],
];

test("a security policy works, or the error names the setting", async (t) => {
  const origin = await serve(t);
  const token = tokenOf({ sub: "ann" });
  for (const [index, [policy, options, outcome]] of SETUPS.entries()) {
    const all = { nodes: urls[0], user: "ann", ...options };
    writeFileSync(
      "policy.js",
      `import { openEdge } from "./node_modules/dovetail/dist/browser/index.js";
      const opened = openEdge("e${index}", { ...${JSON.stringify(all)}, token: () => "${token}" });
      opened.then((db) => db.subscribe("notes", "{u:ann}")).catch(String);
      globalThis.sync = () =>
        opened.then((db) => db.sync({ timeoutMs: 1000 })).then(() => "synced", String);`,
    );
    writeFileSync(
      "policy.html",
      `<meta http-equiv="Content-Security-Policy" content="${policy}">
      <script type="module" src="./policy.js"></script>`,
    );
    const page = await newPage(t, browser, `${origin}/policy.html`);
    // The first attempts can time out, or precede the report of the violation.
    let last;
    await until(async () =>
      outcome.test((last = await page.evaluate("sync()"))),
    ).catch(() => assert.match(last, outcome));
  }
});

test("the browser's entry point can be imported without a browser", async () => {
  await import("./node_modules/dovetail/dist/browser/index.js");
});
