// Remembers in localStorage which IndexedDB database an edge last had. Chromium
// evicts and resets IndexedDB without touching localStorage, so a different
// database at the next start shows that data was lost.

export class StoreMarker {
  readonly #key: string;

  constructor(edgeName: string) {
    this.#key = `${edgeName}/store`;
  }

  read(): string | undefined {
    return withStorage((storage) => storage.getItem(this.#key)) ?? undefined;
  }

  write(store: string): void {
    withStorage((storage) => {
      storage.setItem(this.#key, store);
    });
  }

  /** Unless it already names the database that replaced `store`. */
  remove(store: string | undefined): void {
    withStorage((storage) => {
      if (storage.getItem(this.#key) === store) storage.removeItem(this.#key);
    });
  }
}

/** Workers have no localStorage, and a page's may be full or blocked. */
function withStorage<T>(use: (storage: Storage) => T): T | undefined {
  try {
    return typeof document === "undefined" ? undefined : use(localStorage);
  } catch (error) {
    if (error instanceof DOMException) return undefined;
    throw error;
  }
}
