#!/usr/bin/env python3
"""Commands and requests that cost much: others are served meanwhile.

  python3 tests/redis/stall_test.py --bin build/dev/bin [STORY...]

A wait counts by what the node has computed during it, so that other work on the
machine matters little.
"""

import argparse
import contextlib
import json
import os
import re
import socket
import subprocess
import sys
import tempfile
import threading
import time
from typing import Callable, Iterator, NamedTuple, Union

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from wire import Client, Command, RedisCluster, encode, harness  # noqa: E402

# On a busy machine, the same work takes up to three times the CPU time.
WAIT_SECONDS_MAX = 1.5 if harness.TIMED else 6
WATCHED_SECONDS = 2
PATIENCE_SECONDS = 15
MIB = 1 << 20
MANY = 60_000
LONG = "a" * 1000
LAST = b"that was all"
INCR = ("incr", "other")
# Both clients talk to the one of these that does not own key and tag "t".
FAR = "abcd"
FAR_INCR = ("incr", "{t}other")
TOO_MUCH = re.compile("the limit is|overloaded|in time|has no leaseholder")
Line = dict[str, object]


class Story(NamedTuple):
    dear: list[Command]
    before: list[Command] = []  # on another connection, which stays open
    connections: int = 1  # that each send all that is dear
    nodes: str = "a"  # that goes to the last one, all else to the first
    other: Command = INCR  # of who waits
    watched: float = WATCHED_SECONDS  # at the most


class Lines(NamedTuple):
    """The same for `dovetail exec`."""
    dear: list[Line]
    before: list[Line]
    nodes: str = "a"
    other: Command = INCR
    watched: float = WATCHED_SECONDS
    connections = 1


def line(kind: str, verb: str, **more: object) -> Line:
    return {"type": kind, "verb": verb, "bucket": "redis:0", "key": "t", **more}


def by_thousands(kind: str, verb: str) -> list[Line]:
    return [line(kind, verb, elements=[f"{i}.{j}" for j in range(1000)])
            for i in range(40)]


def as_one(commands: list[Command]) -> list[Command]:
    return [("multi",), *commands, ("exec",)]


def tagged(count: int) -> list[str]:
    return [f"{{t}}{i}" for i in range(count)]


