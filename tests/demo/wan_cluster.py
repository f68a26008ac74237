"""A cluster whose peer traffic passes through wan.py.

The first letter of a node's name is its region: a1 and a2 are in region a.
"""

import base64
import json
import os
import pathlib
import sys
from typing import Any, Iterable, Sequence

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, os.pardir, "real"))
import harness  # noqa: E402
import verify  # noqa: E402
from cluster import Cluster, Node, Place, free_port  # noqa: E402
from wan import HOST, Peer, Wan  # noqa: E402

Json = dict[str, Any]
BUCKET = "data"
SHARDS = 2  # the default on up to five cores
TRANSFER_SECONDS_MAX = 120

JOINER = """\
node = "{node.name}"
region = "{node.place.region}"
listen = "{node.address}"
data_dir = "{node.data}"
shards = {shards}
join = "{seed.address}"
{settings}
"""


def region_of(name: str) -> str:
    return name[0]


def random_value(size: int) -> Json:
    """Incompressible bytes, in the notation of `dovetail exec`."""
    return {"base64": base64.b64encode(os.urandom(size)).decode()}


def write_line(key: str, value: object) -> Json:
    return {"type": "register", "verb": "write", "bucket": BUCKET, "key": key,
            "value": value}


def read_line(key: str) -> Json:
    return verify.read_line(BUCKET, key, "register")


class WanCluster(Cluster):
    """A node's `peer_address` is the address of its proxy."""

    def __init__(self, binaries: str, directory: str, names: Sequence[str], *,
                 round_trip_ms: float, replicas: int, partitions: int = 16,
                 settings: str = "") -> None:
        super().__init__(os.path.abspath(binaries), directory,
                         f"replicas = {replicas}\n{settings}", names,
                         [Place(region=region_of(name)) for name in names],
                         secured=False, shards=SHARDS, partitions=partitions)
        self.settings = settings
        self.wan = Wan(round_trip_ms)
        for node in self.nodes:
            self.put_behind_proxy(node)

    def __enter__(self) -> "WanCluster":
        try:
            super().__enter__()
            self.wait_for_transfers()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        self.kill_all()
        self.wan.close()

    def put_behind_proxy(self, node: Node) -> None:
        port = free_port(self.taken)
        node.environment.update(DOVETAILD_PEER_LISTEN=f"{HOST}:{port}",
                                DOVETAILD_PEER_ADVERTISE=node.peer_address)
        self.wan.add(Peer(node.name, node.place.region), listen_port=port,
                     advertised_port=int(node.peer_address.split(":")[1]))

    def join(self, name: str) -> Node:
        """Starts another node, which owns nothing until admit()."""
        node = Node(name, self.directory, self.taken,
                    Place(region=region_of(name)))
        pathlib.Path(node.config).write_text(
            JOINER.format(node=node, seed=self.nodes[0], shards=SHARDS,
                          settings=self.settings), encoding="utf-8")
        self.put_behind_proxy(node)
        self.nodes.append(node)
        self.launch(node)
        self.wait_ready(node)
        harness.wait_until(
            lambda: all(len(self.reachable_from(one)) == len(self.nodes)
                        for one in self.nodes), f"all nodes to reach {name}")
        return node

    def admit(self, node: Node) -> None:
        """Commits a ring with `node`, which starts its bootstrap."""
        self.ask(f"cluster join {node.name}", self.nodes[0])
        self.ask("cluster commit", self.nodes[0])

    def ask(self, command: str, node: Node) -> Json:
        return json.loads(self.run([*command.split(), "--json"], node).stdout)

    def reachable_from(self, node: Node) -> set[str]:
        return {member["name"] for member in self.view(node)["members"]
                if member["reachable"]}

    def execute(self, node: Node, lines: Iterable[Json],
                *flags: str) -> list[Json]:
        """The result of each line, with `node` as the coordinator."""
        lines = list(lines)
        results = list(verify.execute(self.exec_at(node, "--json", *flags),
                                      lines))
        harness.require(len(results) == len(lines),
                        f"{node.name} answered {len(results)} of {len(lines)}")
        return results

    def fill(self, lines: Iterable[Json], in_flight: int = 256) -> None:
        """Writes to every replica."""
        for result in self.execute(self.nodes[0], lines, "--w", "all",
                                   "--quorums", "strict", "--timeout", "60s",
                                   "--in-flight", str(in_flight)):
            harness.require(result["ok"], f"a write failed: {result}")

    def wait_for_empty_logs(self) -> None:
        """Afterwards, only hash-tree repair can bootstrap a node."""
        for node in filter(Node.running, self.nodes):
            harness.wait_until(
                lambda: not any(partition["log_entries"] for partition
                                in self.digest(node)["partitions"]),
                f"{node.name} to truncate its delta logs")

    def wait_for_transfers(self,
                           seconds_max: float = TRANSFER_SECONDS_MAX) -> None:
        def is_done() -> bool:
            done = self.run(["cluster", "transfers", "--json"], self.nodes[0],
                            check=False)
            if not done.stdout:
                return False
            state = json.loads(done.stdout)
            return not (state["partitions"] or state["starting"] or
                        state["silent"])

        harness.wait_until(is_done, "all transfers to finish", seconds_max)
