"""One node with an HTTP port, and what it costs."""

import contextlib
import http.client
import json
import re
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "real"))
import harness as harness  # noqa: E402
from cluster import Cluster, free_port  # noqa: E402
from large_objects import cpu_seconds  # noqa: E402


class LoneNode(contextlib.AbstractContextManager):
    def __init__(self, binaries, directory, settings="", **given):
        self.cluster = Cluster(binaries, directory, settings, "a",
                               **{"secured": False, **given})
        self.node, = self.cluster.nodes
        self.http = f"127.0.0.1:{free_port(self.cluster.taken)}"
        self.node.environment["DOVETAILD_HTTP_LISTEN"] = self.http
        self.cluster.__enter__()
        self.proc = Path(f"/proc/{self.node.process.pid}")

    def __exit__(self, *_):
        self.cluster.kill_all()

    def cli(self, *words, lines=""):
        return subprocess.run(
            [f"{self.cluster.binaries}/dovetail", "--node", self.node.address,
             *words], input=lines, capture_output=True, text=True, check=False)

    def must(self, *words, lines=""):
        done = self.cli(*words, lines=lines)
        harness.require(done.returncode == 0,
                        f"{words}: {done.stderr}{done.stdout[-200:]}")

    def execute(self, operations, *flags):
        self.must("exec", "--timeout", "5m", *flags,
                  lines="".join(json.dumps(it) + "\n" for it in operations))

    def connect(self):
        return contextlib.closing(
            http.client.HTTPConnection(self.http, timeout=300))

    def request(self, method, target, body):
        """Returns the status and the body."""
        with self.connect() as connection:
            connection.request(method, target, body,
                               {"Content-Type": "application/json"})
            response = connection.getresponse()
            return response.status, response.read()

    def cpu_seconds(self):
        return cpu_seconds(self.cluster)

    def peak_mb(self):
        status = (self.proc / "status").read_text()
        return int(re.search(r"VmHWM:\s*(\d+)", status)[1]) // 1024
