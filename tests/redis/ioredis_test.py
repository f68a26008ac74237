#!/usr/bin/env python3
"""A program of Node.js with ioredis, which Debian does not have.

  python3 tests/redis/ioredis_test.py --bin build/dev/bin

It has npm put ioredis into build/. Without npm, or its registry, it is skipped.
"""

import os
import shutil
import subprocess
import sys
from typing import Iterator

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, HERE)
from wire import RedisCluster, harness  # noqa: E402

PACKAGE = "ioredis@6.2.0"
FOLDER = os.path.abspath(
    os.path.join(HERE, os.pardir, os.pardir, "build", PACKAGE))
MODULES = os.path.join(FOLDER, "node_modules")


def has_package() -> bool:
    os.makedirs(FOLDER, exist_ok=True)
    return os.path.isdir(os.path.join(MODULES, "ioredis")) or harness.works(
        ["npm", "install", "--prefix", FOLDER, "--ignore-scripts", "--no-audit",
         "--no-fund", "--no-save", "--fetch-retries=0", "--fetch-timeout=30000",
         PACKAGE])


def play(options: "harness.argparse.Namespace", directory: str
         ) -> Iterator[str]:
    with RedisCluster(options.bin, directory) as cluster:
        cluster.wait_for_redis()
        done = subprocess.run(
            ["node", os.path.join(HERE, "ioredis_program.js"),
             *(str(cluster.port(node)) for node in cluster.nodes[:2])],
            env={**os.environ, "NODE_PATH": MODULES}, capture_output=True,
            text=True, check=False, timeout=120)
        if done.returncode != 0:
            yield done.stderr[:600]


def main() -> int:
    if shutil.which("npm") is None or not has_package():
        harness.skip(f"it needs npm, and from it {PACKAGE}")
    return harness.run("ioredis", harness.parser_of(__doc__), play)


if __name__ == "__main__":
    sys.exit(main())
