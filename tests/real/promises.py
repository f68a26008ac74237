"""What the tests of the promises under default settings share: operations for
their tables, a cluster with its callers and faults, and `main`.

The requests that a test judges have default options. Only those that prepare
or inspect data ask all replicas, with a long timeout.
"""

import concurrent.futures
import contextlib
import functools
import itertools
import os
import signal
import subprocess
import sys
import threading
import time
from typing import NamedTuple

import callers
import harness
import namespaces
from cluster import Cluster, ClusterError, Place, free_port

BUCKET = "b"
HOUR_MS = 3_600_000
# Neither passes during a test.
SHORT, LONG = HOUR_MS, 30 * 24 * HOUR_MS
HOSTS = {name: f"10.78.1.{i + 1}" for i, name in enumerate("abcde")}
ALL = ("--r", "all", "--w", "all", "--quorums", "strict")
PATIENT = ("--timeout", "60s")
# A busy machine causes these, and a retry helps.
TRANSIENT = ("UNAVAILABLE", "DEADLINE_EXCEEDED", "RESOURCE_EXHAUSTED")
# How often a fault is repeated for rows whose outcomes were all unknown.
ROUNDS_MAX = 5
BACKLOG_WRITES = 2000


class State(NamedTuple):
    """What a read shows. `value` is None if the object is absent."""
    value: object = None
    ttl: object = None  # SHORT, LONG or None


def op(words, **rest):
    """An operation without a key: op("in:map s:set add", elements=["x"])."""
    *path, verb = words.split()
    if ":" not in path[-1]:
        return {"type": path[-1], "verb": verb, **rest}
    return {"type": path[-1].split(":")[1], "verb": verb, "path": path, **rest}


def at(key, operation, bucket=BUCKET):
    if "batch" in operation:
        return {"batch": [at(key, one, bucket) for one in operation["batch"]]}
    return {**operation, "bucket": bucket, "key": key}


def claim(value):
    return {"batch": [op("register require-absent"),
                      op("register write", value=value)]}


# A write of each type and verb, and what it makes of an absent object.
VALUE_WRITES = {
    words: (op(words, **rest), value) for words, rest, value in (
        ("register write", {"value": "v"}, "v"),
        ("json write", {"value": {"a": 1}}, {"a": 1}),
        ("string write", {"value": "v"}, "v"),
        ("string add", {"amount": 5}, "5"),
        ("mv write", {"value": "v"}, ["v"]),
        ("mv write-blind", {"value": "v"}, ["v"]),
        ("set add", {"elements": ["x"]}, ["x"]),
        ("rwset add", {"elements": ["x"]}, ["x"]),
        ("gset add", {"elements": ["x"]}, ["x"]),
        ("hll add", {"elements": ["x"]}, 1),
        ("ewflag enable", {}, True),
        ("dwflag disable", {}, False),
        ("counter add", {"amount": 5}, 5),
        ("zset add", {"elements": ["x"], "value": "2"}, [["x", "2"]]),
        ("zset increment", {"elements": ["x"], "value": "2"}, [["x", "2"]]),
        ("list push-back", {"value": "v"}, ["v"]),
        ("f:counter add", {"amount": 5}, {"f:counter": 5}),
        ("f:register write", {"value": "v"}, {"f:register": "v"}),
        ("f:string write", {"value": "v"}, {"f:string": "v"}),
        ("in:map f:rwset add", {"elements": ["x"]},
         {"in:map": {"f:rwset": ["x"]}}))}


def read_of(operation):
    """A read of the whole object that `operation` writes."""
    return {**callers.object_of(operation.get("batch", [operation])[-1]),
            "verb": "read"}


def state_in(read, result):
    if not result["present"]:
        return State()
    value = result["value"]
    if read["type"] == "list":
        value = [item for _, item in value]
    if "expires_ms" not in result:
        return State(value)
    left_ms = result["expires_ms"] - time.time() * 1000
    return State(value, SHORT if left_ms < 2 * SHORT else LONG)


def is_transient(result):
    return not result["ok"] and result["code"] in TRANSIENT


def is_retriable(result):
    return is_transient(result) and not result["maybe"]


def is_unknown(result):
    return not result["ok"] and result["maybe"]


def outcome(result):
    return "ok" if result["ok"] else (
        f"{result['code']}{' (maybe)' * result['maybe']}: {result['message']}")


