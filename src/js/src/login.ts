// How end users reach a web port: over a WebSocket, with a token.
import { InvalidArgument, messageOf } from "./errors.js";
import type { Host, Socket, SocketEvents } from "./host.js";

/**
 * Returns a JWT that is valid now. It is called again before that expires. It
 * gets `true` if the token that it last returned was rejected, and otherwise no
 * argument, so a function with other optional parameters fits too.
 */
export type GetToken =
  | (() => Token | Promise<Token>)
  | ((rejected?: boolean) => Token | Promise<Token>);
type Token = string | null | undefined;

export interface WebOptions {
  /** Required for ws:// and wss:// nodes. */
  token?: GetToken;
  /** Used in place of the global class. */
  WebSocket?: new (url: string) => unknown;
}

// A node waits longer for the login.
const TOKEN_TIMEOUT_MS = 10_000;
// Some proxies limit the size of a message.
const MESSAGE_BYTES_MAX = 64 << 10;

/** Returns a subject or another claim as it appears in keys. */
export function encodeClaim(value: string): string {
  return encodeURIComponent(value).replace(
    /[!'()*]/g,
    (it) => `%${it.charCodeAt(0).toString(16).toUpperCase()}`,
  );
}

export function checkWebOptions({ token }: WebOptions): void {
  if (typeof token === "function") return;
  throw new InvalidArgument(
    "WebSocket nodes need `token`, a function that returns a JWT",
  );
}

export function withTimeout<T>(
  work: Promise<T>,
  ms: number,
  message: string,
): Promise<T> {
  let timer: ReturnType<typeof setTimeout>;
  const late = new Promise<never>((_, reject) => {
    timer = setTimeout(() => {
      reject(new Error(message));
    }, ms);
  });
  return Promise.race([work, late]).finally(() => {
    clearTimeout(timer);
  });
}

/** Concurrent logins share one call, since a refresh token works only once. */
export function tokenSource({ token }: WebOptions): Host["token"] {
  let running: Promise<string> | undefined;
  const get = async (rejected: boolean): Promise<string> => {
    let given: unknown;
    try {
      given = await (rejected ? token?.(true) : token?.());
    } catch (cause) {
      throw new Error(`the token function has failed: ${messageOf(cause)}`, {
        cause,
      });
    }
    if (typeof given === "string" && given !== "") return given;
    throw new Error("there is no token");
  };
  return (rejected) =>
    (running ??= withTimeout(
      get(rejected),
      TOKEN_TIMEOUT_MS,
      "the token function has timed out",
    ).finally(() => (running = undefined)));
}

/** For a connection that has failed before it began. */
export function failedSocket(error: unknown, events: SocketEvents): Socket {
  queueMicrotask(() => {
    events.closed(messageOf(error));
  });
  return { send: () => undefined, close: () => undefined };
}

export function webSocketClass(options: WebOptions): typeof WebSocket {
  const found = options.WebSocket ?? (globalThis as WebOptions).WebSocket;
  if (found !== undefined) return found as typeof WebSocket;
  throw new InvalidArgument(
    "there is no global WebSocket; pass a class in the option WebSocket",
  );
}

export function dialWebSocket(
  url: string,
  options: WebOptions,
  events: SocketEvents,
): Socket {
  let socket: WebSocket & { terminate?(): void };
  try {
    socket = new (webSocketClass(options))(url);
  } catch (error) {
    return failedSocket(error, events);
  }
  // Browsers show the reason only in their console.
  let reason = "cannot connect";
  socket.binaryType = "arraybuffer";
  socket.onopen = () => {
    reason = "the connection was closed";
    events.connected();
  };
  socket.onmessage = ({ data }: MessageEvent<unknown>) => {
    // The class may be from another realm, which `instanceof` would refuse.
    if (Object.prototype.toString.call(data) === "[object ArrayBuffer]")
      events.received(new Uint8Array(data as ArrayBuffer));
    else socket.close();
  };
  socket.onerror = (event: Event & { message?: string }) => {
    events.closed(event.message || reason);
  };
  socket.onclose = () => {
    events.closed(reason);
  };
  return {
    send: (bytes) => {
      for (let at = 0; at < bytes.length; at += MESSAGE_BYTES_MAX) {
        if (socket.readyState !== socket.OPEN) return;
        socket.send(bytes.subarray(at, at + MESSAGE_BYTES_MAX));
      }
    },
    close: () => {
      if (socket.terminate) socket.terminate();
      else socket.close();
    },
  };
}
