#!/usr/bin/env python3
"""Celery works through its jobs while a node is killed and another restarted.

  python3 tests/redis/celery_test.py --bin build/dev/bin [--jobs 10000]

The node that is killed is the home of the queue, and the one that is restarted
its home after that. Worker and sender are connected to the third.
"""

import os
import re
import subprocess
import sys
import time
from typing import Callable, Iterator

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, HERE)
from wire import DEBIAN_PYTHON, Node, RedisCluster, harness  # noqa: E402

QUIET_SECONDS_MAX = 30


def start(arguments: list[str], broker: int, directory: str, log: str
          ) -> "subprocess.Popen[bytes]":
    with open(os.path.join(directory, log), "wb") as file:
        return subprocess.Popen(
            ["setpriv", "--pdeathsig", "KILL", DEBIAN_PYTHON, "-B", *arguments],
            cwd=HERE, stdout=file, stderr=file,
            env={**os.environ, "BROKERS": f"redis://127.0.0.1:{broker}",
                 "DONE": os.path.join(directory, "done"), "C_FORCE_ROOT": "1"})


def jobs_done(directory: str) -> list[str]:
    with open(os.path.join(directory, "done"), "a+", encoding="ascii") as file:
        file.seek(0)
        return file.read().split()


def wait_for(count: int, done: Callable[[], int]) -> None:
    """Or until nothing has been done for long."""
    last, since = done(), time.monotonic()
    while last < count and time.monotonic() < since + QUIET_SECONDS_MAX:
        time.sleep(0.1)
        if (now := done()) > last:
            last, since = now, time.monotonic()


def owners_of_queue(cluster: RedisCluster) -> list[Node]:
    """In the order in which they become its home."""
    said = cluster.run(["cluster", "where", "redis:0", "celery"],
                       cluster.nodes[0]).stdout
    names = re.findall(r"\b[abc]\b", said.split("partition", 1)[1])
    return [node for name in names[:3] for node in cluster.nodes
            if node.name == name]


def play(options: "harness.argparse.Namespace", directory: str
         ) -> Iterator[str]:
    def done() -> int:
        return len(set(jobs_done(directory)))

    with RedisCluster(options.bin, directory, receipts=True) as cluster:
        cluster.wait_for_redis()
        killed, restarted, stays = owners_of_queue(cluster)
        began = time.monotonic()
        worker = start(["-m", "celery", "-A", "celery_jobs", "worker", "--pool",
                        "solo"], cluster.port(stays), directory, "worker.log")
        sender = start(["celery_jobs.py", str(options.jobs)],
                       cluster.port(stays), directory, "sender.log")
        try:
            wait_for(options.jobs // 5, done)
            cluster.kill(killed)
            wait_for(options.jobs * 2 // 5, done)
            cluster.launch(killed)
            cluster.wait_ready(killed)
            wait_for(options.jobs * 3 // 5, done)
            restarted.process.terminate()
            cluster.wait_stopped(restarted, 10)
            cluster.launch(restarted)
            wait_for(options.jobs, done)
        finally:
            for process in (worker, sender):
                process.kill()
                process.wait()
        print(f"  {done()} jobs in {time.monotonic() - began:.0f} s, "
              f"{len(jobs_done(directory)) - done()} of them twice")
        if done() < options.jobs:
            yield f"{options.jobs - done()} jobs were not done"


def main() -> int:
    if not harness.works([DEBIAN_PYTHON, "-c", "import celery, redis"]):
        harness.skip("it needs python3-celery and python3-redis")
    parser = harness.parser_of(__doc__)
    parser.add_argument("--jobs", type=int, default=3_000)
    return harness.run("celery", parser, play)


if __name__ == "__main__":
    sys.exit(main())
