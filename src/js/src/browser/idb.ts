// The IndexedDB database of an edge, with promises.
import {
  DataLoss,
  DovetailError,
  FailedPrecondition,
  messageOf,
  ResourceExhausted,
  Unavailable,
} from "../errors.js";
import { randomId } from "./presence.js";

const VERSION = 1;
export const LOG = "log";
export const META = "meta";

export function isNamed(error: unknown, name: string): boolean {
  return error instanceof DOMException && error.name === name;
}

export function outdatedError(): DovetailError {
  return new FailedPrecondition(
    "a newer version of Dovetail uses this edge; reload the page",
  );
}

export function damageError(what: string, cause?: unknown): DovetailError {
  return new DataLoss(
    `${what}, and any pending writes are lost; call deleteEdge() to start over`,
    { cause },
  );
}

/** A failure to read that no retry can repair. */
function isDamage(error: unknown): boolean {
  return (
    // Chromium keeps large values in separate files, which disk cleaners delete.
    isNamed(error, "NotReadableError") ||
    // Its older versions report that with this message, under various names.
    /Failed to read large IndexedDB value/.test(messageOf(error)) ||
    // An object store is missing.
    isNamed(error, "NotFoundError")
  );
}

/** Chromium aborts the creation of a database without saying that it has no room. */
export function openingError(cause: unknown): DovetailError {
  if (!isNamed(cause, "AbortError")) return storageError(cause);
  return new Unavailable(
    `cannot open IndexedDB; the storage for this site may be full: ${messageOf(cause)}`,
    { cause },
  );
}

/** For a failure that has changed nothing. */
export function storageError(cause: unknown): DovetailError {
  if (cause instanceof DovetailError) return cause;
  if (isNamed(cause, "VersionError")) return outdatedError();
  if (isDamage(cause)) {
    const what = `the edge's IndexedDB database is damaged (${messageOf(cause)})`;
    return damageError(what, cause);
  }
  return isNamed(cause, "QuotaExceededError")
    ? new ResourceExhausted("the browser's storage for this site is full", {
        cause,
      })
    : new Unavailable(`cannot use IndexedDB: ${messageOf(cause)}`, { cause });
}

export function resultOf<T>(request: IDBRequest<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    request.onsuccess = () => {
      resolve(request.result);
    };
    request.onerror = () => {
      reject(request.error ?? new Error("the request has failed"));
    };
  });
}

function completionOf(transaction: IDBTransaction): Promise<void> {
  return new Promise((resolve, reject) => {
    transaction.oncomplete = () => {
      resolve();
    };
    transaction.onabort = () => {
      reject(transaction.error ?? new DOMException("aborted", "AbortError"));
    };
  });
}

/**
 * It commits at once. Otherwise a tab that freezes meanwhile would block the
 * store for all others.
 */
export async function transact<T>(
  db: IDBDatabase,
  store: string,
  how: "read" | IDBTransactionDurability,
  work: (store: IDBObjectStore) => IDBRequest<T>,
): Promise<T> {
  const transaction =
    how === "read"
      ? db.transaction(store)
      : db.transaction(store, "readwrite", { durability: how });
  const request = work(transaction.objectStore(store));
  transaction.commit();
  const completion = completionOf(transaction);
  // Chromium delivers large values only after the transaction has completed.
  const [result] = await Promise.all([resultOf(request), completion]);
  return result;
}

export function openDatabase(name: string): Promise<IDBDatabase> {
  const request = indexedDB.open(name, VERSION);
  request.onupgradeneeded = () => {
    request.result.createObjectStore(LOG, { keyPath: "sequence" });
    request.result.createObjectStore(META).add(randomId(), "id");
  };
  return resultOf(request);
}

/** If the application itself has it open, it is deleted when that closes it. */
export function deleteDatabase(name: string): Promise<unknown> {
  const request = indexedDB.deleteDatabase(name);
  const blocked = new Promise((resolve) => (request.onblocked = resolve));
  return Promise.race([resultOf(request), blocked]);
}
