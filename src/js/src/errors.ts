// Each DovetailError is either a NoEffect or an OutcomeUnknown.

export type ErrorCode =
  | "INVALID_ARGUMENT"
  | "DEADLINE_EXCEEDED"
  | "PERMISSION_DENIED"
  | "RESOURCE_EXHAUSTED"
  | "FAILED_PRECONDITION"
  | "INTERNAL"
  | "UNAVAILABLE"
  | "DATA_LOSS"
  | "UNAUTHENTICATED";

export abstract class DovetailError extends Error {
  abstract readonly code: ErrorCode;
  abstract readonly mayHaveTakenEffect: boolean;
}

/** A write has failed, but may have taken effect. Repeating it can double it. */
export class OutcomeUnknown extends DovetailError {
  override name = "OutcomeUnknown";
  readonly mayHaveTakenEffect = true;

  constructor(
    message: string,
    readonly code: ErrorCode,
    options?: ErrorOptions,
  ) {
    super(message, options);
  }
}

/** The operation has changed nothing, so it is safe to repeat. */
export class NoEffect extends DovetailError {
  override name = "NoEffect";
  readonly code: ErrorCode = "INTERNAL";
  readonly mayHaveTakenEffect = false;
}

/** What is known of a write that a schema has refused. */
export interface SchemaViolation {
  /** Of the value. Only those who may read the document are told. */
  pointer?: string;
  /** Such as "type". Empty if the write builds on one that the cluster lacks. */
  keyword?: string;
}

// See crdt/json/schema_violation.h.
const VIOLATION =
  /^schema violation(?: at ("(?:[^"\\]|\\.)*"))?(?: \(([\w-]+)\))?/;

export function violationIn(message: string): SchemaViolation {
  const [found, quoted, keyword = ""] = VIOLATION.exec(message) ?? [];
  if (found === undefined) return {};
  return quoted
    ? { pointer: JSON.parse(quoted) as string, keyword }
    : { keyword };
}

export class InvalidArgument extends NoEffect implements SchemaViolation {
  override name = "InvalidArgument";
  override readonly code = "INVALID_ARGUMENT";
  declare readonly pointer?: string;
  declare readonly keyword?: string;

  constructor(message?: string, options?: ErrorOptions) {
    super(message, options);
    Object.assign(this, violationIn(this.message));
  }
}

/** A read or sync has timed out. Writes fail with OutcomeUnknown instead. */
export class DeadlineExceeded extends NoEffect {
  override name = "DeadlineExceeded";
  override readonly code = "DEADLINE_EXCEEDED";
}

export class PermissionDenied extends NoEffect {
  override name = "PermissionDenied";
  override readonly code = "PERMISSION_DENIED";
}

/** A limit was exceeded, a disk is full, or the node is overloaded. */
export class ResourceExhausted extends NoEffect {
  override name = "ResourceExhausted";
  override readonly code = "RESOURCE_EXHAUSTED";
}

/** Another step is required first. */
export class FailedPrecondition extends NoEffect {
  override name = "FailedPrecondition";
  override readonly code = "FAILED_PRECONDITION";
}

/** A `require()` of the batch does not hold. */
export class ConditionFailed extends FailedPrecondition {
  override name = "ConditionFailed";
  /** Counts the batch's conditions from 0. */
  index: number | undefined;
}

/** Too few nodes are reachable. */
export class Unavailable extends NoEffect {
  override name = "Unavailable";
  override readonly code = "UNAVAILABLE";
}

export class DataLoss extends NoEffect {
  override name = "DataLoss";
  override readonly code = "DATA_LOSS";
}

/** An end user's token is missing, invalid or expired. */
export class Unauthenticated extends NoEffect {
  override name = "Unauthenticated";
  override readonly code = "UNAUTHENTICATED";
}

const INTERNAL = 13;
const BY_CODE: Record<number, typeof NoEffect | undefined> = {
  3: InvalidArgument,
  4: DeadlineExceeded,
  7: PermissionDenied,
  8: ResourceExhausted,
  9: FailedPrecondition,
  14: Unavailable,
  15: DataLoss,
  16: Unauthenticated,
};

export interface Status {
  readonly code: number;
  readonly message: string;
  readonly mayHaveTakenEffect: boolean;
  readonly conditionFailed: boolean;
  /** From 1; 0 if it is not known. */
  readonly conditionNumber?: number;
}

export function errorOf(status: Status): DovetailError {
  if (status.conditionFailed) {
    const failed = new ConditionFailed(status.message);
    if (status.conditionNumber) failed.index = status.conditionNumber - 1;
    return failed;
  }
  const error = new (BY_CODE[status.code] ?? NoEffect)(status.message);
  return status.mayHaveTakenEffect
    ? new OutcomeUnknown(status.message, error.code)
    : error;
}

/** The inverse of `errorOf`. Any other error may have taken effect. */
export function statusOf(error: unknown): Status {
  const codes = Object.keys(BY_CODE).map(Number);
  return {
    code: codes.find((it) => error?.constructor === BY_CODE[it]) ?? INTERNAL,
    message: messageOf(error),
    mayHaveTakenEffect: !(error instanceof NoEffect),
    conditionFailed: false,
  };
}

export function closedError(): DovetailError {
  return new FailedPrecondition("the database is closed");
}

export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

/** Leaves an error that nobody awaits to the program's global handler. */
export function reportUncaught(error: unknown): void {
  queueMicrotask(() => {
    throw error;
  });
}
