// The package's entry point in Node.js.
import { randomFillSync } from "node:crypto";

import { Client } from "../database.js";
import { Edge } from "../edge.js";
import { InvalidArgument } from "../errors.js";
import type { Host } from "../host.js";
import { LocalRuntime } from "../local_runtime.js";
import {
  checkWebOptions,
  dialWebSocket,
  encodeClaim,
  tokenSource,
  webSocketClass,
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
import { FileLog } from "./file_log.js";
import { readIdentity, type Identity } from "./identity.js";
import { loadModule } from "./module_loader.js";
import { dial } from "./sockets.js";

export * from "../api.js";

export interface ClientOptions extends CommonClientOptions, WebOptions {
  /** A PEM file for mutual TLS. By default $DOVETAIL_IDENTITY; "" for none. */
  identity?: string;
}

export interface EdgeOptions extends CommonEdgeOptions, WebOptions {
  /** A PEM file for mutual TLS, to be passed at each start. */
  identity?: string;
  /** With WebSocket nodes: the subject of the tokens. */
  user?: string;
}

async function hostOf(
  identity: (() => Identity) | undefined,
  options: WebOptions,
): Promise<Host> {
  return {
    module: await loadModule(),
    log: undefined,
    dial: ({ host, port, url }, events) =>
      url === ""
        ? dial(host, port, identity, events)
        : dialWebSocket(url, options, events),
    token: tokenSource(options),
    soon: (task) => setImmediate(task),
    fillRandom: (bytes) => randomFillSync(bytes),
  };
}

/** Whether it is for an end user. It refuses credentials that would be ignored. */
function checkCredentials(nodes: string[], options: EdgeOptions): boolean {
  const isWeb = nodes.some(isWebSocketUrl);
  if (!isWeb && options.token === undefined && options.user === undefined)
    return false;
  if (options.identity || (!isWeb && nodes.length > 0)) {
    throw new InvalidArgument(
      "`token` and `user` go with WebSocket nodes, and `identity` with HOST:PORT",
    );
  }
  checkWebOptions(options);
  webSocketClass(options);
  return true;
}

/** Connects to one of the nodes, and to the next whenever that fails. */
export async function connect(
  nodes: Nodes,
  options: ClientOptions = {},
): Promise<Client> {
  checkNames(options, [...CLIENT_OPTIONS, "identity"]);
  const all = listOf(nodes);
  const isUser = checkCredentials(all, options);
  const { identity = isUser ? "" : (process.env.DOVETAIL_IDENTITY ?? "") } =
    options;
  const read = identity === "" ? undefined : () => readIdentity(identity);
  read?.();
  const opening = clientOpening(all, options);
  return new Client(
    await LocalRuntime.open(await hostOf(read, options), opening),
  );
}

/** Opens or creates the edge in `directory`, without the network. */
export async function openEdge(
  directory: string,
  options: EdgeOptions = {},
): Promise<Edge> {
  checkNames(options, [...EDGE_OPTIONS, "identity"]);
  const { identity = "", user = "" } = options;
  if (directory === "") throw new InvalidArgument("the directory is empty");
  const nodes = listOf(options.nodes);
  if (checkCredentials(nodes, options)) checkUser(user);
  const read = identity === "" ? undefined : () => readIdentity(identity);
  const opening = edgeOpening(
    nodes,
    { uri: read?.().uri ?? "", user },
    options,
  );
  const encodedUser = encodeClaim(user);
  const host = {
    ...(await hostOf(read, options)),
    log: await FileLog.open(directory),
  };
  return new Edge(await LocalRuntime.open(host, opening), encodedUser);
}

/**
 * Deletes the edge in `directory` with its pending writes, even if it cannot be
 * opened. It must not be open, and need not exist. The directory itself stays.
 */
export async function deleteEdge(directory: string): Promise<void> {
  if (directory === "") throw new InvalidArgument("the directory is empty");
  await FileLog.delete(directory);
}
