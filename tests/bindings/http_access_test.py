"""Who may use the HTTP API (docs/http.md#access), and how much."""

import http.client
import os
import socket
import ssl
import time

from fixture import harness, main, unique
from http_fixture import HttpCase, operations, path_of

SECRET = "secret value"


def requests_for(bucket, prefix):
    """For each operationId, requests that touch only keys with `prefix`."""
    key = prefix + "k"
    document, register = (path_of(bucket, it, key)
                          for it in ("json", "register"))
    on = {"type": "register", "bucket": bucket, "key": key}
    write = {**on, "verb": "write", "value": "x"}
    exists = {"If-Match": "*"}
    query = {"prefix": prefix, "scan": True}
    changes = {"prefix": prefix, "follow": False}
    return {
        "getDocument": [("GET", document), ("HEAD", document),
                        ("GET", path_of(bucket, "json", "-", key=key))],
        "getRegister": [("GET", register), ("GET", register, None, exists)],
        "listKeys": [("GET", path_of(bucket, "keys", prefix=prefix))],
        "query": [("POST", path_of(bucket, "query"), it)
                  for it in (query, {**query, "count": True})],
        "changes": [("POST", path_of(bucket, "changes"), it)
                    for it in (changes, {**changes, "values": True})],
        "exec": [("POST", "/v1/exec", it) for it in (
            {**on, "verb": "read"}, write,
            {"batch": [{**on, "type": "mv", "verb": "require-absent"},
                       write]})],
        "putDocument": [("PUT", document, {}), ("PUT", document, {}, exists)],
        "patchDocument": [("PATCH", document, {"a": 1})],
        "putRegister": [("PUT", register, b"x")],
        "deleteDocument": [("DELETE", document, None, exists),
                           ("DELETE", document)],
        "deleteRegister": [("DELETE", register)]}


class AccessCase(HttpCase):
    def check_table(self, bucket, prefix, owner, refused):
        """`refused`: pairs of a client and the status that it must get."""
        stored = self.db.bucket(bucket, w="all")
        stored.json(prefix + "k").write({"a": SECRET})
        stored.register(prefix + "k").write(SECRET)
        before = dict(stored.items(prefix))
        table = requests_for(bucket, prefix)
        self.assertEqual({*table, "getDescription"}, set(operations()))
        requests = [it for some in table.values() for it in some]
        for number, (api, status) in enumerate(refused):
            for request in requests:
                with self.subTest(client=number, request=request):
                    reply = self.expect(status, api(*request))
                    self.assertNotIn(SECRET.encode(), reply.body)
                    self.assertNotIn("ETag", reply.headers)
        self.assertEqual(dict(stored.items(prefix)), before)
        for request in requests:
            reply = owner(*request)
            self.assertIn(reply.status, (200, 204), (request, reply.body))
        self.assertEqual(dict(stored.items(prefix)), {})


