"""Wrote samples in this folder with the programs of f51e1539. It is kept to
show what they hold, and is never changed.

  python3 tests/released/f51e1539/record.py --bin DIRECTORY SAMPLE...
"""

import contextlib
import json
import os
import shutil
import subprocess
import sys
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from samples import FOLDER, Cluster, Contact, Sample  # noqa: E402
from samples import free_port, harness, unpack  # noqa: E402
import encodings_test  # noqa: E402
from clusters_test import expect, soon  # noqa: E402

REDIS_WRITES = b"""SET s hello
INCRBY n 7
RPUSH l a b c
HSET h f 1
ZADD z 2 m
SET t x EX 3000000000
"""


def archive(name, *paths):
    subprocess.run(["tar", "--sort=name", "--owner=0", "--group=0", "-I",
                    "zstd -19 --long=27", "-cf", FOLDER / f"{name}.tar.zst",
                    *paths], check=True)


def archive_nodes(name, cluster, *paths):
    os.mkdir("three")
    for node in cluster.nodes:
        if os.path.exists(node.data):
            shutil.move(node.data, "three")
    archive(name, "three", *paths)


def write_lines(path, lines):
    Path(path).write_text("".join(json.dumps(it) + "\n" for it in lines))


class Model:
    """Writes objects. The expected answers follow from what it has written."""

    def __init__(self):
        self.reads, self.answers = [], []

    def write(self, contact, prefix, count, *flags, kinds=None, size=1):
        lines = []
        for i in range(count):
            text = f"{prefix}{i};" * size
            for kind, verb, field, value in (
                    ("register", "write", "value", text),
                    ("set", "add", "elements", [text, "z"]),
                    ("counter", "add", "amount", i + 1),
                    ("json", "write", "value", {"n": i, "tags": [text]})):
                if kinds is None or kind in kinds:
                    place = {"type": kind, "bucket": "kept",
                             "key": f"{prefix}{i}"}
                    lines.append({**place, "verb": verb, field: value})
                    self.reads.append({**place, "verb": "read"})
                    self.answers.append({"ok": True, "value": value})
        done = contact.run("exec", "--in-flight", "4", "--timeout", "60s",
                           *flags, given="\n".join(map(json.dumps, lines)))
        harness.require(done.returncode == 0, done.stderr + done.stdout)

    def save(self):
        write_lines("read.jsonl", self.reads)
        write_lines("expected.jsonl", self.answers)
        return "read.jsonl", "expected.jsonl"


def new_cluster(options, settings="", names=("a", "b", "c")):
    cluster = Cluster(options.bin, os.getcwd(), settings, names, secured=False,
                      name="kept")
    return cluster, Contact(options.bin, cluster.nodes[0].address), Model()


def join(cluster, name):
    first = cluster.nodes[0]
    node = type(first)(name, cluster.directory, cluster.taken)
    Path(node.config).write_text(
        f'node = "{name}"\nlisten = "{node.address}"\nshards = 1\n'
        f'peer_listen = "{node.peer_address}"\ndata_dir = "{node.data}"\n'
        f'join = "{first.address}"\n')
    cluster.nodes.append(node)
    cluster.launch(node)
    cluster.wait_ready(node)
    return node


def transfer(options):
    cluster, contact, model = new_cluster(
        options, "replicas = 2\ntransfer_mb_per_second = 1\n"
        "transfers_at_once = 1")

    def moving():
        return json.loads(expect(contact, "--json cluster transfers"))

    with cluster:
        a, b, c = cluster.nodes
        soon(contact, "json write other founded {}")
        model.write(contact, "before", 32, "--w", "all")
        model.write(contact, "large", 96, "--w", "all", kinds=["register"],
                    size=12_000)
        time.sleep(10)  # the logs are trimmed, so hash trees move the data
        soon(contact, "cluster weight c 200")
        soon(contact, "cluster commit")
        harness.wait_until(lambda: moving()["bytes"] > 0, "a transfer")
        model.write(contact, "during", 16, "--w", "all")
        print(expect(contact, "cluster transfers"))
        harness.require(moving()["transfers"], "the transfers have ended")
        for node in (b, c):
            cluster.kill(node)
        harness.wait_until(lambda: sum(
            it["reachable"] for it in cluster.view(a)["members"]) == 1, "loss")
        model.write(contact, "hinted", 32, "--w", "1",
                    kinds=["register", "set", "counter"])
        view = cluster.view(a)
        print(view["hints"], "hints")
        harness.require(view["hints"] and "votes" not in view["features"], view)
    archive_nodes("transfer", cluster, *model.save())


