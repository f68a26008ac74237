// Keeps other processes out of a directory. Node.js has no file locks, so the
// holder listens on a socket there, which stops answering when it dies.
//
// Each contender listens under its own name before it looks for others. Of two,
// at least one therefore finds the other.
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { open, readdir, rm } from "node:fs/promises";
import { connect, createServer } from "node:net";
import { join } from "node:path";

import { Unavailable } from "../errors.js";

export const LOCK_PREFIX = "LOCK.";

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

/** Returns the function that unlocks it. */
export async function lockDirectory(
  directory: string,
): Promise<() => Promise<void>> {
  const handle = await open(directory, "r");
  // The path of a socket has at most about 100 bytes.
  const short =
    process.platform === "linux"
      ? `/proc/self/fd/${String(handle.fd)}`
      : directory;
  const own = LOCK_PREFIX + randomBytes(6).toString("hex");
  const server = createServer((socket) => socket.destroy()).unref();
  const unlock = async (): Promise<void> => {
    await new Promise((closed) => server.close(closed));
    await handle.close();
  };
  try {
    await once(
      server.listen({ path: join(short, own), exclusive: true }),
      "listening",
    );
    for (const name of await readdir(directory)) {
      if (!name.startsWith(LOCK_PREFIX) || name === own) continue;
      if (await isHeld(join(short, name))) {
        throw new Unavailable(`the edge in ${directory} is already open`);
      }
      await rm(join(directory, name), { force: true });
    }
  } catch (error) {
    await unlock();
    throw error;
  }
  return unlock;
}
