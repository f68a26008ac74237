"""Nodes and edges keep documents within their schemas (docs/schemas.md)."""

import json
import re
import shlex
import subprocess

from fixture import BIN, ROOT, blocks, dovetail, harness, main, unique
from web_fixture import WebCase

ITEM = json.loads(blocks("docs/schemas.md", "json")[0])
TEA = {"title": "Tea", "createdBy": "ann"}
# Valid values for each field of exported_schemas.json, and an invalid one.
EXPORTED_FIELDS = {
    "name": ["a", ""], "nick": ["a", None, 1], "email": ["a@example.com", 1],
    "id": ["8f14e45f-ceea-467f-a0e6-1c1b2d3e4f50", 1],
    "at": ["2027-01-05T10:00:00Z", 1], "day": ["2028-02-29", 1],
    "price": [1e-300, 0], "count": [-1, 1.5], "state": ["done", "later"],
    "level": [1, "top", 2], "done": [True, None], "tags": [["a"], [1]],
    "scores": [{"a": 1}, {"a": "b"}], "address": [{"town": "Linz"}, {}],
    "billing": [{"town": "Linz"}, None, {}]}


def save_lines(item):
    draft = item.read()
    draft["lines"] = 7
    item.save(draft)


def in_batch(db, bucket, key, has_condition):
    with db.batch() as batch:
        keys = batch.bucket(bucket)
        if has_condition:
            keys.counter(key.replace("item/", "none")).require(absent=True)
        keys.json(key).set("/title", "changed")
        keys.json(key).set("/lines", 7)


def exactly_once(db, bucket, key):
    with db.exactly_once() as once:
        once.bucket(bucket).json(key).set("/lines", 7)


# A change of TEA, and the pointer and keyword that refuse it.
MISTAKES = [
    (lambda it: it.write({**TEA, "lines": 7}), "/lines", "type"),
    (lambda it: it.write({"createdBy": "ann"}), "/title", "required"),
    (lambda it: it.set("/lines", 7), "/lines", "type"),
    (lambda it: it.set("/lines", 7, ttl=60), "/lines", "type"),
    (lambda it: it.set("/title", ""), "/title", "minLength"),
    (lambda it: it.set("/a~1b", 1), "/a~1b", "additionalProperties"),
    (lambda it: it.set("/lines", dovetail.Atomic([7])), "/lines/0", "type"),
    (lambda it: it.insert("/lines/-", 7), "/lines/0", "type"),
    (lambda it: it.increment("/lines"), "/lines", "type"),
    (lambda it: it.update({"title": None}), "/title", "required"),
    (lambda it: it.remove("/title"), "/title", "required"),
    (save_lines, "/lines", "type")]
MISTAKES_OF_USERS = [
    (lambda it: it.write({**TEA, "createdBy": "b"}), "/createdBy", "x-author"),
    (lambda it: it.set("/createdBy", "bob"), "/createdBy", "x-author"),
    (lambda it: it.write({**TEA, "price": 0}), "/price", "readOnly"),
    (lambda it: it.set("/price", 0), "/price", "readOnly"),
    (lambda it: it.increment("/price", -1), "/price", "readOnly"),
    (lambda it: it.remove("/price"), "/price", "readOnly")]


class SchemaCase(WebCase):
    def set_schema(self, bucket, schema, *options):
        file = self.folder / unique("schema")
        file.write_text(json.dumps(schema))
        self.cli("schema", "set", bucket, file, *options)
        compact = json.dumps(schema, separators=(",", ":"), sort_keys=True)
        self.everywhere("--json", "schema", "show", bucket, printing=compact)

    def new_bucket(self, schema=ITEM):
        bucket = unique()
        self.grant("{u:$sub}", bucket)
        self.set_schema(bucket, schema, "--prefix", "item/")
        return bucket

    def user(self, url):
        return self.enterContext(dovetail.connect(
            url, identity=self.token_file("ann"), timeout=60))

    def user_edge(self, bucket, directory=None):
        edge = self.enterContext(dovetail.Edge(
            directory or self.folder / unique("edge"), self.urls,
            identity=self.token_file("ann"), auto_sync=False))
        edge.subscribe(bucket, "{u:ann}")
        return edge

    def is_refused(self, call, pointer, keyword):
        with self.assertRaises(dovetail.InvalidArgument) as raised:
            call()
        self.assertEqual((raised.exception.pointer, raised.exception.keyword),
                         (pointer, keyword), raised.exception)

    def refusals_of(self, edge):
        with self.assertRaises(dovetail.FailedPrecondition):
            edge.sync()
        return [(it.pointer, it.keyword) for it in edge.refused()]


