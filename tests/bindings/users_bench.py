"""Memory and reconnection time of one node with many end users over wss://.

$DOVETAIL_USERS is their number, by default 10,000."""

import os
import re
import resource
import subprocess
import time
from pathlib import Path

from fixture import BIN, harness, main
from web_fixture import WebCase, make_certificate

USERS = int(os.environ.get("DOVETAIL_USERS", 10_000))


def peak_mib(process):
    status = Path(f"/proc/{process.pid}/status").read_text()
    return int(re.search(r"VmHWM:\s*(\d+)", status)[1]) >> 10


def cpu_seconds(process):
    fields = Path(f"/proc/{process.pid}/stat").read_text().split()
    return (int(fields[13]) + int(fields[14])) / os.sysconf("SC_CLK_TCK")


class ManyUsers(WebCase):
    @classmethod
    def make_cluster(cls):
        return super().make_cluster(names=("a",), shards=2, partitions=256)

    @classmethod
    def web_settings(cls):
        key, cls.certificate = make_certificate(cls.folder)
        return {"web_certificate": f"{key},{cls.certificate}",
                "web_connections_max": str(USERS)}

    def seconds_until(self, holds, began=None):
        """`holds` gets the numbers of ready users and of received objects."""
        began = began or time.monotonic()
        told = 0
        for line in self.users.stdout:
            seconds = time.monotonic() - began
            if holds(*map(int, line.split())):
                return seconds
            self.assertLess(seconds, 900, line)
            if seconds > told + 10:
                told = seconds
                print(f"{int(line.split()[0])} users are ready", flush=True)
        self.fail("the users have exited")

    def test_they_fit_and_return_after_a_restart(self):
        files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        if files < 2 * USERS:
            harness.skip(f"{files} open files are too few (ulimit -Hn)")
        resource.setrlimit(resource.RLIMIT_NOFILE, (files, files))
        self.grant("{u:$sub}", "users")
        self.set_up_sharing()
        node = self.cluster.nodes[0]
        self.users = self.enterContext(subprocess.Popen(
            [BIN / "dovetail-users", self.urls[0].replace(
                "ws://127.0.0.1", "wss://localhost"),
             self.cluster.authority, str(USERS)], stdout=subprocess.PIPE,
            env={**os.environ, "SSL_CERT_FILE": str(self.certificate)}))
        self.addCleanup(self.users.kill)
        first = self.seconds_until(lambda ready, _: ready == USERS)
        cpu, began = cpu_seconds(node.process), time.monotonic()
        self.seconds_until(lambda *_: time.monotonic() > began + 30)
        idle = (cpu_seconds(node.process) - cpu) / (time.monotonic() - began)
        memory = peak_mib(node.process)

        self.cluster.kill(node)
        self.seconds_until(lambda ready, _: ready == 0)
        began = time.monotonic()
        self.cluster.launch(node)
        again = self.seconds_until(lambda ready, _: ready == USERS, began)
        before = int(self.users.stdout.readline().split()[1])
        for user in range(0, USERS, USERS // 100):
            self.db.bucket("users").counter(f"{{u:user{user}}}").add(1)
        self.seconds_until(lambda _, received: received >= before + 100)
        memory = max(memory, peak_mib(node.process))
        print(f"{USERS} users: first sync in {first:.0f} s; peak memory "
              f"{memory} MiB; idle at {idle:.0%} of a core; all reconnected "
              f"{again:.0f} s after a restart")
        self.assertLessEqual(memory, 1024)
        if harness.TIMED:
            self.assertLess(again, 120)


main()
