"""An edge that stays open while its data is evicted."""

import os
import subprocess
import time

from fixture import ClusterCase, dovetail, harness, main, unique


class OpenEdge(ClusterCase):
    def test_eviction_frees_a_full_disk(self):
        disk = self.folder / unique()
        disk.mkdir()
        mount = ["mount", "-t", "tmpfs", "-o", "size=48m", "tmpfs", disk]
        if subprocess.run(mount, check=False).returncode != 0:
            self.skipTest("needs root")
        self.addCleanup(subprocess.check_call, ["umount", "--lazy", disk])
        with dovetail.Edge(disk / "edge", self.nodes,
                           identity=self.identity) as edge:
            bucket = edge.bucket(name := unique())
            with self.assertRaises(dovetail.ResourceExhausted):
                for key in range(1000):
                    bucket.register(str(key)).write(os.urandom(80_000))
            edge.sync()
            edge.evict(name)
            deadline = time.monotonic() + harness.limit(30)
            while True:
                try:
                    bucket.counter("n").add(1)
                    break
                except dovetail.ResourceExhausted:
                    self.assertLess(time.monotonic(), deadline)
                    time.sleep(0.2)


main()
