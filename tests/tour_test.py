"""Follows the command-line examples of the manual, as a stranger would.

Usage: tour_test.py BIN_DIRECTORY

Runs the blocks of a page that are marked ```sh tour one after the other in one
shell, in a new directory, with the programs of BIN_DIRECTORY in the path. A
line that ends in `# prints TEXT` must print exactly that. Only ports differ:
free ones replace those written there and the defaults of `dovetail`.
"""

import os
import re
import signal
import socket
import subprocess
import sys
import tempfile

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
sys.path.insert(0, os.path.join(ROOT, "tests", "demo"))
from cluster import ClusterError, free_port, limit, reserve  # noqa: E402

PAGES = ("README.md", "docs/tour.md", "docs/edge.md", "docs/json.md",
         "docs/queries.md")
BLOCK = re.compile(r"^```sh tour\n(.*?)^```$", re.M | re.S)
PRINTS = re.compile(r"^(.*\S)\s+# prints (.*)$")
PORT = re.compile(r"\b7[123]0\d\b")
# `dovetail cluster start-local` takes a port for clients for each node, and
# one for the other nodes so far above it.
LOCAL_NODES_MAX = 3
LOCAL_PEER_PORTS = 500
SECONDS_MAX = limit(80)  # for each page

PROLOGUE = """\
set -euo pipefail
trap 'kill -9 $(jobs -p) 2>/dev/null || true' EXIT
expect() {
  [[ "$2" == "$1" ]] || { printf 'expected: %s\\nprinted:  %s\\n' "$1" "$2" >&2
                          exit 1; }
}
dovetail() {
  [[ "$*" != "cluster start-local"* ]] || set -- "$@" --base-port BASE
  command dovetail "$@"
}
export DOVETAIL_NODES=127.0.0.1:BASE
"""


def script(text: str, taken: set[int]) -> str:
    """The blocks of `text` as one script that checks what is printed."""
    ports: dict[str, int] = {}
    lines = [PROLOGUE.replace("BASE", str(free_base_port(taken)))]
    for block in BLOCK.findall(text):
        for line in block.splitlines():
            line = PORT.sub(lambda m: str(ports.setdefault(
                m.group(0), free_port(taken))), line)
            match = PRINTS.match(line)
            if match:
                command, printed = match.groups()
                lines.append(f"echo '+' {quote(command)}")
                lines.append(f"expect {quote(printed)} \"$({command})\"")
            else:
                lines.append(line)
    return "\n".join(lines) + "\n"


def quote(text: str) -> str:
    return "'" + text.replace("'", "'\\''") + "'"


def free_base_port(taken: set[int]) -> int:
    """A port for `--base-port`: those that follow from it are free, too."""
    for _ in range(100):
        base = free_port(taken)
        others = [base + first + i for first in (0, LOCAL_PEER_PORTS)
                  for i in range(LOCAL_NODES_MAX) if first + i > 0]
        if all(reserve(port) and is_free(port) for port in others):
            taken.update(others)
            return base
    raise ClusterError("no row of free ports on 127.0.0.1")


def is_free(port: int) -> bool:
    with socket.socket() as probe:
        probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            probe.bind(("127.0.0.1", port))
        except OSError:
            return False
    return True


def run(commands: str, directory: str, binaries: str) -> str:
    """Why they failed; empty if they did not. Leaves no process behind."""
    path = binaries + os.pathsep + os.environ["PATH"]
    shell = subprocess.Popen(["bash", "-c", commands], cwd=directory,
                             env={**os.environ, "PATH": path},
                             stdin=subprocess.DEVNULL, start_new_session=True)
    try:
        status = shell.wait(SECONDS_MAX)
        return f"stopped with status {status}" if status != 0 else ""
    except subprocess.TimeoutExpired:
        os.killpg(shell.pid, signal.SIGKILL)  # with the nodes that it started
        shell.wait()
        return f"took more than {SECONDS_MAX} s"
    finally:
        subprocess.run([os.path.join(binaries, "dovetail"), "cluster",
                        "stop-local"], cwd=directory, check=False,
                       stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL)


def main() -> int:
    binaries = os.path.abspath(sys.argv[1])
    taken: set[int] = set()
    for page in PAGES:
        with open(os.path.join(ROOT, page), encoding="utf-8") as file:
            commands = script(file.read(), taken)
        if "expect '" not in commands:
            print(f"{page} has no block that prints anything")
            return 1
        with tempfile.TemporaryDirectory() as directory:
            failure = run(commands, directory, binaries)
        if failure:
            print(f"{page}: {failure}")
            return 1
        print(f"{page} prints what it says")
    return 0


if __name__ == "__main__":
    sys.exit(main())
