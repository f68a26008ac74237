"""The clusters that f51e1539/README.md describes, on free ports."""

import argparse
import functools
import subprocess
import sys
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "real"))
import harness  # noqa: E402
from cluster import Cluster, Node, free_port  # noqa: E402
from data_test import unpack  # noqa: E402
from node import Contact, interrupt_start  # noqa: E402

RELEASE = "f51e1539"
FOLDER = HERE / RELEASE


class Sample(Cluster):
    """Unpacks an archive. Its nodes run while it is used as a context manager,
    and `start` runs single ones. `absent` names members that the archive does
    not hold. The `members` setting replaces the recorded addresses."""

    def __init__(self, options: argparse.Namespace, archive: str,
                 directory: str, absent: tuple[str, ...] = ()) -> None:
        unpack(options.cmake, RELEASE, archive, directory)
        data = {file.parent.name: file.parent
                for file in sorted(Path(directory).glob("*/*/NODE"))}
        lines = (min(data.values()) / "NODE").read_text("utf-8").splitlines()
        stated = dict(line.split(" ", 1) for line in lines)
        super().__init__(options.bin, directory, harness.PATIENT_SETTINGS,
                         names=(*data, *absent), secured=False,
                         name=stated["cluster"],
                         partitions=int(stated["partitions"]))
        for node in self.nodes:
            if node.name in data:
                data[node.name].rename(node.data)
        self._redis_ports: dict[str, int] = {}

    def open_redis_ports(self) -> None:
        """Before the nodes start."""
        for node in self.nodes:
            port = self._redis_ports[node.name] = free_port(self.taken)
            node.environment["DOVETAILD_REDIS_LISTEN"] = f"127.0.0.1:{port}"

    def start(self, node: Node) -> None:
        self.launch(node)
        self.wait_ready(node)

    def wait_until_founded(self) -> None:
        """A sample must also answer while it takes its automatic steps."""
        self.wait_until_met()

    def wait_until_upgraded(self) -> None:
        """Until it has all features, an origin and a voted ring."""
        super().wait_until_founded()

    def interrupt_first_start(self) -> None:
        """Kills each node while it opens its data, then all at their first
        vote, unless that is in the sample."""
        def launch(node: Node) -> "subprocess.Popen[bytes]":
            self.launch(node)
            return node.process

        for node in self.nodes:
            interrupt_start(functools.partial(launch, node), node.data)
        try:
            for node in self.nodes:
                self.launch(node)
            harness.wait_until(lambda: any(Path(node.data, "VOTES").exists()
                                           for node in self.nodes), "a vote")
        finally:
            self.kill_all()

    def contact(self, node: Node) -> Contact:
        return Contact(self.binaries, node.address,
                       self._redis_ports.get(node.name, 0))

    def wait_settled(self) -> None:
        """Until each partition is on its owners alone, and the same on all."""
        differences = harness.demo.wait_until_identical(self, harness.limit(30))
        harness.require(not differences, differences[:3])
