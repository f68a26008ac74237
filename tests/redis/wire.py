"""A client of Redis that shows the bytes, and clusters that take such ones."""

import os
import socket
import ssl
import sys
import time
from typing import Optional, Sequence, Union

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, os.pardir, "real"))
import harness  # noqa: E402
from cluster import Cluster, Node, free_port  # noqa: E402

Word = Union[bytes, str, int]
Command = Sequence[Word]
SECONDS_MAX = 90
DEBIAN_PYTHON = "/usr/bin/python3"  # which has the modules of its packages


def encode(command: Command) -> bytes:
    words = [w if isinstance(w, bytes) else str(w).encode() for w in command]
    return b"*%d\r\n" % len(words) + b"".join(
        b"$%d\r\n%s\r\n" % (len(word), word) for word in words)


class Client:
    """`identity`: the file of a certificate; else it speaks plain.

    Unless it `shows` the certificate, it only trusts that file's authority.
    """

    def __init__(self, port: int, identity: Optional[str] = None,
                 shows: bool = True, host: str = "127.0.0.1") -> None:
        self.socket = socket.create_connection((host, port), SECONDS_MAX)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if identity:
            context = ssl.create_default_context(cafile=identity)
            context.check_hostname = False
            if shows:
                context.load_cert_chain(identity)
            self.socket = context.wrap_socket(self.socket)
        self.file = self.socket.makefile("rb")

    def close(self) -> None:
        self.file.close()
        self.socket.close()

    def send(self, commands: Sequence[Command]) -> None:
        self.socket.sendall(b"".join(encode(one) for one in commands))

    def read(self) -> list[bytes]:
        """One answer: its first line, then each item or header within it."""
        parts = []
        missing = 1
        while missing > 0:
            line = self.file.readline()
            if not line:
                raise ConnectionError("the server has closed the connection")
            missing -= 1
            if line[:1] in b"$=" and line != b"$-1\r\n":
                line += self.file.read(int(line[1:]) + 2)
            elif line[:1] in b"*~%>":
                missing += max(0, int(line[1:])) * (2 if line[0] == 37 else 1)
            parts.append(line)
        return parts

    def call(self, *command: Word) -> bytes:
        self.send([command])
        return b"".join(self.read())

    def expect(self, begins: bytes, *command: Word) -> None:
        answer = self.call(*command)
        harness.require(answer.startswith(begins),
                        f"{str(command)[:80]} gave {answer[:200]!r}")

    def expect_soon(self, begins: bytes, *command: Word) -> bytes:
        """For an idempotent command: when untimed, it is retried."""
        deadline = time.monotonic() + SECONDS_MAX
        while not (answer := self.call(*command)).startswith(begins):
            harness.require(not harness.TIMED and time.monotonic() < deadline,
                            f"{str(command)[:80]} gave {answer[:200]!r}")
            time.sleep(0.05)
        return answer


class RedisCluster(Cluster):
    """Its nodes listen for clients of Redis, too."""

    def __init__(self, binaries: str, directory: str,
                 names: Sequence[str] = ("a", "b", "c"), secured: bool = False,
                 shards: int = 2, partitions: int = 16,
                 receipts: bool = False, settings: str = "",
                 flush: bool = True) -> None:
        settings += "\nredis_flush = true" * flush
        settings += "\nredis_receipts = true" * receipts
        super().__init__(binaries, directory, settings, names,
                         secured=secured, shards=shards, partitions=partitions)
        self.ports = {node.name: free_port(self.taken) for node in self.nodes}
        self.cluster_ports = {name: free_port(self.taken) for name in names}
        for node in self.nodes:
            with open(node.config, "r+", encoding="utf-8") as file:
                rest = file.read()
                file.seek(0)
                file.write(f'redis_listen = "127.0.0.1:{self.port(node)}"\n'
                           'redis_cluster_listen = "127.0.0.1:'
                           f'{self.cluster_ports[node.name]}"\n'
                           + rest)

    def port(self, node: Node) -> int:
        return self.ports[node.name]

    def client(self, node: Node) -> Client:
        return Client(self.port(node), os.environ["DOVETAIL_IDENTITY"])

    def wait_for_redis(self, nodes: Sequence[Node] = ()) -> None:
        """Until these nodes, or all, have enabled Redis support and reach the
        leaseholders."""
        deadline = time.monotonic() + harness.limit(40)
        for node in nodes or self.nodes:
            client = self.client(node)
            while client.call("exists", *range(100)) != b":0\r\n":
                harness.require(time.monotonic() < deadline,
                                f"node {node.name} takes no commands")
                time.sleep(0.05)
            client.close()
