"""The commands that health suggests for full, slow and corrupt disks."""

import os
import shutil
import subprocess
from pathlib import Path

from console_case import harness, main
from namespaces import enter_network
from scenario import Scenario
import tracing


class Disks(Scenario):
    def free_space(self, free_mb, kind, severity):
        [a] = self.prepare("a", "disk_reserve_mb = 16\nmemtables_mb = 48")
        os.mkdir(a.data)
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=300m", "tmpfs",
                        a.data], check=True)
        self.addCleanup(harness.works, ["umount", a.data])
        self.boot()
        self.fill(250_000)
        self.cli("cluster compact")  # leaves nothing to reclaim

        def is_filled():  # obsolete files may still be deleted meanwhile
            spare = shutil.disk_usage(a.data).free - (free_mb << 20)
            with open(f"{a.data}/ballast", "ab") as file:
                os.posix_fallocate(file.fileno(), file.tell(), max(spare, 1))
            return kind in self.kinds()

        self.wait(is_filled, kind)
        finding = self.finding(kind, severity)
        self.assertRegex(finding["advice"], "(?i)delete")
        self.cli("bucket clear b --yes")
        self.follow(finding)
        self.insist("counter add b k 1")

    def test_nearly_full(self):
        self.free_space(24, "disk_nearly_full", "degraded")

    def test_full(self):
        self.free_space(10, "disk_full", "critical")

    def check_replaced(self, node):
        self.wait(lambda: self.members()["d"]["member"], "the new member")
        self.insist(f"cluster health --can-stop {node.name}")
        self.cluster.kill(node)
        self.wait(lambda: all(node.name not in it["nodes"]
                              for it in self.health()["findings"]),
                  "its findings to go")
        self.wait_healthy()
        self.check_keys()

    def test_slow(self):
        def is_slow():
            self.attempt("counter add other k 1 --w all --durability fsync")
            return "slow_disk" in self.kinds()

        *_, c = self.start(settings="")
        self.fill()
        self.add("d")
        tracer = tracing.Tracer(c, "fdatasync:delay_enter=300000", self.folder)
        self.addCleanup(tracer.stop)
        self.wait(is_slow, "a slow disk")
        self.paste(self.finding("slow_disk", "degraded", nodes=["c"]), NEW="d")
        self.check_replaced(c)

    def test_corrupt(self):
        *_, c = self.start(settings="")
        self.fill()
        self.add("d")
        self.pause()  # or the node would repair itself at once
        self.cli("backup create flushed")
        self.cluster.kill(c)
        for table in Path(c.data, "db").glob("*.sst"):
            if b"namerows" in table.read_bytes():
                table.unlink()
        self.launch(c)
        finding = self.finding("corruption", "degraded", nodes=["c"])
        self.finding("under_replicated", "degraded")
        self.paste(finding, NEW="d")
        self.cli("cluster resume")
        self.check_replaced(c)


enter_network()
tracing.probe()
main()
