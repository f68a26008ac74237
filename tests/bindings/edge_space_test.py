"""An edge that stays open while its data is evicted."""

import contextlib
import os
import subprocess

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

            def accepts_writes():
                with contextlib.suppress(dovetail.ResourceExhausted):
                    return bucket.counter("n").add(1).changed
            harness.wait_until(accepts_writes, "free space", 30)


main()
