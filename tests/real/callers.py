"""The interfaces through which a user calls Dovetail, behind one method.

`run(operations)` has all operations in flight together, in their order, and
returns a result for each. Both have the form of `dovetail exec`, except that a
write may have a `ttl` in milliseconds, which each interface sets in its own
way. An edge also has `subscribe`, `sync` and `refused`.
"""

import concurrent.futures
import contextlib
import http.client
import json
import os
import pathlib
import shutil
import subprocess
import tarfile
import threading
from urllib.parse import quote, urlencode

import harness

ROOT = pathlib.Path(harness.HERE).parents[1]
HTTP_CONNECTIONS = 128
ANSWER_SECONDS_MAX = 180


def object_of(operation):
    return {"type": "map" if "path" in operation else operation["type"],
            "bucket": operation["bucket"], "key": operation["key"]}


def without_ttl(operation):
    return {name: it for name, it in operation.items() if name != "ttl"}


def exec_line(operation):
    if "ttl" not in operation:
        return operation
    return {"batch": [without_ttl(operation),
                      {**object_of(operation), "verb": "expire",
                       "ttl_ms": operation["ttl"]}]}


class Program:
    """A process that answers each line of JSON with another."""

    def __init__(self, command, **given):
        self.process = subprocess.Popen(
            command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
            **given)

    def ask(self, lines):
        # Results must be read meanwhile, or both pipes fill up.
        feeder = threading.Thread(target=self._feed, args=(lines,), daemon=True)
        feeder.start()
        answers = [self.process.stdout.readline() for _ in lines]
        feeder.join()
        harness.require(all(answers), f"{self.process.args} has ended")
        return [json.loads(answer) for answer in answers]

    def _feed(self, lines):
        with contextlib.suppress(BrokenPipeError):
            self.process.stdin.writelines(json.dumps(it) + "\n" for it in lines)
            self.process.stdin.flush()

    def close(self):
        """SIGKILL, so that nothing is flushed."""
        self.process.kill()
        self.process.wait()


class Exec(Program):
    """`dovetail exec`. `inside`: words that go before the command."""

    def __init__(self, binaries, *flags, inside=()):
        super().__init__([*inside, os.path.join(binaries, "dovetail"), "exec",
                          "--json", *flags])

    def run(self, operations):
        return self.ask([exec_line(one) for one in operations])


class ExecEdge:
    """`dovetail edge`. Only one process can have the directory open, so each
    command first ends the one that ran operations."""

    def __init__(self, binaries, directory, nodes, inside=()):
        self._binaries, self._directory = binaries, directory
        self._inside = inside
        self._exec = None
        self._command("open", "--node", ",".join(nodes)).check_returncode()

    @property
    def process(self):
        return self._exec.process

    def run(self, operations):
        self._exec = self._exec or Exec(self._binaries, "--edge",
                                        self._directory, inside=self._inside)
        return self._exec.run(operations)

    def subscribe(self, bucket, prefix):
        self._command("subscribe", bucket, prefix).check_returncode()

    def sync(self):
        """Whether it was complete, with nothing refused."""
        return self._command("sync").returncode == 0

    def refused(self):
        """The code for each key with a refused write."""
        lines = map(json.loads, self._command("refused").stdout.splitlines())
        return {line["changes"][0]["key"]: line["code"] for line in lines}

    def close(self):
        if self._exec:
            self._exec.close()
        self._exec = None

    def _command(self, verb, *words):
        if self._exec:
            self.process.communicate(timeout=ANSWER_SECONDS_MAX)
            self._exec = None
        return subprocess.run(
            [os.path.join(self._binaries, "dovetail"), "--json", "edge", verb,
             self._directory, *words], stdin=subprocess.DEVNULL, text=True,
            capture_output=True, check=False, timeout=ANSWER_SECONDS_MAX)


class Library(Program):
    """python_caller.py or tests/js/caller.mjs, which take `settings` as JSON:
    `nodes`, and optionally `route`, `exactly_once` or `edge`, a directory."""

    def __init__(self, command, settings, **given):
        super().__init__([*command, json.dumps(settings)], **given)
        self.run([])  # It has connected.

    def run(self, operations):
        return self.ask([["run", operations]])[0]

    def subscribe(self, bucket, prefix):
        self.ask([["subscribe", bucket, prefix]])

    def sync(self):
        return self.ask([["sync"]])[0]

    def refused(self):
        """The libraries give a reason, but no code."""
        return dict.fromkeys(self.ask([["refused"]])[0])


def install_npm_package(tarball, folder):
    """Returns the path of caller.mjs beside it. It has no dependencies."""
    modules = pathlib.Path(folder, "node_modules")
    if not modules.exists():
        built = sorted((ROOT / "build/package").glob("dovetail-*.tgz"))
        harness.require(tarball or built, "run `./dev package js` first")
        with tarfile.open(tarball or built[-1]) as archive:
            archive.extractall(modules)
        (modules / "package").rename(modules / "dovetail")
    return shutil.copy(ROOT / "tests/js/caller.mjs", folder)


def http_request(operation):
    """Method, path, headers and body, by a route of its own if it has one."""
    headers = {"Content-Type": "application/json"}
    match operation:
        case {"batch": [{"verb": "require-absent"}, write]}:
            method, path, headers, body = http_request(write)
            return method, path, {**headers, "If-None-Match": "*"}, body
        case {"type": "json" | "register" as kind,
              "verb": "write" | "patch" | "delete" as verb} if (
                  "path" not in operation):
            path = (f"/v1/buckets/{operation['bucket']}/{kind}/"
                    f"{quote(operation['key'], safe='')}")
            if verb == "delete":
                return "DELETE", path, {}, None
            value = operation["value"]
            return ("PUT" if verb == "write" else "PATCH", path, headers,
                    json.dumps(value) if kind == "json" else value)
    return "POST", "/v1/exec", headers, json.dumps(without_ttl(operation))


class Http:
    """Its requests have no order. `parameters` go with each of them."""

    def __init__(self, address, **parameters):
        self._address, self._parameters = address, parameters

    def run(self, operations):
        def call_once(operation):
            with contextlib.closing(self.connection()) as connection:
                return self.call(connection, operation)

        with concurrent.futures.ThreadPoolExecutor(HTTP_CONNECTIONS) as pool:
            return list(pool.map(call_once, operations))

    def connection(self):
        return http.client.HTTPConnection(self._address,
                                          timeout=ANSWER_SECONDS_MAX)

    def call(self, connection, operation):
        method, path, headers, body = http_request(operation)
        ttl = {"ttl": f"{operation['ttl']}ms"} if "ttl" in operation else {}
        if query := urlencode({**self._parameters, **ttl}):
            path += f"?{query}"
        try:
            connection.request(method, path, body, headers)
            response = connection.getresponse()
            answer = json.loads(response.read() or "{}")
        except (OSError, http.client.HTTPException) as error:
            connection.close()
            return {"ok": False, "code": "UNAVAILABLE", "message": repr(error),
                    "maybe": not isinstance(error, ConnectionRefusedError)}
        if response.status < 300:
            return {"ok": True, **answer}
        return {"ok": False, "code": answer["code"],
                "message": answer["detail"], "maybe": response.status == 424,
                "condition_failed": response.status == 412}

    def close(self):
        pass