class Tokens(AccessCase):
    @classmethod
    def web_settings(cls):
        return {"web_origins": "https://app.example",
                "user_connections_max": "100"}

    def test_every_route_needs_the_right_token(self):
        token = self.token("ann")
        head, claims, _ = token.split(".")
        forged = f"{head}.{claims}.{self.token('bob').split('.')[2]}"
        expired = self.token("ann", "--ttl", "1ms")
        self.check_table("notes", "{u:ann}", self.connect(token=token), [
            *((self.connect(token=it), 401)
              for it in (None, "nonsense", forged, expired)),
            (self.connect(token=self.token("bob")), 403)])
        self.expect(200, self.connect(token=None)("GET", "/v1/openapi.json"))

    def test_each_request_of_a_connection_has_its_own_token(self):
        it, api = path_of("notes", "json", "{u:cy}k"), self.connect(token=None)
        for subject, status in ("cy", 204), ("di", 403), ("cy", 204), ("", 401):
            bearer = f"Bearer {self.token(subject)}" if subject else ""
            reply = self.expect(status, api("PUT", it, {},
                                            {"Authorization": bearer}))
        self.assertEqual(reply.headers["WWW-Authenticate"], "Bearer")

    def test_a_range_or_batch_cannot_reach_beyond_the_users_keys(self):
        api = self.connect(token=self.token("ed"))
        write = {"type": "counter", "verb": "add", "bucket": "notes",
                 "amount": 1}
        for request in (
                ("GET", path_of("notes", "keys")),
                ("GET", path_of("notes", "keys", start="{u:ed}")),
                ("POST", path_of("notes", "query"), {"scan": True}),
                ("POST", path_of("notes", "changes"), {"prefix": "{u:"}),
                ("POST", "/v1/exec", {"batch": [
                    {**write, "key": key} for key in ("{u:ed}", "x{u:ed}")]})):
            self.expect(403, api(*request))
        self.assertEqual(list(self.db.bucket("notes").keys("{u:ed}")), [])

    def test_a_stream_ends_with_its_token_or_its_permission(self):
        self.grant("{u:$sub}", "passing")
        expiring, revoked = (
            self.connect(token=self.token("flo", *ttl)).events(
                bucket, prefix="{u:flo}", values=True)
            for bucket, ttl in (("notes", ("--ttl", "8s")), ("passing", ())))
        for stream in expiring, revoked:
            self.assertEqual(next(stream)["event"], "cursor")
        self.cli("revoke", "user/*", "read,list,write,delete", "passing",
                 "{u:$sub}")
        api = self.connect(token=self.token("flo"))
        it = path_of("passing", "register", "{u:flo}k")
        harness.wait_until(lambda: api("GET", it).status == 403, "the rule")
        self.db.bucket("passing").register("{u:flo}k").write(SECRET)
        for stream, status in (expiring, 401), (revoked, 403):
            events = list(stream)
            self.assertNotIn("change", [it["event"] for it in events])
            self.assertEqual(events[-1]["problem"]["status"], status)

    def test_too_many_streams_are_told_to_wait(self):
        self.grant("", "catalog")
        token = self.token("hal")

        def is_refused():
            api = self.connect(token=token)
            response, _ = api.begin("POST", path_of("catalog", "changes"), {})
            self.addCleanup(response.close)
            if response.status == 200:
                return False
            self.assertIn(b"kUserFollowBytesMax", response.read())
            self.assertEqual(response.status, 429)
            return True

        harness.wait_until(is_refused, "the limit")

    def test_cors(self):
        it = path_of("notes", "json", "{u:gus}k")
        ours, theirs = ({"Origin": f"https://{it}.example"}
                        for it in ("app", "other"))
        preflight = http.client.HTTPConnection(self.ports[0])
        self.addCleanup(preflight.close)
        preflight.request("OPTIONS", it, headers=ours)
        allowed = preflight.getresponse().headers
        self.assertIn("PATCH", allowed["Access-Control-Allow-Methods"])
        self.assertIn("Authorization", allowed["Access-Control-Allow-Headers"])
        api = self.connect(token=self.token("gus"))
        refused = self.expect(403, api("PUT", it, {}, theirs), "web_origins")
        self.assertNotIn("Access-Control-Allow-Origin", refused.headers)
        # A page can read an error only if that has the header too.
        for status, reply in (
                (404, api("GET", it, None, ours)),
                (204, api("PUT", it, {}, ours)),
                (413, api("PUT", it, bytes(5 << 20), ours)),
                (401, self.connect(token=None)("GET", it, None, ours)),
                (200, api("POST", path_of("notes", "changes"),
                          {"prefix": "{u:gus}", "follow": False}, ours))):
            self.expect(status, reply)
            self.assertEqual(reply.headers["Access-Control-Allow-Origin"],
                             ours["Origin"])
            self.assertIn("ETag",
                          reply.headers["Access-Control-Expose-Headers"])


class Identities(AccessCase):
    settings = ""

    def connect_as(self, name):
        tls = ssl.create_default_context(cafile=self.identity)
        if name:
            self.cluster.ca("issue", "client", name)
            tls.load_cert_chain(os.path.join(self.cluster.authority,
                                             f"client-{name}.pem"))
        return self.connect(tls=tls)

    def test_every_route_needs_the_right_identity(self):
        self.cli("grant", "client/app", "read,list,write,delete", "shop", "a")
        self.cli("grant", "client/other", "read,list,write,delete", "shop", "b")
        self.everywhere("rights", printing="client/other")
        self.check_table("shop", "a", self.connect_as("app"), [
            (self.connect_as("other"), 403), (self.connect_as(None), 403),
            (self.api, 403)])

    def test_a_denied_identity_loses_its_open_connection(self):
        self.cli("grant", "client/old", "read", "old")
        self.everywhere("rights", printing="client/old")
        api, it = self.connect_as("old"), path_of("old", "json", "k")
        self.expect(404, api("GET", it))
        self.cli("deny", "client/old")
        harness.wait_until(lambda: api("GET", it).status == 403, "the denial")


