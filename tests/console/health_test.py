"""A slow disk, a nearly full disk, a network partition and an expiring
certificate at once: `cluster health` and the first screen name all four."""

import itertools
import json
import os
import shutil
import threading
from concurrent.futures import ThreadPoolExecutor

from browser import SCREENS, Browser
from console_case import (ConsoleCase, console_link, dovetail, harness, main)
from cluster import Place
from namespaces import add_host, ip
from reissue import DAY, reissue
import tracing

FAULTS = {"slow_disk": ["b"], "disk_nearly_full": ["c"], "unreachable": ["d"],
          "certificate": ["e"], "under_replicated": ["d"]}


class FourFaults(ConsoleCase):
    settings = "disk_reserve_mb = 8\nautopilot = true"

    @classmethod
    def make_cluster(cls):
        places = []
        for i, name in enumerate("abcdef"):
            disk, host = cls.folder / name, f"10.78.1.{i + 1}"
            disk.mkdir()
            size = "256m" if name == "c" else "64g"
            assert harness.works(["mount", "-t", "tmpfs", "-o", f"size={size}",
                                  "tmpfs", disk])
            cls.addClassCleanup(harness.works, ["umount", disk])
            places.append(Place(f"rack{i % 3 + 1}", "", host,
                                add_host(name, host)))
        return super().make_cluster(names="abcdef", places=places, name="shop")

    def start_load(self):
        def load():
            bucket = self.db.bucket("shop", timeout=1)
            for i in itertools.takewhile(lambda _: not stop.wait(0.002),
                                         itertools.count()):
                counter = bucket.counter(str(i % 100))
                try:
                    counter.read() if i % 3 else counter.add()
                except dovetail.Error as error:
                    print("load:", error)

        stop = threading.Event()
        self.addCleanup(ThreadPoolExecutor(1).submit(load).result)
        self.addCleanup(stop.set)

    def wait_for(self, expected):
        def found():
            return {kind: it["nodes"] for kind, it in self.findings().items()
                    if it["severity"] != "notice"}

        try:
            harness.wait_until(lambda: found() == expected, expected, 90)
        finally:
            print(self.health().stdout)

    def test_four_faults(self):
        _, b, c, _, e, _ = self.cluster.nodes
        self.start_load()
        self.wait_for({})
        self.assertEqual(self.health().returncode, 0)
        page = self.enterContext(Browser())
        page.get(self.enterContext(console_link(self.nodes[0])))
        page.wait_for("Healthy", "#verdict")
        self.assertNotIn("token", page.current_url)

        tracer = tracing.Tracer(b, "fdatasync:delay_enter=300000", self.folder)
        self.addCleanup(tracer.stop)
        with open(f"{c.data}/ballast", "wb") as file:
            os.posix_fallocate(file.fileno(), 0,
                               shutil.disk_usage(c.data).free - (20 << 20))
        ip("link", "set", "to-d", "down")
        reissue(e.identity, f"{self.cluster.authority}/ca.key", age=356 * DAY,
                left=9 * DAY)
        self.wait_for(FAULTS)
        done = self.health()
        self.assertEqual(done.returncode, 6)
        for text in ("Slow disk: b", "Disk nearly full: c", "Unreachable: d",
                     "Certificate expiring: e", "dovetail ca renew"):
            self.assertIn(text, done.stdout)
            page.wait_for(text, "#findings")
        for width, height in SCREENS.values():
            page.resize(width, height)
            self.assertLess(page.boxes("#findings li")[4]["bottom"], height)
        page.wait_for("at worst 2 of 3 copies complete", "#totals")
        page.wait_for("Waiting", "#autopilot")
        page.check_layouts("faults")

        tracer.stop()
        os.remove(f"{c.data}/ballast")
        ip("link", "set", "to-d", "up")
        self.cluster.ca("renew")
        self.wait_for({})
        page.refresh()
        page.wait_for("Healthy", "#verdict")

    def test_replicas_that_differ_are_explained(self):
        def explained():
            return json.loads(self.cli("explain", "b", "k", "--json").stdout)

        self.db.bucket("b", w="all").register("k").write("old")
        owners = sorted(it["name"] for it in explained()["replicas"])
        by_name = {node.name: node for node in self.cluster.nodes}
        stale = owners.pop()
        for name in by_name.keys() - {stale}:  # clients still reach it
            ip("-n", name, "route", "add", "blackhole",
               by_name[stale].place.host)
        self.cluster.run(["register", "write", "b", "k", "new"],
                         by_name[owners[0]])
        [register] = explained()["objects"]
        print(self.cli("explain", "b", "k").stdout)
        self.assertFalse(register["converged"])
        self.assertIn("old", register["values"][stale])
        self.assertIn("new", register["merged"])
        writes = {it["fate"]: it for it in register["entries"][0]["writes"]}
        self.assertEqual(writes["superseded"]["held_by"], [stale])
        self.assertEqual(writes["live"]["missing_on"], [stale])


tracing.probe()
main()
