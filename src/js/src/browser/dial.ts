// WebSockets in a browser, which never tells a script why one has failed. It does
// report a violation of the Content Security Policy, in an event of its own.
import type { Socket, SocketEvents } from "../host.js";
import { dialWebSocket, type WebOptions } from "../login.js";

const blockedOrigins = new Set<string>();

function onViolation(event: SecurityPolicyViolationEvent): void {
  if (event.disposition === "enforce" && /^wss?:\/\//.test(event.blockedURI))
    blockedOrigins.add(new URL(event.blockedURI).origin);
}

export function dial(
  url: string,
  options: WebOptions,
  events: SocketEvents,
): Socket {
  // Test environments may use this entry point without a DOM.
  globalThis.addEventListener?.("securitypolicyviolation", onViolation);
  const withRemedy = (reason: string): string => {
    const origin = [...blockedOrigins].find((it) =>
      `${url}/`.startsWith(`${it}/`),
    );
    return origin === undefined
      ? reason
      : `${reason}; add ${origin} to connect-src in the Content Security Policy`;
  };
  return dialWebSocket(url, options, {
    ...events,
    closed: (reason) => {
      events.closed(withRemedy(reason));
    },
  });
}
