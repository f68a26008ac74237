"""The routes of the HTTP API (docs/http.md), on real nodes."""

import base64
import concurrent.futures
import json
import random
import signal
import subprocess
import time

from fixture import ROOT, blocks, dovetail, harness, main, unique
from histories import draw_history, plain
from http_fixture import DESCRIPTION, HttpCase, operations, path_of

KEYS = ("a/b", "/", "a//b/", "a/../b", "{t}x", "a b+c", "?#%&=;", "ü😀", "-",
        "%2F", "x" * 4096, "\0\n", b"\xff\xfe", "...")


def on(bucket, kind, verb, key="k", **more):
    return {"type": kind, "verb": verb, "bucket": bucket, "key": key, **more}


class Objects(HttpCase):
    def test_the_first_example_of_the_manual(self):
        example = blocks("docs/http.md", "sh")[0]
        for line in example.splitlines()[1:]:
            command, _, prints = line.partition(" # ")
            said = self.run_program("bash", "-c", command.replace(
                "curl", "curl --noproxy '*' --fail-with-body").replace(
                    "$api", f"http://{self.addresses[0]}/v1"))
            self.assertIn(prints, said)
        self.assertEqual(self.api("GET", "/v1/openapi.json").json, DESCRIPTION)

    def test_a_document(self):
        bucket = unique()
        it, api = path_of(bucket, "json", "k"), self.api
        self.expect(404, api("GET", it), "NOT_FOUND")
        for patch in {"a": 1}, {}, []:
            self.expect(404, api("PATCH", it, patch), "NOT_FOUND")
        self.expect(400, api("GET", it, None, {"Dovetail-Session": "junk"}),
                    "Dovetail-Session")
        exact = b'{"big":12345678901234567890.5,"l":[1],"n":1,"x":true}'
        self.expect(204, api("PUT", it, b"\xef\xbb\xbf" + exact))
        self.assertEqual(api("GET", it).body, exact)
        head = self.expect(200, api("HEAD", it))
        self.assertEqual(head.headers["Content-Length"], str(len(exact)))
        self.expect(204, api("PATCH", it, {"x": None, "big": None}, {
            "Content-Type": "application/merge-patch+json; charset=utf-8"}))
        self.expect(204, api("PATCH", it, [
            {"op": "increment", "path": "/n", "value": 2},
            {"op": "insert", "path": "/l/-", "value": 2}]))
        self.expect(409, api("PATCH", it, [
            {"op": "set", "path": "/no/where", "value": 2}]))
        self.assertEqual(self.db.bucket(bucket).json("k").read(),
                         {"l": [1, 2], "n": 3})
        for _ in range(2):
            self.expect(204, api("DELETE", it))
        self.expect(404, api("GET", it))

    def test_a_register_holds_any_bytes(self):
        it = path_of(unique(), "register", "k")
        for value in (b"", b"\xef\xbb\xbf", random.randbytes(1 << 20)):
            self.expect(204, self.api("PUT", it, value))
            self.assertEqual(self.expect(200, self.api("GET", it)).body, value)
        self.expect(204, self.api("PUT", it, iter([b"in ", b"chunks"])))
        self.expect(200, self.api("GET", it), "in chunks")

    def test_any_key_can_be_addressed(self):
        bucket, api = unique("a/ b."), self.api
        for number, key in enumerate(KEYS):
            self.expect(204, api("PUT", path_of(bucket, "json", key),
                                 {"n": number}))
        for number, key in enumerate(KEYS):
            for target in (path_of(bucket, "json", key),
                           path_of("-", "json", "-", key=key) + "&bucket="
                           + path_of(bucket).split("/")[-1]):
                self.assertEqual(api("GET", target).json, {"n": number})
        self.expect(200, api("GET", path_of(bucket, "json", "a") + "/b"))
        self.expect(204, api("PUT", path_of(bucket, "json", "-", key=".."), {}))
        self.assertEqual(self.db.bucket(bucket).json("..").read(), {})
        listed, cursor = [], ""
        while cursor is not None:
            page = api("GET", path_of(bucket, "keys", limit=2, cursor=cursor))
            listed += [base64.b64decode(it["key"]["base64"])
                       if isinstance(it["key"], dict) else it["key"].encode()
                       for it in page.json["objects"]]
            cursor = page.json.get("cursor")
        self.assertEqual(listed, sorted(
            it if isinstance(it, bytes) else it.encode()
            for it in (*KEYS, "..")))

    def test_conditions(self):
        for kind in "json", "register":
            it, api = path_of(unique(), kind, "k"), self.api
            for tag in "*", '"0"':
                self.expect(412, api("PUT", it, {}, {"If-Match": tag}))
            self.expect(204, api("PUT", it, {}, {"If-None-Match": "*"}))
            self.expect(412, api("PUT", it, {"a": 1}, {"If-None-Match": "*"}))
            tag = api("GET", it).headers["ETag"]
            self.expect(304, self.connect(1)("GET", it, None,
                                             {"If-None-Match": tag}))
            self.expect(204, api("PUT", it, {}, {"If-Match": f'"0", W/{tag}'}))
            for method in "GET", "PUT", "DELETE":
                self.expect(412, api(method, it, {}, {"If-Match": tag}))
            self.expect(200, api("GET", it, None, {"If-None-Match": tag}))
            self.expect(204, api("DELETE", it, None, {"If-Match": "*"}))
            self.expect(404, api("GET", it))

    def test_no_update_is_lost_under_if_match(self):
        it = path_of(unique(), "json", "k")
        self.api("PUT", it, {"n": 0})

        def count(node):
            api, done = self.connect(node), 0
            while done < 10:
                read = api("GET", it)
                reply = api("PATCH", it, {"n": read.json["n"] + 1},
                            {"If-Match": read.headers["ETag"]})
                self.assertIn(reply.status, (204, 412), reply.body)
                done += reply.status == 204

        with concurrent.futures.ThreadPoolExecutor() as pool:
            list(pool.map(count, [0, 1, 2, 0]))
        self.assertEqual(self.api("GET", it + "?r=all").json, {"n": 40})

    def test_a_ttl_and_batches(self):
        bucket, api = unique(), self.api
        it = path_of(bucket, "json", "{t}k")
        self.expect(204, api("PUT", it + "?ttl=1h&w=all&durability=fsync", {}))
        expires_ms = int(api("GET", it).headers["Dovetail-Expires-Ms"])
        self.assertAlmostEqual(expires_ms / 1000, time.time() + 3600, delta=300)
        sale = {"batch": [on(bucket, "json", "require-absent", "{t}none"),
                          on(bucket, "counter", "require-at-least", "{t}",
                             amount=1),
                          on(bucket, "counter", "add", "{t}", amount=-1)]}
        self.expect(409, api("POST", "/v1/exec", sale), '"condition_index":1')
        api("POST", "/v1/exec", on(bucket, "counter", "add", "{t}", amount=2))
        self.expect(200, api("POST", "/v1/exec?ttl=1ms", sale))
        harness.wait_until(lambda: not api("POST", "/v1/exec", on(
            bucket, "counter", "read", "{t}")).json["present"], "its expiry")
        self.expect(200, api("GET", it))

    def test_a_condition_gives_no_ttl_to_what_it_only_checks(self):
        bucket, api = unique(), self.api
        api("POST", "/v1/exec", on(bucket, "counter", "add", "{t}a", amount=1))
        self.expect(200, api("POST", "/v1/exec?ttl=1h", {"batch": [
            on(bucket, "counter", "require-at-least", "{t}a", amount=1),
            on(bucket, "counter", "add", "{t}b", amount=1)]}))
        self.assertEqual([False, True], [
            "expires_ms" in api("POST", "/v1/exec", on(
                bucket, "counter", "read", key)).json
            for key in ("{t}a", "{t}b")])

    def test_queries(self):
        bucket, api = unique(), self.api
        for n in range(150):
            api("PUT", path_of(bucket, "json", f"o{n}"), {"n": n, "p": 0.1})
        target = path_of(bucket, "query")
        query = {"where": [{"field": "/n", "op": ">=", "value": 10}],
                 "cursor": None}
        self.expect(409, api("POST", target, query), "index")
        self.cli("index", "create", bucket, "/n")
        first = api("POST", target, query).json
        rest = api("POST", target, {**query, "cursor": first["cursor"]}).json
        self.assertEqual([it["value"]["n"] for it in
                          first["documents"] + rest["documents"]],
                         list(range(10, 150)))
        self.assertNotIn("cursor", rest)
        self.expect(200, api("POST", target, {**query, "sum": "/p"}),
                    '{"documents":[],"sum":14,"count":140')
        self.expect(200, api("POST", target, {"scan": True, "count": True}),
                    '"count":150')
        self.expect(504, api("POST", target + "?timeout=1us", query))

    def test_a_schema(self):
        bucket = unique()
        file = self.folder / "schema.json"
        file.write_text('{"properties": {"n": {"type": "integer"}}}')
        self.cli("schema", "set", bucket, file)
        self.everywhere("schema", "show", bucket, printing="integer")
        self.expect(422, self.api("PUT", path_of(bucket, "json", "k"),
                                  {"n": "x"}), '"pointer":"/n"')

    def test_bad_requests_change_nothing(self):
        bucket = unique()
        it, raw = path_of(bucket, "json", "k"), path_of(bucket, "register", "k")
        query, add = path_of(bucket, "query"), on(bucket, "set", "add")
        for status, *request in (
                (400, "PUT", it, b'{"a":'), (400, "PUT", it, b""),
                (400, "PUT", it, [1]), (400, "PUT", it, b'{"a":"\xff"}'),
                (400, "PUT", it + "?tll=1s", {}), (400, "GET", it + "?w=1"),
                (400, "PUT", it + "?ttl=5", {}), (400, "PUT", it + "%", {}),
                (400, "PUT", it + "?w=1&w=2", {}),
                (400, "PUT", it + "?timeout=2h", {}),
                (400, "PUT", it + "?key=other", {}),
                (400, "PUT", path_of(bucket, "json", ""), {}),
                (400, "PUT", it, {}, {"If-Match": "unquoted"}),
                (400, "PUT", it, {}, {"If-Match": ""}),
                (400, "PUT", it, {}, {"If-None-Match": '"0"'}),
                (400, "PUT", it, {}, {"Dovetail-Session": "AAAA"}),
                (400, "PUT", raw, b"x", {"Content-Range": "bytes 1-1/2"}),
                (415, "PUT", raw, b"x", {"Content-Encoding": "gzip"}),
                (422, "PUT", raw, bytes((1 << 20) + 1)),
                (413, "PUT", raw, bytes(5 << 20)),
                (413, "PUT", raw, iter([bytes(1 << 20)] * 5)),
                (431, "PUT", raw, b"", {"Cookie": "x" * 70_000}),
                (415, "PATCH", it, [],
                 {"Content-Type": "application/json-patch+json"}),
                (405, "PATCH", raw, {}), (405, "POST", it, {}),
                (405, "GET", "/v1/exec"), (404, "GET", "/"),
                (404, "GET", path_of(bucket, "set", "k")),
                (415, "POST", "/v1/exec", json.dumps(add).encode()),
                (400, "POST", "/v1/exec", add),
                (400, "POST", "/v1/exec", {**add, "elements": ["x"]},
                 {"If-None-Match": "*"}),
                (400, "POST", query, {"limit": 0}),
                (400, "POST", query, {"filter": []}),
                (400, "POST", query, {"where": [["/a", "==", 1]]}),
                (400, "POST", query, b"[" * 100_000,
                 {"Content-Type": "application/json"}),
                (400, "GET", path_of(bucket, "keys", cursor="AAAA")),
                (400, "POST", path_of(bucket, "changes"), {"cursor": "AAAA"})):
            with self.subTest(str(request)[:120]):
                self.expect(status, self.api(*request))
        self.assertEqual(self.api("GET", path_of(bucket, "keys")).json,
                         {"objects": []})


