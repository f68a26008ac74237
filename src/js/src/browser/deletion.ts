// Deletes an edge without reading its log, which may be unreadable.
import { deleteDatabase, storageError } from "./idb.js";
import { Outbox } from "./outbox.js";
import { Presence } from "./presence.js";
import { StoreMarker } from "./store_marker.js";

/** `name` is as in EdgeSetup. */
export async function deleteStoredEdge(name: string): Promise<void> {
  try {
    // Otherwise they would create the edge again, and fetch its data.
    const presence = new Presence(name);
    for (const tab of await presence.openTabs()) await presence.evict(tab);
    // The next page must not take the deletion for cleared storage.
    new StoreMarker(name).remove(undefined);
    new Outbox(name).clear();
    await deleteDatabase(name);
  } catch (error) {
    throw storageError(error);
  }
}
