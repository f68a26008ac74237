// The package's entry point in browsers and their workers.
import { Client } from "../database.js";
import { FailedPrecondition, InvalidArgument } from "../errors.js";
import type { Host } from "../host.js";
import { LocalRuntime } from "../local_runtime.js";
import {
  checkWebOptions,
  encodeClaim,
  tokenSource,
  type GetToken,
  type WebOptions,
} from "../login.js";
import {
  checkUser,
  CLIENT_OPTIONS,
  clientOpening,
  EDGE_OPTIONS,
  edgeOpening,
  isWebSocketUrl,
  listOf,
  type CommonClientOptions,
  type CommonEdgeOptions,
  type Nodes,
} from "../opening.js";
import { checkNames } from "../options.js";
import { BrowserEdge } from "./browser_edge.js";
import { deleteStoredEdge } from "./deletion.js";
import { dial } from "./dial.js";
import { loadModule } from "./module_loader.js";
import { Tab } from "./tab.js";

export * from "../api.js";
export type { BrowserEdge, BrowserEdgeStatus } from "./browser_edge.js";

interface BrowserOptions extends WebOptions {
  token: GetToken;
  /** Where dovetail.wasm is, for a bundler that does not copy it. */
  wasmUrl?: string | URL;
}

export interface ClientOptions extends CommonClientOptions, BrowserOptions {}

export interface EdgeOptions extends CommonEdgeOptions, BrowserOptions {
  /** The subject of the tokens. Each user has a separate database. */
  user: string;
}

let tasks: { port: MessagePort; queue: (() => void)[] } | undefined;

/** Unlike a timer, a message is not delayed in a hidden tab. */
function soon(task: () => void): void {
  if (tasks === undefined) {
    const { port1, port2 } = new MessageChannel();
    tasks = { port: port2, queue: [] };
    port1.onmessage = () => tasks?.queue.shift()?.();
  }
  tasks.queue.push(task);
  tasks.port.postMessage(null);
}

async function hostOf(options: BrowserOptions): Promise<Host> {
  return {
    module: await loadModule(options.wasmUrl),
    log: undefined,
    dial: (address, events) => dial(address.url, options, events),
    token: tokenSource(options),
    soon,
    fillRandom: (bytes) => crypto.getRandomValues(bytes),
  };
}

/** A path, such as "/sync", is one of this page's server. */
function urlsOf(nodes: Nodes | undefined): string[] {
  return listOf(nodes).map((node) => {
    if (isWebSocketUrl(node)) return node;
    if (node.startsWith("/"))
      return new URL(node, location.href).href.replace(/^http/, "ws");
    throw new InvalidArgument(
      `"${node}" is neither a ws:// or wss:// URL nor a path`,
    );
  });
}

/** Connects to one of the nodes, and to the next whenever that fails. */
export async function connect(
  nodes: Nodes,
  options: ClientOptions,
): Promise<Client> {
  checkNames(options, [...CLIENT_OPTIONS, "wasmUrl"]);
  checkWebOptions(options);
  const opening = clientOpening(urlsOf(nodes), options);
  return new Client(await LocalRuntime.open(await hostOf(options), opening));
}

/** Of the edge's database, locks and channel. */
function storedNameOf(name: string, user: string): string {
  checkUser(user);
  if (typeof name !== "string" || name === "")
    throw new InvalidArgument("the edge needs a name");
  if (typeof indexedDB === "undefined" || !("locks" in navigator)) {
    throw new FailedPrecondition(
      "an edge needs IndexedDB and Web Locks; serve the page over HTTPS or from localhost",
    );
  }
  return `dovetail/${encodeClaim(name)}/${encodeClaim(user)}`;
}

/** Opens or creates this user's edge of that name, without the network. */
export async function openEdge(
  name: string,
  options: EdgeOptions,
): Promise<BrowserEdge> {
  checkNames(options, [...EDGE_OPTIONS, "wasmUrl"]);
  const { user } = options;
  checkUser(user);
  checkWebOptions(options);
  const tab = await Tab.open({
    name: storedNameOf(name, user),
    opening: edgeOpening(urlsOf(options.nodes), { user }, options),
    host: await hostOf(options),
  });
  return BrowserEdge.open(tab, encodeClaim(user));
}

/**
 * Deletes this user's edge of that name with its pending writes, even if it
 * cannot be opened, and closes it in every tab. It need not exist.
 */
export async function deleteEdge(
  name: string,
  options: Pick<EdgeOptions, "user">,
): Promise<void> {
  checkNames(options, ["user"]);
  await deleteStoredEdge(storedNameOf(name, options.user));
}