def votes(options):
    cluster, contact, model = new_cluster(options)
    port = free_port(cluster.taken)
    cluster.nodes[0].environment["DOVETAILD_REDIS_LISTEN"] = f"127.0.0.1:{port}"

    def redis(lines):
        return subprocess.run(["redis-cli", "-p", str(port)], input=lines,
                              capture_output=True, check=True).stdout

    with cluster:
        soon(contact, "cluster enable-votes")
        soon(contact, "cluster enable-redis")
        harness.wait_until(lambda: all(cluster.view(node)["epoch"] > 1
                                       for node in cluster.nodes), "a vote")
        harness.wait_until(
            lambda: redis(b"EXISTS s n l h z t\n") == b"0\n", "leaseholders")
        print(redis(REDIS_WRITES))
        model.write(contact, "key", 16, "--w", "all")
        print(expect(contact, "cluster status"))
    archive_nodes("votes", cluster, *model.save())


def founder(options):
    cluster, contact, model = new_cluster(options)
    a = cluster.nodes[0]
    cluster.launch(a)
    cluster.wait_ready(a)
    model.write(contact, "alone", 8, "--w", "1",
                kinds=["register", "set", "counter"])
    harness.require("origin" not in cluster.view(a), "it has an origin")
    cluster.kill(a)
    archive_nodes("founder", cluster, *model.save())


def unfinished(options, version, release):
    """Adding nodes never enables features."""
    cluster, contact, _ = new_cluster(options, names=("a",))
    unpack(options.cmake, release, "stopped", ".")
    os.rename("data", "a")
    with cluster:
        a = cluster.nodes[0]
        has_votes = "votes" in cluster.view(a)["features"]
        if has_votes:
            soon(contact, "cluster autopilot off")
        for name in "bc":
            join(cluster, name)
        cluster.wait_until_met()
        soon(contact, "cluster join b c")
        soon(contact, "cluster commit")
        harness.wait_until(lambda: "nothing is on its way" in contact.run(
            "cluster", "transfers").stdout, "the transfers")
        harness.require(not harness.demo.wait_until_identical(cluster), "sync")
        print(expect(contact, "cluster status"))
        harness.require(cluster.view(a)["pending_features"], "it is finished")
        cluster.stop_all()
    archive_nodes(f"unfinished-{version}", cluster)


def unfinished_from_0_3_0(options):
    unfinished(options, "0.3.0", "e9ebbaec")


def unfinished_from_0_1_1(options):
    unfinished(options, "0.1.1", "666189f")


def export_and_token(options):
    with Sample(options, "stopped", os.getcwd()) as cluster:
        contact = cluster.contact(cluster.nodes[0])
        Path("export.jsonl").write_text("".join(
            expect(contact, f"export {bucket}")
            for bucket in ("kept", "lists", "timed")), "utf-8")
        read = expect(contact, "--json set read kept late --token-out")
    (FOLDER / "token.txt").write_text(json.loads(read)["token"] + "\n")
    archive("export", "export.jsonl")


def encoded(options):
    (FOLDER / "encoded").mkdir(exist_ok=True)
    for name in encodings_test.CONFIGURATIONS:
        os.mkdir(name)
        first = Sample(options, name, os.path.abspath(name)).nodes[0]
        (FOLDER / f"encoded/{name}.bin").write_bytes(
            encodings_test.stored_configuration(first))
    os.mkdir("hello")
    cluster = Sample(options, "stopped", os.path.abspath("hello"))
    hello = encodings_test.sent_hello(cluster, *cluster.nodes[:2])
    cluster.kill_all()
    (FOLDER / "encoded/hello.bin").write_bytes(hello)


def record(options, directory):
    for name in options.samples:
        os.mkdir(f"{directory}/{name}")
        with contextlib.chdir(f"{directory}/{name}"):
            globals()[name](options)
    return []


if __name__ == "__main__":
    parser = harness.parser_of(__doc__)
    parser.add_argument("--cmake", default="cmake")
    parser.add_argument("samples", nargs="+")
    sys.exit(harness.run("record", parser, record))
