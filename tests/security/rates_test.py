#!/usr/bin/env python3
"""Each identity is held to its rate, on however many connections; admins not.

  python3 tests/security/rates_test.py --bin build/dev/bin
"""

import argparse
import sys
import time
from typing import Iterator

import visitor
from visitor import harness
from fairness_test import bench, described, report_of
from shares_test import start

RATE = 200
SECONDS = 4
VALUE_BYTES = 64 << 10
SETTINGS = (f"identity_operations_per_second = {RATE}\n"
            "identity_mb_per_second = 1")


def play(options: argparse.Namespace, directory: str) -> Iterator[str]:
    with visitor.one_node(options.bin, directory, SETTINGS) as cluster:
        visitor.admit(cluster, "small", "large", "pushy")
        few = ("--connections", "4", "--in-flight", "2")
        pushy = ("--rate", str(10 * RATE), "--timeout", "1s")
        runs = {"small": start(cluster, "small", SECONDS, *few),
                "large": start(cluster, "large", SECONDS, *few, "--value-bytes",
                               str(VALUE_BYTES), workload="a"),
                "pushy": start(cluster, "pushy", SECONDS, *pushy),
                "admin": bench(cluster, "admin", SECONDS, "--rate",
                               str(5 * RATE))}
        reports = {who: report_of(run) for who, run in runs.items()}
        deadline = time.monotonic() + harness.limit(SECONDS)
        while (not harness.TIMED and time.monotonic() < deadline
               and "RESOURCE_EXHAUSTED" not in reports["pushy"]["errors"]):
            reports["pushy"] = report_of(
                start(cluster, "pushy", SECONDS, *pushy))
    for who, report in reports.items():
        print(described(who, report))
    # Half of the large one's operations are reads, mostly of nothing. Each
    # client may be a second ahead.
    for who, rate in (("small", RATE), ("large", 2 * (1 << 20) / VALUE_BYTES),
                      ("admin", 5 * RATE)):
        done = reports[who]["operations_per_second"]
        least = 0.6 * rate if harness.TIMED else 0
        failed = harness.TIMED and reports[who]["errors"]
        if failed or not least < done < 1.8 * rate:
            yield f"{who} should do {rate:.0f} a second, without errors"
    if "RESOURCE_EXHAUSTED" not in reports["pushy"]["errors"]:
        yield "a client that sends ten times its rate is not refused"


if __name__ == "__main__":
    sys.exit(harness.run("rates", harness.parser_of(__doc__), play))
