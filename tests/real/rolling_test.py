#!/usr/bin/env python3
"""All nodes are told to stop and started again, one after the other, under two
imports: no line fails, and all that was acknowledged is there once.

  python3 tests/real/rolling_test.py --bin build/dev/bin \\
      --import build/dev/bin/import_load

One import is `dovetail exec`, which talks to one node at a time; the other the
client library, which talks to the owners of each key. Neither repeats what may
have taken effect: counters would tell.
"""

import json
import os
import subprocess
import sys
import threading
import time
from typing import Iterator

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, HERE)
import harness  # noqa: E402
import verify  # noqa: E402
from cluster import Cluster, ClusterError, Node  # noqa: E402

BUCKET = "rolling"
COUNTERS = 100
# The import by lines: so many at once, so often. Between them the connection is
# idle for a moment.
LINES = 50
PAUSE_S = 0.02
STOP_SECONDS_MAX = harness.limit(15)
FAILURES_SHOWN = 5


class LineImport:
    """`dovetail exec`, fed with additions to counters until finish()."""

    def __init__(self, cluster: Cluster, first: Node,
                 prefix: str = "line", *flags: str) -> None:
        self._prefix = prefix
        self._process = subprocess.Popen(
            cluster.exec_command(first, *flags), stdin=subprocess.PIPE,
            stdout=subprocess.PIPE, text=True)
        self._end = threading.Event()
        self.results: list[dict[str, object]] = []
        # A test that fails ends without finish().
        self._threads = [threading.Thread(target=run, daemon=True)
                         for run in (self._feed, self._collect)]
        for thread in self._threads:
            thread.start()

    def _feed(self) -> None:
        assert self._process.stdin is not None
        line = 0
        with self._process.stdin as lines:
            while not self._end.wait(PAUSE_S):
                for line in range(line, line + LINES):
                    lines.write(json.dumps(
                        {"type": "counter", "verb": "add", "bucket": BUCKET,
                         "key": f"{self._prefix}{line % COUNTERS}",
                         "amount": 1}) + "\n")
                line += 1
                lines.flush()

    def _collect(self) -> None:
        assert self._process.stdout is not None
        for line in self._process.stdout:
            self.results.append(json.loads(line))

    def finish(self) -> None:
        self._end.set()
        for thread in self._threads:
            thread.join()
        self._process.wait()


class LibraryImport:
    """import_load.cc, which runs when this is constructed."""

    def __init__(self, program: str, cluster: Cluster) -> None:
        self._process = subprocess.Popen(
            ["setpriv", "--pdeathsig", "KILL", program, BUCKET,
             *[node.address for node in cluster.nodes]],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def finish(self) -> dict[str, object]:
        report, _ = self._process.communicate()
        if self._process.returncode != 0:
            raise ClusterError(f"the import ended with status "
                               f"{self._process.returncode}")
        return json.loads(report)


def restart(cluster: Cluster, node: Node) -> float:
    begin = time.monotonic()
    node.process.terminate()
    cluster.wait_stopped(node, STOP_SECONDS_MAX)
    took = time.monotonic() - begin
    cluster.launch(node)
    cluster.wait_ready(node)
    cluster.wait_until_met()
    return took


def sum_of(cluster: Cluster, prefix: str) -> int:
    reads = [{"type": "counter", "verb": "read", "bucket": BUCKET,
              "key": f"{prefix}{i}"} for i in range(COUNTERS)]
    answers = verify.execute(
        cluster.exec_command(cluster.nodes[0], "--in-flight", "100"), reads)
    return sum(answer["value"] for answer in answers)


def wrong_sums(cluster: Cluster, acknowledged: int, prefix: str
               ) -> Iterator[str]:
    """Yields how the sum of the counters differs from what was acknowledged."""
    total = sum_of(cluster, prefix)
    if total != acknowledged:
        yield (f"{prefix}: {acknowledged} additions were acknowledged, and the "
               f"counters have {total}")


def play(options: "harness.argparse.Namespace", directory: str
         ) -> Iterator[str]:
    with Cluster(options.bin, directory, harness.PATIENT_SETTINGS) as cluster:
        cluster.wait_until_met()
        library = LibraryImport(getattr(options, "import"), cluster)
        lines = LineImport(cluster, cluster.nodes[0])
        time.sleep(1)
        for node in cluster.nodes:
            took = restart(cluster, node)
            print(f"{node.name} stopped in {took:.2f} s, "
                  f"{len(lines.results)} lines so far", flush=True)
        if not harness.TIMED:
            harness.wait_until(lambda: len(lines.results) > 1000
                               and sum_of(cluster, "call") > 1000,
                               "both imports to make progress")
        lines.finish()
        report = library.finish()
        failed = [line for line in lines.results if not line["ok"]]
        print(f"{len(lines.results)} lines, {len(failed)} failed; "
              f"{report['attempted']} calls of the library, {report['failed']} "
              f"failed", flush=True)
        for line in failed[:FAILURES_SHOWN]:
            yield f"a line failed: {line}"
        for failure in report["failures"]:
            yield f"a call failed: {failure}"
        yield from wrong_sums(cluster, len(lines.results) - len(failed), "line")
        yield from wrong_sums(cluster, report["added"], "call")
        harness.require(len(lines.results) > 1000 and report["added"] > 1000,
                        "too little was imported")


def main() -> int:
    return harness.run("rolling", harness.parser_of(__doc__, "import"), play,
                       "no line failed, and all of them count once")


if __name__ == "__main__":
    sys.exit(main())