PATTERNS = [("psubscribe", f"*{'a' * 500}b{i}") for i in range(7)]
CHANNELS = [("subscribe", f"{LONG}{i}") for i in range(60)]
# Lua's compiler walks the list of all jumps so far for each one more.
JUMPS = "local a return " + "a or " * 50_000 + "a"
ENDLESS = [("eval", "while 1 do end", 1, i) for i in range(1000)]
VALUE = [("set", "{t}v", "v" * MIB)]
SET = [("sadd", "{t}s", *range(5_000))]
ZSET = [("zadd", "{t}z", *(i // 2 for i in range(10_000)))]
LIST = [("rpush", "{t}l", *range(5_000))]
HLL = [("pfadd", "{t}h", *range(50_000))]

STORIES: dict[str, Callable[[], Union[Story, Lines]]] = {
    "pages": lambda: Lines([line("set", "read")] * 500,
                           by_thousands("set", "add")),
    "removed": lambda: Lines([line("rwset", "read")] * 500,
                             by_thousands("rwset", "remove")),
    "pages_far": lambda: Lines([line("set", "read")] * 5000,
                               by_thousands("set", "add")[:10], FAR, FAR_INCR,
                               watched=5),
    "scripts_far": lambda: Story(
        [("eval", "while 1 do end", 1, "t")] * 99, connections=60, nodes=FAR,
        other=FAR_INCR),
    "lpos_far": lambda: Story([("lpos", "{t}l", "none")] * 99, LIST,
                              connections=200, nodes=FAR, other=FAR_INCR),
    "expire": lambda: Lines([line("rwset", "expire", ttl_ms=10**9)] * 500,
                            by_thousands("rwset", "remove")),
    "connections": lambda: Story([("script", "load", JUMPS)], connections=60),
    "publish_far": lambda: Story([("publish", LONG, "m")] * 5000, PATTERNS,
                                 nodes="ab"),
    "publish": lambda: Story(as_one([("publish", LONG, "m")] * 5000), PATTERNS),
    "channels": lambda: Story([("pubsub", "channels", f"*{'a' * 50}b")] * 5000,
                              CHANNELS),
    "load": lambda: Story([("script", "load", JUMPS)]),
    "eval": lambda: Story([("eval", JUMPS, 0)]),
    "scripts": lambda: Story(ENDLESS),
    "scripts_many": lambda: Story(ENDLESS, connections=20),
    # This one takes several turns, so it waits among the commands at the home.
    "scripts_beside_long": lambda: Story(
        ENDLESS, connections=20, other=("sadd", "other", *range(2500))),
    "scripts_as_one": lambda: Story(as_one(ENDLESS[:1] * 1000)),
    "config": lambda: Story([("config", "get", "*[" + "b" * (3 * MIB))] * 9),
    "transaction": lambda: Story(
        as_one([("incr", i) for i in range(300_000)]), watched=10),
    "one_key": lambda: Story(as_one([("incr", "k")] * 300_000), watched=10),
    "mset": lambda: Story([("mset", *tagged(MANY))]),
    "del": lambda: Story([("del", *tagged(MANY))]),
    "exists": lambda: Story([("exists", *["{t}v"] * MANY)], VALUE),
    "bitcount": lambda: Story([("bitcount", "{t}v")] * 5000, VALUE),
    "setbit": lambda: Story(
        as_one([("setbit", "{t}v", 0, i % 2) for i in range(5000)]), VALUE),
    "bitop": lambda: Story([("bitop", "or", *["{t}v"] * MANY)], VALUE),
    "sunion": lambda: Story([("sunion", *["{t}s"] * MANY)], SET),
    "srandmember": lambda: Story([("srandmember", "{t}s", -99_999)] * 99, SET),
    "zunion": lambda: Story([("zunion", MANY, *["{t}z"] * MANY)], ZSET),
    "zadd": lambda: Story([("zadd", "z", *range(MANY))]),
    "zadd_one": lambda: Story(
        [("zadd", "z", *("m" if i % 2 else i for i in range(MANY)))]),
    "zrank": lambda: Story(as_one([
        one for i in range(5000)
        for one in (("zadd", "z", i, i), ("zrank", "z", i))])),
    "rpush": lambda: Story([("rpush", "l", *range(MANY))]),
    "lpos": lambda: Story([("lpos", "{t}l", "none")] * 5000, LIST),
    "linsert": lambda: Story(
        as_one([("linsert", "{t}l", "after", 0, "x")] * 5000), LIST),
    "hset": lambda: Story([("hset", "h", *range(MANY))]),
    "pfcount": lambda: Story([("pfcount", *["{t}h"] * MANY)], HLL),
    "pfcount_apart": lambda: Story(
        [("pfcount", *range(9), *["{t}h"] * 20_000)], HLL),
    "blpop": lambda: Story([("blpop", *range(1000), "0.1")] * 9),
    "sscan": lambda: Story(
        [("sscan", "s", 0, "match", f"*{LONG}b")] * 99,
        [("sadd", "s", "a" * 65_000)]),
}


def processor_seconds(pid: int) -> float:
    with open(f"/proc/{pid}/stat", encoding="ascii") as file:
        fields = file.read().rsplit(")", 1)[1].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def must_run(client: Client, command: Command, begins: bytes = b"") -> None:
    answer = client.call(*command)
    # A home that loses its term says so, as seen just after a cluster's start.
    if b"did not confirm" in answer:
        answer = client.call(*command)
    harness.require(answer[:1] != b"-" and answer.startswith(begins),
                    f"{command[0]}: {answer!r}")


def send(client: Client, commands: bytes) -> None:
    with contextlib.suppress(OSError):  # the node is killed at the end
        client.socket.sendall(commands)


def read_to_last(client: Client, errors: set[str]) -> None:
    with contextlib.suppress(OSError):
        for answer in client.socket.makefile("rb"):
            if answer.startswith(b"-"):
                errors.add(answer.decode(errors="replace").strip())
            if answer.startswith(LAST):
                return


def run_lines(cluster: RedisCluster, lines: list[Line],
              kept: contextlib.ExitStack) -> subprocess.Popen:
    with tempfile.TemporaryFile("w+") as file:
        file.writelines(json.dumps(one) + "\n" for one in lines)
        file.seek(0)
        process = subprocess.Popen(
            [os.path.join(cluster.binaries, "dovetail"), "--node",
             cluster.nodes[-1].address, "--timeout", "60s", "exec"],
            stdin=file, stdout=subprocess.DEVNULL)
    kept.callback(process.kill)
    return process


def wait_for_lines(process: subprocess.Popen, errors: set[str]) -> None:
    if process.wait() > 0:
        errors.add("a line has failed")


def put_owners_first(cluster: RedisCluster) -> None:
    said = cluster.run(["cluster", "where", "redis:0", "t"], cluster.nodes[0])
    names = re.findall(r"\b[a-d]\b", said.stdout.split("partition", 1)[1])
    cluster.nodes.sort(key=lambda node: names.index(node.name))


def start(task: Callable[..., object], *arguments: object) -> threading.Thread:
    thread = threading.Thread(target=task, args=arguments, daemon=True)
    thread.start()
    return thread


def begin(cluster: RedisCluster, story: Union[Story, Lines],
          kept: contextlib.ExitStack, errors: set[str]) -> threading.Thread:
    """Returns what ends with the story."""
    if isinstance(story, Lines):
        harness.require(run_lines(cluster, story.before, kept).wait() == 0,
                        "the lines before have failed")
        return start(wait_for_lines, run_lines(cluster, story.dear, kept),
                     errors)
    clients = [cluster.client(cluster.nodes[0])]
    kept.callback(clients.clear)  # they stay open until then
    for command in story.before:
        must_run(clients[0], command)
    commands = b"".join(map(encode, [*story.dear, ("echo", LAST)]))
    clients += [cluster.client(cluster.nodes[-1])
                for _ in range(story.connections)]
    for client in clients[1:]:
        start(send, client, commands)
    reader = start(read_to_last, clients[1], errors)
    if story.connections > 1 or len(cluster.nodes) > 1:
        return start(time.sleep, story.watched)  # no answer says when
    return reader


def longest_wait(cluster: RedisCluster, other: Client,
                 story: Union[Story, Lines], told: threading.Thread) -> float:
    # Any owner may have become the home.
    watched = cluster.nodes if story.nodes == FAR else cluster.nodes[:1]
    pids = [node.process.pid for node in watched]
    other.socket.settimeout(PATIENCE_SECONDS)
    longest, end = 0.0, time.monotonic() + story.watched
    while told.is_alive() and time.monotonic() < end:
        before = {pid: processor_seconds(pid) for pid in pids}
        try:
            must_run(other, story.other, b":")
        except socket.timeout:
            return PATIENCE_SECONDS
        longest = max(longest, *(processor_seconds(pid) - before[pid]
                                 for pid in pids))
        told.join(0.01)
    return longest


def play(options: argparse.Namespace, directory: str) -> Iterator[str]:
    for name in options.stories or STORIES:
        story = STORIES[name]()
        os.mkdir(folder := os.path.join(directory, name))
        # Only by an identity are several connections one client.
        secured = story.connections > 1
        with RedisCluster(options.bin, folder, story.nodes, secured,
                          shards=1) as cluster:
            cluster.wait_for_redis()
            door = cluster.nodes[0]
            if story.nodes == FAR:
                put_owners_first(cluster)
                # So a write waits for whichever owner has the work.
                cluster.run(["bucket", "create", "redis:0", "--w", "all",
                             "--timeout", "30s"], door)
                door = cluster.nodes[-1]  # it passes on for both clients
            other = Client(cluster.port(door),
                           door.identity if secured else None)
            errors: set[str] = set()
            with contextlib.ExitStack() as kept:
                seconds = longest_wait(cluster, other, story,
                                       begin(cluster, story, kept, errors))
                # What is refused for a slip of the story costs nothing.
                for error in errors.copy():
                    if not TOO_MUCH.search(error):
                        yield f"{name}: {error}"
        print(f"  {name}: {seconds:.2f} s", flush=True)
        if seconds > WAIT_SECONDS_MAX:
            yield f"beside {name} another client has waited {seconds:.1f} s"


if __name__ == "__main__":
    parser = harness.parser_of(__doc__)
    parser.add_argument("stories", nargs="*", metavar="STORY")
    sys.exit(harness.run("stalls", parser, play))
