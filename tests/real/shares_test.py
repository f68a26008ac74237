#!/usr/bin/env python3
"""One greedy client on many connections takes nothing from the polite ones.

  python3 tests/real/shares_test.py --bin build/dev/bin [--plain]

Nine programs with identities of their own send operations by the clock; a tenth
keeps thousands in flight on 50 connections. Each of the nine has to get its
part of what it sends done all the same, in one of a few turns: other work on
the machine may spoil any.

Polite is who asks for a small part of what there is. So each turn first
measures what the greedy one gets alone, and the rate follows from that: a fixed
one can be more than all that a slow machine does.
"""

import os
import sys
import time
from typing import Iterator

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, HERE)
import harness  # noqa: E402
from cluster import Cluster  # noqa: E402
from fairness_test import bench, report_of  # noqa: E402

POLITE = 9
GREEDY_CONNECTIONS = 50
IN_FLIGHT = 512         # of each of these
KEPT_MIN = 0.8          # of its own rate
# Of what the greedy one gets alone. Were each of its connections a client, each
# polite one would get half of this.
POLITE_PART = 1 / 40
TURNS_MAX = 4


def start(cluster: Cluster, who: str, seconds: float, *flags: str,
          **options: str) -> "harness.subprocess.Popen[str]":
    admin = os.environ["DOVETAIL_IDENTITY"]
    if admin:  # else there are no identities, and each connection is a client
        os.environ["DOVETAIL_IDENTITY"] = os.path.join(
            cluster.authority, f"client-{who}.pem")
    process = bench(cluster, who, seconds, *flags, **options)
    os.environ["DOVETAIL_IDENTITY"] = admin
    return process


def start_greedy(cluster: Cluster, seconds: float
                 ) -> "harness.subprocess.Popen[str]":
    return start(cluster, "greedy", seconds, "--connections",
                 str(GREEDY_CONNECTIONS), "--in-flight", str(IN_FLIGHT))


def polite_rate(cluster: Cluster) -> int:
    alone = report_of(start_greedy(cluster, 2))["operations_per_second"]
    print(f"  greedy, alone: {alone:.0f} operations/s", flush=True)
    return max(1, round(alone * POLITE_PART))


def turn(cluster: Cluster, rate: int, seconds: float) -> list[float]:
    """What each polite one got done, as a part of what it sent."""
    greedy = start_greedy(cluster, seconds + 4)
    try:
        time.sleep(1.5)
        polite = [start(cluster, f"p{i}", seconds, "--rate", str(rate),
                        "--connections", "1") for i in range(POLITE)]
        kept = sorted(report_of(one)["operations_per_second"] / rate
                      for one in polite)
        other = report_of(greedy)["operations_per_second"]
    finally:
        greedy.kill()
    parts = ", ".join(f"{part:.0%}" for part in kept)
    print(f"  polite, of {rate} a second: {parts}; greedy: {other:.0f}",
          flush=True)
    return kept


def play(options: "harness.argparse.Namespace", directory: str
         ) -> Iterator[str]:
    with Cluster(options.bin, directory, secured=not options.plain) as cluster:
        if not options.plain:
            for who in ("greedy", *(f"p{i}" for i in range(POLITE))):
                cluster.ca("issue", "client", who)
            cluster.run(["grant", "client/*", "all", "*"], cluster.nodes[0])
        for _ in range(TURNS_MAX):
            kept = turn(cluster, options.rate or polite_rate(cluster),
                        options.seconds)
            if kept[0] >= KEPT_MIN:
                return
        yield f"a polite client got {kept[0]:.0%} of what it sent done"


def main() -> int:
    parser = harness.parser_of(__doc__)
    parser.add_argument("--rate", type=int,
                        help="of each polite client, operations a second; "
                        "else by what the cluster can do")
    parser.add_argument("--seconds", type=float, default=4)
    parser.add_argument("--plain", action="store_true",
                        help="without identities, to see the difference")
    return harness.run("shares", parser, play)


if __name__ == "__main__":
    sys.exit(main())
