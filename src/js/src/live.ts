// Values that stay up to date.
import { errorOf, reportUncaught, type DovetailError } from "./errors.js";
import type { Reply, Writer } from "./protocol.js";
import type { Runtime } from "./runtime.js";

export type Stop = () => void;
/** Gets the error that has ended it. Without one, the error is uncaught. */
export type OnError = (error: DovetailError) => void;

export function follow<T>(
  runtime: Runtime,
  message: Writer,
  convert: (reply: Reply) => T,
  listener: (latest: T) => void,
  onError: OnError = reportUncaught,
): Stop {
  return runtime.stream(message, (reply) => {
    if (reply.code === 0) listener(convert(reply));
    else onError(errorOf(reply));
  });
}

export interface Snapshot<T> {
  /** Undefined until the first has arrived. */
  readonly latest: T | undefined;
  /** Set if it has ended. */
  readonly error: DovetailError | undefined;
}

/**
 * For React: `useSyncExternalStore(store.subscribe, store.getSnapshot)`. It
 * follows its value only while it has subscribers.
 */
export interface LiveStore<T> {
  readonly subscribe: (changed: () => void) => Stop;
  /** Returns the same object until something changes. */
  readonly getSnapshot: () => Snapshot<T>;
}

export function storeOf<T>(
  start: (listener: (latest: T) => void, onError: OnError) => Stop,
): LiveStore<T> {
  const subscribers = new Set<{ changed: () => void }>();
  let snapshot: Snapshot<T> = { latest: undefined, error: undefined };
  let stop: Stop | undefined;
  const publish = (latest: T | undefined, error?: DovetailError): void => {
    snapshot = { latest, error };
    for (const { changed } of [...subscribers]) {
      try {
        changed();
      } catch (thrown) {
        reportUncaught(thrown);
      }
    }
  };
  return {
    getSnapshot: () => snapshot,
    subscribe: (changed) => {
      stop ??= start(publish, (error) => {
        stop = undefined;
        publish(snapshot.latest, error);
      });
      const subscriber = { changed };
      subscribers.add(subscriber);
      return () => {
        if (!subscribers.delete(subscriber) || subscribers.size > 0) return;
        stop?.();
        stop = undefined;
      };
    },
  };
}
