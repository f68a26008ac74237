"""One `dovetaild` alone in its cluster, and `dovetail` to talk to it."""

import json
import os
import subprocess
import sys
import time
from types import TracebackType
from typing import Callable, Iterator, Optional, Sequence, Type

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, os.pardir, "demo"))
from cluster import ClusterError, free_port, limit  # noqa: E402

START_SECONDS_MAX = limit(30)
STOP_SECONDS_MAX = limit(20)
COMMAND_SECONDS_MAX = limit(60)


def stamp_of(path: str) -> Optional[tuple[int, int]]:
    try:
        status = os.stat(path)
    except FileNotFoundError:
        return None
    return status.st_ino, status.st_mtime_ns


def interrupt_start(launch: Callable[[], "subprocess.Popen[bytes]"],
                    data: str) -> None:
    """Kills a node as soon as it has changed its database, and at the next
    start as soon as it has written its converted configuration."""
    for name in ("db/CURRENT", "CLUSTER"):
        path = os.path.join(data, name)
        before = stamp_of(path)
        deadline = time.monotonic() + START_SECONDS_MAX
        with launch() as process:
            try:
                while stamp_of(path) == before:
                    if (process.poll() is not None
                            or time.monotonic() > deadline):
                        raise ClusterError(f"the node has not written {path}")
                    time.sleep(0.001)
            finally:
                process.kill()


class Contact:
    """Talks to a node that runs."""

    def __init__(self, binaries: str, address: str,
                 redis_port: int = 0) -> None:
        self.binaries = binaries
        self.address = address
        self.redis_port = redis_port

    def run(self, *arguments: str,
            given: str = "") -> "subprocess.CompletedProcess[str]":
        """`dovetail` at this node."""
        return subprocess.run(
            [os.path.join(self.binaries, "dovetail"), *arguments],
            env={**os.environ, "DOVETAIL_NODES": self.address},
            input=given, capture_output=True, text=True,
            check=False, timeout=COMMAND_SECONDS_MAX)

    def other_answers(self, questions: str, answers: str) -> Iterator[str]:
        """Has `dovetail exec` run a file of lines, one after the other, and
        yields where the answers are not those of another file. What they say
        beside that is no difference."""
        with open(questions, encoding="utf-8") as file:
            said = self.run("exec", "--in-flight", "1", given=file.read())
        with open(answers, encoding="utf-8") as file:
            expected = [json.loads(line) for line in file]
        lines = [json.loads(line) for line in said.stdout.splitlines()]
        if len(lines) != len(expected):
            yield f"{len(lines)} answers, not {len(expected)}: {said.stderr}"
        for line, then in zip(lines, expected):
            now = {name: line.get(name) for name in then}
            if now != then:
                yield f"it was {then}, and is {now}"


class LoneNode(Contact):
    """Runs while it is used as a context manager. `arguments`: what it is to be
    told beside where its data is and where it listens."""

    def __init__(self, binaries: str, data: str, log: str,
                 arguments: Sequence[str] = ()) -> None:
        taken: set[int] = set()
        super().__init__(binaries, f"127.0.0.1:{free_port(taken)}",
                         free_port(taken))
        self._log = log
        self.peer_address = f"127.0.0.1:{free_port(taken)}"
        self._web_address = f"127.0.0.1:{free_port(taken)}"
        self._command = [
            "setpriv", "--pdeathsig", "KILL",
            os.path.join(binaries, "dovetaild"), "--data-dir", data,
            "--listen", self.address, "--peer-listen", self.peer_address,
            "--redis-listen", f"127.0.0.1:{self.redis_port}", *arguments]
        self._process: Optional[subprocess.Popen[bytes]] = None

    def tell(self, *arguments: str) -> None:
        """More of them, before it runs."""
        self._command += arguments

    def open_web_port(self, directory: str, user: str) -> tuple[str, str]:
        """Before it runs. Returns the port's URL, and a file in `directory`
        with a token of that user."""
        authority = os.path.join(directory, "ca")
        self.run("ca", "init", "users", "--dir", authority).check_returncode()
        issued = self.run("ca", "token", user, "--dir", authority)
        issued.check_returncode()
        token_file = os.path.join(directory, f"{user}.jwt")
        with open(token_file, "w", encoding="ascii") as file:
            file.write(issued.stdout)
        self.tell("--web-listen", self._web_address,
                  "--jwt-issuer", "dovetail-ca", "--jwt-audience", "dovetail",
                  "--jwks", os.path.join(authority, "jwks.json"))
        return f"ws://{self._web_address}", token_file

    def admit_users(self, bucket: str, *prefix: str) -> None:
        self.run("grant", "user/*", "read,list,write,delete", bucket,
                 *prefix, "--shared").check_returncode()

    def launch(self) -> "subprocess.Popen[bytes]":
        with open(self._log, "ab") as log:
            return subprocess.Popen(self._command, stdin=subprocess.DEVNULL,
                                    stdout=log, stderr=log)

    def __enter__(self) -> "LoneNode":
        self._process = self.launch()
        deadline = time.monotonic() + START_SECONDS_MAX
        while self.run("status").returncode != 0:
            if self._process.poll() is not None:
                raise ClusterError(f"the node ended with status "
                                   f"{self._process.returncode}:\n"
                                   f"{self.said()}")
            if time.monotonic() > deadline:
                self._process.kill()
                raise ClusterError(f"the node did not answer in "
                                   f"{START_SECONDS_MAX} s:\n{self.said()}")
            time.sleep(0.05)
        return self

    def __exit__(self, kind: Optional[Type[BaseException]],
                 error: Optional[BaseException],
                 trace: Optional[TracebackType]) -> None:
        assert self._process is not None
        self._process.terminate()
        try:
            status = self._process.wait(STOP_SECONDS_MAX)
        except subprocess.TimeoutExpired:
            self._process.kill()
            self._process.wait()
            raise
        if status != 0 and error is None:
            raise ClusterError(f"the node ended with status {status}:\n"
                               f"{self.said()}")

    def said(self) -> str:
        with open(self._log, encoding="utf-8", errors="replace") as file:
            return "".join(file.readlines()[-20:])