def insist(caller, operations, repeats=is_retriable):
    """Runs the operations, and repeats those that had no effect."""
    results = [None] * len(operations)
    left = list(range(len(operations)))

    def attempt():
        for i, result in zip(left, caller.run([operations[i] for i in left])):
            results[i] = result
        left[:] = [i for i in left if repeats(results[i])]
        return not left

    try:
        harness.wait_until(attempt, "requests to be served", 30)
    except harness.Wrong as error:
        last = results[left[0]]
        raise harness.Wrong(f"{len(left)} like {operations[left[0]]}: "
                            f"{last and outcome(last)}; {error}") from None
    return results


def succeed(caller, operations):
    results = insist(caller, operations)
    for operation, result in zip(operations, results):
        harness.require(result["ok"], f"{operation}: {outcome(result)}")
    return results


def states(caller, operations):
    """Of the objects that the operations write. `caller` must be an `exec`."""
    reads = [read_of(one) for one in operations]
    return list(map(state_in, reads, succeed(caller, reads)))


def in_rounds(names, play):
    """Yields findings. `play(names)` returns a verdict for each name that it
    could judge: what is wrong, or None. The others are played again."""
    left, wrong = list(names), False
    for _ in range(ROUNDS_MAX):
        verdicts = play(left)
        left = [name for name in left if name not in verdicts]
        for name, verdict in verdicts.items():
            if verdict:
                wrong = True
                yield f"{name}: {verdict}"
        if wrong or not left:
            return
    yield from (f"{name}: no attempt could be judged" for name in left)


def in_background(function, *arguments):
    """Returns a future. A test that fails does not wait for it."""
    pool = concurrent.futures.ThreadPoolExecutor(1)
    future = pool.submit(function, *arguments)
    pool.shutdown(wait=False)
    return future


class Loop:
    """Repeats `step` in a thread, until it is left."""

    def __init__(self, step):
        self.rounds = 0
        self._step, self._end = step, threading.Event()

    def __enter__(self):
        self._future = in_background(self._run)
        return self

    def __exit__(self, error, *_):
        self._end.set()
        if error is None:
            self._future.result()

    def _run(self):
        while not self._end.is_set():
            self._step()
            self.rounds += 1

    def await_rounds(self, count):
        goal = self.rounds + count
        harness.wait_until(lambda: self.rounds >= goal or self._future.done(),
                           "a client to make progress", 30)


