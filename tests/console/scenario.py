"""A cluster for each test, the accidents that happen to it, and an operator who
reads `cluster health` and pastes its commands into a shell."""

import json
import os
import shutil
import subprocess
import tempfile
import time
import unittest
from pathlib import Path

from console_case import BIN, get, harness
from cluster import Cluster, Node, free_port
import verify

KEYS = 200
EXIT_STATUS = {"healthy": 0, "degraded": 6, "critical": 7}
# Findings about the machine that runs the test.
AMBIENT = {"slow_disk", "slow_node", "disk_nearly_full"}


class Scenario(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def prepare(self, names="abc", settings="autopilot = true", **given):
        """Returns the nodes, which do not run yet."""
        self.cluster = Cluster(str(BIN), str(self.folder),
                               f"{harness.PATIENT_SETTINGS}\n{settings}", names,
                               **given)
        self.asked = self.cluster.nodes[0]
        for node in self.cluster.nodes:
            self.configure(node)
        return list(self.cluster.nodes)

    def boot(self):
        self.enterContext(self.cluster)
        self.wait_gone("transfers", "no_report")

    def start(self, *arguments, **given):
        nodes = self.prepare(*arguments, **given)
        self.boot()
        return nodes

    def configure(self, node, /, **settings):
        """Takes effect at the node's next start."""
        if not node.environment:
            port = free_port(self.cluster.taken)
            settings.update(metrics_listen=f"{node.place.host}:{port}")
        node.environment.update({f"DOVETAILD_{key.upper()}": str(value)
                                 for key, value in settings.items()})

    def new_node(self, name, **settings):
        """A node that is set to join, and does not run yet."""
        node = Node(name, str(self.folder), self.cluster.taken)
        self.cluster.nodes.append(node)
        Path(node.config).write_text("")
        self.configure(node, **{
            "node": name, "listen": node.address, "data_dir": node.data,
            "peer_listen": node.peer_address, "identity": node.identity,
            "shards": 1, "join": self.asked.address, **settings})
        return node

    def add(self, name, **settings):
        self.cluster.ca("issue", "node", name)
        node = self.new_node(name, **settings)
        self.launch(node)
        self.wait(lambda: self.members().get(name, {}).get("reachable"), name)
        return node

    def launch(self, node):
        self.cluster.launch(node)
        self.cluster.wait_ready(node)

    def wipe(self, *nodes):
        for node in nodes:
            self.cluster.kill(node)
            shutil.rmtree(node.data)
        for node in nodes:
            self.launch(node)

    def attempt(self, command):
        return self.cluster.run(command.split(), self.asked, check=False)

    def cli(self, command):
        return self.cluster.run(command.split(), self.asked).stdout

    def insist(self, command):
        self.wait(lambda: self.attempt(command).returncode == 0, command)

    def members(self):
        return {it["name"]: it
                for it in self.cluster.view(self.asked)["members"]}

    def pause(self):
        self.cli("cluster pause")
        self.wait(lambda: all(self.cluster.view(node)["transfers_paused"]
                              for node in self.cluster.nodes), "the pause")

    def each_key(self, verb, flags, value_bytes=0):
        lines = [{"type": "register", "verb": verb, "bucket": "b",
                  "key": f"k{i}"} for i in range(KEYS)]
        for line in lines if value_bytes else ():
            line["value"] = os.urandom(value_bytes // 2).hex()
        answers = list(verify.execute(
            self.cluster.exec_at(self.asked, *flags.split()), lines))
        self.assertEqual(len(answers), KEYS)
        return answers

    def fill(self, value_bytes=10):
        """Afterwards, a new replica needs a transfer, not just delta sync."""
        self.cli("bucket create b --strict")
        done = self.each_key("write", "--w all --timeout 60s", value_bytes)
        self.assertEqual([it for it in done if not it["ok"]], [])
        self.wait(lambda: not any(
            it["log_entries"] for node in self.cluster.nodes
            for it in self.cluster.digest(node)["partitions"]),
            "the delta logs to be truncated")

    def check_keys(self, count=KEYS):
        def all_answer():
            reads[:] = self.each_key("read", "--timeout 10s")
            return all(it["ok"] for it in reads)

        reads = []
        self.wait(all_answer, "strict reads")
        self.assertEqual(sum(bool(it.get("value")) for it in reads), count)

    def http(self, node, path, **given):
        return get(node.environment["DOVETAILD_METRICS_LISTEN"], path,
                   os.environ["DOVETAIL_IDENTITY"], **given)

    def probe(self, node, path="/caught-up"):
        """Without a certificate, as an orchestrator asks."""
        status = get(node.environment["DOVETAILD_METRICS_LISTEN"], path).status
        self.assertIn(status, (200, 503))
        return status == 200

    def metric(self, node, name):
        """The sum of the series; `name` may include labels."""
        values = [float(line.split()[-1])
                  for line in self.http(node, "/metrics").text.splitlines()
                  if line.startswith((f"dovetail_{name} ",
                                      f"dovetail_{name}{{"))]
        self.assertTrue(values, f"no metric {name}")
        return sum(values)

    def wait(self, condition, what, seconds=60):
        try:
            harness.wait_until(lambda: condition() or time.sleep(0.15), what,
                               seconds)
        except harness.Wrong:
            for command in ("health", "status", "autopilot", "transfers"):
                print(self.attempt(f"cluster {command}").stdout)
            for node in self.cluster.nodes:
                print(f"{node.name}:\n{node.log_tail(5)}")
            raise

    def hold(self, condition, seconds):
        deadline = time.monotonic() + seconds
        while time.monotonic() < deadline:
            self.assertTrue(condition())
            time.sleep(0.2)

    def health(self):
        done = self.attempt("cluster health --json")
        health = json.loads(done.stdout)
        self.assertEqual(done.returncode, EXIT_STATUS[health["verdict"]])
        return health

    def kinds(self):
        return {it["kind"] for it in self.health()["findings"]}

    def problems(self):
        return [it for it in self.health()["findings"]
                if it["severity"] != "notice" and it["kind"] not in AMBIENT]

    def finding(self, kind, severity, saying="", **fields):
        """Waits for such a finding, and returns it."""
        def find():
            found.extend(it for it in self.health()["findings"]
                         if it | wanted == it and saying in str(it))
            return found

        found, wanted = [], {"kind": kind, "severity": severity, **fields}
        self.wait(find, f"{wanted} {saying}", 75)
        return found[0]

    def wait_gone(self, *kinds):
        self.wait(lambda: self.kinds().isdisjoint(kinds), f"no {kinds}", 90)

    def wait_healthy(self):
        self.wait(lambda: not self.problems()
                  and "transfers" not in self.kinds(), "good health", 90)

    def follow(self, finding, **placeholders):
        """Runs the finding's command once, and waits for the finding to go."""
        self.paste(finding, **placeholders)
        self.wait_gone(finding["kind"])

    def paste(self, finding, **placeholders):
        command = " ".join(placeholders.get(word, word)
                           for word in finding["command"].split(" "))
        self.assertRegex(command, "^dovetail ")
        done = subprocess.run(
            command, shell=True, cwd=self.folder, stdin=subprocess.DEVNULL,
            capture_output=True, text=True, check=False,
            env=os.environ | {"PATH": str(BIN),
                              "DOVETAIL_NODES": self.asked.address})
        self.assertEqual(done.returncode, 0,
                         f"{command}: {done.stdout}{done.stderr}")
