#!/usr/bin/env python3
"""What is the latency over a long run at a third of the peak rate?

  python3 tests/bench/steady.py --bin build/release/bin [--seconds 600]

Three nodes run YCSB A with the defaults: mutual TLS and client routing.
"""

import argparse
import sys
import tempfile

from beside import Cluster, ClusterError, Report, Store, bench_of

PEAK_SECONDS = 15


def show(name: str, report: Report) -> None:
    latencies = ", ".join(f"{key} {microseconds / 1000:.1f} ms" for key,
                          microseconds in report["latency_us"].items()
                          if key != "count")
    print(f"{name}: {report['operations_per_second']:,.0f} a second for "
          f"{report['seconds']:.0f} s; {latencies}", flush=True)


def main() -> int:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--bin", required=True)
    parser.add_argument("--seconds", type=float, default=600)
    options = parser.parse_args()
    if not options.seconds > 0:
        parser.error("--seconds must be above 0")
    try:
        with tempfile.TemporaryDirectory() as directory, Cluster(
                options.bin, directory, secured=True) as cluster:
            store = Store("dovetail", [*bench_of(
                options.bin, [node.address for node in cluster.nodes],
                [node.process.pid for node in cluster.nodes]), "--route"],
                counts_calls=False)
            peak = store.run(
                ["--seconds", str(min(PEAK_SECONDS, options.seconds))])
            show("peak", peak)
            rate = round(peak["operations_per_second"] / 3)
            print(f"{rate:,} a second for {options.seconds:g} s ...",
                  file=sys.stderr)
            show("a third", store.run(["--skip-load", "--rate", str(rate),
                                       "--seconds", str(options.seconds)]))
    except ClusterError as error:
        print(f"bench: {error}", file=sys.stderr)
        return 1
    print("bench: done")
    return 0


if __name__ == "__main__":
    sys.exit(main())
