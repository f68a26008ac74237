#!/usr/bin/env python3
"""Each write of a device counts once, whatever its disk and processes meet.

  python3 tests/edge/hardship_test.py --bin build/dev/bin stops|full|failing
"""

import argparse
import contextlib
import json
import os
import pathlib
import signal
import subprocess
import sys
import time
import types

from devices_test import Cluster, Shop, harness
import disk_full_test
import tracing

RATE = 1000
PATIENCE_SECONDS = 60


def sale(number: int) -> str:
    """Each has a field of its own: a later one cannot make up for its loss."""
    return json.dumps({"type": "counter", "verb": "add", "bucket": "shop",
                       "key": "sales", "path": [f"{number}:counter"],
                       "amount": 1}) + "\n"


def sell(shop: Shop, count: int) -> None:
    shop.run("--edge till exec", lines="".join(map(sale, range(count))))


def sales(shop: Shop, *where: str) -> list[str]:
    shown = shop.cluster.run([*where, "map", "read", "shop", "sales"],
                             shop.cluster.nodes[-1], check=False).stdout
    return [field for field in shown.strip("{}\n").split(", ")
            if ":counter" in field]


def check_each_once(shop: Shop, numbers: list[int]) -> None:
    odd = set(sales(shop)) ^ {f"{number}:counter: 1" for number in numbers}
    harness.require(not odd, f"missing or too much: {sorted(odd)[:10]}")


def launch(shop: Shop, command: str) -> subprocess.Popen[str]:
    return subprocess.Popen(
        [os.path.join(shop.cluster.binaries, "dovetail"), *command.split()],
        stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE,
        text=True, bufsize=1)


def sync_under_way(shop: Shop) -> subprocess.Popen[str]:
    before, deadline = len(sales(shop)), time.monotonic() + PATIENCE_SECONDS
    sync = launch(shop, "edge sync till")
    while len(sales(shop)) <= before:
        harness.require(time.monotonic() < deadline, "nothing arrives")
    return sync


def stops(shop: Shop) -> None:
    count = 9 * RATE
    sell(shop, count)
    for ending in (signal.SIGTERM, signal.SIGKILL):
        with sync_under_way(shop) as sync:
            sync.send_signal(ending)
        harness.require(sync.returncode != 0, "the upload was over too soon")
    with sync_under_way(shop) as sync:
        gateway = shop.cluster.nodes[0]
        gateway.process.send_signal(signal.SIGTERM)
        shop.cluster.wait_stopped(gateway, PATIENCE_SECONDS)
        said = sync.communicate(timeout=PATIENCE_SECONDS)
    harness.require(sync.returncode == 0, f"the last upload: {said}")
    check_each_once(shop, list(range(count)))


def full(shop: Shop) -> None:
    disk = types.SimpleNamespace(data="till")
    shop.grant("other", "read,list,write")
    shop.run("--edge till counter add other n 1")
    shop.run("--edge till index create other /n")
    shop.run("edge subscribe till other")
    shop.run("edge sync till")
    sell(shop, 100)
    disk_full_test.fill(disk, 0)
    shop.run("edge status till", "No space", 1)
    os.remove("till/ballast")
    disk_full_test.fill(disk, 16 << 20)
    shop.run("--edge till exec", "RESOURCE_EXHAUSTED", 1, sale(100))
    harness.require(len(sales(shop, "--edge", "till")) == 100, "a read failed")
    # What frees space is not refused.
    shop.run("--edge till delete other n counter")
    shop.run("--edge till index drop other /n")
    shop.run("edge unsubscribe till other")
    shop.run("edge sync till", "1 write is pending, 1 refused.*may not", 1)
    shop.grant("other", "delete")
    shop.run("edge sync till", "ok, 1 sent")
    shop.run("edge evict till other")
    os.remove("till/ballast")
    shop.run("--edge till exec", lines=sale(101))
    shop.run("edge sync till", "ok, 1 sent")
    check_each_once(shop, [*range(100), 101])


def failing(shop: Shop) -> None:
    with launch(shop, "--edge till --durability fsync exec") as till:
        def answer_to(number: int) -> dict[str, object]:
            till.stdin.write(sale(number))
            return json.loads(till.stdout.readline())

        harness.require(answer_to(0)["ok"], "the first write failed")
        tracer = tracing.Tracer(types.SimpleNamespace(process=till),
                                "fdatasync:error=EIO", ".")
        answers = [answer_to(1)]
        tracer.stop()
        # The kernel has dropped the pages: a later fsync would prove nothing.
        answers.append(answer_to(2))
    harness.require(till.returncode != 0 and all(
        "Input/output error" in str(one) for one in answers), str(answers))
    shop.run("--edge till exec", lines=sale(3))
    shop.run("edge sync till")
    in_doubt = [1] if "1:counter: 1" in sales(shop, "--edge", "till") else []
    check_each_once(shop, [0, *in_doubt, 3])


# With what each needs of the machine.
STORIES = {"stops": (stops, lambda: None),
           "full": (full, disk_full_test.enter_namespace),
           "failing": (failing, tracing.probe)}


def play(options: argparse.Namespace, directory: str) -> list[str]:
    binaries = str(pathlib.Path(options.bin).resolve())
    with (contextlib.chdir(directory), contextlib.ExitStack() as mounts,
          Cluster(binaries, directory,
                  f"identity_operations_per_second = {RATE}") as nodes):
        if options.story == "full":
            os.mkdir("till")
            subprocess.check_call(
                ["mount", "-t", "tmpfs", "-o", "size=64m", "tmpfs", "till"])
            mounts.callback(subprocess.check_call, ["umount", "till"])
        shop = Shop(nodes)
        shop.grant("shop")
        shop.open("till")
        STORIES[options.story][0](shop)
    return []


if __name__ == "__main__":
    parser = harness.parser_of(__doc__)
    parser.add_argument("story", choices=STORIES)
    sys.exit(harness.run("hardship", parser, play,
                         prepare=STORIES[parser.parse_args().story][1]))