class Pages(AccessCase):
    settings = AccessCase.settings + '\nhttp_hosts = "db.example.com"'

    def test_no_page_reaches_the_plaintext_port(self):
        pages = []
        for headers in ({"Origin": "https://other.example"}, {"Origin": "null"},
                        {"Sec-Fetch-Site": "cross-site"},
                        {"Sec-Fetch-Site": "same-origin"},
                        {"Host": "rebound.example:7451"},
                        {"Host": "127.0.0.1.rebound.example"},
                        {"Host": "localhost.rebound.example"}):
            pages.append((self.connect(), 403))
            pages[-1][0].headers = headers
        self.check_table(unique(), "a", self.api, pages)

    def test_programs_do(self):
        for host in ("localhost:1", "[::1]:1", "dovetail", "DB.example.com:1"):
            self.expect(200, self.api("GET", path_of("b", "keys"), None,
                                      {"Host": host}))


class Limits(AccessCase):
    @classmethod
    def web_settings(cls):
        return {"user_operations_per_second": "5", "user_connections_max": "1"}

    def open_socket(self, first_bytes):
        host, port = self.addresses[0].split(":")
        client = self.enterContext(socket.create_connection((host, port), 90))
        client.sendall(first_bytes)
        return client

    def test_a_user_has_a_rate_across_connections(self):
        token, it = self.token("ann"), path_of("notes", "json", "{u:ann}k")
        add = {"type": "counter", "verb": "add", "bucket": "notes", "amount": 1}
        self.expect(200, self.connect(token=token)("POST", "/v1/exec", {
            "batch": [{**add, "key": f"{{u:ann}}{n}"} for n in range(900)]}))
        refused = self.expect(429, self.connect(token=token)("PUT", it, {}))
        self.assertIn("Retry-After", refused.headers)
        self.expect(404, self.api("GET", it))
        self.expect(404, self.connect(token=self.token("bob"))(
            "GET", path_of("notes", "json", "{u:bob}k")))

    def test_a_user_has_few_streams(self):
        token, clients = self.token("cy"), []

        def opens():
            clients.append(self.connect(token=token))
            response, _ = clients[-1].begin(
                "POST", path_of("notes", "changes"), {"prefix": "{u:cy}"})
            self.addCleanup(response.close)
            return response

        streams = []
        harness.wait_until(lambda: streams.append(opens()) or (
            streams[-1].status == 429
            and b"user_connections_max" in streams[-1].read()), "the limit")
        self.assertEqual([it.status for it in streams].count(200), 4)
        for it in streams + clients:
            it.close()
        harness.wait_until(lambda: opens().status == 200, "a free place")

    def test_slow_clients_are_cut_off_and_write_nothing(self):
        it = path_of(unique(), "register", "k")
        head = f"PUT {it} HTTP/1.1\r\nHost: h\r\nContent-Length: 9\r\n"
        slow = [self.open_socket(sent.encode())
                for sent in ("", head, head + "\r\npart")]
        self.open_socket(head.encode() + b"\r\ngone").close()
        self.expect(404, self.api("GET", it))
        for client in slow:
            self.assertEqual(client.recv(1), b"")
        self.expect(404, self.api("GET", it))

    def test_pipelined_requests_are_answered_in_order(self):
        it = path_of(unique(), "register", "k")
        client = self.open_socket("".join(
            f"PUT {it} HTTP/1.1\r\nHost: h\r\nContent-Length: 2\r\n\r\nv{n}"
            f"GET {it} HTTP/1.1\r\nHost: h\r\n\r\n" for n in range(3)).encode())
        client.shutdown(socket.SHUT_WR)
        with client.makefile("rb") as replies:
            self.assertRegex(replies.read(), b"(?s)\nv0.*\nv1.*\nv2$")

    def test_a_slow_reader_holds_up_only_its_stream(self):
        bucket, count = unique(), 300
        for n in range(count):
            self.api("PUT", path_of(bucket, "register", str(n)), b"x" * 500_000)
        stream = self.connect().events(bucket, values=True, follow=False)
        first = next(stream)
        time.sleep(3)
        # Only what the node has buffered by now can show the old value.
        for n in range(count):
            self.api("PUT", path_of(bucket, "register", str(n)), b"new")
        values = [it["result"]["value"] for it in (first, *stream)
                  if it["event"] == "change"]
        self.assertGreaterEqual(len(values), count)
        self.assertLess(len(values) - values.count("new"), count // 4)


main()
