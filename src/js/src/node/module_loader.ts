// Finds and compiles dovetail.wasm in Node.js.
import { readFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

import { messageOf, Unavailable } from "../errors.js";

let compiled: WebAssembly.Module | undefined;

async function readModule(): Promise<Buffer> {
  try {
    // Bundlers recognize this form, and copy the file.
    return await readFile(new URL("../dovetail.wasm", import.meta.url));
  } catch {
    // In Next.js, webpack turns that URL into a path for browsers. It replaces
    // import.meta.url by the location of this file in node_modules.
    const here = dirname(fileURLToPath(import.meta.url));
    return readFile(join(here, "..", "dovetail.wasm"));
  }
}

export async function loadModule(): Promise<WebAssembly.Module> {
  try {
    compiled ??= await WebAssembly.compile(new Uint8Array(await readModule()));
    return compiled;
  } catch (cause) {
    throw new Unavailable(
      'cannot load dovetail.wasm (keep "dovetail" out of server bundles; in ' +
        `Next.js, add it to serverExternalPackages): ${messageOf(cause)}`,
      { cause },
    );
  }
}
