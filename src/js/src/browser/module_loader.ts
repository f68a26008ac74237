// Finds and compiles dovetail.wasm in a browser.
import { messageOf, Unavailable } from "../errors.js";

let compiled: Promise<WebAssembly.Module> | undefined;

function defaultUrl(): string {
  // Bundlers recognize this form, and copy the file.
  const { href } = new URL("../dovetail.wasm", import.meta.url);
  // Before version 8, Vite's development server moves this script without it.
  return href.replace(
    "/node_modules/.vite/dovetail.wasm",
    "/node_modules/dovetail/dist/dovetail.wasm",
  );
}

function remedyFor(cause: unknown): string {
  // Browsers report this as a CompileError, like a file that is not a module.
  if (/Content.Security.Policy|CSP/.test(messageOf(cause)))
    return "add 'wasm-unsafe-eval' to script-src in the Content Security Policy";
  if (cause instanceof TypeError)
    return "check the network, the option wasmUrl, and connect-src in any Content Security Policy";
  return 'set the option wasmUrl, or for Vite\'s development server add "dovetail" to optimizeDeps.exclude';
}

async function compile(url: string | URL): Promise<WebAssembly.Module> {
  try {
    const response = await fetch(url);
    if (!response.ok) throw new Error(`HTTP status ${response.status}`);
    return await (response.headers.get("Content-Type") === "application/wasm"
      ? WebAssembly.compileStreaming(response)
      : WebAssembly.compile(await response.arrayBuffer()));
  } catch (cause) {
    compiled = undefined;
    throw new Unavailable(
      `cannot load ${String(url)} (${remedyFor(cause)}): ${messageOf(cause)}`,
      { cause },
    );
  }
}

export function loadModule(
  url: string | URL | undefined,
): Promise<WebAssembly.Module> {
  return (compiled ??= compile(url ?? defaultUrl()));
}
