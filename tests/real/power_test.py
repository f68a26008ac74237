#!/usr/bin/env python3
"""A power failure loses no acknowledged write, unless `wal` was asked for.

  python3 tests/real/power_test.py --bin build/dev/bin

Nodes and edges run under strace. A power failure is SIGKILL for all of them,
after which each write-ahead log is cut to what had been written when its last
complete fsync began. SIGKILL alone shows nothing, since the kernel keeps the
data. An fsync covers all earlier writes too, so each row gets a failure of its
own, directly after its reply.
"""

import collections
import os
import pathlib
import re
import sys
import unittest.mock

import harness
import promises
import tracing
from cluster import Place
from promises import VALUE_WRITES, State, at, op, states, succeed

SYNCS = ("fsync", "fdatasync")
# Lines of `strace -f -y`. Another thread's line can split a call in two.
BEGIN = re.compile(
    r"(?P<thread>\d+) +(?P<call>\w+)\(\d+<(?P<path>[^>]*/\d+\.log)>")
END = re.compile(r"(?P<thread>\d+) .*\) += (?P<result>-?\d+)")
# Background fsyncs would hide which ones the writes have waited for.
RARE_FSYNCS = "fsync_period_ms = 60000"
WAL_WRITES = 20


class Disk:
    """The write-ahead logs of the process that was last run `inside`."""

    def __init__(self, trace):
        self._trace = pathlib.Path(trace)
        # With -D, the caller's child is the process itself, and not strace.
        self.inside = ("strace", "-D", "-f", "--seccomp-bpf", "-y", "-s", "0",
                       "-o", trace, "-e",
                       f"trace=write,writev,pwrite64,{','.join(SYNCS)}")

    def _calls(self):
        """Yields each finished call on a log: its name, path and result, and
        the bytes that the log had when it began."""
        written, running = collections.Counter(), {}
        for line in self._trace.read_text().splitlines():
            if begin := BEGIN.match(line):
                running[begin["thread"]] = (begin["call"], begin["path"],
                                            written[begin["path"]])
            if (end := END.match(line)) and end["thread"] in running:
                call, path, length = running.pop(end["thread"])
                if call not in SYNCS:
                    written[path] += max(0, int(end["result"]))
                yield call, path, int(end["result"]), length

    def fsyncs(self):
        return sum(call in SYNCS for call, *_ in self._calls())

    def lose_power(self, process):
        """`process` must have been killed."""
        harness.wait_until(
            lambda: re.search(rf"^{process.pid} +\+\+\+ killed",
                              self._trace.read_text(), re.M), "strace to end")
        kept = {}
        for call, path, result, length in self._calls():
            is_synced = call in SYNCS and result == 0
            kept[path] = max(kept.get(path, 0), length * is_synced)
        harness.require(kept, f"{self._trace} shows no write-ahead log")
        for path in filter(os.path.exists, kept):
            os.truncate(path, kept[path])
        self._trace.unlink()


def start_traced(stage, names, settings=""):
    disks = [Disk(os.path.join(stage.directory, f"{name}.trace"))
             for name in names]
    stage.start(names, [Place(inside=disk.inside) for disk in disks],
                settings=settings)
    return disks


def fail_power(stage, disks):
    for node in stage.nodes:
        node.process.kill()
    for node, disk in zip(stage.nodes, disks):
        node.process.wait()
        disk.lose_power(node.process)
    harness.heal(stage.cluster)
    stage.await_whole()


def values(prefix, bucket=promises.BUCKET):
    """Each row returns what must be stored before it, its writes, and the
    states that they lead to."""
    return [], [at(f"{prefix} {name}", write, bucket)
                for name, (write, _) in VALUE_WRITES.items()], [
                    State(value) for _, value in VALUE_WRITES.values()]


def claim(prefix, bucket=promises.BUCKET):
    return [], [at(prefix, promises.claim("ann"), bucket)], [State("ann")]


def delete(prefix, bucket=promises.BUCKET):
    return ([at(prefix, op("register write", value="secret"), bucket)],
            [at(prefix, op("register delete"), bucket)], [State()])


def losses(writes, wanted, seen):
    lost = [write for write, one, other in zip(writes, wanted, seen)
            if one != other]
    return lost and f"lost {len(lost)} of {len(writes)}, such as {lost[0]}"


