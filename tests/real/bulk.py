"""Writes, compares and measures many objects on a by_hand.Site."""

import base64
import contextlib
import itertools
import json
import os
import random
import sys

import harness

sys.path.insert(0, os.path.join(harness.HERE, os.pardir, "redis"))
import wire  # noqa: E402

MB = 1_000_000
ALL = "--w all --quorums strict"


def on(key, kind, verb, bucket="b", **rest):
    return {"type": kind, "verb": verb, "bucket": bucket, "key": key, **rest}


def noise(size):
    """Text that LZ4 cannot compress."""
    return base64.b64encode(random.randbytes(size)).decode()[:size]


def keys(count, prefix="k"):
    return [f"{prefix}{i}" for i in range(count)]


def writes(names, size, bucket="b"):
    return (on(key, "register", "write", bucket, value=noise(size))
            for key in names)


def deletes(names):
    return (on(key, "register", "delete") for key in names)


def text_of(operations):
    return "".join(json.dumps(one) + "\n" for one in operations)


def execute(site, machine, operations, flags=ALL):
    """Runs `exec` for each 5 MB of operations."""
    operations = iter(operations)
    while True:
        lines = ""
        while len(lines) < 5 * MB and (
                more := text_of(itertools.islice(operations, 100))):
            lines += more
        if not lines:
            return
        site.run(machine, f"exec --in-flight 64 {flags}", lines=lines)


def every_type(prefix=""):
    """Each object's key is the prefix and its type."""
    for kinds, verb, rest in (
            ("register string", "write", {"value": "v"}),
            ("mv", "write-blind", {"value": "one"}),
            ("mv", "write-blind", {"value": "two"}),
            ("set rwset gset hll", "add", {"elements": ["x", "y", "\0é"]}),
            ("json", "write", {"value": {"a": [1, {"": None}], "b": {}}}),
            ("ewflag", "enable", {}),
            ("dwflag", "disable", {}),
            ("counter", "add", {"amount": 10}),
            ("zset", "add", {"elements": ["x"], "value": "1.5"}),
            ("list list", "push-back", {"value": "v"}),
            ("map", "add", {"path": ["in:map", "n:counter"], "amount": -3}),
            ("map", "add", {"path": ["s:set"], "elements": ["x"]})):
        for kind in kinds.split():
            yield on(prefix + kind, kind, verb, **rest)


def contents(site, machine, command="export b"):
    return {line for line in site.run(machine, command).splitlines()
            if line.startswith("{")}


def require_same(found, wanted, what):
    harness.require(
        found == wanted,
        f"{what}: {len(found & wanted)} of {len(wanted)} lines; missing "
        f"{min(wanted - found, default='none'):.120}; unexpected "
        f"{min(found - wanted, default='none'):.120}")


def restored(site, arguments):
    """The contents of a new one-node cluster after `backup restore`."""
    machine = f"z{len(site.processes)}"
    flags, site.flags = site.flags, ""
    site.found(machine)
    site.flags = flags
    site.run(machine, f"backup restore {arguments}", ": restored")
    found = contents(site, machine)
    site.kill(machine)
    return found


def await_empty_logs(site, machines):
    """From then on only transfers move the data, and those can be paused."""
    harness.wait_until(
        lambda: not any(
            partition["log_entries"] for machine in machines
            for partition in site.ask(machine, "digest")[0]["partitions"]),
        "empty delta logs")


def await_unreachable(site, machine, others):
    harness.wait_until(
        lambda: not any(
            member["reachable"] and member["name"] in others
            for member in site.ask(machine, "cluster status")[0]["members"]),
        f"{others} to be unreachable")


def redis(site, machine):
    """The site must have started it `with_redis`."""
    client = wire.Client(site.ports[machine, "redis"])
    harness.wait_until(lambda: client.call("exists", *range(99))[:1] == b":",
                       "leaseholders")
    return client


def files_in(directory):
    """Each file's status by path. Files may vanish meanwhile."""
    found = {}
    for folder, _, names in os.walk(directory):
        for name in names:
            with contextlib.suppress(FileNotFoundError):
                found[f"{folder}/{name}"] = os.stat(f"{folder}/{name}")
    return found


def bytes_in(directory):
    return sum(file.st_size for file in files_in(directory).values())