def as_request(bucket, path, verb, arguments):
    """A call of draw_history() as method, target and body."""
    (kind, key), last = path[0], path[-1][0]
    if kind == "json":
        target = path_of(bucket, "json", key, w="all")
        if verb in ("write", "update", "delete"):
            method = {"write": "PUT", "update": "PATCH", "delete": "DELETE"}
            return method[verb], target, *arguments
        names = ("from", "path") if verb == "move" else ("path", "value")
        return "PATCH", target, [{"op": verb, **dict(zip(names, arguments))}]
    more = {"path": [f"{name}:{its}" for its, name in path[1:]]}
    if last == "zset":
        more["elements"] = arguments[:1]
        if arguments[1:]:
            more["value"] = repr(arguments[1])
    elif verb == "write" or verb.startswith("push"):
        more["value"] = arguments[0]
    elif arguments:
        more.update({"amount": arguments[0]} if last in ("counter", "string")
                    else {"elements": arguments})
    return "POST", "/v1/exec?w=all", on(bucket, last, verb.replace("_", "-"),
                                        key, **more)


class Histories(HttpCase):
    maxDiff = None

    def in_python(self, bucket, path, verb, arguments):
        handle = self.db.bucket(bucket, w="all")
        for kind, name in path:
            handle = getattr(handle, kind)(name)
        try:
            getattr(handle, verb)(*arguments)
        except dovetail.NoEffect:
            return False
        return True

    def test_http_agrees_with_python(self):
        for seed in range(4):
            ours, theirs = unique(), unique()
            for call in draw_history(seed):
                # An insert at an index is a read and a write of the library's.
                # Only the library accepts an amount of 0, and does nothing.
                path, verb, arguments = call
                if (path[0][0], verb) == ("list", "insert") or (
                        path[0][0] != "json" and arguments[-1:] == [0]):
                    continue
                reply = self.api(*as_request(ours, *call))
                self.assertEqual(reply.status < 300,
                                 self.in_python(theirs, *call), (call, reply))
            values = plain(dict(self.db.bucket(theirs).items()))
            self.assertGreater(len(values), 15)
            self.assertEqual(plain(dict(self.db.bucket(ours).items())), values)
            for name, value in self.db.bucket(theirs).items():
                read = self.api("POST", "/v1/exec",
                                on(ours, name.type, "read", name.name)).json
                self.assertEqual(self.as_python(name.type, read["value"]),
                                 self.comparable(name.type, plain(value)))

    def as_python(self, kind, value):
        if kind == "map":
            return {name.rpartition(":")[0]:
                    self.as_python(name.rpartition(":")[2], it)
                    for name, it in value.items()}
        if kind == "zset":
            return {member: float(score) for member, score in value}
        return [it for _, it in value] if kind == "list" else value

    @staticmethod
    def comparable(kind, value):
        return dict(value) if kind == "zset" else value