class Writes(SchemaCase):
    def test_every_way_to_write(self):
        bucket, key = self.new_bucket(), "{u:ann}item/1"
        stored = self.db.bucket(bucket, r="all", w="all").json(key)
        stored.write({**TEA, "price": 3})
        clients = [self.enterContext(dovetail.connect(it, timeout=60))
                   for it in self.nodes]
        users = [self.user(url) for url in self.urls]
        edge, user_edge = self.edge(bucket), self.user_edge(bucket)
        user_edge.sync()
        for db in [*clients, *users, edge, user_edge]:
            is_user = db in [*users, user_edge]
            item = db.bucket(bucket).json(key)
            for change, *why in MISTAKES + MISTAKES_OF_USERS * is_user:
                self.is_refused(lambda: change(item), *why)
            for has_condition in {False, db in clients + users}:
                self.is_refused(
                    lambda: in_batch(db, bucket, key, has_condition),
                    "/lines", "type")
            if db in clients + users:
                self.is_refused(lambda: exactly_once(db, bucket, key),
                                "/lines", "type")
            self.is_refused(db.bucket(bucket).ewflag(key).enable, "", "type")
            self.is_refused(
                lambda: db.bucket(bucket).json(key + "0").update(
                    {"title": "T"}, create=True), "/createdBy", "required")
            self.assertEqual(item.read(), {**TEA, "price": 3})
        self.assertEqual(edge.pending() + user_edge.pending(), [])
        self.assertIsNone(stored.observe().expires)

        for number, db in enumerate([*clients, *users, edge, user_edge]):
            db.bucket(bucket).json(key).insert("/lines/-", str(number))
            db.bucket(bucket).counter("{u:ann}other").add(1)
        self.sync(edge, user_edge)
        self.assertEqual(len(stored.read()["lines"]), 8)
        users[0].bucket(bucket).json(key).delete()
        self.assertIsNone(stored.read())

    def test_a_writer_that_may_not_read_gets_no_pointer(self):
        bucket = unique()
        self.cli("grant", "user/*", "write", bucket, "{w:$sub}")
        self.everywhere("rights", printing="{w:$sub}")
        self.set_schema(bucket, ITEM)
        item = self.user(self.urls[0]).bucket(bucket).json("{w:ann}")
        self.is_refused(lambda: item.write({**TEA, "lines": 7}), None, "type")

    def test_the_manual(self):
        (self.folder / "item.json").write_text(json.dumps(ITEM))
        for line in blocks("docs/schemas.md", "sh")[0].splitlines():
            self.run_program(BIN / "dovetail", "--node", self.nodes[0],
                             *shlex.split(line)[1:])
        self.everywhere("schema", "show", "lists", printing="x-author")
        names = {"db": self.db, "dovetail": dovetail}
        exec(blocks("docs/schemas.md", "python")[0], names)
        self.assertEqual(names["item"].read(), TEA)


