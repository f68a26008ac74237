"""Nodes started with flags, and commands typed as an operator would."""

import collections
import contextlib
import json
import os
import pathlib
import re
import shlex
import signal
import subprocess
import time

import harness
from cluster import free_port, is_founded


def json_lines(text):
    return [json.loads(line) for line in text.splitlines()
            if line.startswith("{")]


class Site:
    """A machine is a name, with ports, a data directory and a log."""

    def __init__(self, binaries, options=None):
        self.binaries = binaries
        self.options = options
        self.flags = ""  # for every node
        self.with_redis = False  # whether nodes start with a Redis port
        taken = set()
        self.ports = collections.defaultdict(lambda: free_port(taken))
        self.processes = {}

    def address(self, machine, kind="client"):
        return f"127.0.0.1:{self.ports[machine, kind]}"

    def members(self, machines):
        return " ".join(f"--member {one[0]}={self.address(one, 'peer')}"
                        for one in machines)

    def join(self, machine):
        return f"--join {self.address(machine)}"

    def log(self, machine):
        return pathlib.Path(f"{machine}.log").read_text(errors="replace")

    def running(self, machine):
        return self.processes[machine].poll() is None

    def start(self, machine, flags=""):
        """Until it is ready or has exited. The node's name is the machine's
        first letter, so that two clusters can have the same names."""
        words = (f"--cluster prod --partitions 16 --shards 1 "
                 f"--node {machine[0]} "
                 f"--data-dir {machine} --backup-dir backups/{machine} "
                 f"--request-timeout-ms 30000 --listen {self.address(machine)} "
                 f"--peer-listen {self.address(machine, 'peer')} "
                 f"{self.flags} {flags}")
        if self.with_redis:
            words += f" --redis-listen {self.address(machine, 'redis')}"
        with open(f"{machine}.log", "wb") as log:
            self.processes[machine] = subprocess.Popen(
                [os.path.join(self.binaries, "dovetaild"), *words.split()],
                stdout=log, stderr=log)
        harness.wait_until(
            lambda: "ready: " in self.log(machine) or not self.running(machine),
            f"{machine} to start")

    def found(self, *machines):
        for machine in machines:
            self.start(machine, self.members(machines) * (len(machines) > 1))
        self.await_founding(*machines)

    def await_founding(self, *machines):
        """Until the first vote is over, and Redis support enabled if wanted."""
        def is_ready(machine):
            done = self.attempt(machine, "cluster status --json")
            return any(is_founded(view) and view["redis"] >= self.with_redis
                       for view in json_lines(done.stdout)
                       if done.returncode == 0)

        for machine in machines:
            harness.wait_until(lambda: is_ready(machine),
                               f"the founding at {machine}")
            self.soon(machine, "set read b k --r all --quorums strict")

    def grow(self, first, *others):
        for machine in others:
            self.start(machine, self.join(first))
            self.soon(first, f"cluster join {machine[0]}")
        self.commit(first)

    def commit(self, machine, flags=""):
        """The members also vote by themselves, on a first ring or a new disk,
        so each attempt reads the plan again."""
        def command():
            plan = json.loads(self.run(machine, "cluster plan --json"))
            return f"cluster commit --epoch {plan['epoch']} {flags}"

        with contextlib.suppress(harness.Wrong):
            harness.wait_until(
                lambda: self.attempt(machine, command()).returncode == 0,
                "the commit", 45)
            return
        self.run(machine, command())

    def settle(self, machine):
        self.soon(machine, "cluster transfers", "nothing is on its way")

    def kill(self, *machines):
        for machine in machines:
            self.processes[machine].kill()
            self.processes[machine].wait()

    def words(self, machine, command):
        node = ["--node", self.address(machine)] if machine else []
        return [os.path.join(self.binaries, "dovetail"), *node,
                *shlex.split(command)]

    def attempt(self, machine, command, lines=""):
        return subprocess.run(
            self.words(machine, command), input=lines, stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT, text=True, check=False, timeout=120)

    def run(self, machine, command, says="", status=0, lines=""):
        done = self.attempt(machine, command, lines)
        harness.require(
            done.returncode == status and re.search(says, done.stdout),
            f"{command}: status {done.returncode}, {done.stdout[-300:]}")
        return done.stdout

    def ask(self, machine, command, status=0):
        """The JSON lines that a command prints."""
        return json_lines(self.run(machine, f"{command} --json", "", status))

    def interrupt(self, machine, command, condition):
        """Kills a command once `condition` holds. The command is suspended
        during each check, so that it cannot outrun a slow one."""
        def step():
            process.send_signal(signal.SIGCONT)
            time.sleep(0.005)
            process.send_signal(signal.SIGSTOP)
            harness.require(process.poll() is None, f"{command} ended early")
            return condition()

        with subprocess.Popen(self.words(machine, command),
                              stdout=subprocess.DEVNULL) as process:
            try:
                harness.wait_until(step, f"progress of {command}")
            finally:
                process.kill()

    def soon(self, machine, command, says=""):
        tries = []

        def says_it():
            tries.append(self.attempt(machine, command))
            done = tries[-1]
            return done.returncode == 0 and re.search(says, done.stdout)

        with contextlib.suppress(harness.Wrong):
            # A rumour that went only to dead nodes arrives with the next full
            # exchange, after up to 30 s.
            harness.wait_until(says_it, command, 45)
            return tries[-1].stdout
        return self.run(machine, command, says)

    def write_keys(self, machine, value, flags="--w all"):
        self.run(machine, f"exec {flags}", lines="".join(
            json.dumps({"type": "mv", "verb": "write", "bucket": "b",
                        "key": f"k{i}", "value": value}) + "\n"
            for i in range(64)))

    def require_keys(self, machine, value, flags="--r 1"):
        lines = self.run(machine, f"exec {flags}", lines="".join(
            json.dumps({"type": "mv", "verb": "read", "bucket": "b",
                        "key": f"k{i}"}) + "\n" for i in range(64)))
        found = lines.count(f'["{value}"]')
        harness.require(found == 64, f"{machine} has {found} of 64 keys")


def main(doc, *cases, **numbers):
    """Runs each case that is named, or all, on a site of its own. `numbers`
    are further options with their defaults, for `site.options`."""
    by_name = {case.__name__: case for case in cases}

    def play(options, directory):
        binaries = os.path.abspath(options.bin)
        for name in options.cases or by_name:
            # An earlier case may have set it, even one that failed.
            os.environ.pop("DOVETAIL_IDENTITY", None)
            os.mkdir(os.path.join(directory, name))
            site, began = Site(binaries, options), time.monotonic()
            try:
                with contextlib.chdir(os.path.join(directory, name)):
                    by_name[name](site)
            except (harness.Wrong, subprocess.TimeoutExpired) as error:
                yield f"{name}: {error}"
            finally:
                site.kill(*site.processes)
            print(f"{name}: {time.monotonic() - began:.0f} s", flush=True)

    parser = harness.parser_of(doc)
    parser.add_argument("cases", nargs="*", help=", ".join(by_name))
    for name, default in numbers.items():
        parser.add_argument(f"--{name}", type=int, default=default)
    return harness.run("by-hand", parser, play)
