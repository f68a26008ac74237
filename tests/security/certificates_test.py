#!/usr/bin/env python3
"""Certificates of other CAs, host names, and CAs that are about to expire.

  python3 tests/security/certificates_test.py --bin build/dev/bin
"""

import contextlib
import itertools
import json
import os
import re
import signal
import ssl
import struct
import subprocess
import sys
from pathlib import Path

import visitor
from visitor import harness
from cluster import free_port

DAY = 86400
P256 = "ec -pkeyopt ec_paramgen_curve:P-256"
KEYS = ("rsa:2048", "rsa:3072", "rsa-pss", P256, P256.replace("256", "384"),
        P256.replace("256", "521"), "ed25519")
UNUSABLE = ({"key": "rsa:1024"}, {"key": P256.replace("P-256", "secp256k1")},
            {"key": P256.replace("256", "224")}, {"usage": "clientAuth"},
            {"usage": "serverAuth"}, {"key": "ed448"})
CA = ("basicConstraints=critical,CA:TRUE", "keyUsage=keyCertSign")
NODE_FILES = "tls.key,tls.crt,ca.crt"


def run(*command, **environment):
    return subprocess.run(command, capture_output=True, text=True, check=False,
                          timeout=harness.limit(30),
                          env={**os.environ, **environment})


def certify(name, extensions, issuer=None, key=P256, days=90):
    """Writes NAME.key and NAME.crt."""
    done = run("openssl", "req", "-x509", "-config", os.devnull, "-nodes",
               "-newkey", *key.split(), "-subj", f"/O=demo/CN={name}",
               "-days", str(days), "-keyout", f"{name}.key", "-out",
               f"{name}.crt",
               *itertools.chain(*(("-addext", one) for one in extensions)),
               *(("-CA", f"{issuer}.crt", "-CAkey", f"{issuer}.key")
                 if issuer else ()))
    harness.require(done.returncode == 0, done.stderr)


def join(target, *sources):
    Path(target).write_text("".join(Path(one).read_text() for one in sources))


def issue(name, who, key=P256, usage="serverAuth,clientAuth"):
    certify(name, (f"subjectAltName=DNS:a.test,URI:spiffe://demo/{who}",
                   f"extendedKeyUsage={usage}"), "intermediate", key)
    join(f"{name}.crt", f"{name}.crt", "intermediate.crt")


def exchange(address, host, roots, chain, key, request):
    """With the verification that libraries do by default."""
    tls = ssl.create_default_context(cafile=roots)
    tls.load_cert_chain(chain, key)
    with tls.wrap_socket(visitor.connect(address), server_hostname=host) as one:
        one.sendall(request)
        return one.makefile().read()


def reload(node, expected):
    before = node.log_tail(10_000).count(expected)
    node.process.send_signal(signal.SIGHUP)
    harness.wait_until(lambda: node.log_tail(10_000).count(expected) > before,
                       expected)


def presents(node, file):
    tls = ssl.create_default_context(cafile="ca.crt")
    tls.load_cert_chain("admin.crt", "admin.key")
    with tls.wrap_socket(visitor.connect(node.address),
                         server_hostname="a.test") as one:
        return Path(file).read_text().startswith(
            ssl.DER_cert_to_PEM_cert(one.getpeercert(binary_form=True)))


def other_ca(binaries):
    certify("ca", CA, key="rsa:2048")
    certify("intermediate", CA, "ca", KEYS[4], days=2)
    issue("tls", "node/a")
    issue("admin", "admin/admin", usage="clientAuth")
    metrics = f"127.0.0.1:{free_port(set())}"
    cluster = visitor.Cluster(
        binaries, os.getcwd(), names=("a",), secured=False,
        settings=f'identity = "{NODE_FILES}"\nmetrics_listen = "{metrics}"')
    os.environ["DOVETAIL_IDENTITY"] = "admin.key,admin.crt,ca.crt"
    node = cluster.nodes[0]
    with cluster:
        shown = exchange(metrics, "a.test", "ca.crt", "admin.crt", "admin.key",
                         b"GET /metrics HTTP/1.1\r\n\r\n")
        left = float(re.findall(r"\ndovetail_identity_seconds_left (.*)",
                                shown)[0])
        if not DAY < left <= 2 * DAY:
            yield f"the intermediate expires in two days, not in {left} s"
        cluster.run(["status", "--identity", "admin.key,admin.crt"], node)
        certify("second", CA, "ca")
        join("both.crt", "intermediate.crt", "second.crt")
        join("full.crt", "admin.crt", "ca.crt")
        for roots in ("both.crt", "second.crt", "ca.key"):
            done = cluster.run(["status", "--identity",
                                f"admin.key,full.crt,{roots}"], node, False)
            if (done.returncode == 0) != (roots == "both.crt"):
                yield f"trusting {roots}: {done.stderr or 'accepted'}"
        issue("till", "edge/till", "rsa:2048")
        cluster.run(["grant", "edge/till", "all", "*"], node)
        cluster.run(["edge", "open", "till", "--identity",
                     "till.key,till.crt,ca.crt"], node)
        with contextlib.chdir("till"):
            for words in ("--edge . set add b k x", "edge sync ."):
                done = run(f"{binaries}/dovetail", *words.split())
                harness.require(done.returncode == 0, done.stderr)
        for key in KEYS:
            issue("tls", "node/a", key)
            issue("admin", "admin/admin", key)
            if key != KEYS[0]:  # that one is found by watching the files
                node.process.send_signal(signal.SIGHUP)
            harness.wait_until(lambda: presents(node, "tls.crt"), key)
            cluster.run(["status"], node)
        for flaw in UNUSABLE:
            issue("tls", "node/a", **flaw)
            reload(node, "cannot be used for TLS 1.3")
            cluster.run(["status"], node)
            done = run(f"{binaries}/dovetaild", "--config", node.config)
            if done.returncode != 2 or "P-384" not in done.stderr:
                yield f"a start with {flaw}: {done.returncode}, {done.stderr}"
        os.chmod("admin.key", 0o644)
        said = cluster.run(["status"], node, check=False).stderr
        if "chmod 600 admin.key`" not in said:
            yield f"a key that others can read: {said}"


