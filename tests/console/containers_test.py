"""Three nodes in network namespaces, configured by the environment alone and
listening on 0.0.0.0, form a cluster, back up, and survive new addresses."""

import contextlib
import json
import os
import subprocess
import tempfile
import unittest
from pathlib import Path

from console_case import BIN, get, harness, main, running
from namespaces import add_host, enter_network, ip

NAMES = "abc"


class Containers(unittest.TestCase):
    subnet = 0

    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.nodes = self.enterContext(contextlib.ExitStack())
        self.must("ca", "init", "shop", *NAMES, "--dir", "ca")
        self.move()

    def move(self):
        """Kills all nodes, and gives each host a new address."""
        self.nodes.close()
        Containers.subnet += 1
        self.hosts = {name: f"10.78.{self.subnet}.{i + 1}"
                      for i, name in enumerate(NAMES)}
        for name, host in self.hosts.items():
            ip("-n", name, "address", "flush", "dev", "eth0")
            ip("-n", name, "address", "add", f"{host}/16", "dev", "eth0")
        HOSTS.write_text("".join(f"{host} {name}.shop.test\n"
                                 for name, host in self.hosts.items()))

    def start(self, name, **settings):
        settings.update(
            cluster="shop", node=name, data_dir=name, identity=f"ca/{name}.pem",
            listen="0.0.0.0:7101", peer_listen="0.0.0.0:7201", shards="1",
            metrics_listen="0.0.0.0:9464", log_format="json", partitions="16",
            redis_listen="0.0.0.0:6379", redis_cluster_listen="0.0.0.0:6380",
            request_timeout_ms="60000")
        with open(self.folder / "log", "ab") as log:
            self.nodes.enter_context(running(
                *INSIDE[name], BIN / "dovetaild", cwd=self.folder, stderr=log,
                env=os.environ | {f"DOVETAILD_{key.upper()}": value
                                  for key, value in settings.items()}))

    def cli(self, *words, at="a"):
        return subprocess.run(
            [BIN / "dovetail", *words, "--node", f"{at}.shop.test:7101"],
            env=os.environ | {"DOVETAIL_IDENTITY": "ca/admin.pem"},
            cwd=self.folder, capture_output=True, text=True, check=False)

    def must(self, *words, **where):
        done = self.cli(*words, **where)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout

    def wait_until_met(self, advertised):
        def has_met(name):
            done = self.cli("cluster", "status", "--json", at=name)
            return done.returncode == 0 and [
                (it["reachable"], it["address"])
                for it in json.loads(done.stdout)["members"]] == [
                (True, f"{host}:7101") for host in advertised]

        try:
            harness.wait_until(lambda: all(map(has_met, NAMES)), "links", 30)
        except harness.Wrong:
            print((self.folder / "log").read_text())
            raise

    def check_cluster(self, turn):
        for name, host in self.hosts.items():
            self.must("counter", "add", "b", "k", "1", "--w", "all", at=name)
            self.assertEqual(get(f"{host}:9464", "/ready").status, 200)
        self.assertEqual(int(self.must("counter", "read", "b", "k")), 3 * turn)
        self.must("backup", "create", f"turn{turn}")
        self.must("backup", "verify",
                  *(f"{name}/backups/turn{turn}" for name in NAMES))
        for line in (self.folder / "log").read_text().splitlines():
            self.assertEqual(list(json.loads(line)),
                             ["time", "level", "message"])

    def redis_nodes(self):
        return subprocess.check_output(
            ["redis-cli", "-h", "a.shop.test", "-p", "6380", "--tls",
             "--cacert", "ca/ca.crt", "--cert", "ca/admin.pem",
             "--key", "ca/admin.pem", "CLUSTER", "NODES"],
            cwd=self.folder, text=True)

    def test_stable_names(self):
        members = " ".join(f"{name}={name}.shop.test:7201" for name in NAMES)
        for turn in (1, 2):
            for name in NAMES:
                self.start(name, members=members, advertise=f"{name}.shop.test")
            self.wait_until_met([f"{name}.shop.test" for name in NAMES])
            for name in NAMES:
                address = f"{name}.shop.test:6380"
                harness.wait_until(lambda: address in self.redis_nodes(), name)
            self.check_cluster(turn)
            self.move()

    def test_an_operator_inside_needs_no_identity(self):
        self.start("a", plain="loopback")
        harness.wait_until(lambda: self.cli("status").returncode == 0, "a")
        for command in ("counter add b k 1", "backup create x", "explain b k",
                        "cluster transfers", "export b"):
            subprocess.run([*INSIDE["a"], BIN / "dovetail", *command.split()],
                           check=True)

    def test_one_seed_and_changing_addresses(self):
        for turn in (1, 2):
            for name in "cb":
                self.start(name, join="a.shop.test:7101")
            self.start("a")
            self.wait_until_met(self.hosts.values())
            if turn == 1:
                self.must("cluster", "join")
                self.must("cluster", "commit")
            harness.wait_until(lambda: all(
                self.cli("cluster", "health", "--can-stop", it).returncode == 0
                for it in NAMES), "all replicas to be complete")
            self.check_cluster(turn)
            self.move()


enter_network()
HOSTS = Path("/run/hosts")
HOSTS.touch()
subprocess.run(["mount", "--bind", HOSTS, "/etc/hosts"], check=True)
INSIDE = {name: add_host(name, "10.78.0.2") for name in NAMES}
main()
