"""One node with an identity, and connections to it that are made by hand."""

import os
import pathlib
import re
import socket
import ssl
import struct
import sys
from typing import Optional

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, os.pardir, "real"))
import harness  # noqa: E402,F401
from cluster import Cluster, Node  # noqa: E402

PATIENCE_SECONDS = 20


def one_node(binaries: str, directory: str, settings: str = "") -> Cluster:
    return Cluster(binaries, directory, settings, names=("a",))


def admit(cluster: Cluster, *clients: str) -> None:
    """Identities with all rights."""
    for who in clients:
        cluster.ca("issue", "client", who)
    cluster.run(["grant", "client/*", "all", "*"], cluster.nodes[0])


def tls_of(cluster: Cluster, file: Optional[str]) -> ssl.SSLContext:
    """With the identity in that file of the authority; None: without one."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False  # certificates name no host
    context.load_verify_locations(cluster.nodes[0].identity)
    if file is not None:
        context.load_cert_chain(os.path.join(cluster.authority, file))
    return context


def connect(address: str) -> socket.socket:
    host, port = address.rsplit(":", 1)
    made = socket.create_connection((host, int(port)), PATIENCE_SECONDS)
    made.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    # Its port is free as soon as it is closed.
    made.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER,
                    struct.pack("ii", 1, 0))
    return made


def sockets(node: Node) -> int:
    with os.scandir(f"/proc/{node.process.pid}/fd") as descriptors:
        return sum(pathlib.Path(one).is_socket() for one in descriptors)


def peak_mib(node: Node) -> int:
    """The most memory that it has had."""
    with open(f"/proc/{node.process.pid}/status", encoding="ascii") as file:
        return int(re.findall(r"VmHWM:\s*(\d+)", file.read())[0]) >> 10
