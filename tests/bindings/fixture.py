"""A secured cluster of three nodes for each TestCase, and the build's Python
package. A script takes --bin DIRECTORY, then the arguments of unittest."""

import argparse
import itertools
import os
import re
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

parser = argparse.ArgumentParser(add_help=False, allow_abbrev=False)
parser.add_argument("--bin", required=True)
options, ARGUMENTS = parser.parse_known_args()
BIN = Path(options.bin).resolve()
ROOT = Path(__file__).resolve().parents[2]
os.environ["PYTHONPATH"] = str(BIN.parent / "python")
sys.path[:0] = [os.environ["PYTHONPATH"], str(ROOT / "tests/real")]
import dovetail as dovetail  # noqa: E402
import harness  # noqa: E402
from cluster import Cluster  # noqa: E402

_numbers = itertools.count()


def unique(prefix="b"):
    return f"{prefix}{next(_numbers)}"


def blocks(page, language):
    return re.findall(rf"^```{language}\n(.*?)^```$",
                      (ROOT / page).read_text(), re.M | re.S)


class ClusterCase(unittest.TestCase):
    secured = True
    settings = ""

    @classmethod
    def make_cluster(cls, **given):
        return Cluster(str(BIN), str(cls.folder),
                       f"{harness.PATIENT_SETTINGS}\n{cls.settings}",
                       secured=cls.secured, **given)

    @classmethod
    def setUpClass(cls):
        cls.folder = Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.cluster = cls.enterClassContext(cls.make_cluster())
        cls.nodes = [node.address for node in cls.cluster.nodes]
        cls.identity = os.environ["DOVETAIL_IDENTITY"]
        cls.everywhere("hll", "read", "ready", "k")
        cls.db = cls.enterClassContext(dovetail.connect(cls.nodes, timeout=90))

    @classmethod
    def cli(cls, *words, check=True):
        return cls.cluster.run(list(map(str, words)), cls.cluster.nodes[0],
                               check)

    @classmethod
    def everywhere(cls, *words, printing=""):
        """Waits until a command succeeds on every node."""
        def works(node):
            done = cls.cluster.run(words, node, check=False)
            return done.returncode == 0 and printing in done.stdout

        harness.wait_until(lambda: all(map(works, cls.cluster.nodes)), words)

    def edge(self, *buckets, **given):
        edge = self.enterContext(dovetail.Edge(
            self.folder / unique("edge"), self.nodes,
            **{"identity": self.identity, "auto_sync": False, **given}))
        for bucket in buckets:
            edge.subscribe(bucket)
        if buckets:
            edge.sync()
        return edge

    def sync(self, *edges):
        """An edge fetches from one owner, so all owners must be up to date."""
        def converged():
            # The size of a log depends on the order in which deltas arrived.
            first, *others = (
                [(one["partition"], one["rows"], one["context"])
                 for one in self.cluster.digest(node)["partitions"]]
                for node in self.cluster.nodes)
            return all(other == first for other in others)

        for edge in edges:
            edge.sync()
        harness.wait_until(converged, "the nodes to converge")
        for edge in edges:
            edge.sync()

    def run_program(self, *command, **given):
        done = subprocess.run(command, **{"cwd": self.folder, **given},
                              capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout


def main():
    unittest.main(argv=[sys.argv[0], *ARGUMENTS])
