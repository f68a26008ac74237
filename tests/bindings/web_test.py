"""Native clients and edges as end users, over the web ports of real nodes."""

import base64
import http.server
import json
import os
import signal
import socket
import subprocess
import threading
import time
import urllib.error
import urllib.request

from fixture import BIN, dovetail, harness, main, unique
from cluster import free_port
from web_fixture import WebCase, make_certificate

NGINX = """
daemon off; master_process off; pid {folder}/nginx.pid; events {{}}
http {{
  access_log off;
  {temporary}
  upstream dovetail {{ {servers} }}
  server {{
    listen 127.0.0.1:{port} ssl;
    ssl_protocols TLSv1.2;
    ssl_certificate_key {key}; ssl_certificate {certificate};
    location /sync {{
      proxy_pass http://dovetail;
      proxy_http_version 1.1;
      proxy_set_header Upgrade $http_upgrade;
      proxy_set_header Connection upgrade;
      proxy_read_timeout 22s;
    }}
  }}
}}
"""


def status_of(url, **headers):
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    try:
        return opener.open(urllib.request.Request(url, headers=headers)).status
    except urllib.error.HTTPError as error:
        return error.code
    except OSError:
        return None


class UserCase(WebCase):
    def user_edge(self, token, nodes=None, **given):
        return self.enterContext(dovetail.Edge(
            self.folder / unique("edge"), nodes or self.urls, identity=token,
            **given))

    def connect(self, token, nodes=None):
        return self.enterContext(dovetail.connect(nodes or self.urls,
                                                  identity=token, timeout=60))


class Users(UserCase):
    @classmethod
    def web_settings(cls):
        return {"web_origins": "HTTPS://App.example:443/", "io_threads": "1"}

    def test_an_edge_and_a_client_share_the_keys_of_their_user(self):
        token = self.token_file("auth0|1")
        mine = "{u:auth0%7C1}"
        edge = self.user_edge(token)
        edge.subscribe("notes", mine)
        large = os.urandom(400_000).hex()
        edge.bucket("notes").register(mine + "large").write(large)
        edge.sync()
        db = self.connect(token)
        notes = db.bucket("notes")
        self.assertEqual(notes.register(mine + "large").read(), large)
        with db.exactly_once() as once:
            once.bucket("notes").counter(mine + "n").add(2)
        count = edge.bucket("notes").counter(mine + "n")
        harness.wait_until(lambda: count.read() == 2, "the client's write")
        self.assertRaises(dovetail.PermissionDenied,
                          notes.register("{u:bob}k").read)
        self.assertRaises(dovetail.PermissionDenied, list, notes.keys("{u:"))
        self.assertIn("2", self.cluster.run(
            ["--identity", str(token), "counter", "read", "notes", mine + "n"],
            type("Port", (), {"address": self.urls[0]})).stdout)

    def test_a_query_shows_only_the_documents_of_its_user(self):
        self.grant("{u:$sub}", "indexed")
        bucket = self.db.bucket("indexed", w="all")
        bucket.create_index("/n")
        for n in range(30):
            user = "eve" if n % 10 else "sam"
            bucket.json(f"{{u:{user}}}{n}").write({"n": n})
        sam = self.connect(self.token_file("sam")).bucket("indexed")
        found = sam.find(("/n", ">=", 0), prefix="{u:sam}")
        self.assertEqual([it["n"] for it in found.values()], [0, 10, 20])
        self.assertRaises(dovetail.PermissionDenied, sam.find, ("/n", ">=", 0))
        self.assertRaises(dovetail.PermissionDenied, sam.create_index, "/m")

    def test_no_bad_token_loses_local_data(self):
        token = self.token_file("kim")
        edge = self.user_edge(token, auto_sync=False)
        edge.subscribe("notes", "{u:kim}")
        self.db.bucket("notes", w="all").register("{u:kim}old").write("v")
        edge.sync()
        count = edge.bucket("notes").counter("{u:kim}n")
        spoilers = {
            "expired": lambda: self.token_file("kim", "--ttl", "1ms",
                                               file=token),
            "not for user/kim": lambda: self.token_file("bob", file=token),
            "not a signed JWT": lambda: token.write_text("-----BEGIN KEY"),
            "token file": token.unlink}

        def outcome():
            """A sync can still meet a login with the previous token."""
            try:
                edge.sync()
            except dovetail.Unauthenticated as error:
                return str(error)
            return "synced"

        for reason, spoil in spoilers.items():
            spoil()
            count.add(1)
            harness.wait_until(lambda: not edge.status().connected_to,
                               "no link")
            self.assertNotEqual(outcome(), "synced")
            harness.wait_until(lambda: reason in outcome(), reason)
            status = edge.status()
            self.assertEqual((status.needs_login, status.refused), (True, 0))
            self.assertEqual(
                edge.bucket("notes").register("{u:kim}old").read(), "v")
        self.token_file("kim", file=token)
        harness.wait_until(lambda: outcome() == "synced", "a login")
        self.assertFalse(edge.status().needs_login)
        self.assertEqual(self.db.bucket("notes").counter("{u:kim}n").read(), 4)

    def test_a_renewed_token_brings_its_claims(self):
        self.grant("{t:$teams}")
        token = self.token_file("lee", "--ttl", "8s", "--claim", "teams=red")
        notes = self.connect(token).bucket("notes")
        self.token_file("lee", "--claim", "teams=blue", file=token)

        def may_read(key):
            try:
                return notes.register(key).read() is None
            except dovetail.PermissionDenied:
                return False

        harness.wait_until(lambda: may_read("{t:blue}k"), "the new claim")
        self.assertFalse(may_read("{t:red}k"))

    def test_a_certificate_is_never_sent_as_a_token(self):
        with self.assertRaisesRegex(dovetail.Unauthenticated, "not a signed"):
            dovetail.connect(self.urls)

    def test_the_port_answers_probes_and_checks_origins(self):
        base = f"http://{self.ports[0]}"
        harness.wait_until(lambda: status_of(base + "/ready") == 200, "/ready")
        self.assertEqual(status_of(base + "/metrics"), 426)
        host, port = self.ports[0].split(":")
        for origin, status in (("https://app.example", b"101"),
                               ("https://app.example.evil", b"403")):
            with socket.create_connection((host, port)) as connection:
                connection.sendall(
                    f"GET /a HTTP/1.1\r\nHost: h\r\nOrigin: {origin}\r\n"
                    "Connection: keep-alive, Upgrade\r\nUpgrade: websocket\r\n"
                    f"Cookie: c={'x' * 16_000}\r\nSec-WebSocket-Version: 13\r\n"
                    f"Sec-WebSocket-Key: {'A' * 22}==\r\n\r\n".encode())
                self.assertEqual(connection.recv(1000).split()[1], status)

    def test_grant_refuses_a_rule_that_all_users_share(self):
        rule = "grant", "user/*", "read", "other"
        done = self.cli(*rule, "{u:}", check=False)
        self.assertIn("all users would share", done.stderr)
        self.assertNotIn("other", self.cli("rights").stdout)
        self.assertIn("without a {tag}", self.cli(*rule, "$sub:").stderr)

    def test_unsafe_settings_are_refused(self):
        usual = {"--web-listen": "127.0.0.1:0", "--jwt-audience": "a",
                 "--jwt-issuer": "https://issuer.invalid"}
        for flag, value, reason in (
                ("--web-listen", "0.0.0.0:0", "web_certificate"),
                ("--jwt-audience", ",", "requires jwt_issuer and jwt_audience"),
                ("--jwt-issuer", "name", "discovery is not possible"),
                ("--jwks", "http://issuer.invalid", "must use https"),
                ("--jwks", self.identity, "admin.pem"),
                ("--web-certificate", "/nowhere", "web_certificate")):
            flags = [it for pair in {**usual, flag: value}.items()
                     for it in pair]
            done = subprocess.run(
                [BIN / "dovetaild", "--cluster", "c", "--node", "n", "--listen",
                 "127.0.0.1:0", "--data-dir", self.folder / "unused", *flags],
                capture_output=True, text=True, timeout=60)
            self.assertEqual(done.returncode, 2, done.stderr)
            self.assertIn(reason, done.stderr)