class Failures(HttpCase):
    def test_only_an_unknown_outcome_is_a_424(self):
        bucket, api = unique(), self.api
        it = path_of(bucket, "json", "k")
        add = on(bucket, "counter", "add", amount=1)
        self.expect(204, api("PUT", it + "?w=all", {}))
        others = self.cluster.nodes[1:]
        for node in others:
            node.process.send_signal(signal.SIGSTOP)
        try:
            self.expect(424, api("POST", "/v1/exec?timeout=300ms", add))
            for request in (("GET", it + "?timeout=300ms"),
                            ("DELETE", it + "?timeout=300ms", None,
                             {"If-Match": "*"})):
                self.assertIn(api(*request).status, (503, 504))
            harness.wait_until(
                lambda: api("PUT", it + "?timeout=300ms", {}).status == 503,
                "the node to know that it is alone")
            self.assertIn("Retry-After", api("PUT", it, {}).headers)
        finally:
            for node in others:
                node.process.send_signal(signal.SIGCONT)
        self.cluster.wait_until_met()

    def test_a_session_shows_a_write_or_fails(self):
        bucket = unique()
        first, *others = self.cluster.nodes
        for node in others:
            self.cluster.kill(node)
        tokens = ", ".join(
            self.expect(204, self.api("PUT", path_of(bucket, "json", key, w=1),
                                      {})).headers["Dovetail-Session"]
            for key in "abcd")
        self.cluster.kill(first)
        for node in others:
            self.cluster.launch(node)
            self.cluster.wait_ready(node)
        api, session = self.connect(1), {"Dovetail-Session": tokens}
        quick = {"r": 1, "timeout": "500ms"}
        requests = (("GET", path_of(bucket, "json", "b", **quick), None),
                    ("GET", path_of(bucket, "keys", **quick), None),
                    ("POST", path_of(bucket, "query", **quick), {"scan": True}))
        for request in requests:
            self.assertIn(api(*request, session).status, (503, 504))
        self.cluster.launch(first)
        for request in requests:
            harness.wait_until(lambda: api(*request, session).status == 200,
                               request[1])
        self.assertEqual(len(api(*requests[1], session).json["objects"]), 4)
        self.cluster.wait_until_met()

    def test_a_node_that_stops_answers_what_it_has_begun(self):
        bucket, node = unique(), self.cluster.nodes[0]
        add = on(bucket, "counter", "add", amount=1)

        def count(api):
            done = 0
            try:
                while (reply := api("POST", "/v1/exec", add)).status == 200:
                    done += 1
                self.expect(503, reply)
            except ConnectionError:
                pass
            return done

        stream = self.connect().events(bucket)
        next(stream)
        counter = self.db.bucket(bucket).counter("k")
        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            counts = [pool.submit(count, self.connect()) for _ in range(8)]
            harness.wait_until(lambda: counter.read() > 100, "increments")
            node.process.terminate()
            total = sum(it.result() for it in counts)
        list(stream)
        self.assertEqual(node.process.wait(), 0)
        self.cluster.launch(node)
        self.cluster.wait_ready(node)
        self.cluster.wait_until_met()
        self.assertEqual(counter.with_options(r="all").read(), total)


class Generated(HttpCase):
    def test_a_generated_client_can_use_every_route(self):
        tools = ROOT / "tests/js"
        description = self.folder / "openapi.json"
        description.write_bytes(self.api("GET", "/v1/openapi.json").body)
        subprocess.run(
            ["node", tools / "node_modules/.bin/openapi-ts", "--silent",
             "--input", description, "--output", self.folder / "client"],
            cwd=self.folder, check=True)
        (self.folder / "calls.ts").write_text(
            (tools / "generated_client.ts.in").read_text())
        self.run_program(ROOT / "src/js/node_modules/.bin/tsc", "--strict",
                         "--module", "commonjs", "--target", "es2022",
                         "calls.ts")
        called = self.run_program(
            "node", "--eval",
            f"require('./calls.js').run('http://{self.addresses[0]}')")
        self.assertEqual(set(called.split()), set(operations()))


main()
