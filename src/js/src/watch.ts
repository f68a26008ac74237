// A client's watch, as an iterator. The module reads a page only when the
// consumer has asked for it.
import { InvalidArgument, Unavailable } from "./errors.js";
import type { TypeName } from "./options.js";
import { checked, request, type Reply } from "./protocol.js";
import { decode, typeName, unreadableIn, type Unreadable } from "./results.js";
import type { Runtime } from "./runtime.js";
import type { Data } from "./text.js";

export interface WatchOptions {
  /** Only keys with this prefix. */
  readonly prefix?: Data;
  /** Continues after it. Without one, all existing objects come first. */
  readonly cursor?: string | undefined;
  /** Ends the watch, also while it waits. */
  readonly signal?: AbortSignal;
}

export interface Change {
  readonly key: string;
  readonly type: TypeName;
  /** False if it was deleted. */
  readonly present: boolean;
  /** As of the change, or later. */
  readonly value: unknown;
}

export interface Changes {
  /**
   * The cursor was too old. All existing objects come again, from this page on;
   * those that have not come by the next `caughtUp` were deleted.
   */
  readonly missed: boolean;
  /** They can repeat, and come in no order. */
  readonly objects: readonly Change[];
  /** These have changed too, but cannot be read. */
  readonly unreadable: readonly Unreadable[];
  /** To save once this page is handled. Not every page has one. */
  readonly cursor: string | undefined;
  /** All from before the watch began, or the last `missed`, has come. */
  readonly caughtUp: boolean;
}

// Base64url, as in the HTTP API and the command line.
function textOf(cursor: Uint8Array): string {
  return btoa(Array.from(cursor, (it) => String.fromCharCode(it)).join(""))
    .replaceAll("+", "-")
    .replaceAll("/", "_")
    .replaceAll("=", "");
}

function bytesOf(cursor: string): Uint8Array {
  try {
    const bytes = atob(cursor.replaceAll("-", "+").replaceAll("_", "/"));
    return Uint8Array.from(bytes, (it) => it.charCodeAt(0));
  } catch {
    throw new InvalidArgument("the cursor is not that of a watch");
  }
}

function changesOf(reply: Reply): Changes {
  return {
    missed: reply.changed,
    objects: reply.view.fields.map(({ name, type, view }) => ({
      key: name,
      type: typeName(type),
      present: view.present,
      value: view.present ? decode(view, false) : undefined,
    })),
    unreadable: unreadableIn(reply),
    cursor: reply.token.length > 0 ? textOf(reply.token) : undefined,
    caughtUp: !reply.more,
  };
}

let lastNumber = 0;

/** `closed` is aborted when the client is closed. */
export async function* watch(
  runtime: Runtime,
  bucket: Data,
  { prefix = "", cursor = "", signal }: WatchOptions,
  closed: AbortSignal,
): AsyncGenerator<Changes> {
  const number = ++lastNumber;
  const replies: Reply[] = [];
  let wake = (): void => undefined;
  const onAbort = (): void => {
    wake();
  };
  const hasEnded = (): boolean => closed.aborted || signal?.aborted === true;
  const stop = runtime.stream(
    request("watch")
      .number(number)
      .data(bucket)
      .data(prefix)
      .data(bytesOf(cursor)),
    (reply) => {
      replies.push(reply);
      wake();
    },
  );
  for (const it of [closed, signal]) it?.addEventListener("abort", onAbort);
  try {
    for (let pages = 0; !hasEnded();) {
      const reply = replies.shift();
      if (reply === undefined) {
        await new Promise<void>((resolve) => (wake = resolve));
        continue;
      }
      // A new instance of the module has begun again, and may skip removals.
      if (checked(reply).candidates !== pages++)
        throw new Unavailable("the watch was interrupted; use its last cursor");
      yield changesOf(reply);
      if (!hasEnded())
        checked(await runtime.call(request("watchNext").number(number)));
    }
  } finally {
    for (const it of [closed, signal])
      it?.removeEventListener("abort", onAbort);
    stop();
  }
}
