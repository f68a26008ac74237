// Queries of the server; ../queries.h lists them.

const TIMEOUT_MS = 15000;

// Keys are bytes, so they travel in hexadecimal.
export const toHex = (text) =>
  Array.from(new TextEncoder().encode(text), (byte) =>
    byte.toString(16).padStart(2, "0"),
  ).join("");

export function fromHex(hex) {
  const bytes = Uint8Array.from(hex.match(/../g) ?? [], (pair) =>
    parseInt(pair, 16),
  );
  const text = new TextDecoder("utf-8", { ignoreBOM: true }).decode(bytes);
  return toHex(text) === hex ? { text } : { text: `0x${hex}`, binary: true };
}

// The values need no escaping: they are hexadecimal digits and type names.
export const queryString = (parameters) =>
  Object.entries(parameters)
    .filter(([, value]) => value !== undefined)
    .map((pair) => pair.join("="))
    .join("&");

export async function query(
  name,
  parameters = {},
  secret = sessionStorage.getItem("session"),
) {
  const response = await fetch(`api/${name}?${queryString(parameters)}`, {
    headers: secret ? { Authorization: `Bearer ${secret}` } : {},
    signal: AbortSignal.timeout(TIMEOUT_MS),
  }).catch((cause) => {
    throw new Error(`${location.host} is not responding`, { cause });
  });
  if (!response.ok) throw new Error((await response.text()).trim());
  return response.json();
}

// Exchanges the one-time link of `dovetail console` for a session of this tab.
// A cookie would also be sent to every other port of this host.
export async function redeemLink() {
  const [, token] = location.hash.match(/^#token=(\w+)$/) ?? [];
  if (!token) return;
  history.replaceState(null, "", "#overview");
  const { session } = await query("session", {}, token);
  sessionStorage.setItem("session", session);
}
