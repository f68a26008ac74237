"""A cluster whose nodes serve the console, and an HTTP client."""

import contextlib
import http.client
import json
import re
import ssl
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "bindings"))
from fixture import (  # noqa: E402, F401
    BIN, ROOT, ClusterCase, dovetail, harness, main)


def get(address, path, identity=None, method="GET", **headers):
    """The response, with its body as `text`. `identity` selects HTTPS."""
    connection = http.client.HTTPConnection(address, timeout=60)
    if identity:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname = False
        context.verify_mode = ssl.CERT_NONE
        context.load_cert_chain(identity)
        connection = http.client.HTTPSConnection(address, timeout=60,
                                                 context=context)
    with contextlib.closing(connection):
        connection.request(method, path, headers=headers)
        response = connection.getresponse()
        response.text = response.read().decode()
        return response


def logged(node, pattern):
    def found():
        return re.findall(pattern, Path(node.log).read_text())

    harness.wait_until(found, pattern)
    return found()[-1]


def console_of(node):
    return logged(node, r"console: https?://([^/]+)/")


@contextlib.contextmanager
def running(*command, **given):
    with subprocess.Popen(["setpriv", "--pdeathsig", "KILL", *command],
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                          text=True, **given) as process:
        try:
            yield process
        finally:
            process.kill()


@contextlib.contextmanager
def console_link(node_address, *flags):
    """Runs `dovetail console`."""
    with running(BIN / "dovetail", "console", "--json", "--node", node_address,
                 *flags) as process:
        yield json.loads(process.stdout.readline())["link"]


class ConsoleCase(ClusterCase):
    settings = 'metrics_listen = "127.0.0.1:0"\n'

    @classmethod
    def issue(cls, role, name):
        cls.cluster.ca("issue", role, name)
        return f"{cls.cluster.authority}/{role}-{name}.pem"

    def health(self, *flags):
        return self.cli("cluster", "health", *flags, check=False)

    def findings(self):
        return {it["kind"]: it for it in
                json.loads(self.health("--json").stdout)["findings"]}
