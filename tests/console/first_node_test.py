"""The node that founded a cluster alone loses its disk, while clients write."""

import concurrent.futures
import shutil
import threading
from pathlib import Path

from console_case import dovetail, harness, main
from cluster import Place
from namespaces import enter_network
from scenario import KEYS, Scenario


class FirstNode(Scenario):
    def owners(self):
        return {name for name, it in self.members().items() if it["partitions"]}

    def grow_from_one(self, host):
        self.first, = self.prepare("a", "autopilot = true\ninsecure = true",
                                   secured=False, places=[Place(host=host)])
        config = Path(self.first.config)
        config.write_text(config.read_text().split("[[members]]")[0])
        self.enterContext(self.cluster)
        self.cli("cluster autopilot on --steady 1s --disk-max 100")
        self.others = [self.new_node(it, identity="", insecure="true")
                       for it in "bc"]
        for node in self.others:
            self.launch(node)
        self.wait(lambda: self.owners() == set("abc"), "the others to join")
        self.wait_gone("transfers")
        self.fill()

    def wipe_under_load(self):
        def insist():
            while not is_over.wait(0.05):
                if self.attempt("counter add b retried 1").returncode == 0:
                    return

        is_over = threading.Event()
        with concurrent.futures.ThreadPoolExecutor() as pool:
            shutil.rmtree(self.first.data)
            writer = pool.submit(insist)
            try:
                self.launch(self.first)
                writer.result(harness.limit(30))
            finally:
                is_over.set()
        self.assertLessEqual(set("abc"), set(self.members()),
                             self.first.log_tail())
        self.check_keys()

    def test_it_rejoins(self):
        self.grow_from_one("10.78.0.1")
        self.cluster.kill(self.first)
        self.wipe_under_load()

    def test_it_rejoins_after_it_was_taken_out_of_the_ring(self):
        self.grow_from_one("10.78.0.1")
        self.asked = self.others[0]
        self.launch(self.new_node("d", identity="", insecure="true"))
        self.cli("cluster autopilot on --dead-after 5s")
        self.cluster.kill(self.first)
        self.wait(lambda: self.owners() == set("bcd"), "a to be replaced")
        self.asked = self.first
        self.wipe_under_load()

    def test_a_client_does_not_follow_it_into_another_cluster(self):
        self.grow_from_one("127.0.0.1")
        second = self.others[0]
        db = self.enterContext(dovetail.connect(
            [second.address, self.first.address], timeout=60))
        key = db.bucket("b").register(f"k{KEYS - 1}")
        self.assertIsNotNone(key.read())
        for node in self.others:
            self.cluster.kill(node)
        self.wipe(self.first)
        self.cli("counter add b early 1")
        with self.assertRaisesRegex(dovetail.Unavailable, "another cluster"):
            key.with_options(timeout=3).read()
        for node in self.others:
            self.launch(node)
        self.assertIsNotNone(key.read())


enter_network()
main()
