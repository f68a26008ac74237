"""A token issuer with OpenID Connect discovery, and RSA keys from openssl."""

import base64
import contextlib
import http.server
import json
import subprocess
import threading
import time

from fixture import unique


def base64url(data):
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        provider = self.server
        provider.is_responding.wait()
        body = provider.document
        if body is not None and self.path != "/keys":
            body = json.dumps({"issuer": provider.url,
                               "jwks_uri": provider.url + "keys"})
        with contextlib.suppress(ConnectionError):  # tests kill nodes
            self.send_response(503 if body is None else 200)
            self.end_headers()
            self.wfile.write((body or "").encode())

    def log_message(self, *_):
        pass


class IdentityProvider(http.server.ThreadingHTTPServer):
    """A context manager. Its key set is at `url` + "keys", and in `file`."""

    def __init__(self, folder):
        super().__init__(("127.0.0.1", 0), Handler)
        self.folder = folder
        self.url = f"http://127.0.0.1:{self.server_port}/"
        self.file = folder / unique("jwks")
        self.document = None
        self.is_responding = threading.Event()
        self.is_responding.set()
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def __exit__(self, *_):
        self.is_responding.set()
        self.shutdown()
        self.server_close()

    def openssl(self, *words, data=b""):
        return subprocess.run(["openssl", *words], input=data, cwd=self.folder,
                              capture_output=True, check=True).stdout

    def make_key(self, name):
        """Returns the public JWK, whose ID is `name`."""
        self.openssl("genrsa", "-out", name, "2048")
        modulus = self.openssl("rsa", "-in", name, "-modulus", "-noout")
        return {"kty": "RSA", "kid": name, "e": "AQAB",
                "n": base64url(bytes.fromhex(modulus[8:].decode()))}

    def make_ed25519_key(self, name):
        self.openssl("genpkey", "-algorithm", "ed25519", "-out", name)
        public = self.openssl("pkey", "-in", name, "-pubout", "-outform", "der")
        return {"kty": "OKP", "crv": "Ed25519", "kid": name, "alg": "EdDSA",
                "x": base64url(public[-32:])}

    def publish(self, keys):
        """A list of JWKs, any text, or None for an outage."""
        self.document = (json.dumps({"keys": keys}) if isinstance(keys, list)
                         else keys)
        if keys is None:
            self.file.unlink(missing_ok=True)
        else:
            aside = self.folder / unique("jwks")
            aside.write_text(self.document)
            aside.replace(self.file)

    def token_file(self, key, kid=None, header=None, claims=None):
        header = {"alg": "RS256", "kid": kid or key, **(header or {})}
        claims = claims or {"iss": self.url, "aud": "dovetail"}
        signed = ".".join(base64url(json.dumps(it).encode()) for it in (
            header, {"sub": "ann", "exp": time.time() + 3600, **claims}))
        if header["alg"] == "EdDSA":  # which cannot sign a stream
            (self.folder / "signed").write_text(signed)
            signature = self.openssl("pkeyutl", "-sign", "-inkey", key,
                                     "-rawin", "-in", "signed")
        else:
            signature = self.openssl("dgst", "-sha256", "-sign", key,
                                     data=signed.encode())
        file = self.folder / unique("token")
        file.write_text(f"{signed}.{base64url(signature)}")
        return file
