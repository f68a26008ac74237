#!/usr/bin/env python3
"""Three regions 80 ms apart serve requests while one is cut off and returns.

  ./dev demo regions

No `local_quorum` request may fail, and every replica must end with every
acknowledged write. A write must cross to each other region only once, and a new
node must bootstrap from its own region. wan.py provides the distance.
"""

import argparse
import collections
import concurrent.futures
import contextlib
import itertools
import json
import os
import subprocess
import sys
import threading
import time
from typing import IO, Iterator, Sequence

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, os.pardir, "real"))
import harness  # noqa: E402
import verify  # noqa: E402
from cluster import Node  # noqa: E402
from wan import Traffic  # noqa: E402
from wan_cluster import (BUCKET, Json, WanCluster, random_value,  # noqa: E402
                         read_line, region_of, write_line)

NAMES = [region + number for region in "abc" for number in "123"]
SETTINGS = 'r = "local_quorum"\nw = "local_quorum"\n' + harness.PATIENT_SETTINGS
ROUND_TRIP_MS = 80
CUT_REGION = "c"
JOINER = "b4"
VALUE_BYTES = 1000
WRITES_PER_READ = 4
QUORUM_RATE = 50
QUORUM_WRITES = 100
# Added before the join, so that gossip is small beside the bootstrap.
BULK_VALUES = 500
BULK_VALUE_BYTES = 32_000
WRITE_BYTES_MAX = 3500
REMOTE_SHARE_MAX = 0.05


def cross_region_bytes(traffic: Traffic) -> int:
    return sum(count for (sender, receiver), count in traffic.items()
               if region_of(sender) != region_of(receiver))


class Load:
    """One client per node writes new keys and reads some of them back.

    Requests follow a fixed schedule, so slow replies do not reduce the load.
    """

    def __init__(self, name: str, rate: int) -> None:
        self.name = name
        self.rate = rate
        self.stop = threading.Event()
        self.phase = name
        self.acknowledged: dict[str, Json] = {}
        self.failures: list[str] = []
        self.used_fallback: list[str] = []
        # Seconds, by phase and verb.
        self.latencies: dict[tuple[str, str], list[float]] = (
            collections.defaultdict(list))

    @contextlib.contextmanager
    def running(self, cluster: WanCluster, *flags: str) -> Iterator[None]:
        count = len(cluster.nodes)
        with concurrent.futures.ThreadPoolExecutor(count) as pool:
            clients = [
                pool.submit(Client(self, node, i / self.rate).run,
                            cluster.exec_at(node, *flags), count / self.rate)
                for i, node in enumerate(cluster.nodes)]
            try:
                yield
            finally:
                self.stop.set()
                for client in clients:
                    client.result()

    def wait_for_writes(self, count: int) -> None:
        goal = len(self.acknowledged) + count
        harness.wait_until(lambda: len(self.acknowledged) >= goal,
                           f"{count} writes", 60 + count / self.rate)


class Client:
    """One `dovetail exec` of a Load. Results arrive in request order."""

    def __init__(self, load: Load, node: Node, offset: float) -> None:
        self.load = load
        self.prefix = f"{load.name}-{node.name}"
        self.began = time.monotonic() + offset
        self.pending: collections.deque[tuple[Json, str, float]] = (
            collections.deque())
        self.last_key = ""

    def run(self, command: Sequence[str], period: float) -> None:
        with (subprocess.Popen(command, stdin=subprocess.PIPE, text=True,
                               stdout=subprocess.PIPE) as process,
              concurrent.futures.ThreadPoolExecutor(1) as pool):
            assert process.stdin and process.stdout
            receiving = pool.submit(self.receive, process.stdout)
            with process.stdin:
                for line in self.schedule(period):
                    self.pending.append((line, self.load.phase,
                                         time.monotonic()))
                    print(json.dumps(line), file=process.stdin, flush=True)
            receiving.result()
        self.load.failures += [f"{line['key']}: no reply"
                               for line, _, _ in self.pending]

    def schedule(self, period: float) -> Iterator[Json]:
        for i in itertools.count():
            if self.load.stop.wait(self.began + i * period - time.monotonic()):
                return
            if self.last_key and i % WRITES_PER_READ == 0:
                yield read_line(self.last_key)
            yield write_line(f"{self.prefix}-{i}", random_value(VALUE_BYTES))

    def receive(self, results: IO[str]) -> None:
        load = self.load
        for result in map(json.loads, results):
            line, phase, sent = self.pending.popleft()
            key, verb = line["key"], line["verb"]
            load.latencies[phase, verb].append(time.monotonic() - sent)
            if not result["ok"]:
                load.failures.append(f"{verb} of {key} ({phase}): {result}")
            elif verb == "write":
                load.acknowledged[key] = line["value"]
                self.last_key = key
                if result.get("stand_ins"):
                    load.used_fallback.append(key)
            elif result.get("value") != load.acknowledged[key]:
                load.failures.append(f"read of {key} ({phase}): wrong value")


