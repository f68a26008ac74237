// The package's entry point in Node.js.
import { randomFillSync } from "node:crypto";
import { readFile } from "node:fs/promises";

import { Database } from "../database.js";
import { Edge } from "../edge.js";
import { InvalidArgument } from "../errors.js";
import type { Host, Log } from "../host.js";
import { checkNames, positive } from "../options.js";
import { request, type Writer } from "../protocol.js";
import { Runtime } from "../runtime.js";
import { FileLog } from "./file_log.js";
import { dial, readIdentity, type Identity } from "./sockets.js";

export * from "../api.js";

/** "HOST:PORT" of any nodes: a list, or one string with commas. */
export type Nodes = string | readonly string[];

export interface ClientOptions {
  /** A PEM file for mutual TLS. By default $DOVETAIL_IDENTITY; "" for none. */
  identity?: string;
  /** Of each call; by default 5 s. */
  timeoutMs?: number;
}

export interface EdgeOptions {
  /** The directory remembers them. */
  nodes?: Nodes;
  /** A PEM file for mutual TLS, to be passed at each start. */
  identity?: string;
  /** If false, only `sync()` uses the network. */
  autoSync?: boolean;
  /** Lets the next sync replace the data with another cluster's. */
  acceptNewCluster?: boolean;
  /** Of the writes that wait for the cluster; by default 32 MiB. */
  pendingBytesMax?: number;
  /** Of all data, which is kept in memory; by default 128 MiB. */
  bytesMax?: number;
}

const BYTES_MAX_LIMIT = 512 << 20;

let compiled: WebAssembly.Module | undefined;

async function loadModule(): Promise<WebAssembly.Module> {
  const file = new URL("../dovetail.wasm", import.meta.url);
  return (compiled ??= await WebAssembly.compile(
    new Uint8Array(await readFile(file)),
  ));
}

function hostOf(
  module: WebAssembly.Module,
  identity: (() => Identity) | undefined,
  log?: Log,
): Host {
  return {
    module,
    log,
    dial: (host, port, events) => dial(host, port, identity, events),
    soon: (task) => setImmediate(task),
    fillRandom: (bytes) => randomFillSync(bytes),
  };
}

function writeNodes(out: Writer, nodes: Nodes): Writer {
  const all = typeof nodes === "string" ? nodes.split(",") : nodes;
  return out.list(all, (node) => out.data(node));
}

/** Connects to one of the nodes, and to the next whenever that fails. */
export async function connect(
  nodes: Nodes,
  options: ClientOptions = {},
): Promise<Database> {
  checkNames(options, ["identity", "timeoutMs"]);
  const { identity = process.env.DOVETAIL_IDENTITY ?? "" } = options;
  const read = identity === "" ? undefined : () => readIdentity(identity);
  read?.();
  const opening = writeNodes(request("connect"), nodes);
  opening.number(positive("timeoutMs", options.timeoutMs));
  return new Database(
    await Runtime.open(hostOf(await loadModule(), read), opening),
  );
}

/** Opens or creates the edge in `directory`, without the network. */
export async function openEdge(
  directory: string,
  options: EdgeOptions = {},
): Promise<Edge> {
  const names =
    "nodes identity autoSync acceptNewCluster pendingBytesMax bytesMax";
  checkNames(options, names.split(" "));
  const {
    identity = "",
    pendingBytesMax = 32 << 20,
    bytesMax = 128 << 20,
  } = options;
  if (directory === "") throw new InvalidArgument("the directory is empty");
  if (bytesMax > BYTES_MAX_LIMIT) {
    throw new InvalidArgument("bytesMax must not exceed 512 MiB");
  }
  const read = identity === "" ? undefined : () => readIdentity(identity);
  const opening = writeNodes(request("open"), options.nodes ?? [])
    .data(read?.().uri ?? "")
    .number(options.autoSync !== false)
    .number(options.acceptNewCluster === true)
    .number(positive("pendingBytesMax", pendingBytesMax))
    .number(positive("bytesMax", bytesMax));
  const host = hostOf(await loadModule(), read, await FileLog.open(directory));
  return new Edge(await Runtime.open(host, opening));
}