class Secure(UserCase):
    @classmethod
    def web_settings(cls):
        key, cls.certificate = make_certificate(cls.folder)
        return {"web_certificate": f"{key},{cls.certificate}"}

    def test_a_client_verifies_the_certificate_and_its_host(self):
        token = self.token_file("ann")
        port = self.ports[0].split(":")[1]
        with self.assertRaisesRegex(dovetail.Unavailable, "self-signed"):
            self.connect(token, f"wss://localhost:{port}")
        os.environ["SSL_CERT_FILE"] = str(self.certificate)
        with self.assertRaisesRegex(dovetail.Unavailable, "mismatch"):
            self.connect(token, f"wss://127.0.0.1:{port}")
        with self.assertRaisesRegex(dovetail.Unavailable, "403"):
            self.connect(token, f"ws://localhost:{port}")
        db = self.connect(token, f"wss://localhost:{port}")
        db.bucket("notes").register("{u:ann}").write("x" * 500_000)
        self.assertEqual(len(db.bucket("notes").register("{u:ann}").read()),
                         500_000)

    def test_a_missing_certificate_is_logged(self):
        aside = self.certificate.rename(self.folder / unique("certificate"))
        self.addCleanup(aside.rename, self.certificate)
        harness.wait_until(
            lambda: "a file is missing" in self.cluster.nodes[0].log_tail(),
            "the warning")


def base64url(data):
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


class Issuer(http.server.BaseHTTPRequestHandler):
    """OpenID Connect discovery, with RSA keys that openssl uses."""
    keys = {}
    is_down = False
    fetches = 0

    def do_GET(self):
        base = f"http://127.0.0.1:{self.server.server_port}"
        Issuer.fetches += self.path == "/keys"
        body = {"issuer": base + "/", "jwks_uri": base + "/keys"}
        if self.path == "/keys":
            body = {"keys": [{"kty": "RSA", "kid": name, "e": "AQAB", "n": n}
                             for name, n in self.keys.items()]}
        self.send_response(503 if self.is_down else 200)
        self.end_headers()
        self.wfile.write(json.dumps(body).encode())

    def log_message(self, *_):
        pass


