#!/usr/bin/env python3
"""A leaseholder on a full disk gives way to an owner with room.

  python3 tests/redis/full_home_test.py --bin build/dev/bin

Needs a mount namespace of its own (root, or user namespaces).
"""

import os
import subprocess
import sys
import time
from typing import Iterator

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from wire import Client, RedisCluster, Word, harness  # noqa: E402
import disk_full_test as disks  # noqa: E402

KEYS = [f"n{i}" for i in range(60)]  # some have their home at each node


def answer_to(client: Client, *command: Word) -> bytes:
    """The first that is no error, or the last error."""
    deadline = time.monotonic() + disks.WAIT_SECONDS_MAX
    while True:
        said = client.call(*command)
        if not said.startswith(b"-") or time.monotonic() > deadline:
            return said


def play(options: "harness.argparse.Namespace", directory: str
         ) -> Iterator[str]:
    cluster = RedisCluster(options.bin, directory, secured=True,
                           settings=f"disk_reserve_mb = {disks.RESERVE_MB}")
    full = cluster.nodes[0]
    disks.mount_small_disk(full.data)
    with cluster:
        cluster.wait_for_redis([full])
        client = cluster.client(full)
        values = {}

        def all_are_written() -> bool:
            written = 0
            for key in KEYS:
                value = f"{time.monotonic_ns()}{disks.PADDING}"
                said = client.call("set", key, value)
                if said == b"+OK\r\n":
                    values[key] = value
                    written += 1
                elif not said.startswith(b"-OOM"):
                    values.pop(key, None)  # it may have taken effect
            return written == len(KEYS)

        def wrong_reads(when: str) -> Iterator[str]:
            for key, value in values.items():
                said = answer_to(client, "get", key)
                if said != f"${len(value)}\r\n{value}\r\n".encode():
                    yield f"GET {key} {when}: {said[:200]!r}"

        def is_full() -> bool:
            disks.fill(full, disks.RESERVE_MB // 2 << 20)
            all_are_written()
            return "writes are refused" in full.log_tail(1000)

        disks.wait_for("all keys are written", all_are_written, [])
        disks.wait_for("the disk is full", is_full, [])
        yield from wrong_reads("while the leases move")
        disks.wait_for("all keys are written again",
                       lambda: is_full() and all_are_written(), [])
        yield from wrong_reads("on a full disk")
        client.close()
        client = cluster.client(cluster.nodes[1])
        full.process.terminate()
        cluster.wait_stopped(full, disks.WAIT_SECONDS_MAX)
        yield from wrong_reads("after the stop")
        for key in KEYS:
            said = answer_to(client, "set", key, "again")
            harness.require(said == b"+OK\r\n", f"SET after the stop: {said!r}")
    subprocess.run(["umount", full.data], check=True)


def main() -> int:
    return harness.run("full-home", harness.parser_of(__doc__), play,
                       prepare=disks.enter_namespace)


if __name__ == "__main__":
    sys.exit(main())
