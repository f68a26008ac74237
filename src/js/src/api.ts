// What the package exports in any environment.
export type {
  Bucket,
  ItemOptions,
  Key,
  KeyRange,
  MapValue,
} from "./containers.js";
export type { Batch, Client, Database } from "./database.js";
export type * from "./edge.js";
export {
  ConditionFailed,
  DataLoss,
  DeadlineExceeded,
  DovetailError,
  FailedPrecondition,
  InvalidArgument,
  NoEffect,
  OutcomeUnknown,
  PermissionDenied,
  ResourceExhausted,
  Unauthenticated,
  Unavailable,
  type ErrorCode,
  type SchemaViolation,
} from "./errors.js";
export type { Conditions, Handle, WriteOptions } from "./handle.js";
export type * from "./json.js";
export { atomic, type JsonObject, type JsonValue } from "./json_text.js";
export type { LiveStore, OnError, Snapshot, Stop } from "./live.js";
export type {
  Level,
  RequestOptions,
  TokenOption,
  TtlOption,
  TypeName,
} from "./options.js";
export { encodeClaim, type GetToken, type WebOptions } from "./login.js";
export type { Nodes } from "./opening.js";
export type {
  Bounds,
  Comparison,
  Completeness,
  Filter,
  Found,
  Index,
  IndexOptions,
  Predicate,
  Query,
  Scalar,
  Totals,
  TotalsQuery,
} from "./queries.js";
export type {
  Field,
  Fields,
  Observed,
  Reading,
  Unreadable,
  Written,
} from "./results.js";
export type { Mode } from "./target.js";
export type { Data } from "./text.js";
export type * from "./values.js";
export type { Change, Changes, WatchOptions } from "./watch.js";
