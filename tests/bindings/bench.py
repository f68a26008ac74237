"""The Python package beside redis-py on one cluster: ./dev bench --python"""

import argparse
import asyncio
import os
import statistics
import sys
import tempfile
import time
from pathlib import Path

from fixture import ARGUMENTS, BIN, ROOT, dovetail

sys.path.insert(0, str(ROOT / "tests/redis"))
from wire import DEBIAN_PYTHON, RedisCluster  # noqa: E402

if sys.executable != DEBIAN_PYTHON:
    os.execv(DEBIAN_PYTHON, [DEBIAN_PYTHON, "-B", *sys.argv])
import redis.asyncio  # noqa: E402

KEYS = [f"key:{n}" for n in range(64)]
VALUE = "v" * 64
ROUNDS = 5


def blocking_rate(seconds, run_keys):
    started, count = time.monotonic(), 0
    while time.monotonic() < started + seconds:
        run_keys()
        count += len(KEYS)
    return count / (time.monotonic() - started)


async def async_rate(seconds, operation):
    """With one task for each key."""
    async def work(key):
        count = 0
        while not count or time.monotonic() < started + seconds:
            await operation(key)
            count += 1
        return count

    started = time.monotonic()
    counts = await asyncio.gather(*map(work, KEYS))
    return sum(counts) / (time.monotonic() - started)


async def compare(address, port, seconds):
    bucket = dovetail.connect(address).bucket("b", r=1)
    async_bucket = (await dovetail.connect_async(address)).bucket("b", r=1)
    plain = redis.Redis("127.0.0.1", port)
    tasks = redis.asyncio.Redis(host="127.0.0.1", port=port)
    for name, ours, theirs in [
        ("write", lambda it, key: it.string(key).write(VALUE),
         lambda it, key: it.set(key, VALUE)),
        ("read", lambda it, key: it.string(key).read(),
         lambda it, key: it.get(key)),
    ]:
        def pipelined():
            pipeline = plain.pipeline(transaction=False)
            for key in KEYS:
                theirs(pipeline, key)
            pipeline.execute()

        rounds = [(
            blocking_rate(seconds, lambda: [ours(bucket, k) for k in KEYS]),
            blocking_rate(seconds, lambda: [theirs(plain, k) for k in KEYS]),
            await async_rate(seconds, lambda key: ours(async_bucket, key)),
            await async_rate(seconds, lambda key: theirs(tasks, key)),
            blocking_rate(seconds, pipelined)) for _ in range(ROUNDS)]
        rates = list(map(statistics.median, zip(*rounds)))
        for label, mine, other in [("one at a time", 0, 1), ("64 tasks", 2, 3),
                                   ("64 tasks, against a pipeline", 2, 4)]:
            print(f"{name}, {label}: {rates[mine]:,.0f}/s, redis-py "
                  f"{rates[other]:,.0f}/s: {rates[mine] / rates[other]:.2f}")
    await tasks.connection_pool.disconnect()


def documents(address, folder):
    """The CPU time of this process for changing one member of a document."""
    with (dovetail.connect(address) as client,
          dovetail.Edge(Path(folder, "edge")) as edge):
        for members in (20, 2000, 20_000):
            value = {f"member{n:05}": "some text" for n in range(members)}
            for name, db in ("client", client), ("edge", edge):
                times = [save_time(getattr(db.bucket("d"), kind)(str(members)),
                                   value) for kind in ("json", "document")]
                print(f"save 1 of {members:,} members, {name}: json "
                      f"{times[0]:.2f} ms, in a map {times[1]:.2f} ms")


def save_time(handle, value):
    handle.write(value)
    draft, times = handle.read(), []
    for count in range(ROUNDS):
        draft["member00007"] = count
        started = time.process_time()
        handle.save(draft)
        times.append(1000 * (time.process_time() - started))
    return statistics.median(times)


async def memory(address, calls):
    """Each step makes five calls, one of which fails."""
    db = await dovetail.connect_async(address)
    blocking = dovetail.connect(address).bucket("m", r=1)

    async def step(key):
        session = await db.session()
        await session.bucket("m").map(key).register("f").write(VALUE)
        await db.bucket("m", r=1).map(key).observe()
        blocking.document(key).read()
        try:
            blocking.counter("").add()
        except dovetail.InvalidArgument:
            pass

    for fifth in range(1, 6):
        for _ in range(calls // 25 // len(KEYS)):
            await asyncio.gather(*map(step, KEYS))
        pages = int(Path("/proc/self/statm").read_text().split()[1])
        print(f"after {calls * fifth // 5:,} calls: "
              f"{pages * os.sysconf('SC_PAGE_SIZE') / 2**20:.1f} MiB resident")


parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("--seconds", type=float, default=1, help="for each round")
parser.add_argument("--calls", type=int, default=1_000_000)
given = parser.parse_args(ARGUMENTS)
with (tempfile.TemporaryDirectory() as folder,
      RedisCluster(str(BIN), folder, secured=False) as cluster):
    cluster.wait_for_redis()
    node = cluster.nodes[0]
    asyncio.run(compare(node.address, cluster.port(node), given.seconds))
    documents(node.address, folder)
    asyncio.run(memory(node.address, given.calls))