class Stage(contextlib.ExitStack):
    """One case's cluster and callers. Leaving it ends their processes."""

    def __init__(self, options, directory):
        super().__init__()
        self.options, self.directory = options, directory
        self.binaries = os.path.abspath(options.bin)
        self.cluster = self.everyone = None
        self.nodes, self.http_addresses = [], {}
        self._numbers = itertools.count()

    def create(self, names="abc", places=None, secured=False, settings=""):
        """Returns the nodes, which start() starts. Edges need `secured`, and
        HTTP needs it off."""
        self.cluster = Cluster(
            self.binaries, self.directory,
            settings + "\ninsecure = true" * bool(places), names,
            places or (Place(),), secured)
        self.nodes = self.cluster.nodes
        for node in self.nodes:
            address = f"{node.place.host}:{free_port(self.cluster.taken)}"
            self.http_addresses[node] = address
            node.environment["DOVETAILD_HTTP_LISTEN"] = address
        return self.nodes

    def start(self, *arguments, **given):
        if self.cluster is None:
            self.create(*arguments, **given)
        self.enter_context(self.cluster)
        self.await_whole()
        return self.nodes

    def await_whole(self):
        """Until all nodes reach each other and can be read."""
        self.await_sides(self.nodes)
        if self.everyone:
            self.everyone.close()
        self.everyone = self.exec(self.nodes[0], *ALL, *PATIENT)
        states(self.everyone, [at(f"k{i}", op("set read")) for i in range(64)])

    def unique(self, name):
        return f"{name}{next(self._numbers)}"

    # --- Callers ---

    def through(self, *possible):
        """Those of the `possible` interfaces that this run is to use."""
        return [name for name in possible
                if name.split()[0] in self.options.through.split(",")]

    def exec(self, node, *flags):
        return self._own(callers.Exec(self.binaries, "--node", node.address,
                                      *flags))

    def caller(self, name, *nodes, **settings):
        """Sends everything to the first of `nodes` that responds, unless `name`
        ends with "--route"."""
        kind, *flags = name.split()
        addresses = [node.address for node in nodes]
        if kind == "http":
            return callers.Http(self.http_addresses[nodes[0]])
        if kind == "exec":
            return self._own(callers.Exec(self.binaries, "--node",
                                          ",".join(addresses), *flags))
        return self._library(kind, {"nodes": addresses, "route": bool(flags),
                                    **settings})

    def edge(self, kind, name, inside=()):
        """Opens or reopens the edge in the directory `name`."""
        directory = os.path.join(self.directory, name)
        addresses = [node.address for node in self.nodes]
        if kind == "exec":
            return self._own(callers.ExecEdge(self.binaries, directory,
                                              addresses, inside))
        return self._library(
            kind, {"nodes": addresses, "edge": directory,
                   "identity": os.environ["DOVETAIL_IDENTITY"]}, inside)

    def _library(self, kind, settings, inside=()):
        if kind == "js":
            command = ["node", callers.install_npm_package(
                self.options.npm_package, self.directory)]
        else:
            command = [sys.executable, "-B",
                       os.path.join(harness.HERE, "python_caller.py")]
        package = os.path.join(self.binaries, os.pardir, "python")
        return self._own(callers.Library(
            [*inside, *command], settings,
            env={**os.environ, "PYTHONPATH": package}))

    def _own(self, caller):
        self.callback(caller.close)
        return caller

    # --- Data ---

    def owners_by_tag(self, count=64):
        """The names of the owners of some tags, as receipts give them."""
        tags = [f"{{t{i}}}" for i in range(count)]
        results = succeed(self.everyone,
                          [at(tag, op("set read")) for tag in tags])
        return {tag: set(it["nodes"]) for tag, it in zip(tags, results)}

    def write_backlog(self, caller, tag):
        """What a node that misses it must receive before any later write."""
        succeed(caller, [at(f"{tag}backlog{i}",
                            op("register write", value=os.urandom(100).hex()))
                         for i in range(BACKLOG_WRITES)])

    # --- Faults ---

    def stop(self, *nodes):
        for node in nodes:
            node.process.terminate()
        for node in nodes:
            self.cluster.wait_stopped(node, harness.limit(15))

    def restart(self, node):
        self.stop(node)
        self.cluster.launch(node)
        self.cluster.wait_ready(node)
        self.await_sides(self.nodes)

    @contextlib.contextmanager
    def stalled(self, node):
        node.process.send_signal(signal.SIGSTOP)
        try:
            yield
        finally:
            node.process.send_signal(signal.SIGCONT)

    @contextlib.contextmanager
    def cut_off(self, *side):
        """Drops the packets between `side` and the other nodes, all of which
        the test still reaches. The nodes must be in hosts()."""
        def change_routes(verb):
            for node in self.nodes:
                subprocess.run(
                    ["ip", "-n", node.name, "-batch", "-"], check=True,
                    text=True, input="".join(
                        f"route {verb} blackhole {other.place.host}\n"
                        for other in self.nodes
                        if (other in side) != (node in side)))

        change_routes("add")
        try:
            yield
        finally:
            change_routes("del")

    def sees_only(self, side):
        names = {node.name for node in side}
        return all(member["reachable"] == (member["name"] in names)
                   for node in side
                   for member in self.cluster.view(node)["members"])

    def await_sides(self, *sides):
        for side in sides:
            harness.wait_until(lambda: self.sees_only(side),
                               "the nodes to know whom they reach")


@functools.cache
def hosts():
    """A network namespace for each of up to five nodes."""
    return [Place("", "", host, namespaces.add_host(name, host))
            for name, host in HOSTS.items()]


def main(doc, *cases, with_hosts=(), probe=lambda: None, **more):
    """Runs each case that is named, or all, on a stage of its own. A case
    yields findings. `more` are further options with their defaults."""
    by_name = {case.__name__: case for case in cases}
    parser = harness.parser_of(doc)
    parser.add_argument("cases", nargs="*", help=", ".join(by_name))
    parser.add_argument("--through", default="exec,http",
                        help="any of exec,http,python,js")
    parser.add_argument("--npm-package", help="by default in build/package")
    for name, default in more.items():
        parser.add_argument(f"--{name}", type=type(default), default=default)
    chosen = parser.parse_args().cases or list(by_name)

    def prepare():
        probe()
        if any(by_name[name] in with_hosts for name in chosen):
            namespaces.enter_network()

    def play(options, directory):
        for name in chosen:
            began, count = time.monotonic(), 0
            os.mkdir(os.path.join(directory, name))
            for finding in findings_of(by_name[name], options,
                                       os.path.join(directory, name)):
                # All of them, since it matters which rows fail.
                print(f"  {name}: {finding}"[:harness.FINDING_CHARACTERS_MAX])
                count += 1
            print(f"{name}: {time.monotonic() - began:.0f} s", flush=True)
            if count:
                yield f"{name}: {count} wrong"

    return harness.run("promises", parser, play, prepare=prepare)


def findings_of(case, options, directory):
    try:
        with Stage(options, directory) as stage:
            yield from case(stage)
    except (harness.Wrong, ClusterError, subprocess.SubprocessError) as error:
        yield str(error)
