#!/usr/bin/env python3
"""A node fetches its token issuer's keys through the proxy of its environment.

  python3 tests/real/key_fetch_test.py --bin build/dev/bin
"""

import base64
import http.server
import json
import os
import ssl
import subprocess
import sys
import threading
from unittest import mock

import by_hand
import harness

HOST = "issuer.invalid"  # only the proxy knows it
KEYS = json.dumps({"keys": [{
    "kty": "RSA", "e": "AQAB",
    "n": base64.urlsafe_b64encode(b"\xff" * 256).decode().rstrip("=")}]})


class Proxy(http.server.BaseHTTPRequestHandler):
    """It plays the issuer too, at the other end of its tunnels."""

    def do_CONNECT(self):
        self.send_response(200)
        self.end_headers()
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain("issuer.crt", "issuer.key")
        with context.wrap_socket(self.connection, server_side=True) as tunnel:
            Proxy(tunnel, self.client_address, self.server)

    def do_GET(self):
        if self.path.startswith("http:"):
            return self.send_error(403)  # it could replace the keys
        body = {"/large": " " * (32 << 20)}.get(self.path, "") + KEYS
        self.send_response(302 if self.path == "/moved" else 200)
        self.send_header("Location", "/keys")
        self.send_header("Content-Length", len(body))
        self.end_headers()
        self.wfile.write(body.encode())

    def log_message(self, *_):
        pass


def through_proxy(site):
    subprocess.run(
        ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt",
         "ec_paramgen_curve:P-256", "-noenc", "-subj", f"/CN={HOST}", "-addext",
         f"subjectAltName=DNS:{HOST}", "-keyout", "issuer.key", "-out",
         "issuer.crt"], check=True, capture_output=True)
    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Proxy)
    server.handle_error = lambda *_: None  # the node hangs up on some
    threading.Thread(target=server.serve_forever, daemon=True).start()
    proxy = f"http://127.0.0.1:{server.server_port}"
    for machine, url, trusted, says in (
            ("a", f"https://{HOST}/keys", "issuer.crt", "loaded 1 token key"),
            ("b", f"{proxy}/keys", "issuer.crt", "loaded 1 token key"),
            ("c", f"https://{HOST}/keys", os.devnull, "ca-certificates"),
            ("d", "https://other.invalid/", "issuer.crt", "other.invalid'"),
            ("e", f"https://{HOST}/moved", "issuer.crt", "302, a redirect"),
            ("f", f"https://{HOST}/large", "issuer.crt", "is larger than")):
        with mock.patch.dict(os.environ, https_proxy=proxy, http_proxy=proxy,
                             no_proxy="", SSL_CERT_FILE=trusted):
            site.start(machine,
                       f"--web-listen {site.address(machine, 'web')} "
                       f"--jwt-issuer https://{HOST} --jwt-audience dovetail "
                       f"--jwks {url}")
        harness.wait_until(lambda: says in site.log(machine),
                           f"{machine} to log: {says}")
        site.kill(machine)


if __name__ == "__main__":
    sys.exit(by_hand.main(__doc__, through_proxy))
