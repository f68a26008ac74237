// What the tabs of one edge tell each other over a BroadcastChannel.
import type { Status } from "../errors.js";
import type { WriteId } from "../host.js";
import type { OutboxEntry } from "./outbox.js";

/** That of package.json. Tabs of two versions never serve each other. */
export const VERSION = "0.5.0";

export type RequestKind =
  "read" | "sync" | "write" | "stream" | "wipe" | "force";

export interface Request {
  type: "request";
  term: string;
  id: number;
  /** As in WriteId. */
  settled: number;
  kind: RequestKind;
  bytes: Uint8Array;
}

/** From the leader, when a term begins or ends, and in answer to a ping. */
export interface Announcement {
  type: "leader";
  /** Undefined while it takes no requests. */
  term: string | undefined;
  /** IdbLog.id */
  store: string | undefined;
}

export interface Response {
  type: "response";
  to: string;
  term: string;
  id: number;
  /** A reply of the module, or why there is none. */
  outcome: Uint8Array | Status;
  trouble: string;
}

export type Body =
  | Request
  | Announcement
  | Response
  | { type: "ping" }
  | { type: "outbox"; term: string; entries: OutboxEntry[] }
  | { type: "outbox applied"; to: string; writes: WriteId[] }
  | { type: "cancel"; id: number }
  | { type: "need token"; to: string; rejected: boolean }
  | { type: "token"; token: string | undefined };

/** Every version must keep `type: "ping"` and `version`. */
export type Message = Body & { from: string; version: string };
