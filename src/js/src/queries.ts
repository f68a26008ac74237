// Queries over the json documents of a bucket, and indexes (docs/queries.md).
import { parseDraft } from "./drafts.js";
import { FailedPrecondition, ResourceExhausted } from "./errors.js";
import { Encoded } from "./json_text.js";
import { LiveRows, type ParseRow } from "./live_rows.js";
import {
  checkNames,
  positive,
  requestWith,
  type RequestOptions,
} from "./options.js";
import { checked, request, Writer, type Reply } from "./protocol.js";
import { reportOf, unreadableIn, type Unreadable } from "./results.js";
import type { Runtime } from "./runtime.js";
import { toText, type Data } from "./text.js";

export type Comparison = "==" | "!=" | "<" | "<=" | ">" | ">=" | "contains";
export type Scalar = string | number | bigint | boolean | null;
export type Predicate = readonly [field: string, op: Comparison, value: Scalar];

export interface Query {
  /** All of them must hold, as in `[["/status", "==", "open"]]`. */
  where?: readonly Predicate[];
  prefix?: Data;
  /** By default the field of the first range, or else the key. */
  orderBy?: string;
  descending?: boolean;
  limit?: number;
  /** The `cursor` of the previous page. */
  after?: string | undefined;
  /** Reads every document instead of using an index. */
  scan?: boolean;
}

/** For a query that is not live. */
export interface Bounds {
  /** Names the documents that cannot be read, instead of rejecting. */
  partial?: boolean;
  /** For the whole query; `timeoutMs` applies to each request. */
  deadlineMs?: number;
  signal?: AbortSignal;
}

export type Filter = Pick<Query, "where" | "prefix" | "scan">;

export interface TotalsQuery extends Filter {
  /** The field whose numbers are added up. */
  sum?: string;
}

export interface Completeness {
  /**
   * False if a document is unreadable, or if an edge has not subscribed to the
   * prefix, or not fetched it.
   */
  complete: boolean;
  /** Documents that may match too. Absent if there are none. */
  unreadable?: Unreadable[];
  /** How many documents the query has read; 0 for a live query. */
  readonly candidates?: number;
}

export interface Found<T> extends Completeness {
  /** Each value can be edited, saved and required like a result of `read()`. */
  documents: { key: string; value: T }[];
  /** The `after` of the next page; undefined if this is the last. */
  cursor: string | undefined;
}

export interface Totals extends Completeness {
  count: number;
  /** The exact sum, rounded once. */
  sum: number;
  /** As a decimal number. */
  exactSum: string;
}

export interface IndexOptions {
  /** It then serves only prefixes with a whole {tag}. */
  perTag?: boolean;
  descending?: boolean;
}

export interface Index extends Required<IndexOptions> {
  field: string;
  /** The least of all reachable nodes. */
  builtPercent: number;
}

export const FILTER_NAMES = ["where", "prefix", "scan"];
export const QUERY_NAMES = [
  ...FILTER_NAMES,
  "orderBy",
  "descending",
  "limit",
  "after",
];
export const BOUND_NAMES = ["partial", "deadlineMs", "signal"];

/** With `sum`, which may be empty, it asks for totals. */
export function queryRequest(
  method: string,
  bucket: Data,
  query: Query & Bounds & TotalsQuery,
  options: RequestOptions,
): Writer {
  const out = requestWith(method, options).data(bucket);
  const writePredicate = (predicate: unknown): void => {
    if (!Array.isArray(predicate) || predicate.length !== 3) {
      throw new TypeError('`where` is a list such as [["/n", ">", 0]]');
    }
    const [field, op, value] = predicate as unknown as Predicate;
    out.data(field).data(op).data(new Encoded(value).text);
  };
  return out
    .data(query.prefix ?? "")
    .list(query.where ?? [], writePredicate)
    .data(query.orderBy ?? "")
    .number(query.descending === true)
    .number(positive("limit", query.limit))
    .data(query.after ?? "")
    .number(query.scan === true)
    .number(query.partial === true)
    .number(query.sum === undefined)
    .number(query.sum !== undefined)
    .data(query.sum ?? "")
    .number(positive("deadlineMs", query.deadlineMs));
}

