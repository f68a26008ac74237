"""Does the cluster hold exactly what the raw file says it must?

What must be there is computed here from the packages, in plain Python, without
the store's code. Every check returns its differences as sentences; no
difference is the only way to pass.
"""

import concurrent.futures
import json
import subprocess
import tempfile
import time
from dataclasses import dataclass, field

import dataset
from cluster import ClusterError

BUCKETS = ("packages", "sections", "maintainers", "dependents")
# What two replicas must have in common, of each partition's digest. Log and
# cache are each node's own business.
DIGEST_PARTS = ("rows", "row_entries", "context", "events")
SHOWN_MAX = 20
# Errors that an overloaded machine causes, and how long the demo retries them
# without any progress.
TRANSIENT = ("DEADLINE_EXCEEDED", "UNAVAILABLE", "RESOURCE_EXHAUSTED")
RETRY_SECONDS = 120
RETRY_PAUSE_SECONDS = 0.2


@dataclass
class Expected:
    """All objects, as {(bucket, key): contents}. Counters are (lowest,
    highest)."""
    sets: dict = field(default_factory=dict)
    counters: dict = field(default_factory=dict)
    documents: dict = field(default_factory=dict)

    def keys(self, bucket):
        both = list(self.sets) + list(self.counters) + list(self.documents)
        return {key for in_bucket, key in both if in_bucket == bucket}

    def optional(self, bucket):
        """Counters of which no addition was acknowledged."""
        return {key for (in_bucket, key), (low, _) in self.counters.items()
                if in_bucket == bucket and low == 0}

    def objects(self):
        return len(self.sets) + len(self.counters) + len(self.documents)


def expected_state(packages, acknowledged):
    """`acknowledged`: what each counter was surely given, by the loaders.

    A counter lies between that and what it was to be given in all; the two are
    the same unless a call was cut off.
    """
    expected = Expected()
    totals = {}
    for index, package in enumerate(packages):
        loads = len(dataset.loaders_of(index))
        section = ("sections", package.section)
        totals[section] = totals.get(section, 0) + loads
        expected.sets.setdefault(("maintainers", package.maintainer),
                                 set()).add(package.name)
        for name in package.depends:
            expected.sets.setdefault(("dependents", name),
                                     set()).add(package.name)
        expected.documents["packages", package.name] = {
            "version": package.version, "section": package.section,
            "installed-size": package.installed_size,
            "depends": list(package.depends),
            "loaded-by": {f"loader-{loader}": True
                          for loader in dataset.loaders_of(index)}}
    for key, total in totals.items():
        expected.counters[key] = (acknowledged.get(key, 0), total)
    return expected


# --- Comparing: pure functions ----------------------------------------------


def some(items):
    items = sorted(items)
    rest = f" and {len(items) - 5} more" if len(items) > 5 else ""
    return ", ".join(map(str, items[:5])) + rest


def set_differences(where, expected, actual):
    found = set(actual)
    if len(found) != len(actual):
        yield f"{where}: an element is listed twice"
    if expected - found:
        yield f"{where}: lacks {some(expected - found)}"
    if found - expected:
        yield f"{where}: must not hold {some(found - expected)}"


def value_differences(where, expected, actual):
    """`expected`: a set, an interval (low, high), or a document."""
    if isinstance(expected, set):
        yield from set_differences(where, expected, actual or [])
    elif isinstance(expected, tuple):
        low, high = expected
        if actual is None or not low <= actual <= high:
            must = low if low == high else f"{low} to {high}"
            yield f"{where}: is {actual}, must be {must}"
    elif actual != expected:
        yield f"{where}: is {actual!r}, must be {expected!r}"


def digest_differences(digests, owners):
    """`digests`: {node name: its digests by partition}; `owners`: {partition:
    names of its owners}. Who owns nothing of a partition must have handed over
    what it held for others."""
    for partition, names in sorted(owners.items()):
        first = digests[names[0]].get(partition)
        for name, its in sorted(digests.items()):
            parts = its.get(partition)
            if first is None or parts is None:
                yield f"partition {partition}: node {name} does not know it"
            elif name not in names:
                if parts["events"] != 0:
                    yield f"partition {partition}: node {name} still holds some"
            else:
                for part in DIGEST_PARTS:
                    if parts[part] != first[part]:
                        yield (f"partition {partition}: nodes {names[0]} and "
                               f"{name} differ in {part}")


# --- Reading ----------------------------------------------------------------


def with_retries(read):
    """The result of `read`, a command that changes nothing."""
    deadline = time.monotonic() + RETRY_SECONDS
    while True:
        try:
            return read()
        except (ClusterError, subprocess.TimeoutExpired):
            if time.monotonic() > deadline:
                raise
        time.sleep(RETRY_PAUSE_SECONDS)


