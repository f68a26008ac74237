// Remembers in localStorage which IndexedDB database an edge last had. Chromium
// evicts and resets IndexedDB without touching localStorage, so a different
// database at the next start shows that data was lost.
import { withStorage } from "./local_storage.js";

export class StoreMarker {
  readonly #key: string;
  #store: string | undefined;

  constructor(edgeName: string) {
    this.#key = `${edgeName}/store`;
    this.#store = this.#read();
  }

  /** As this tab last read or wrote it. */
  get store(): string | undefined {
    return this.#store;
  }

  write(store: string | undefined): void {
    if (store === undefined || store === this.#store) return;
    this.#store = store;
    withStorage((storage) => {
      storage.setItem(this.#key, store);
    });
  }

  /** Unless it already names the database that replaced `wiped`. */
  remove(wiped: string | undefined): void {
    if (![wiped, this.#store].includes(this.#read())) return;
    withStorage((storage) => {
      storage.removeItem(this.#key);
    });
  }

  #read(): string | undefined {
    return withStorage((storage) => storage.getItem(this.#key)) ?? undefined;
  }
}
