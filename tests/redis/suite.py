#!/usr/bin/env python3
"""Redis's own tests, unchanged, against a cluster of three nodes.

  python3 tests/redis/suite.py --bin build/dev/bin [--record] [--show]

It fetches Debian's source package `redis` into build/, from where this machine
gets its packages, and needs tcl and dpkg-dev. Every test that is named in
suite_passes.txt has to pass; --record adds those that pass now.
"""

import glob
import os
import re
import subprocess
import sys
from typing import Iterator

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, HERE)
sys.path.insert(0, os.path.join(HERE, os.pardir, os.pardir, "src", "package"))
from debian_source import fetch_source  # noqa: E402
from wire import RedisCluster, harness  # noqa: E402

PASSES = os.path.join(HERE, "suite_passes.txt")
SOURCES = os.path.abspath(
    os.path.join(HERE, os.pardir, os.pardir, "build", "redis-source"))
FILES = ("type/string", "type/incr", "type/hash", "type/set", "expire",
         "keyspace", "scan", "quit", "bitops", "multi", "type/list",
         "type/zset", "pubsub")
TAGS = ("-slow -needs:debug -needs:repl -needs:config-maxmemory -needs:reset "
        "-needs:save")
FILE_SECONDS_MAX = 600


def fetch() -> str:
    """The folder of the sources."""
    found = glob.glob(os.path.join(SOURCES, "redis-7*", "tests"))
    if found:
        return os.path.dirname(found[0])
    fetch_source("redis", SOURCES)
    return os.path.dirname(
        glob.glob(os.path.join(SOURCES, "redis-7*", "tests"))[0])


def run_file(sources: str, name: str, port: int, show: bool) -> set[str]:
    """The tests of it that pass."""
    done = subprocess.run(
        ["tclsh", "tests/test_helper.tcl", "--host", "127.0.0.1", "--port",
         str(port), "--singledb", "--ignore-encoding", "--ignore-digest",
         "--durable", "--tags", TAGS, "--clients", "1", "--timeout", "120",
         "--single", f"unit/{name}"],
        cwd=sources, env={**os.environ, "TERM": "dumb"}, capture_output=True,
        text=True, errors="replace", check=False, timeout=FILE_SECONDS_MAX)
    passed = re.findall(r"^\[ok\]: (.*) \(\d+ ms\)$", done.stdout, re.M)
    failed = re.findall(r"^\[(?:err|exception)\]: (.*\n.*)", done.stdout, re.M)
    print(f"  {name}: {len(passed)} pass, {len(failed)} fail", flush=True)
    for text in failed if show else ():
        print("    " + " - ".join(line[:150] for line in text.splitlines()))
    return {f"{name}: {test}" for test in passed}


def play(options: "harness.argparse.Namespace", directory: str
         ) -> Iterator[str]:
    sources = fetch()
    passed: set[str] = set()
    with RedisCluster(options.bin, directory) as cluster:
        cluster.wait_for_redis()
        for name in options.only or FILES:
            passed |= run_file(sources, name, cluster.port(cluster.nodes[0]),
                               options.show)
    with open(PASSES, encoding="utf-8") as file:
        known = set(file.read().splitlines())
    yield from (f"it fails now: {test}" for test in sorted(known - passed)
                if test.split(": ")[0] in (options.only or FILES))
    print(f"  {len(passed)} names pass, {len(passed - known)} of them anew")
    if options.record:
        with open(PASSES, "w", encoding="utf-8") as file:
            file.writelines(f"{test}\n" for test in sorted(known | passed))


def main() -> int:
    parser = harness.parser_of(__doc__)
    parser.add_argument("--record", action="store_true")
    parser.add_argument("--show", action="store_true", help="why tests fail")
    parser.add_argument("--only", nargs="+", choices=FILES, metavar="FILE")
    return harness.run("suite", parser, play)


if __name__ == "__main__":
    sys.exit(main())