function withCompleteness<T>(result: T, reply: Reply): T & Completeness {
  const unreadable = unreadableIn(reply);
  const rest =
    unreadable.length > 0
      ? { complete: false, unreadable }
      : { complete: reply.complete };
  // It is not enumerable, so that equal results stay deeply equal.
  return Object.defineProperty({ ...result, ...rest }, "candidates", {
    value: reply.candidates,
  });
}

function rowParser<T>(bucket: Data): ParseRow<T> {
  return ({ name, view }) => {
    const none = new Uint8Array();
    const [text = none, draft = none, ...atomic] = view.values;
    // A view would keep the whole reply alive.
    const token = draft.slice();
    const object = { name, type: "json" } as const;
    const value = parseDraft({ bucket, object, path: [] }, token, text, atomic);
    return [{ key: name, value: value as T }, token];
  };
}

function foundWith<T>(
  documents: Found<T>["documents"],
  reply: Reply,
): Found<T> {
  const cursor = reply.cursor === "" ? undefined : reply.cursor;
  return withCompleteness({ documents, cursor }, reply);
}

export function foundOf<T>(bucket: Data, reply: Reply): Found<T> {
  const parse = rowParser<T>(bucket);
  return foundWith(
    reply.view.fields.map((it) => parse(it)[0]),
    reply,
  );
}

/** Returns the function that turns the replies of one live query into results. */
export function liveResults<T>(bucket: Data): (reply: Reply) => Found<T> {
  const rows = new LiveRows(rowParser<T>(bucket));
  return (reply) => foundWith(rows.apply(reply), reply);
}

export function totalsOf(reply: Reply): Totals {
  const { number, values } = reply.view;
  const exactSum = values.map(toText).join();
  return withCompleteness(
    { count: Number(number), sum: Number(exactSum), exactSum },
    reply,
  );
}

export function checkWhole(query: Query, reply: Reply): Reply {
  if (query.limit !== undefined || !reply.more) return reply;
  throw new ResourceExhausted(
    "the result exceeds 64 MiB; read it in pages, with `limit` and `after`",
  );
}

export async function askIndexes(
  runtime: Runtime,
  method: "createIndex" | "dropIndex" | "indexes",
  bucket: Data,
  field = "",
  options: IndexOptions = {},
): Promise<Index[]> {
  checkNames(options, ["perTag", "descending"]);
  const index = new Writer()
    .data(bucket)
    .data(field)
    .number(options.perTag === true)
    .number(options.descending === true).bytes;
  const message = request(method).raw(index);
  const { view } = checked(await runtime.call(message));
  if (method === "createIndex")
    runtime.indexRequests.set(index.join(), message);
  if (method === "dropIndex") runtime.indexRequests.delete(index.join());
  return (reportOf(view) as { indexes: Index[] }).indexes;
}

export async function buildIndex(
  runtime: Runtime,
  bucket: Data,
  field: string,
  { wait = true, ...options }: IndexOptions & { wait?: boolean },
): Promise<Index> {
  let all = await askIndexes(runtime, "createIndex", bucket, field, options);
  for (let pauseMs = 10; ; pauseMs = Math.min(2 * pauseMs, 500)) {
    const own = all.find(
      (it) =>
        it.field === field &&
        it.perTag === (options.perTag === true) &&
        it.descending === (options.descending === true),
    );
    if (own === undefined) {
      throw new FailedPrecondition(
        `the index on "${field}" was dropped while it was being built`,
      );
    }
    if (!wait || own.builtPercent === 100) return own;
    await new Promise((wake) => setTimeout(wake, pauseMs));
    all = await askIndexes(runtime, "indexes", bucket);
  }
}