class Edges(SchemaCase):
    def test_an_edge_checks_offline_after_a_restart(self):
        bucket, directory = self.new_bucket(), self.folder / unique("edge")
        with self.user_edge(bucket, directory) as edge:
            edge.sync()
        item = self.user_edge(bucket, directory).bucket(bucket).json(
            "{u:ann}item/1")
        self.is_refused(lambda: item.write({**TEA, "createdBy": "bob"}),
                        "/createdBy", "x-author")

    def test_nodes_refuse_what_an_edge_could_not_check(self):
        bucket = self.new_bucket({"properties": {"code": {"pattern": "^a"}}})
        edge = self.user_edge(bucket)
        edge.sync()
        item, other = (edge.bucket(bucket).json("{u:ann}item/" + it)
                       for it in "12")
        item.write({"code": "a1"})
        item.set("/code", "b")
        item.set("/code", "a2")
        other.write({"code": "a3"})
        self.assertEqual(self.refusals_of(edge)[0], ("/code", "pattern"))
        stored = self.db.bucket(bucket, r="all")
        self.assertEqual([it["code"] for _, it in stored.items()], ["a1", "a3"])
        self.assertEqual(edge.discard(bucket, "{u:ann}item/1"), 2)
        self.sync(edge)
        item.set("/code", "a2")
        edge.sync()
        self.assertEqual([it["code"] for _, it in stored.items()], ["a2", "a3"])

    def test_a_late_write_waits_until_the_schema_allows_it(self):
        bucket = unique()
        self.grant("{u:$sub}", bucket)
        edge = self.user_edge(bucket)
        edge.sync()
        item = edge.bucket(bucket).json("{u:ann}item/1")
        item.write({**TEA, "colour": "red"})
        item.set("/title", "Green tea")
        self.set_schema(bucket, ITEM)
        self.assertEqual(self.refusals_of(edge)[0],
                         ("/colour", "additionalProperties"))
        self.assertEqual(list(self.db.bucket(bucket, r="all").keys()), [])
        self.set_schema(bucket, {**ITEM, "additionalProperties": True})
        edge.sync()
        self.assertEqual(
            self.db.bucket(bucket, r="all").json("{u:ann}item/1").read(),
            {**TEA, "title": "Green tea", "colour": "red"})

    def test_concurrent_edits_stay_valid(self):
        bucket, key = self.new_bucket(), "{u:ann}item/1"
        edges = [self.user_edge(bucket), self.user_edge(bucket)]
        self.sync(*edges)
        for edge, title in zip(edges, "AB"):
            edge.bucket(bucket).json(key).update({**TEA, "title": title},
                                                 create=True)
        self.sync(*edges)
        for edge in edges:
            edge.bucket(bucket).json(key).purge()
        self.db.bucket(bucket).json(key).purge()
        self.sync(*edges)
        self.assertIn(edges[0].bucket(bucket).json(key).read()["title"], "AB")
        self.cli("schema", "check", bucket)


