"""The console shows nobody more than the client port does."""

import json
import socket

from console_case import (ConsoleCase, console_link, console_of, dovetail, get,
                          harness, main)

SHOP = b"shop".hex()
QUERIES = {
    "overview": "/api/overview",
    "edges": "/api/edges",
    "buckets": "/api/buckets",
    "keys": f"/api/keys?bucket={SHOP}",
    "own keys": f"/api/keys?bucket={SHOP}&prefix={b'ann'.hex()}",
    "value": f"/api/value?bucket={SHOP}&path={b'secret'.hex()}.register",
    "own value": f"/api/value?bucket={SHOP}&path={b'ann'.hex()}.register"}


class AccessCase(ConsoleCase):
    def setUp(self):
        self.console = console_of(self.cluster.nodes[0])
        self.db.bucket("shop").register("secret").write("secret")

    def allowed(self, address, identity=None, **headers):
        answers = {name: get(address, path, identity, **headers)
                   for name, path in QUERIES.items()}
        for answer in answers.values():
            self.assertIn(answer.status, (200, 403), answer.text)
        return {name for name, it in answers.items() if it.status == 200}


class Unsecured(AccessCase):
    secured = False

    def test_data_is_hidden_by_default(self):
        self.assertEqual(self.allowed(self.console), {"overview", "edges"})
        self.assertIn("console_data", get(self.console, QUERIES["keys"]).text)

    def test_other_sites_are_refused(self):
        for headers in [{"Host": "rebound.example"}, {"Host": ""},
                        {"Host": "localhost.example:80"}, {"Origin": "null"},
                        {"Origin": "http://127.0.0.1:1"},
                        {"Sec-Fetch-Site": "cross-site"}]:
            self.assertEqual(self.allowed(self.console, **headers), set())
        for host in ("localhost:8", "[::1]:8", "10.0.0.1"):
            self.assertTrue(self.allowed(self.console, Host=host,
                                         Origin=f"http://{host}"))
        self.assertEqual(get(self.console, "/metrics", Host="any").status, 200)
        policy = get(self.console, "/").headers["Content-Security-Policy"]
        self.assertIn("default-src 'none'", policy)
        self.assertNotIn("unsafe", policy)

    def test_head_and_absolute_targets(self):
        def ask(method, target):
            with socket.create_connection(self.console.split(":")) as stream:
                stream.sendall(f"{method} {target} HTTP/1.1\r\n"
                               f"Host: {self.console}\r\n\r\n".encode())
                return stream.makefile("rb").read().split(b"\r\n\r\n", 1)

        harness.wait_until(lambda: get(self.console, "/ready").status == 200,
                           "readiness")
        for path in ("/live", "/ready", "/", "/nothing"):
            for target in (path, f"http://{self.console}{path}"):
                with self.subTest(target):
                    head, body = ask("GET", path)
                    self.assertEqual(ask("GET", target), [head, body])
                    self.assertEqual(ask("HEAD", target), [head, b""])

    def test_bad_requests(self):
        self.assertEqual(get(self.console, "/", method="POST").status, 405)
        self.assertEqual(get(self.console, "/../a.toml").status, 404)
        for query in ["nothing", "keys", "keys?bucket=6", "keys?bucket=zz",
                      "keys?bucket=61&after=", "value", "value?bucket=61",
                      "value?bucket=61&path=61.what", "edges?filter=%00",
                      "value?bucket=61&path=61.set/61.set",
                      "value?bucket=61&path=" + "/".join(["61.map"] * 99)]:
            self.assertEqual(get(self.console, f"/api/{query}").status, 400,
                             query)


class Secured(AccessCase):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.ann, cls.ops, cls.nobody = (
            cls.issue("client", name) for name in ("ann", "ops", "nobody"))
        cls.cli("grant", "client/ann", "read,list", "shop", "ann")
        cls.cli("grant", "client/ops", "inspect", "*")
        cls.everywhere("rights", printing="client/ops")
        cls.rights = {cls.identity: set(QUERIES), cls.nobody: set(),
                      cls.ann: {"own keys", "own value"},
                      cls.ops: {"overview", "edges", "buckets"}}

    def test_only_probes_need_no_certificate(self):
        self.assertEqual(self.allowed(self.console), set())
        for path, status in {"/live": 200, "/ready": 200, "/": 403,
                             "/metrics": 403}.items():
            self.assertEqual(get(self.console, path).status, status)

    def test_permissions_at_the_node(self):
        for identity, expected in self.rights.items():
            self.assertEqual(self.allowed(self.console, identity), expected)

    def test_permissions_through_a_one_time_link(self):
        for identity, expected in self.rights.items():
            with console_link(self.nodes[0], "--identity", identity) as link:
                address, token = link.removeprefix("http://").split("/#token=")
                self.assertRegex(address, r"^127\.0\.0\.1:")
                bearer = {"Authorization": f"Bearer {token}"}
                self.assertEqual(self.allowed(address, **bearer), set())
                first, second = (get(address, "/api/session", **bearer)
                                 for _ in range(2))
                self.assertEqual(second.status, 403)
                self.assertEqual(self.allowed(address), set())
                session = "Bearer " + json.loads(first.text)["session"]
                self.assertEqual(self.allowed(address, Authorization=session),
                                 expected)

    def test_explain_needs_read_and_inspect(self):
        for identity in (self.ann, self.ops):
            done = self.cli("explain", "shop", "secret", "--identity", identity,
                            check=False)
            self.assertEqual(done.stdout, "")
            self.assertIn("PERMISSION_DENIED", done.stderr)

    def test_refusals_quote_keys_only_to_readers(self):
        def till(identity):
            answer = get(self.console, "/api/edges", identity)
            [row] = json.loads(answer.text)["rows"]
            return row

        edge = self.edge(identity=self.issue("edge", "till"))
        edge.bucket("shop").counter("secret").add()
        with self.assertRaises(dovetail.FailedPrecondition):
            edge.sync()
        harness.wait_until(lambda: till(self.ops)["refusals"], "a refusal")
        self.assertEqual(till(self.ops)["name"], "edge/till")
        self.assertEqual(till(self.ops)["last_refusal"], "")
        self.assertIn("shop", till(self.identity)["last_refusal"])


main()
