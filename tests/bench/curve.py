#!/usr/bin/env python3
"""How does latency grow with the offered load?

  python3 tests/bench/curve.py --bin build/release/bin [--plot docs/latency.svg]

Three nodes run YCSB A with the defaults: mutual TLS and client routing.
Requests arrive at fixed rates, up to nine tenths of the peak. Each round goes
through all rates, and the figures are the medians of the rounds.
"""

import argparse
import math
import os
import statistics
import sys
import tempfile
from pathlib import Path
from typing import NamedTuple

from beside import Cluster, ClusterError, Report, Store, bench_of

SHARES = (0.02, 0.1, 0.2, 0.3, 0.4, 0.5, 0.6, 0.7, 0.8, 0.9)
GOAL_MS = 10


class Point(NamedTuple):
    rate: float
    p50_ms: float
    p99_ms: float
    busy: float  # of all cores, the client included


def point_of(rate: int, reports: list[Report]) -> Point:
    cores = len(os.sched_getaffinity(0))
    rounds = [(it["latency_us"]["p50"] / 1000, it["latency_us"]["p99"] / 1000,
               (it["server_cpu_us_per_operation"]
                + it["client_cpu_us_per_operation"])
               * it["operations_per_second"] / 1e6 / cores) for it in reports]
    return Point(rate, *map(statistics.median, zip(*rounds)))


def measure(options: argparse.Namespace) -> list[Point]:
    with tempfile.TemporaryDirectory() as directory, Cluster(
            options.bin, directory, secured=True) as cluster:
        store = Store("dovetail", [*bench_of(
            options.bin, [node.address for node in cluster.nodes],
            [node.process.pid for node in cluster.nodes]), "--route",
            "--seconds", str(options.seconds)], counts_calls=False)
        peak = store.run([])["operations_per_second"]
        print(f"peak: {peak:,.0f} operations a second", flush=True)
        rates = [max(100, int(round(peak * share, -2))) for share in SHARES]
        rounds = []
        for number in range(options.turns):
            print(f"round {number + 1} of {options.turns}", file=sys.stderr)
            rounds.append([store.run(["--skip-load", "--rate", str(rate)])
                           for rate in rates])
    return [point_of(rate, list(reports))
            for rate, reports in zip(rates, zip(*rounds))]


def on_log_scale(ms: float) -> float:
    return math.log(max(ms, 0.1) * 10, 1000)


def plot(points: list[Point]) -> str:
    """An SVG: latency from 0.1 to 100 ms on the left, CPU on the right."""
    left, right, top, bottom = 70, 610, 40, 310

    def x(rate: float) -> float:
        return left + (right - left) * rate / points[-1].rate

    def y(share: float) -> float:
        return bottom - (bottom - top) * min(1, max(0, share))

    def text(at_x: float, at_y: float, anchor: str, words: str,
             colour: str = "#333") -> str:
        return (f'<text x="{at_x:.0f}" y="{at_y:.0f}" text-anchor="{anchor}" '
                f'fill="{colour}">{words}</text>')

    parts = [text((left + right) / 2, bottom + 42, "middle",
                  "offered operations per second")]
    for step in range(4):
        height = y(step / 3)
        parts += [
            f'<path d="M{left} {height:.0f}H{right}" stroke="#ddd"/>',
            text(left - 8, height + 4, "end", f"{10 ** (step - 1):g} ms")]
    parts += [text(right + 8, y(it / 100) + 4, "start", f"{it}%", "#777")
              for it in (0, 50, 100)]
    parts += [text(x(it.rate), bottom + 20, "middle", f"{it.rate:,.0f}")
              for it in points[1::2]]
    for number, (name, colour, shares) in enumerate((
            ("p50", "#0b62a4", [on_log_scale(it.p50_ms) for it in points]),
            ("p99", "#c2410c", [on_log_scale(it.p99_ms) for it in points]),
            ("CPU utilization (right)", "#777", [it.busy for it in points]))):
        line = " ".join(f"{x(it.rate):.0f},{y(share):.0f}"
                        for it, share in zip(points, shares))
        parts += [f'<polyline points="{line}" fill="none" stroke="{colour}" '
                  'stroke-width="2"/>',
                  text(left + 60 * number, top - 16, "start", name, colour)]
    return "\n".join([
        '<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 670 365" '
        'width="670" font-family="sans-serif" font-size="13">',
        '<rect width="100%" height="100%" fill="#fff"/>', *parts, "</svg>\n"])


def main() -> int:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--bin", required=True)
    parser.add_argument("--seconds", type=float, default=10,
                        help="at each rate")
    parser.add_argument("--turns", type=int, default=3)
    parser.add_argument("--plot", type=Path, help="also write this SVG file")
    options = parser.parse_args()
    if options.turns < 1 or not options.seconds > 0:
        parser.error("--turns and --seconds must be above 0")
    try:
        points = measure(options)
    except ClusterError as error:
        print(f"bench: {error}", file=sys.stderr)
        return 1
    print(f"{'offered/s':>10}{'p50, ms':>10}{'p99, ms':>10}{'CPU':>6}")
    for it in points:
        print(f"{it.rate:10,}{it.p50_ms:10.2f}{it.p99_ms:10.2f}{it.busy:6.0%}")
    # A higher rate that happens to pass again does not count.
    best = 0.0
    for it in points:
        if it.p99_ms >= GOAL_MS:
            break
        best = it.rate
    print(f"p99 is under {GOAL_MS} ms up to {best:,.0f} a second")
    if options.plot:
        options.plot.write_text(plot(points), encoding="utf-8")
    print("bench: done")
    return 0


if __name__ == "__main__":
    sys.exit(main())
