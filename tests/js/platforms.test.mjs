// The branches of a Node.js edge for other systems. They run on Linux, which
// imitates the restrictions that those systems are documented to have.
import assert from "node:assert/strict";
import * as fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { Server } from "node:net";
import { join } from "node:path";
import process from "node:process";
import { Buffer } from "node:buffer";
import { test } from "node:test";

import * as dovetail from "dovetail";

import { newDirectory, newEdge } from "./setup.mjs";

const { deepEqual, equal, match, ok, rejects } = assert;

function imitate(t, platform, checkSocketPath) {
  const real = Object.getOwnPropertyDescriptor(process, "platform");
  Object.defineProperty(process, "platform", { value: platform });
  const { listen } = Server.prototype;
  t.mock.method(Server.prototype, "listen", function (options) {
    checkSocketPath(options.path);
    return listen.call(this, options);
  });
  t.after(() => Object.defineProperty(process, "platform", real));
}

function imitateMacOs(t) {
  imitate(t, "darwin", (path) => ok(Buffer.byteLength(path) <= 103, path));
}

/** Here, the name of a pipe is that of a socket in the working directory. */
function imitateWindows(t) {
  imitate(t, "win32", (path) => match(path, /^\\\\\.\\pipe\\[^\\/]+$/));
  const { open } = fs.promises;
  fs.promises.open = async (path, flags) => {
    const handle = await open(path, flags);
    if (flags === "r")
      handle.sync = () => Promise.reject(new Error("EPERM: fsync"));
    return handle;
  };
  syncBuiltinESMExports();
  t.after(() => {
    fs.promises.open = open;
    syncBuiltinESMExports();
  });
}

function withTemporaryDirectory(t, name) {
  const directory = join(newDirectory(), name);
  fs.mkdirSync(directory, { recursive: true });
  const before = process.env.TMPDIR;
  process.env.TMPDIR = directory;
  t.after(() => {
    if (before === undefined) delete process.env.TMPDIR;
    else process.env.TMPDIR = before;
  });
  return directory;
}

const LONG = "ü".repeat(60);
const SYSTEMS = [
  ["Linux", () => undefined, LONG, "t"],
  ["macOS, in a short path,", imitateMacOs, "e", "t"],
  ["macOS, in a long path,", imitateMacOs, LONG, "t"],
  ["macOS, with a long TMPDIR,", imitateMacOs, LONG, LONG],
  ["Windows", imitateWindows, LONG, "t"],
];

for (const [system, imitateIt, name, temporaryName] of SYSTEMS) {
  test(`on ${system} a directory belongs to one edge`, async (t) => {
    const temporary = withTemporaryDirectory(t, temporaryName);
    imitateIt(t);
    const parent = newDirectory();
    const [directory, alias] = [join(parent, name), join(parent, "alias")];
    const edge = await newEdge(t, {}, directory);
    fs.symlinkSync(directory, alias);
    for (const path of [directory, alias])
      await rejects(newEdge(t, {}, path), /already open/);
    await (await newEdge(t, {}, `${directory}2`)).close();
    await edge.bucket("b").counter("n").add();
    await edge.close();
    deepEqual(fs.readdirSync(directory).sort(), [
      "00000001.log",
      "EDGE",
      "EDGE.reserve",
    ]);
    const again = await newEdge(t, {}, alias);
    equal(await again.bucket("b").counter("n").read(), 1n);
    await again.wipe({ force: true });
    await dovetail.deleteEdge(join(parent, "absent"));
    equal(fs.readdirSync(parent).length, 3);
    deepEqual(fs.readdirSync(temporary), []);
  });
}
