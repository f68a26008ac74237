// Access to localStorage. Workers have none, and a page's may be full or blocked.

/** Returns undefined if it is not available, or `use` has exceeded the quota. */
export function withStorage<T>(use: (storage: Storage) => T): T | undefined {
  try {
    return typeof document === "undefined" ? undefined : use(localStorage);
  } catch (error) {
    if (error instanceof DOMException) return undefined;
    throw error;
  }
}
