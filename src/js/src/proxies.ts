// Vue wraps the objects in its state in proxies, which have another identity
// and cannot reach private fields.

/** The object behind a proxy of Vue, or else the value itself. */
export function unwrapped<T>(value: T): T {
  if (typeof value !== "object" || value === null) return value;
  const raw = (value as { __v_raw?: T }).__v_raw;
  // A document can have a member of that name.
  const isProxy = raw !== undefined && !Object.hasOwn(value, "__v_raw");
  return isProxy ? unwrapped(raw) : value;
}

/** Vue leaves objects with a tag of their own unwrapped, as it does built-ins. */
export abstract class NeverProxied {
  get [Symbol.toStringTag](): string {
    return this.constructor.name;
  }
}
