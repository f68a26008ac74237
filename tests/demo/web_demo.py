#!/usr/bin/env python3
"""Serves shopping lists that users share, on three nodes, until Ctrl-C.

  python3 tests/demo/web_demo.py --bin build/release/bin
"""

import argparse
import contextlib
import functools
import http.server
import json
import shlex
import tempfile
import urllib.parse
from pathlib import Path
from typing import Any, Iterator

from cluster import Cluster, ClusterError
from web_cluster import (
    ROOT,
    build_shopping_list,
    install_package,
    open_web_ports,
)

USERS = ("ann", "bob", "cleo")
SETUP = ROOT / "src/js/examples/shopping/cluster"
# A title, its owner and members, and items with their quantity and author.
LISTS = (
    ("Weekend", ("ann", "bob"),
     (("Oat milk", 2, "ann"), ("Lemons", 6, "bob"),
      ("Sourdough bread", 1, "ann"), ("Coffee beans", 1, "bob"))),
    ("Hardware store", ("bob",), (("Wood glue", 1, "bob"),)),
    ("Picnic", ("cleo", "ann"), (("Strawberries", 2, "cleo"),)))


class Site(http.server.SimpleHTTPRequestHandler):
    """The application's backend. A real one gives a token only after a login,
    or leaves that to an identity provider."""

    def __init__(self, cluster: Cluster, ports: list[str], *arguments: Any,
                 directory: str) -> None:
        self.cluster = cluster
        self.ports = ports
        super().__init__(*arguments, directory=directory)

    def do_GET(self) -> None:
        url = urllib.parse.urlsplit(self.path)
        user = urllib.parse.parse_qs(url.query).get("user", [""])[0]
        if url.path == "/nodes.json":
            self.reply(json.dumps([f"ws://{port}" for port in self.ports]))
        elif url.path == "/token" and user in USERS:
            self.reply(self.cluster.ca("token", user, "--ttl", "10m").strip())
        else:
            super().do_GET()

    def reply(self, text: str) -> None:
        self.send_response(200)
        self.send_header("Content-Length", str(len(text)))
        self.send_header("Cache-Control", "no-store")
        self.end_headers()
        self.wfile.write(text.encode())

    def log_message(self, format: str, *arguments: Any) -> None:
        pass


def set_up(cluster: Cluster) -> None:
    """Runs the application's own script, one line at a time."""
    node = cluster.nodes[0]
    for line in (SETUP / "setup.sh").read_text().splitlines():
        if line.startswith("dovetail "):
            cluster.run([str(SETUP / word) if word.endswith(".json") else word
                         for word in shlex.split(line)[1:]], node)


def add_lists(cluster: Cluster) -> None:
    """Only Ann's invitation to the last is still open."""
    def run(*words: str) -> None:
        cluster.run(list(words), cluster.nodes[0])

    for number, (title, people, items) in enumerate(LISTS):
        owner, *members = people
        tag = f"{{l:{owner}:{number}}}"
        run("json", "write", "lists", tag + "info",
            json.dumps({"title": title}))
        for at, (name, quantity, author) in enumerate(items):
            run("json", "write", "lists", f"{tag}item/{at}", json.dumps({
                "name": name, "quantity": quantity, "done": False,
                "addedAt": at, "addedBy": author}))
        for user in members:
            run("rwset", "add", "lists", tag + "editors", user)
        for user in people:
            if user == owner or number < len(LISTS) - 1:
                run("set", "add", "users", f"{{u:{user}}}lists", tag)
            else:
                run("json", "write", "inbox", f"{{{user}}}{owner}/{tag}",
                    json.dumps({"kind": "invitation", "title": title}))


@contextlib.contextmanager
def shopping_site(binaries: str,
                  folder: Path) -> Iterator[http.server.HTTPServer]:
    install_package(folder)
    page = build_shopping_list(folder)
    cluster = Cluster(binaries, str(folder))
    ports = open_web_ports(cluster)
    site = functools.partial(Site, cluster, ports, directory=str(page))
    # Another port is another origin, without the data of an earlier cluster.
    with cluster, http.server.ThreadingHTTPServer(("127.0.0.1", 0),
                                                  site) as server:
        set_up(cluster)
        add_lists(cluster)
        yield server


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bin", required=True)
    binaries = str(Path(parser.parse_args().bin).resolve())
    try:
        with tempfile.TemporaryDirectory() as folder, shopping_site(
                binaries, Path(folder)) as server:
            print(f"Open http://localhost:{server.server_port}/ in a browser. "
                  "Ctrl-C stops the demo.", flush=True)
            server.serve_forever()
    except KeyboardInterrupt:
        print("\nstopped the demo, and deleted its data")
    except ClusterError as error:
        raise SystemExit(f"the demo has failed: {error}") from None


if __name__ == "__main__":
    main()
