// What a page's origin has in IndexedDB and localStorage, as JSON. Unlike the
// files of a profile, that does not depend on the browser's version.
/* global atob, btoa, localStorage */

/** No edge may be open. Bytes become {base64}. */
export function dumpStorage(page) {
  return page.evaluate(async () => {
    const resultOf = (request) =>
      new Promise((resolve, reject) => {
        request.onsuccess = () => resolve(request.result);
        request.onerror = () => reject(request.error);
      });
    const databases = [];
    for (const { name, version } of await indexedDB.databases()) {
      const db = await resultOf(indexedDB.open(name));
      const stores = [];
      for (const name of db.objectStoreNames) {
        const store = db.transaction(name).objectStore(name);
        if (store.indexNames.length > 0 || store.autoIncrement)
          throw new Error(`${name} has an index or a key generator`);
        const [keys, values] = await Promise.all(
          [store.getAllKeys(), store.getAll()].map(resultOf),
        );
        const records = keys.map((key, i) => ({ key, value: values[i] }));
        stores.push({ name, keyPath: store.keyPath, records });
      }
      db.close();
      databases.push({ name, version, stores });
    }
    const encode = (_, it) =>
      it instanceof Uint8Array
        ? {
            base64: btoa(
              Array.from(it, (b) => String.fromCharCode(b)).join(""),
            ),
          }
        : it;
    const storage = { localStorage: { ...localStorage }, databases };
    return JSON.stringify(storage, encode, 1) + "\n";
  });
}

/** Into an origin that has no storage yet. */
export function loadStorage(page, text) {
  return page.evaluate(async (text) => {
    const storage = JSON.parse(text, (_, it) =>
      typeof it?.base64 === "string"
        ? Uint8Array.from(atob(it.base64), (c) => c.charCodeAt(0))
        : it,
    );
    for (const [key, value] of Object.entries(storage.localStorage))
      localStorage.setItem(key, value);
    for (const { name, version, stores } of storage.databases) {
      const request = indexedDB.open(name, version);
      request.onupgradeneeded = () => {
        for (const { name, keyPath, records } of stores) {
          const store = request.result.createObjectStore(name, { keyPath });
          for (const { key, value } of records)
            store.add(value, keyPath === null ? key : undefined);
        }
      };
      await new Promise((resolve, reject) => {
        request.onsuccess = resolve;
        request.onerror = () => reject(request.error);
      });
      request.result.close();
    }
  }, text);
}