def host_names(binaries):
    redis = f"127.0.0.1:{free_port(set())}"
    cluster = visitor.one_node(binaries, os.getcwd(),
                               f'redis_listen = "{redis}"')
    cluster.ca("issue", "node", "a", "--host", "db.test,*.db.test", "--host",
               "127.0.0.1", "--host", "::1")
    cluster.ca("issue", "client", "a")
    if len(cluster.ca("renew", "a").splitlines()) != 2:
        yield "`ca renew a` did not renew both node/a and client/a"
    if "NOT match" not in run("openssl", "x509", "-in", "ca/client-a.pem",
                              "-noout", "-checkhost", "a").stdout:
        yield "client/a can pose as the host a"
    cluster.ca("rotate")
    before = Path("ca/a.pem").read_text()
    for role, host in (("node", "db.test:6379"), ("node", "a b"),
                       ("node", "a,URI:spiffe://demo/admin/admin"),
                       ("node", "10.0.0.256"), ("client", "db.test")):
        done = run(f"{binaries}/dovetail", "ca", "issue", role, "a", "--dir",
                   "ca", "--host", host)
        if done.returncode != 2 or Path("ca/a.pem").read_text() != before:
            yield f"--host {host} was accepted for a {role}"
    if "PRIVATE" in Path("ca/ca.crt").read_text():
        yield "ca.crt contains the key"
    with cluster:
        rest = ("ca/ca.crt", "ca/client-a.pem", None, b"QUIT\r\n")
        for host in ("db.test", "a.db.test", "127.0.0.1", "::1"):
            if exchange(redis, host, *rest) != "+OK\n":
                yield f"no reply as {host}"
        with contextlib.suppress(ssl.SSLCertVerificationError):
            exchange(redis, "other.test", *rest)
            yield "the certificate is valid for a host that was not named"


def expiring_ca(binaries):
    certify("ca", CA, days=1)
    join("ca.key", "ca.key", "ca.crt")
    ends = set()
    for words in ("issue node a", "renew", "list", "rotate"):
        done = run(f"{binaries}/dovetail", "--json", "ca", *words.split(),
                   "--dir", ".")
        if ("ca rotate" in done.stderr) == (words == "rotate"):
            yield f"ca {words}: {done.stderr or 'no warning'}"
        ends.add(json.loads(done.stdout)["ends"])
    if len(ends) != 2:
        yield f"expected the CA's expiry, then a later one: {ends}"


def slow_clock(binaries, shim):
    """Exit status 2 would keep systemd from trying again."""
    node = visitor.one_node(binaries, os.getcwd()).nodes[0]
    Path("clock").write_bytes(struct.pack("q", -DAY * 10**9))
    done = run(f"{binaries}/dovetaild", "--config", node.config,
               LD_PRELOAD=shim, SHIFTED_CLOCK="clock")
    if done.returncode != 1 or "not valid before" not in done.stderr:
        yield f"with a slow clock: {done.returncode}, {done.stderr}"


def play(options, directory):
    binaries = os.path.abspath(options.bin)
    for part in (other_ca(binaries), host_names(binaries),
                 expiring_ca(binaries),
                 slow_clock(binaries, os.path.abspath(options.shim))):
        own = Path(directory, part.__name__)
        own.mkdir()
        with contextlib.chdir(own):
            yield from part


if __name__ == "__main__":
    sys.exit(harness.run("certificates", harness.parser_of(__doc__, "shim"),
                         play))