class Demo:
    def __init__(self, cluster: WanCluster, rate: int) -> None:
        self.cluster = cluster
        self.rate = rate
        self.acknowledged: dict[str, Json] = {}
        self.began = time.monotonic()

    def say(self, text: str) -> None:
        print(f"  {time.monotonic() - self.began:3.0f} s  {text}", flush=True)

    def report(self, load: Load, level: str) -> Iterator[str]:
        self.acknowledged.update(load.acknowledged)
        for (phase, verb), seconds in load.latencies.items():
            ms = sorted(1000 * one for one in seconds)
            self.say(f"{len(ms):5,} {f'{level} {verb}s, {phase}:':30}"
                     f"p50 {ms[len(ms) // 2]:5.1f}, "
                     f"p99 {ms[len(ms) * 99 // 100]:5.1f}, "
                     f"max {ms[-1]:5.1f} ms")
        self.say(f"{len(load.failures)} {level} requests failed")
        if load.failures:
            yield (f"{len(load.failures)} {level} requests failed; the first: "
                   f"{load.failures[0]}")

    def count_hints(self) -> int:
        return sum(self.cluster.view(node)["hints"]
                   for node in self.cluster.nodes)

    def serve_healthy(self) -> Iterator[str]:
        load = Load("healthy", self.rate)
        with load.running(self.cluster):
            # Both ends of the interval have equally many writes in transit.
            load.wait_for_writes(2 * self.rate)
            before, first = self.cluster.wan.traffic(), len(load.acknowledged)
            load.wait_for_writes(8 * self.rate)
            crossed = cross_region_bytes(self.cluster.wan.traffic() - before)
            cost = crossed // (len(load.acknowledged) - first)
        yield from self.report(load, "local_quorum")
        self.say(f"{cost:,} cross-region bytes per write, all peer traffic "
                 f"included (limit {WRITE_BYTES_MAX:,})")
        if cost >= WRITE_BYTES_MAX:
            yield f"a write costs {cost:,} cross-region bytes"
        yield from self.serve_at_quorum("9 nodes")

    def serve_at_quorum(self, name: str) -> Iterator[str]:
        load = Load(name, QUORUM_RATE)
        with load.running(self.cluster, "--r", "quorum", "--w", "quorum"):
            load.wait_for_writes(QUORUM_WRITES)
            hints = self.count_hints()
        yield from self.report(load, "quorum")
        text = (f"{hints} hints stored; {len(load.used_fallback)} writes "
                "acknowledged by a fallback node")
        self.say(text)
        # A busy machine makes an owner late at times. Distance would affect
        # nearly every write.
        allowed = 0 if harness.TIMED else len(load.acknowledged) // 10
        if max(hints, len(load.used_fallback)) > allowed:
            yield f"the cluster is healthy, but has {text}"

    def wait_until_detected(self, load: Load) -> None:
        def is_detected(node: Node) -> bool:
            load.wait_for_writes(self.rate // 4)  # Polling competes for CPU.
            inside = node.place.region == CUT_REGION
            return all(member["state"] == "dead"
                       for member in self.cluster.view(node)["members"]
                       if (member["region"] == CUT_REGION) != inside)

        for node in self.cluster.nodes[::3]:
            harness.wait_until(lambda: is_detected(node),
                               f"{node.name} to detect the network partition")

    def cut_and_heal(self) -> Iterator[str]:
        load = Load("cut off", self.rate)
        with load.running(self.cluster):
            load.wait_for_writes(len(NAMES))
            self.cluster.wan.cut(CUT_REGION)
            self.say(f"region {CUT_REGION} is cut off")
            self.wait_until_detected(load)
            self.say("each side has declared the other dead")
            load.wait_for_writes(2 * self.rate)
            load.phase = "healed"
            self.cluster.wan.heal()
            self.say("the network is healed")
            load.wait_for_writes(5 * self.rate)
            self.cluster.wait_until_met()
        yield from self.report(load, "local_quorum")

    def check_converged(self) -> Iterator[str]:
        differences = harness.demo.wait_until_identical(self.cluster)
        self.say(f"{len(differences)} differences between the replicas")
        yield from differences

    def check_copies(self) -> Iterator[str]:
        """The digests are equal, so one node per region stands for all."""
        wanted = [(BUCKET, key) for key in self.acknowledged]
        for node in self.cluster.nodes[::3]:
            found = sum(value == self.acknowledged[key] for (_, key), value in
                        verify.read_objects(self.cluster, node, wanted,
                                            "register", verify.RETRY_SECONDS))
            self.say(f"node {node.name} has {found:,} of {len(wanted):,} "
                     "acknowledged writes")
            if found != len(wanted):
                yield f"node {node.name} lacks {len(wanted) - found} writes"

    def add_node(self) -> Iterator[str]:
        cluster = self.cluster
        cluster.fill((write_line(f"bulk-{i}", random_value(BULK_VALUE_BYTES))
                      for i in range(BULK_VALUES)), in_flight=24)
        self.say(f"wrote {BULK_VALUES * BULK_VALUE_BYTES / 1e6:.0f} MB more")
        cluster.wait_for_empty_logs()
        cluster.admit(cluster.join(JOINER))
        self.say(f"{JOINER} is a member")
        cluster.wait_for_transfers()
        received = collections.Counter({
            (sender, receiver): count for (sender, receiver), count
            in cluster.wan.traffic().items() if receiver == JOINER})
        share = cross_region_bytes(received) / received.total()
        self.say("MB by source: " + ", ".join(
            f"{name} {received[name, JOINER] / 1e6:.1f}" for name in NAMES))
        self.say(f"{JOINER} received {received.total() / 1e6:.1f} MB, "
                 f"{share:.1%} from other regions "
                 f"(limit {REMOTE_SHARE_MAX:.0%})")
        if share >= REMOTE_SHARE_MAX:
            yield f"{JOINER} fetched {share:.1%} from other regions"


def play(options: argparse.Namespace, directory: str) -> Iterator[str]:
    print(f"Three regions {ROUND_TRIP_MS} ms apart, each with three nodes and "
          f"three replicas; no TLS.\n{options.partitions} partitions; "
          f"{options.rate} writes/s of {VALUE_BYTES:,} random bytes, and one "
          f"read per {WRITES_PER_READ} writes.", flush=True)
    with WanCluster(options.bin, directory, NAMES, round_trip_ms=ROUND_TRIP_MS,
                    replicas=3, partitions=options.partitions,
                    settings=SETTINGS) as cluster:
        demo = Demo(cluster, options.rate)
        print("\n1. Every node takes requests.")
        yield from demo.serve_healthy()
        print("\n2. Under the same load, one region is cut off and returns.")
        yield from demo.cut_and_heal()
        print("\n3. The load stops, and the replicas are compared.")
        yield from demo.check_converged()
        yield from demo.check_copies()
        print(f"\n4. Node {JOINER} joins region {region_of(JOINER)}.")
        yield from demo.add_node()
        yield from demo.check_converged()
        print("\n5. Every partition now has a fallback node, which must stay "
              "unused.")
        yield from demo.serve_at_quorum("10 nodes")


def main() -> int:
    parser = harness.parser_of(__doc__)
    parser.add_argument("--partitions", type=int, default=256)
    parser.add_argument("--rate", type=int, default=200,
                        help="writes per second, over all nodes")
    return harness.run("regions-demo", parser, play,
                       "OK: no request failed, and all replicas converged")


if __name__ == "__main__":
    sys.exit(main())
