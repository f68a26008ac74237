#!/usr/bin/env python3
"""What each port of a node says to strangers and to another TLS library.

  python3 tests/security/ports_test.py --bin build/dev/bin

The node runs under an openssl.cnf that asks for old versions, other groups and
tickets. In the end its log and metrics are searched for keys and values.
"""

import argparse
import contextlib
import json
import os
import ssl
import subprocess
import sys
from typing import Iterator

import visitor
from visitor import Cluster, harness
from cluster import free_port
from crowd_test import HELLO

OPENSSL_CNF = """\
openssl_conf = init
[init]
ssl_conf = ssl
[ssl]
system_default = lax
[lax]
MinProtocol = TLSv1
MaxProtocol = TLSv1.2
Groups = P-384
Ciphersuites = TLS_AES_128_CCM_SHA256
CipherString = ALL:@SECLEVEL=0
Options = SessionTicket
NumTickets = 4
"""
SECRET = "hush-7f3a"
ODD_KEYS = [f"{odd}{SECRET}" for odd in ("../../", "/", "\0", "\naudit: ")]
ODD_BUCKET = "b\naudit: forged"


def refusal(address: str, tls: ssl.SSLContext) -> str:
    try:
        with tls.wrap_socket(visitor.connect(address)) as one:
            return f"it answered {one.recv(100)!r}"
    except ssl.SSLError as error:
        return str(error)


def strangers(cluster: Cluster, address: str) -> Iterator[str]:
    for words in (b"GET /metrics HTTP/1.1\r\n\r\n", b"\xff" * 100, HELLO):
        with (visitor.connect(address) as one,
              contextlib.suppress(ConnectionResetError)):
            one.sendall(words)
            if one.recv(1):
                yield f"{address} answers {words[:8]!r} in plain"
    heard = refusal(address, visitor.tls_of(cluster, None))
    if "certificate required" not in heard:
        yield f"{address} requires no certificate: {heard}"


def probes_only(cluster: Cluster, address: str) -> Iterator[str]:
    for wrap in (lambda it: it, visitor.tls_of(cluster, None).wrap_socket):
        for path, status in {"/live": 200, "/ready": 200, "/metrics": 403,
                             "/": 403, "/api/overview": 403}.items():
            with wrap(visitor.connect(address)) as one:
                one.sendall(f"GET {path} HTTP/1.1\r\n"
                            f"Host: {address}\r\n\r\n".encode())
                if one.recv(12) != b"HTTP/1.1 %d" % status:
                    yield f"a stranger's {path} does not get status {status}"


def old_tls(cluster: Cluster, address: str) -> Iterator[str]:
    old, curved = (visitor.tls_of(cluster, "a.pem") for _ in range(2))
    old.maximum_version = ssl.TLSVersion.TLSv1_2
    curved.set_ecdh_curve("secp384r1")
    for tls, why in ((old, "protocol version"), (curved, "handshake failure")):
        heard = refusal(address, tls)
        if why not in heard:
            yield f"{address}: expected '{why}', heard: {heard}"


def resumption(cluster: Cluster) -> Iterator[str]:
    """Without a ticket there is no early data either."""
    tls, session = visitor.tls_of(cluster, "admin.pem"), None
    for _ in range(2):
        with tls.wrap_socket(visitor.connect(cluster.nodes[0].address),
                             session=session) as one:
            one.sendall(HELLO)
            harness.require(one.recv(100), "an admin gets no answer")
            session = one.session
            if one.session_reused or session.has_ticket:
                yield "a session can be resumed"


def execute(cluster: Cluster, file: str, **line: str) -> list[dict]:
    """The results of that line for each odd key."""
    lines = (json.dumps({"type": "register", "bucket": ODD_BUCKET, "key": key,
                         **line}) + "\n" for key in ODD_KEYS)
    done = subprocess.run(
        cluster.exec_at(cluster.nodes[0]), input="".join(lines), text=True,
        capture_output=True, check=False, timeout=visitor.PATIENCE_SECONDS,
        env={**os.environ,
             "DOVETAIL_IDENTITY": os.path.join(cluster.authority, file)})
    return [json.loads(result) for result in done.stdout.splitlines()]


def secrets(cluster: Cluster, metrics: str) -> Iterator[str]:
    node = cluster.nodes[0]
    cluster.ca("issue", "client", "x")  # without rights
    execute(cluster, "admin.pem", verb="write", value=SECRET)
    execute(cluster, "client-x.pem", verb="write", value=SECRET * 2)
    read = execute(cluster, "admin.pem", verb="read")
    if [result.get("value") for result in read] != [SECRET] * len(ODD_KEYS):
        yield f"odd keys came back as {read}"
    harness.wait_until(lambda: "client/x" in node.log_tail(1000),
                       "a refusal in the log", visitor.PATIENCE_SECONDS)
    with visitor.tls_of(cluster, "admin.pem").wrap_socket(
            visitor.connect(metrics)) as one:
        one.sendall(b"GET /metrics HTTP/1.1\r\n\r\n")
        shown = one.makefile(encoding="utf-8").read()
    harness.require("dovetail_client_connections" in shown, "no metrics")
    log = node.log_tail(1000)
    for what, text in (("the log", log), ("the metrics", shown),
                       ("file names", str(list(os.walk(cluster.directory))))):
        if SECRET in text or "PRIVATE KEY" in text:
            yield f"a key or a value is in {what}"
    if "\naudit: forged" in log:
        yield "the name of a bucket made a line of the log"


def play(options: argparse.Namespace, directory: str) -> Iterator[str]:
    metrics = f"127.0.0.1:{free_port(set())}"
    cluster = visitor.one_node(options.bin, directory,
                               f'metrics_listen = "{metrics}"')
    node = cluster.nodes[0]
    lax = node.environment["OPENSSL_CONF"] = os.path.join(directory, "lax.cnf")
    with open(lax, "w", encoding="ascii") as file:
        file.write(OPENSSL_CNF)
    with cluster:
        for address in (node.address, node.peer_address, metrics):
            check = probes_only if address == metrics else strangers
            yield from check(cluster, address)
            yield from old_tls(cluster, address)
        yield from resumption(cluster)
        yield from secrets(cluster, metrics)


if __name__ == "__main__":
    sys.exit(harness.run("ports", harness.parser_of(__doc__), play))
