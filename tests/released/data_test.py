#!/usr/bin/env python3
"""What earlier releases left on disk is opened, and answers as it did then.

  python3 tests/released/data_test.py --bin build/dev/bin [--interrupted]

For each release there is a folder with copies of a data directory, questions
and the answers of that time (its README.md says how they were made). Each copy
is opened twice: the second time by what the first has written. What its clients
kept, a session, a token of a read or an edge, still counts. And a backup of
that time brings everything to a new cluster. clusters_test.py does the same for
the releases whose data is that of several nodes. No command prepares a node.

With --interrupted, each node is first killed while it starts on its copy.
"""

import argparse
import difflib
import json
import os
import pathlib
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
from typing import Iterator

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, HERE)
from node import Contact, LoneNode, interrupt_start  # noqa: E402
from releases import report  # noqa: E402

COPIES = ("killed", "stopped")
# Of the bucket that had properties, and the releases whose data has it.
WITH_BUCKET = ("5aa9710", "666189f")
BUCKET = "orders"
PROPERTIES = {"w": "all", "durability": "fsync"}
# What the token was read from.
SET = ("kept", "cart")


def other_answers(node: Contact, release: str) -> Iterator[str]:
    folder = pathlib.Path(HERE, release)
    if (folder / "read.jsonl").exists():
        yield from node.other_answers(f"{folder}/read.jsonl",
                                      f"{folder}/expected.jsonl")
    else:
        yield from other_cli_answers(node, folder)
    yield from other_redis_answers(node, release)


def other_cli_answers(node: Contact, folder: pathlib.Path) -> Iterator[str]:
    printed = ""
    for command in (folder / "cli.txt").read_text("utf-8").splitlines():
        done = node.run(*shlex.split(command))
        printed += done.stdout
        if done.returncode != 0:
            yield f"{command}: {done.stderr}"
    expected = (folder / "cli-expected.txt").read_text("utf-8")
    for line in difflib.unified_diff(expected.split("\n"), printed.split("\n"),
                                     "then", "now", n=0, lineterm=""):
        yield line[:200]


def other_properties(node: LoneNode, release: str) -> Iterator[str]:
    if release not in WITH_BUCKET:
        return
    described = node.run("--json", "bucket", "describe", BUCKET)
    properties = json.loads(described.stdout or "{}").get("properties")
    if properties != PROPERTIES:
        yield (f"the bucket {BUCKET} had {PROPERTIES}, and has {properties} "
               f"{described.stderr}")


def lost_tokens(node: LoneNode, release: str, directory: str) -> Iterator[str]:
    """Goes on with a session of then, and removes what a read of then saw."""
    session = os.path.join(directory, "session")
    shutil.copy(os.path.join(HERE, release, "session.bin"), session)
    seen = node.run("--session", session, "set", "read", *SET)
    if seen.stdout != "{bread, eggs}\n":
        yield f"a session of then sees {seen.stdout}{seen.stderr}"
    with open(os.path.join(HERE, release, "token.txt"),
              encoding="ascii") as file:
        token = file.read().strip()
    removed = node.run("set", "remove", *SET, "bread", "--token", token)
    left = node.run("set", "read", *SET)
    if left.stdout != "{eggs}\n":
        yield (f"a removal by a token of then leaves {left.stdout}"
               f"{removed.stdout}{removed.stderr}")


def other_redis_answers(node: Contact, release: str) -> Iterator[str]:
    folder = pathlib.Path(HERE, release)
    if not (folder / "redis.txt").exists():
        return
    said = subprocess.run(
        ["redis-cli", "-p", str(node.redis_port)], capture_output=True,
        input=(folder / "redis.txt").read_bytes(), check=False, timeout=60)
    if said.stdout != (folder / "redis-expected.txt").read_bytes():
        yield f"Redis clients get {said.stdout!r} {said.stderr!r}"


def lost_client_state(node: LoneNode, _: str, directory: str) -> Iterator[str]:
    """The grant, session and edge that 666189f/README.md describes."""
    edge = os.path.join(directory, "edge")
    session = os.path.join(directory, "session")
    for command, expected in (
            (("rights",), r"client/web.*(read,write.*kept|kept.*read,write)"),
            (("--session", session, "register", "read", "kept", "in-session"),
             r'^"?yes"?$'),
            (("edge", "open", edge), ""),
            (("edge", "sync", edge), ""),
            (("counter", "read", "kept", "from-edge"), "^7$"),
            (("set", "read", "kept", "offline"), "^{pending}$")):
        done = node.run(*command)
        if done.returncode != 0 or not re.search(expected, done.stdout):
            yield f"{' '.join(command)}: {done.stdout}{done.stderr}"