def digests(cluster):
    return {node.name: {p["partition"]: p
                        for p in cluster.digest(node)["partitions"]}
            for node in cluster.nodes}


def execute(command, lines):
    """Runs all `lines` through one `dovetail exec`; yields the results."""
    with tempfile.TemporaryFile("w+", encoding="utf-8") as file:
        for line in lines:
            file.write(json.dumps(line) + "\n")
        file.seek(0)
        with subprocess.Popen(command, stdin=file, stdout=subprocess.PIPE,
                              text=True, encoding="utf-8") as process:
            for result in process.stdout:
                yield json.loads(result)


def read_line(bucket, key, object_type, after=None):
    line = {"type": object_type, "verb": "read", "bucket": bucket, "key": key}
    return line if after is None else {**line, "after": after}


def read_objects(cluster, node, wanted, object_type, retry_seconds=0):
    """Yields ((bucket, key), value) for each of `wanted`, as `node` has it.
    Transient errors are retried until no read has succeeded for so long."""
    # R = 1: what one replica holds by itself, whatever the others say; this
    # node's own copy where it has one.
    command = cluster.exec_at(node, "--r", "1")
    parts = {}
    pages = [(target, None) for target in wanted]
    progress = time.monotonic()
    while pages:
        lines = [read_line(*target, object_type, after)
                 for target, after in pages]
        more, answered, error = [], 0, None
        for (target, after), result in zip(pages, execute(command, lines)):
            answered += 1
            if not result.get("ok"):
                error = (f"reading {'/'.join(target)} at node {node.name}: "
                         f"{result.get('code')}: {result.get('message')}")
                if result.get("code") not in TRANSIENT:
                    raise RuntimeError(error)
                more.append((target, after))
                continue
            progress = time.monotonic()
            value = result.get("value")
            if target in parts:
                value = parts.pop(target) + value
            if result.get("more"):
                parts[target] = value
                more.append((target, value[-1]))
            else:
                yield target, value
        if answered != len(pages):
            error = (f"node {node.name} gave {answered} answers to "
                     f"{len(pages)} reads")
        if error is not None:
            if time.monotonic() - progress >= retry_seconds:
                raise RuntimeError(error)
            time.sleep(RETRY_PAUSE_SECONDS)
        pages = more + pages[answered:]


def keys_of(cluster, node, bucket):
    output = with_retries(lambda: cluster.run(
        ["keys", bucket, "--r", "1", "--json", "--timeout", "1m"], node)).stdout
    return [json.loads(line)["key"] for line in output.splitlines()]


# --- The whole check --------------------------------------------------------


def node_differences(cluster, node, expected, sample, seen):
    """Everything that is wrong at `node`; of the documents only `sample`. `seen`
    gets the counters and the sizes of the sets that were read."""
    found = []
    where = f"node {node.name}"
    for bucket in BUCKETS:
        listed = keys_of(cluster, node, bucket)
        must = expected.keys(bucket) - (expected.optional(bucket)
                                        - set(listed))
        found += set_differences(f"{where}, keys of {bucket}", must, listed)
    wanted = (("set", expected.sets), ("counter", expected.counters),
              ("json", {key: expected.documents[key] for key in sample}))
    for object_type, objects in wanted:
        for key, value in read_objects(cluster, node, objects, object_type,
                                       RETRY_SECONDS):
            found += value_differences(f"{where}: {'/'.join(key)}",
                                       objects[key], value)
            if object_type != "json":
                seen[key] = value if object_type == "counter" else len(value)
    return found


def check(cluster, expected, samples):
    """(all differences, what was seen). `samples`: {node name: keys of
    documents to compare}."""
    found = with_retries(
        lambda: list(digest_differences(digests(cluster), cluster.owners())))
    seen = {}
    with concurrent.futures.ThreadPoolExecutor(len(cluster.nodes)) as pool:
        for differences in pool.map(
                lambda node: node_differences(cluster, node, expected,
                                              samples[node.name], seen),
                cluster.nodes):
            found += differences
    return found, seen


def largest_dependents(packages, dependency, count):
    """What the closing query must find, as (size, name)."""
    found = [(package.installed_size, package.name) for package in packages
             if dependency in package.depends]
    return sorted(found, key=lambda it: (-it[0], it[1].encode()))[:count]


def query_differences(expected, output):
    """`output`: of `dovetail json find --json`."""
    found = [(it["value"]["installed-size"], it["key"])
             for it in map(json.loads, output.splitlines())]
    if found != expected:
        yield f"the query finds {found}, must find {expected}"


def report(differences):
    for line in differences[:SHOWN_MAX]:
        print(f"  DIFFERENCE {line}")
    if len(differences) > SHOWN_MAX:
        print(f"  ... and {len(differences) - SHOWN_MAX} more")