def check(stage, disks, name, make_caller, row, bucket=promises.BUCKET):
    def play(_):
        before, writes, wanted = row(stage.unique("k"), bucket)
        succeed(stage.exec(stage.nodes[0], *promises.ALL, *promises.PATIENT,
                           "--durability", "fsync"), before)
        results = promises.insist(make_caller(), writes)
        if any(map(promises.is_unknown, results)):
            return {}
        fail_power(stage, disks)
        for result in results:
            harness.require(result["ok"], promises.outcome(result))
        verdict = losses(writes, wanted, states(stage.everyone, writes))
        if row is claim:
            key = promises.read_of(writes[0])["key"]
            again, = promises.insist(stage.everyone,
                                     [at(key, promises.claim("bob"), bucket)],
                                     promises.is_transient)
            if not again.get("condition_failed"):
                verdict = f"a second claim: {promises.outcome(again)}"
        return {name: verdict}

    return promises.in_rounds([name], play)


def check_defaults(stage, names, interfaces):
    disks = start_traced(stage, names)
    for i, interface in enumerate(interfaces):
        # Interfaces differ only in how they leave the durability unset.
        rows = (values,) if i and harness.SMALL else (values, claim, delete)
        for row in rows:
            yield from check(
                stage, disks, f"{interface}: {row.__name__}",
                lambda: stage.caller(interface, stage.nodes[0]), row)


def one_node(stage):
    yield from check_defaults(stage, "a",
                              stage.through("exec", "http", "python", "js"))


def three_nodes(stage):
    yield from check_defaults(stage, "abc", ["exec"])


def edge(stage):
    stage.start("a", secured=True)
    disk = Disk(os.path.join(stage.directory, "edge.trace"))
    for kind in stage.through("exec", "python", "js"):
        for row in values, delete:
            name = stage.unique("edge")
            before, writes, wanted = row(f"{{{name}}}")
            succeed(stage.everyone, before)
            device = stage.edge(kind, name, disk.inside)
            device.subscribe(promises.BUCKET, f"{{{name}}}")
            harness.wait_until(device.sync, "the edge to sync")
            succeed(device, writes)
            process = device.process
            device.close()
            disk.lose_power(process)
            harness.wait_until(stage.edge(kind, name).sync, "the edge to sync")
            if lost := losses(writes, wanted, states(stage.everyone, writes)):
                yield f"{kind}: {row.__name__}: {lost}"


def check_wal(stage, disks, name, flags=(), bucket=promises.BUCKET):
    """Plain writes do not wait for the disk, and a claim still does."""
    def make_caller():
        return stage.exec(stage.nodes[0], *flags, *promises.PATIENT)

    caller, before = make_caller(), disks[0].fsyncs()
    for _ in range(WAL_WRITES):
        succeed(caller, [at("k", op("counter add", amount=1), bucket)])
    if (fsyncs := disks[0].fsyncs() - before) >= WAL_WRITES / 2:
        yield f"{name}: {WAL_WRITES} writes took {fsyncs} fsyncs"
    yield from check(stage, disks, f"{name}: claim", make_caller, claim, bucket)


def create_bucket(stage, durability):
    stage.cluster.run(["bucket", "create", durability, "--durability",
                       durability], stage.nodes[0])
    return durability


def wal_by_client(stage):
    disks = start_traced(stage, "a", RARE_FSYNCS)
    yield from check_wal(stage, disks, "request", ("--durability", "wal"))
    yield from check_wal(stage, disks, "bucket", (),
                         create_bucket(stage, "wal"))


def wal_by_setting(stage):
    disks = start_traced(stage, "a", f'{RARE_FSYNCS}\ndurability = "wal"')
    yield from check_wal(stage, disks, "setting")
    yield from check(
        stage, disks, "a request for fsync",
        lambda: stage.exec(stage.nodes[0], "--durability", "fsync"), values)
    yield from check(stage, disks, "a bucket with fsync",
                     lambda: stage.exec(stage.nodes[0]), values,
                     create_bucket(stage, "fsync"))


def wal_by_flag(stage):
    """On three nodes, so that a claim needs the fsyncs of other replicas."""
    flags = os.environ.get("DOVETAIL_TEST_NODE_FLAGS", "")
    with unittest.mock.patch.dict(
            os.environ, DOVETAIL_TEST_NODE_FLAGS=f"{flags} --durability wal"):
        yield from check_wal(stage, start_traced(stage, "abc", RARE_FSYNCS),
                             "flag")


if __name__ == "__main__":
    sys.exit(promises.main(__doc__, one_node, three_nodes, edge, wal_by_client,
                           wal_by_setting, wal_by_flag, probe=tracing.probe))
