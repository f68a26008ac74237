"""What becomes of logins, open connections and the cache when an issuer changes
its signing keys, and what `cluster health` and the metrics say about it."""

import contextlib
import json
import os
import time
from pathlib import Path

from console_case import dovetail, get, main
from identity_provider import IdentityProvider
from scenario import Scenario
from web_cluster import open_web_ports

REFUSALS = (dovetail.Unauthenticated, dovetail.Unavailable)
X25519 = {"kty": "OKP", "crv": "X25519", "kid": "x",
          "x": "11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo"}


class KeyCase(Scenario):
    source = "url"

    def start_nodes(self, names="a"):
        """The last node is the one that users connect to."""
        self.provider = self.enterContext(IdentityProvider(self.folder))
        self.old, self.other = map(self.provider.make_key, ("old", "other"))
        self.provider.publish([self.old, self.other])
        self.node = self.prepare(names, "")[-1]
        jwks = {"file": str(self.provider.file), "discovery": "",
                "url": self.provider.url + "keys"}[self.source]
        self.url = "ws://" + open_web_ports(
            self.cluster, jwt_issuer=self.provider.url, jwks=jwks)[-1]
        self.cache = Path(self.node.data, "JWKS")
        self.boot()
        self.wait(lambda: self.cluster.run(
            ["grant", "user/*", "read,list,write", "notes", "--shared"],
            self.node, check=False).returncode == 0, "the rule")

    def restart_node(self):
        self.cluster.kill(self.node)
        self.cluster.launch(self.node)
        self.cluster.wait_ready(self.node)

    def log_in(self, key, kid=None):
        """Without its token, the client cannot replace its connection."""
        token = self.provider.token_file(key, kid)
        db = dovetail.connect(self.url, identity=token, timeout=60)
        token.unlink()
        return db

    def accepts(self, key, kid=None):
        try:
            self.log_in(key, kid).close()
        except REFUSALS:
            return False
        return True

    def refresh(self):
        """An unknown key makes a node refresh, at most once a minute."""
        self.assertFalse(self.accepts("old", kid="unknown"))

    def wait_metric(self, name, value):
        line = f"\ndovetail_{name} {value}\n"
        self.wait(lambda: line in self.http(self.node, "/metrics").text, line)

    def wait_cached(self):
        def is_cached():
            with contextlib.suppress(FileNotFoundError):
                return self.cache.read_text().endswith(published)

        published = self.provider.file.read_text()
        self.wait(is_cached, "the cache")

    @staticmethod
    def write(db, **options):
        db.bucket("notes", **options).counter("n").add(1)


class Url(KeyCase):
    def check_change(self, change, is_withdrawn, finding=None):
        self.provider.publish([self.old, self.other])
        self.restart_node()
        with self.log_in("old") as db:
            self.write(db)
            if self.source != "file":
                self.wait_cached()
            self.provider.publish(change)
            self.refresh()
            if is_withdrawn:
                self.wait(lambda: not self.accepts("old"), "a refusal", 15)
                # A client tries to reconnect until the timeout.
                self.assertRaises(REFUSALS, self.write, db, timeout=2)
                self.wait_metric("user_connections", 0)
            if finding:
                self.finding(*finding)
            if not is_withdrawn:
                self.write(db)
        if self.source == "file":
            if not isinstance(change, list):
                return  # a node does not start without its file
        else:
            if isinstance(change, list):
                self.wait_cached()
            self.provider.publish(None)
        self.restart_node()
        self.assertEqual(self.accepts("old"), not is_withdrawn)

    def test_each_change_of_the_keys(self):
        self.start_nodes()
        no_keys = ("no_token_keys", "critical", "no usable key")
        stale = ("stale_token_keys", "notice", "last read")
        for name, *row in (
                ("another key", [self.other], True),
                ("the same kid", [self.other | {"kid": "old"}], True),
                ("no key", [], True, no_keys),
                ("no usable key", [X25519], True, no_keys),
                ("still listed", [X25519, self.old | {"alg": "RS256"}], False),
                ("malformed", json.dumps({"error": "busy"}), False, stale),
                ("unreadable", None, False, stale)):
            with self.subTest(name):
                self.check_change(*row)


class File(Url):
    source = "file"


class Discovery(Url):
    source = "discovery"


class Siblings(KeyCase):
    def test_a_subscription_ends_and_other_keys_keep_their_connections(self):
        self.start_nodes()
        token = self.provider.token_file("old")
        edge = self.enterContext(
            dovetail.Edge(self.folder / "edge", self.url, identity=token))
        edge.subscribe("notes")
        count = edge.bucket("notes").counter("n")
        db = self.enterContext(self.log_in("other"))
        self.write(db)
        self.wait(lambda: count.read() == 1, "the first write")
        self.provider.publish([self.other])
        self.refresh()
        self.write(db)
        self.wait(lambda: count.read() > 1 or not edge.status().connected_to,
                  "the edge to be disconnected")
        self.assertEqual(count.read(), 1)
        self.provider.token_file("other").replace(token)
        self.wait(lambda: count.read() == 2, "a login with the other key")

    def test_a_failed_write_leaves_no_withdrawn_key_in_the_cache(self):
        self.start_nodes()
        self.wait_cached()
        Path(f"{self.cache}.new").mkdir()
        self.provider.publish([self.other])
        self.refresh()
        self.wait(lambda: "cannot cache" in self.node.log_tail(), "a warning")
        self.provider.publish(None)
        self.restart_node()
        self.assertFalse(self.accepts("old"))
        self.finding("no_token_keys", "critical", "HTTP status 503")
        self.provider.publish([self.other])
        self.finding("token_key_cache", "degraded", "JWKS.new")
        self.wait_metric('token_keys_failing{step="cache"}', 1)

    def test_a_start_with_a_file_deletes_the_cache_of_the_url(self):
        self.start_nodes()
        self.wait_cached()
        self.provider.publish([self.other])
        self.configure(self.node, jwks=str(self.provider.file))
        self.restart_node()
        self.provider.publish(None)
        self.configure(self.node, jwks=self.provider.url + "keys")
        self.restart_node()
        self.assertFalse(self.accepts("old"))

    def test_a_starting_node_asks_the_issuer_before_it_uses_the_cache(self):
        self.start_nodes()
        self.wait_cached()
        self.provider.publish([self.other])
        self.provider.is_responding.clear()
        self.restart_node()
        # The fetch times out after 5 s, and the cache then counts.
        ready = get(self.url.removeprefix("ws://"), "/ready").status
        if "cannot refresh" not in self.node.log_tail():
            self.assertEqual(ready, 503)

    def test_peers_report_the_age_of_cached_keys(self):
        self.start_nodes("ab")
        self.wait_cached()
        self.wait_metric("token_keys", 2)
        self.assertLess(self.metric(self.node, "token_keys_age_seconds"), 300)
        self.provider.publish(None)
        os.utime(self.cache, (time.time() - 3 * 3600,) * 2)
        self.restart_node()
        self.finding("stale_token_keys", "degraded", "3 h", nodes=["b"])
        self.wait_metric('token_keys_failing{step="refresh"}', 1)
        self.assertAlmostEqual(self.metric(self.node, "token_keys_age_seconds"),
                               3 * 3600, delta=300)
        self.provider.publish([self.old])
        self.wait_gone("stale_token_keys")
        self.wait_metric("token_keys", 1)


main()
