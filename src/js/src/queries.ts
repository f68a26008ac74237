// Queries over the json documents of a bucket, and indexes (docs/queries.md).
import { FailedPrecondition, ResourceExhausted } from "./errors.js";
import { Encoded } from "./json_text.js";
import {
  checkNames,
  positive,
  requestWith,
  type RequestOptions,
} from "./options.js";
import { checked, request, type Reply, type Writer } from "./protocol.js";
import { decode, reportOf } from "./results.js";
import type { Runtime } from "./runtime.js";
import type { Data } from "./text.js";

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

export interface Found<T> {
  documents: { key: string; value: T }[];
  /** The `after` of the next page; undefined if this is the last. */
  cursor: string | undefined;
  /** False if an edge has not subscribed to the prefix, or not fetched it. */
  complete: boolean;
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

const QUERY_NAMES = "where prefix orderBy descending limit after scan".split(
  " ",
);

export function queryRequest(
  method: string,
  bucket: Data,
  query: Query,
  options: RequestOptions,
): Writer {
  checkNames(query, QUERY_NAMES);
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
    .number(query.scan === true);
}

export function foundOf<T>({ view, cursor, complete }: Reply): Found<T> {
  const documents = view.fields.map((it) => ({
    key: it.name,
    value: decode(it.view, false) as T,
  }));
  return { documents, cursor: cursor === "" ? undefined : cursor, complete };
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
  const message = request(method)
    .data(bucket)
    .data(field)
    .number(options.perTag === true)
    .number(options.descending === true);
  const { view } = checked(await runtime.call(message));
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