class Keys(UserCase):
    @classmethod
    def web_settings(cls):
        server = cls.enterClassContext(
            http.server.ThreadingHTTPServer(("127.0.0.1", 0), Issuer))
        threading.Thread(target=server.serve_forever, daemon=True).start()
        cls.issuer = f"http://127.0.0.1:{server.server_port}/"
        cls.add_key("first")
        return {"jwt_issuer": cls.issuer, "jwks": ""}

    @classmethod
    def openssl(cls, *words, data=b""):
        return subprocess.run(["openssl", *words], input=data, cwd=cls.folder,
                              capture_output=True, check=True).stdout

    @classmethod
    def add_key(cls, name):
        cls.openssl("genrsa", "-out", name, "2048")
        modulus = cls.openssl("rsa", "-in", name, "-modulus", "-noout")
        Issuer.keys[name] = base64url(bytes.fromhex(modulus[8:].decode()))

    def log_in(self, key, kid=None, at=0):
        signed = ".".join(base64url(json.dumps(it).encode()) for it in (
            {"alg": "RS256", "kid": kid or key},
            {"iss": self.issuer, "aud": ["x", "dovetail"], "sub": "ann",
             "exp": time.time() + 600}))
        signature = self.openssl("dgst", "-sha256", "-sign", key,
                                 data=signed.encode())
        file = self.folder / unique("token")
        file.write_text(f"\ufeff{signed}.{base64url(signature)}\r\n")
        self.connect(file, self.urls[at]).close()

    def test_keys_rotate_and_outlast_an_outage_of_the_issuer(self):
        node = self.cluster.nodes[0]
        self.log_in("first")
        self.add_key("second")
        del Issuer.keys["first"]
        self.log_in("second")
        self.assertRaisesRegex(dovetail.Unauthenticated, "does not list",
                               self.log_in, "first", "a", at=1)
        # For a minute, a node cannot tell a new key from a false one.
        fetches = Issuer.fetches
        for kid in ("first", "a", "b"):
            self.assertRaisesRegex(dovetail.Unavailable, "keys again in",
                                   self.log_in, "first", kid)
        self.assertEqual(Issuer.fetches, fetches)
        Issuer.is_down = True
        self.cluster.kill(node)
        self.cluster.launch(node)
        self.cluster.wait_ready(node)
        self.log_in("second")
        self.assertRaisesRegex(dovetail.Unavailable, "cannot fetch",
                               self.log_in, "first", "third")
        self.assertIn("HTTP status 503", node.log_tail(100))


class Proxied(UserCase):
    def start_nginx(self):
        key, certificate = make_certificate(self.folder)
        os.environ["SSL_CERT_FILE"] = str(certificate)
        port = free_port(self.cluster.taken)
        (self.folder / "nginx.conf").write_text(NGINX.format(
            folder=self.folder, port=port, key=key, certificate=certificate,
            servers=" ".join(f"server {it} max_fails=0;" for it in self.ports),
            temporary=" ".join(f"{it}_temp_path {self.folder};" for it in (
                "client_body", "proxy", "fastcgi", "uwsgi", "scgi"))))
        nginx = subprocess.Popen(["/usr/sbin/nginx", "-e", "stderr", "-c",
                                  self.folder / "nginx.conf"],
                                 stderr=subprocess.DEVNULL)
        self.addCleanup(nginx.wait)
        self.addCleanup(nginx.terminate)
        harness.wait_until(lambda: status_of(f"http://127.0.0.1:{port}"),
                           "nginx")
        return f"wss://localhost:{port}/sync"

    def test_edges_sync_through_nginx_during_a_rolling_restart(self):
        url = self.start_nginx()
        token = self.token_file("ann")
        edges = [self.user_edge(token, url) for _ in range(2)]
        counts = [it.bucket("notes").counter("{u:ann}n") for it in edges]
        for edge in edges:
            edge.subscribe("notes", "{u:ann}")
        added = 0

        def add_until(condition):
            nonlocal added
            for count in counts:
                count.add(1)
                added += 1
            return condition()

        for node in self.cluster.nodes:
            node.process.send_signal(signal.SIGTERM)
            harness.wait_until(lambda: add_until(lambda: not node.running()),
                               "the node to stop")
            self.cluster.wait_stopped(node, 1)
            self.cluster.launch(node)
            harness.wait_until(lambda: add_until(lambda: self.cluster.run(
                ["status"], node, check=False).returncode == 0), "its start")
        self.sync(*edges)
        self.assertEqual([count.read() for count in counts], [added] * 2)

    def test_an_idle_connection_outlasts_the_timeout_of_nginx(self):
        token = self.token_file("bob")
        db = self.connect(token, self.start_nginx())
        token.unlink()  # so that it cannot reconnect
        time.sleep(25)
        self.assertEqual(db.bucket("notes").counter("{u:bob}").read(), 0)


main()
