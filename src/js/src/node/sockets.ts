// Connections to nodes: in plaintext, or with mutual TLS (docs/security.md).
import { connect, type Socket as TcpSocket } from "node:net";
import { connect as connectTls } from "node:tls";

import type { Socket, SocketEvents } from "../host.js";
import { failedSocket } from "../login.js";
import { uriIn, type Identity } from "./identity.js";

function dialSecurely(
  host: string,
  port: number,
  identity: Identity,
): TcpSocket {
  const { uri, key, cert, ca } = identity;
  const nodes = `${uri.split("/", 3).join("/")}/node/`;
  return connectTls({
    ...{ host, port, key, cert, ca },
    minVersion: "TLSv1.3",
    allowPartialTrustChain: true, // `ca` may list an intermediate
    // Nodes are known by their role, wherever they run.
    checkServerIdentity: (_host, certificate) => {
      const its = uriIn(certificate.subjectaltname) ?? "nobody";
      return its.startsWith(nodes)
        ? undefined
        : new Error(
            `its certificate names ${its}, and no node of this cluster`,
          );
    },
  });
}

/** `identity` is called for each connection, so that it can be renewed. */
export function dial(
  host: string,
  port: number,
  identity: (() => Identity) | undefined,
  events: SocketEvents,
): Socket {
  let socket: TcpSocket;
  try {
    socket = identity
      ? dialSecurely(host, port, identity())
      : connect(port, host);
  } catch (error) {
    return failedSocket(error, events);
  }
  let reason = "the node closed the connection";
  let mayRequireTls = false;
  socket.setNoDelay(true);
  socket.on(identity ? "secureConnect" : "connect", () => {
    mayRequireTls = identity === undefined;
    events.connected();
  });
  socket.on("data", (bytes: Buffer) => {
    mayRequireTls = false;
    events.received(bytes);
  });
  socket.on("error", (error: NodeJS.ErrnoException) => {
    reason = error.message.trim() || (error.code ?? reason);
  });
  socket.on("close", () => {
    const hint = "; it probably requires TLS, and no `identity` was given";
    events.closed(mayRequireTls ? reason + hint : reason);
  });
  return {
    send: (bytes) => socket.write(bytes),
    close: () => socket.destroy(),
  };
}
