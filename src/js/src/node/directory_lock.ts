// Keeps other processes out of a directory. Node.js has no file locks, so the
// holder listens on a socket there, which stops answering when it dies.
//
// Each contender listens under its own name before it looks for others. Of two,
// at least one therefore finds the other.
//
// On Windows, Node.js has named pipes instead of such sockets. Only one process
// can create a pipe of a given name, and the pipe ends with that process.
import { createHash, randomBytes } from "node:crypto";
import { once } from "node:events";
import { open, readdir, realpath, rm, symlink, unlink } from "node:fs/promises";
import { connect, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { Unavailable } from "../errors.js";

export const LOCK_PREFIX = "LOCK.";

type Release = () => Promise<void>;

// That of macOS and the BSDs. Linux allows a few bytes more.
const SOCKET_PATH_BYTES_MAX = 103;

function randomName(prefix: string): string {
  return prefix + randomBytes(6).toString("hex");
}

function alreadyOpenError(directory: string): Error {
  return new Unavailable(`the edge in ${directory} is already open`);
}

async function listen(path: string): Promise<Release> {
  const server = createServer((socket) => socket.destroy()).unref();
  await once(server.listen({ path, exclusive: true }), "listening");
  return async () => {
    await new Promise((closed) => server.close(closed));
  };
}

async function isHeld(path: string): Promise<boolean> {
  const socket = connect(path);
  try {
    await once(socket, "connect");
    return true;
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    return code !== "ECONNREFUSED" && code !== "ENOENT";
  } finally {
    socket.destroy();
  }
}

/** Calls `use` with a path of the directory that leaves room for a lock's name. */
async function withShortPath(
  directory: string,
  use: (short: string) => Promise<void>,
): Promise<void> {
  const fits = (path: string): boolean =>
    Buffer.byteLength(join(path, randomName(LOCK_PREFIX))) <=
    SOCKET_PATH_BYTES_MAX;
  // Also so that a missing directory is reported as such.
  const handle = await open(directory, "r");
  try {
    if (process.platform === "linux")
      return await use(`/proc/self/fd/${String(handle.fd)}`);
    if (fits(directory)) return await use(directory);
    const name = randomName("dovetail.");
    const link = join(fits(join(tmpdir(), name)) ? tmpdir() : "/tmp", name);
    await symlink(directory, link);
    await use(link).finally(() => unlink(link));
  } finally {
    await handle.close();
  }
}

async function lockWithSocket(directory: string): Promise<Release> {
  const own = randomName(LOCK_PREFIX);
  let stop: Release | undefined;
  const unlock = async (): Promise<void> => {
    await stop?.();
    // Node.js removes it only by the short path, which is gone by now.
    await rm(join(directory, own), { force: true });
  };
  try {
    await withShortPath(directory, async (short) => {
      stop = await listen(join(short, own));
      for (const name of await readdir(directory)) {
        if (!name.startsWith(LOCK_PREFIX) || name === own) continue;
        if (await isHeld(join(short, name))) throw alreadyOpenError(directory);
        await rm(join(directory, name), { force: true });
      }
    });
  } catch (error) {
    if (stop !== undefined) await unlock();
    throw error;
  }
  return unlock;
}

async function lockWithPipe(directory: string): Promise<Release> {
  // It resolves links, short names and the case of letters.
  const canonical = await realpath(directory);
  const hash = createHash("sha256").update(canonical).digest("hex");
  try {
    return await listen(`\\\\.\\pipe\\dovetail.${hash}`);
  } catch (error) {
    const isTaken = (error as NodeJS.ErrnoException).code === "EADDRINUSE";
    throw isTaken ? alreadyOpenError(directory) : error;
  }
}

/** Returns the function that unlocks it. `directory` is an absolute path. */
export function lockDirectory(directory: string): Promise<Release> {
  return process.platform === "win32"
    ? lockWithPipe(directory)
    : lockWithSocket(directory);
}