def lost_edge_writes(node: LoneNode, _: str, directory: str) -> Iterator[str]:
    """The edge that de00d163/README.md describes."""
    edge = os.path.join(directory, "edge")
    for command in (("open", edge, "--node", node.address), ("sync", edge)):
        done = node.run("edge", *command)
        if done.returncode != 0:
            yield f"edge {command[0]}: {done.stdout}{done.stderr}"
            return
    for name, where in (("node", ()), ("edge", ("--edge", edge))):
        done = node.run(*where, "counter", "read", "kept", "wide")
        if done.stdout != "307\n":
            yield f"the {name} counts {done.stdout}{done.stderr}"
        done = node.run(*where, "document", "read", "kept", "doc-edited")
        document = json.loads(done.stdout or "{}")
        if (document.get("address", {}).get("city") != "Graz"
                or document.get("tags") != ["a", "z", {"b": [1, 2]}]):
            yield f"the {name} has the document {document} {done.stderr}"


def lost_documents(node: LoneNode, _: str, directory: str) -> Iterator[str]:
    """The native edge that e9ebbaec/README.md describes."""
    edge = os.path.join(directory, "edge")
    for command in (("open", edge, "--node", node.address), ("sync", edge)):
        done = node.run("edge", *command)
        if done.returncode != 0:
            yield f"edge {command[0]}: {done.stdout}{done.stderr}"
            return
    for name, where in (("node", ()), ("edge", ("--edge", edge))):
        done = node.run(*where, "--json", "json", "read", "kept", "native")
        document = json.loads(done.stdout or "null") or {}
        if (document.get("likes") != 3
                or document.get("stops") != ["c", "a", "b"]):
            yield f"the {name} has the document {document} {done.stderr}"
        for key, expected in (("persisted", "{x}"), ("extended", "{x}"),
                              ("expired", "{}")):
            done = node.run(*where, "set", "read", "kept", key)
            if done.stdout != f"{expected}\n":
                yield f"the {name} has {key} as {done.stdout}{done.stderr}"


# By release: the archive that has its backup, and what its clients kept.
BACKUP_IN = {"5aa9710": "backup", "666189f": "client-side",
             "de00d163": "client-side", "e9ebbaec": "client-side"}
# Its directory there, unless that is `backup`.
BACKUP_AT = {"e9ebbaec": "repository"}
CLIENT_CHECKS = {"5aa9710": lost_tokens, "666189f": lost_client_state,
                 "de00d163": lost_edge_writes, "e9ebbaec": lost_documents}
# A write that the data directories hold, and the backup does not.
AFTER_BACKUP = dict.fromkeys(("de00d163", "e9ebbaec"),
                             ("set", "add", "kept", "late", "x", "y"))


def unpack(cmake: str, release: str, name: str, directory: str) -> None:
    # CMake's tar knows zstd wherever there is a build.
    subprocess.run([cmake, "-E", "tar", "xf",
                    os.path.join(HERE, release, f"{name}.tar.zst")],
                   cwd=directory, check=True)


def check_copy(binaries: str, release: str, directory: str) -> Iterator[str]:
    log = os.path.join(directory, "log")
    data = os.path.join(directory, "data")
    with LoneNode(binaries, data, log) as node:
        yield from other_answers(node, release)
        yield from other_properties(node, release)
    with LoneNode(binaries, data, log) as node:
        yield from other_answers(node, release)
        yield from other_properties(node, release)
        yield from CLIENT_CHECKS[release](node, release, directory)


def check_backup(binaries: str, release: str, directory: str) -> Iterator[str]:
    node = LoneNode(binaries, os.path.join(directory, "new"),
                    os.path.join(directory, "log"))
    node.tell("--cluster", "kept", "--node", "new", "--partitions", "16",
              "--member", f"new={node.peer_address}")
    with node:
        backup = os.path.join(directory, BACKUP_AT.get(release, "backup"))
        for verb in ("verify", "restore"):
            done = node.run("backup", verb, backup)
            if done.returncode != 0:
                yield f"backup {verb}: {done.stdout}{done.stderr}"
        if release in AFTER_BACKUP:
            node.run(*AFTER_BACKUP[release]).check_returncode()
        yield from other_answers(node, release)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.split("\n", 1)[0])
    parser.add_argument("--bin", required=True)
    parser.add_argument("--cmake", default="cmake")
    parser.add_argument("--interrupted", action="store_true")
    options = parser.parse_args()
    found: list[str] = []
    for release in BACKUP_IN:
        for name in COPIES if options.interrupted else (*COPIES, "backup"):
            with tempfile.TemporaryDirectory(
                    prefix="dovetail-released-") as directory:
                unpack(options.cmake, release, BACKUP_IN[release], directory)
                if name in COPIES:
                    unpack(options.cmake, release, name, directory)
                if options.interrupted:
                    data = os.path.join(directory, "data")
                    node = LoneNode(options.bin, data, f"{directory}/log")
                    interrupt_start(node.launch, data)
                check = check_backup if name == "backup" else check_copy
                found += [f"{release}, {name}: {finding}" for finding in
                          check(options.bin, release, directory)]
    return report(found, f"{len(BACKUP_IN)} releases")


if __name__ == "__main__":
    sys.exit(main())
