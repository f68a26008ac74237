#!/usr/bin/env python3
"""Wrong paths, a log that nobody reads, and data deleted under a node.

  python3 tests/real/mistakes_test.py --bin build/dev/bin
"""

import contextlib
import fcntl
import itertools
import os
import select
import subprocess
import sys

import harness
from cluster import Cluster, free_port

# Every option that reads a file.
NODE_OPTIONS = ("--config", "--identity", "--redis-password-file", "--restore")
COMMANDS = ("exec", "register write b k --file", "status --identity",
            "edge open e --identity", "ca list --dir", "backup verify",
            "backup restore")
NOT_FILES = ("a-folder", "missing", "/dev/zero")
REMOVALS = ("rm -r a", "rm -r a/*", "rm -r a/db", "mv a moved",
            "cp -r a/db copy && rm -r a/db && mv copy a/db")


def wrong_paths(cluster):
    os.mkdir("a-folder")
    daemon = "dovetaild --cluster c --node n --data-dir n " + " ".join(
        f"--{port}listen 127.0.0.1:{free_port(cluster.taken)}"
        for port in ("", "peer-", "redis-"))
    client = f"dovetail --node {cluster.nodes[0].address}"
    lines = [*(f"{daemon} {option}" for option in NODE_OPTIONS),
             *(f"{client} {command}" for command in COMMANDS)]
    for line, path in [*itertools.product(lines, NOT_FILES),
                       (f"{client} set read b k --session", "a-folder")]:
        if (line.split()[-1], path) == ("exec", "/dev/zero"):
            continue  # it streams, so its input may be endless
        program, *words = line.split()
        done = subprocess.run(
            [os.path.join(cluster.binaries, program), *words, path], text=True,
            capture_output=True, check=False, timeout=harness.limit(10))
        if done.returncode <= 0 or path not in done.stdout + done.stderr:
            yield f"{line} {path}: status {done.returncode}, {done.stderr}"
    if os.path.exists("n"):
        yield "a node that was refused left a data directory"


def removed_data(cluster):
    node = cluster.nodes[0]
    for removal in REMOVALS:
        harness.heal(cluster)
        # It may fail halfway, if the node creates a file meanwhile.
        subprocess.run(removal, shell=True, check=False)
        status = node.process.wait(harness.limit(10))
        if status != 1 or "was deleted, moved" not in node.log_tail():
            yield f"after {removal}: status {status}, {node.log_tail(1)}"
        subprocess.run(["rm", "-rf", node.data, node.log], check=True)


def unread_log(cluster):
    node = cluster.nodes[0]
    os.mkfifo(node.log)
    pipe = os.open(node.log, os.O_RDWR)
    size = fcntl.fcntl(pipe, fcntl.F_GETPIPE_SZ)
    os.write(pipe, bytes(size))
    cluster.launch(node)
    harness.wait_until(lambda: cluster.run(["set", "add", "b", "k", "x"], node,
                                           check=False).returncode == 0,
                       "a write, while the log is full", 10)
    read = b""
    while b"ready: " not in read:
        harness.require(select.select([pipe], [], [], harness.limit(10))[0],
                        "the queued lines never came")
        read += os.read(pipe, size)


def play(options, directory):
    with (Cluster(os.path.abspath(options.bin), directory, names=("a",),
                  secured=False) as cluster, contextlib.chdir(directory)):
        yield from wrong_paths(cluster)
        yield from removed_data(cluster)
        unread_log(cluster)


if __name__ == "__main__":
    sys.exit(harness.run("mistakes", harness.parser_of(__doc__), play))