class Commands(SchemaCase):
    def fails(self, *words):
        done = self.cli(*words, check=False)
        self.assertNotEqual(done.returncode, 0, done.stdout)
        return done.stdout + done.stderr

    def test_check_lists_what_does_not_fit(self):
        bucket, file = unique(), self.folder / unique("schema")
        keys = self.db.bucket(bucket, w="all")
        keys.json("item/good").write(TEA)
        keys.json("{t}item/bad").write({**TEA, "lines": 7})
        keys.counter("item/count").add(1)
        keys.json("other").write({})
        file.write_text(json.dumps(ITEM))
        self.assertIn("has no schema", self.fails("schema", "check", bucket))
        tried = self.fails("schema", "check", bucket, file, "--prefix", "item/")
        self.assertIn("3 checked, 2 invalid", tried)
        self.set_schema(bucket, ITEM, "--prefix", "item/")
        done = self.cli("--json", "schema", "check", bucket, check=False)
        found = map(json.loads, done.stdout.splitlines())
        self.assertEqual(
            {it["key"]: it["pointer"] for it in found},
            {"{t}item/bad": "/lines", "item/count": ""})
        keys.json("{t}item/bad").write(TEA)
        keys.counter("item/count").delete()
        self.cli("schema", "check", bucket)

    def test_show_and_drop(self):
        bucket = self.new_bucket()
        place = bucket, "--prefix", "item/"
        self.assertEqual(json.loads(self.cli("schema", "show", *place).stdout),
                         ITEM)
        self.assertIn("no schema", self.fails("schema", "drop", bucket))
        self.cli("schema", "drop", *place)

        def accepts():
            return self.cli("json", "write", bucket, "item/1", "{}",
                            check=False).returncode == 0

        harness.wait_until(accepts, "the schema to be dropped")

    def test_files_as_people_save_them(self):
        file = self.folder / unique("schema")
        schema = {"properties": {"größe": {"const": "é"}}}
        text = json.dumps(schema, indent=2, ensure_ascii=False)
        for encoding in "utf-8", "utf-8-sig", "utf-16":
            file.write_bytes(text.replace("\n", "\r\n").encode(encoding))
            bucket = unique()
            self.cli("schema", "set", bucket, file)
            shown = self.cli("--json", "schema", "show", bucket).stdout
            self.assertEqual(json.loads(shown)["schema"], schema)
        for text, why in (
                ("", "JSON"), ("[]", "must be an object"),
                ('{"not": {}}', "two valid edits"),
                ('{"properties": {"a": {"pattern": "(?=a)"}}}', "lookahead"),
                (json.dumps({"title": "x" * 17_000}), "16384")):
            file.write_text(text)
            self.assertIn(why, self.fails("schema", "set", unique(), file))

    def test_exports_of_zod_pydantic_and_typebox(self):
        exports = json.loads(
            (ROOT / "tests/bindings/exported_schemas.json").read_text())
        file = self.folder / unique("schema")
        for tool, schema in exports.items():
            bucket = unique()
            file.write_text(json.dumps(schema))
            said = self.cli("schema", "set", bucket, file).stderr
            self.assertRegex(said, '`default` is not filled in: .*"/done"')
            self.assertEqual('never incremented: "/count"' in said,
                             "zod" in tool)
            self.everywhere("schema", "show", bucket, printing="billing")
            item = self.db.bucket(bucket).json("k")
            item.write({name: it[0] for name, it in EXPORTED_FIELDS.items()})
            for name, (*valid, invalid) in EXPORTED_FIELDS.items():
                with self.subTest(tool=tool, name=name):
                    for value in valid:
                        item.set("/" + name, value)
                    self.assertRaises(dovetail.InvalidArgument, item.set,
                                      "/" + name, invalid)

    def test_all_problems_are_listed_at_once(self):
        file = self.folder / unique("schema")
        file.write_text(json.dumps({"properties": {
            "a": {"uniqueItems": True}, "b": {"pattern": "(?i)b"},
            "c": {"anyOf": [{"required": ["x"]}, {"required": ["y"]}]},
            "d": {"$ref": "#/properties/d"},
            "e": {"oneOf": [{"type": "integer"}, {"type": "number"}]}}}))
        self.assertEqual(
            re.findall(r'"/properties/(.)/', self.fails("schema", "set", "b",
                                                        file)), list("abcde"))

    def test_only_an_admin_changes_schemas(self):
        bucket = self.new_bucket()
        done = subprocess.run(
            [BIN / "dovetail", "--node", self.urls[0], "--identity",
             self.token_file("ann"), "schema", "drop", bucket, "--prefix",
             "item/"], capture_output=True, text=True, check=False)
        self.assertNotEqual(done.returncode, 0)
        self.assertIn("x-author", self.cli("schema", "show", bucket).stdout)

    def test_import_skips_what_does_not_fit(self):
        bucket, file = unique(), self.folder / unique("records")
        self.set_schema(bucket, {"properties": {"n": {"minimum": 0}}})
        file.write_text('{"id":1,"n":1}\n{"id":2,"n":-1}\n{"id":3,"n":3}\n')
        said = self.fails("json", "import", bucket, file)
        self.assertRegex(said, r'line 2.*"/n" \(minimum\)')
        self.assertEqual(
            [it.name for it in self.db.bucket(bucket, r="all").keys()],
            ["1", "3"])


main()
