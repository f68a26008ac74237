"""Every kind of caller keeps working when the first node it lists fails."""

import shutil
import signal
import subprocess
import time

from fixture import BIN, ClusterCase, dovetail, harness, main, unique
from cluster import Place
from disk_full_test import fill, mount_small_disk
from namespaces import add_host, enter_network, ip

HOSTS = {name: f"10.78.1.{i + 1}" for i, name in enumerate("abc")}
KEYS = [f"k{i}" for i in range(40)]


class FailoverCase(ClusterCase):
    def command(self, nodes, *words):
        return subprocess.run(
            [BIN / "dovetail", "--node", ",".join(nodes), *words],
            capture_output=True, text=True, timeout=60)

    def await_peers(self, nodes, reachable):
        def has_noticed(node):
            done = self.command([node], "set", "read", "b", "k", "--r",
                                "2" if node == self.nodes[0] else "all",
                                "--timeout", "1s")
            if reachable:
                return done.returncode == 0
            return "replicas reachable" in done.stderr

        harness.wait_until(lambda: all(map(has_noticed, nodes)),
                           "failure detection", 90)

    def check_callers(self, cause_fault, first_responds=True, cuts=True):
        self.await_peers(self.nodes, True)
        name = unique()
        db = self.enterContext(dovetail.connect(self.nodes))
        callers = [db, self.enterContext(db.session()),
                   self.enterContext(db.exactly_once())]
        edge = self.edge()
        watch = self.enterContext(db.bucket(name).watch(""))
        for caller in callers:
            for key in KEYS:
                caller.bucket(name, w="all").counter(key).add()
        edge.sync()

        cause_fault()
        if cuts:
            self.await_peers(self.nodes[0 if first_responds else 1:], False)
        if not first_responds:  # a request to it has an unknown outcome
            harness.wait_until(lambda: self.reads_all(db.bucket(name)),
                               "the client to give up the node", 60)
        for caller in (*callers, edge):
            for key in KEYS:
                caller.bucket(name).counter(key).add()
        edge.sync(60)
        self.assertEqual({db.bucket(name).counter(key).read() for key in KEYS},
                         {7})
        done = self.command(self.nodes, "set", "add", name, "last", "x")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertIn("last", self.command(self.nodes, "keys", name).stdout)
        deadline = time.monotonic() + 90
        while "last" not in str(getattr(watch.poll(1), "objects", "")):
            self.assertLess(time.monotonic(), deadline, "the watch is silent")

    def reads_all(self, bucket):
        try:
            return all(bucket.counter(key).read() == 3 for key in KEYS)
        except dovetail.Unavailable:
            return False


class Unreachable(FailoverCase):
    @classmethod
    def make_cluster(cls):
        return super().make_cluster(places=[
            Place("", "", host, add_host(name, host))
            for name, host in HOSTS.items()])

    def drop_packets(self, source, target):
        route = ("blackhole", HOSTS[target])
        ip("-n", source, "route", "add", *route)
        self.addCleanup(ip, "-n", source, "route", "del", *route)

    def test_packets_to_its_peers_are_lost(self):
        self.check_callers(lambda: [self.drop_packets("a", to) for to in "bc"])

    def test_packets_from_its_peers_are_lost(self):
        self.check_callers(lambda: [self.drop_packets(at, "a") for at in "bc"])

    def test_a_live_query(self):
        """Only the first node has some writes, and the watch knows them."""
        self.await_peers(self.nodes, True)
        name = unique()
        first = self.enterContext(dovetail.connect(self.nodes[0], route=False))
        other = self.enterContext(dovetail.connect(self.nodes[1], route=False,
                                                   timeout=60))
        live = self.enterContext(self.enterContext(
            dovetail.connect(self.nodes)).bucket(name).live())
        self.assertEqual(next(live), {})
        self.addCleanup(harness.heal, self.cluster)
        for to in "bc":
            self.drop_packets("a", to)
        for key in KEYS:
            first.bucket(name, w=1).json(f"lost{key}").write({})
        live.poll(1)
        self.cluster.kill(self.cluster.nodes[0])
        # Each round also changes the partitions of the lost writes.
        for n in range(2):
            for key in KEYS:
                other.bucket(name).json(key).write({"n": n})
            deadline, found = time.monotonic() + harness.limit(90), {}
            while any(found.get(key) != {"n": n} for key in KEYS):
                self.assertLess(time.monotonic(), deadline, live.trouble())
                found = live.poll(1) or found

    def test_frozen(self):
        process = self.cluster.nodes[0].process
        self.addCleanup(process.send_signal, signal.SIGCONT)
        self.check_callers(lambda: process.send_signal(signal.SIGSTOP), False)


class Full(FailoverCase):
    settings = "disk_reserve_mb = 16"

    @classmethod
    def make_cluster(cls):
        cluster = super().make_cluster()
        data = cluster.nodes[0].data
        mount_small_disk(data)
        cls.addClassCleanup(subprocess.run, ["umount", data], check=True)
        return cluster

    def fill_disk(self):
        fill(self.cluster.nodes[0], 4 << 20)
        harness.wait_until(
            lambda: "reserve" in self.cli("set", "add", "b", "k", "x", "--here",
                                          check=False).stderr,
            "the node to notice")

    def test_full(self):
        self.check_callers(self.fill_disk, cuts=False)


class Bootstrapping(FailoverCase):
    def replace_disk(self):
        node = self.cluster.nodes[0]
        self.cli("cluster", "pause")
        self.cluster.kill(node)
        shutil.rmtree(node.data)
        self.cluster.launch(node)
        self.cluster.wait_ready(node)

    def test_bootstrapping(self):
        self.check_callers(self.replace_disk, cuts=False)


class Removed(FailoverCase):
    @classmethod
    def make_cluster(cls):
        return super().make_cluster(names="abcd")

    def remove_and_resume(self):
        first, second = self.cluster.nodes[:2]
        first.process.send_signal(signal.SIGSTOP)
        harness.wait_until(
            lambda: self.cluster.run(["cluster", "remove", first.name], second,
                                     check=False).returncode == 0,
            "failure detection", 90)
        self.cluster.run(["cluster", "commit"], second)
        first.process.send_signal(signal.SIGCONT)

    def test_removed(self):
        self.check_callers(self.remove_and_resume, False, cuts=False)


enter_network()
main()
