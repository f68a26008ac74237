"""`dovetail json`, and documents in the other commands."""

import json
import subprocess

from fixture import BIN, ClusterCase, dovetail, harness, main, unique

RECORDS = [{"id": "a", "name": "Zoë, \"Z\"", "note": "two\nlines", "n": 1234.5},
           {"id": "007", "name": "", "note": "", "n": None}]
CSV = ('id,name,note,n\r\na,"Zoë, ""Z""","two\nlines",1234.5\r\n007,,,\r\n')
SEMICOLONS = ('Stock list\n\nid;name;note;n;\na;"Zoë, ""Z""";"two\r\nlines";'
              '1.234,5;\n;;;;\n007\n')
LINES = "\n".join(map(json.dumps, RECORDS))
# The bytes of a file, and the options that it needs.
SAVED_AS = [
    (LINES.encode(),), ((LINES.replace("\n", "\r\n\r\n")).encode("utf-8-sig"),),
    (json.dumps(RECORDS).encode(),),
    (json.dumps(RECORDS, indent=2).encode("utf-16"),),
    ("".join(json.dumps(it, indent=1) for it in RECORDS).encode(),),
    (CSV.encode("utf-8-sig"), "--number", "n"),
    (CSV.replace("\r\n", "\r").encode(), "--number", "n"),
    (("sep=,\n" + CSV).encode("cp1252"), "--number", "n", "--encoding",
     "windows-1252"),
    (SEMICOLONS.encode(), "--number", "n", "--decimal", ","),
    (SEMICOLONS.replace(";", "\t").encode("utf-16"), "--number", "n",
     "--decimal", ","),
]
# A file, what the error says, and how many records are imported.
BAD_FILES = [
    ('{"id":1}\n{"id":2,\n{"id":3}\n', "line 2: invalid JSON", 2),
    ('{"id":1}\n\n{"id":"x\n{"id":3}', "line 3: invalid JSON", 2),
    ('{"id":1,"s":"a\nb","o":\n{"id":7}\n}\n{"id":2}', "line 1: ", 1),
    ('{"id":1,"o":\n{"id":2}\n{"id":3}', "all up to line 2 is skipped", 1),
    ('{"id":1}\n{"id":2,"o":\n{"id":3}\n{"id":4}', "line 2: invalid JSON", 3),
    ('id,n,s\n1,2,x\n2,3', "line 3: the last row lacks cells", 1),
    ('{"id":1}\n{"name":2}', 'line 2: the record has no field "id"', 1),
    ('{"id":1}\n{"id":null}', "line 2: the key field", 1),
    ('{"id":1}\n{"id":"1"}', 'line 2: the key "1" is also on line 1', 1),
    ('[{"id":1},\n 5, {"id":2}]', "line 2: a record must be a JSON object", 2),
    ('[{"id":1},\n', "the array is not closed", 1),
    ('id,n\n1,2\n2,3,4\n', "line 3: cell 3 has no column", 1),
    ('id,n\n"1\n1",2\n2,x\n', 'line 4: column "n": "x" is not a number', 1),
    ('id;n\n1;1,5\n2;1.234\n', 'line 3: column "n": "1.234" is ambiguous', 0),
    ('id,n\n1,2\n"2,3\n3,4\n', "line 3: a quote", 1),
    ('id,n\n\udce9,1\n', "--encoding", 0),
    ('id,n,n\n', "has it twice", 0),
    ('sku,n\n1,2\n', 'no row has the column "id"', 0),
    ('sku,n\nde,1\nid,n\nit,3\n', "pass --key sku, or --header-line 3", 0),
    ('id,n\n1,2\n2,' + "9" * 2**23, "line 3: the row is longer than", 1),
]
# A file, its options, the keys that it gives, and a note.
DOUBTFUL_FILES = [
    ("id,note,city\n1,ring\ntwice,Linz\n", (), ["1", "twice"],
     "2 rows have fewer cells than the header, and the missing ones are empty: "
     "lines 2, 3"),
    ("id,n\na,1\nTotal,1\n", (), ["Total", "a"], "line 3 looks like a row of"),
    ("ID,n\nde,1\nid,2\n", (), ["de", "id"], ""),
    ("```csv\nid,n\na,1\n```\n", (), ["a"], ""),
    ("Bank,X\nid,n\na,1\n", ("--header-line", "2"), ["a"], ""),
    ("Bank,X\n\nid,n\na,1\n", (), ["a"], "the header is on line 3"),
    ('{"id":"a"}', ("--format", "json", "--number", "n"), ["a"], "no effect"),
    ('{"id":"a"}', ("--atomic", "/at"), ["a"], "no record has a value at"),
    ("s,day\nA,1\nA,2\n", ("--key-template", "{${s}}:${day}"),
     ["{A}:1", "{A}:2"], ""),
    ("Prices\ns;n\nA;1\nA;1\n", ("--key-template", "$$${#}"), ["$1", "$2"],
     "the header is on line 2"),
    ("a,b\n1,2\n\ufeffa,b\n2,3\n", ("--key-template", "${#}"), ["1", "2"], ""),
    ("n\n5\n5\n", ("--key-template", "${#}"), ["1", "2"], ""),
    ('{"o":{"k":7}}', ("--key-template", "${/o/k}-${#}"), ["7-1"], ""),
]


class CommandLine(ClusterCase):
    def imported(self, content, *options):
        name, path = unique(), self.folder / "records"
        path.write_bytes(content)
        done = self.cli("json", "import", name, path, *options, check=False)
        exported = self.cli("json", "export", name, "--array").stdout
        return done, json.loads(exported)

    def test_verbs(self):
        self.cli("edge", "open", self.folder / "cli")
        draft = self.folder / "draft"
        for where in ((), ("--edge", self.folder / "cli")):
            def run(verb, *words, check=True):
                return self.cli(*where, "json", verb, "b", "[k]", *words,
                                check=check)

            run("write", '{"l": ["a"], "at": [1], "n": 1.000000000000000001}',
                "--atomic", "/at", "--ttl", "1h")
            run("read", "--draft", draft)
            run("insert", "/l/-", '"b"')
            run("move", "/l/1", "/l/0")
            run("increment", "/count", "-2")
            run("update", '{"o": {"x": 1}}')
            run("set", "/o/y", "[2]")
            run("remove", "/o/x")
            run("patch", '[{"op": "increment", "path": "/count", "value": 5}]')
            for value in 1, 2:  # as jq prints it
                run("save", "--draft", draft,
                    f'{{"l": ["a"], "at": [1], "n": 1, "saved": {value}}}')
            for words, why in [(("set", "/at/0", "1"), "atomic"),
                               (("set", "/a", "text"), "quotes"),
                               (("write", "[1]"), "object"),
                               (("set", "/a", '1},{"op":"purge"'), "invalid")]:
                self.assertIn(why, run(*words, check=False).stderr)
            self.assertEqual(
                run("read", "--json").stdout,
                '{"at":[1],"count":3,"l":["b","a"],"n":1.000000000000000001,'
                '"o":{"y":[2]},"saved":2}\n')
            self.assertEqual(run("conflicts").stdout, "no conflicts\n")
            self.cli(*where, "list", "push-back", "b", "l", "z")
            self.cli(*where, "list", "insert", "b", "l", "-1", "y")
            self.assertIn('["y", "z"]',
                          self.cli(*where, "list", "read", "b", "l").stdout)
        self.assertEqual(self.cli("json", "read", "b", "none", "--exit-status",
                                  check=False).returncode, 5)
        self.assertIn('/l/0 = "b"', self.cli("explain", "b", "[k]", "--json")
                      .stdout.replace('\\"', '"'))

    def test_import_reads_files_as_people_save_them(self):
        for content, *options in SAVED_AS:
            done, found = self.imported(content, *options)
            self.assertEqual((done.returncode, found), (0, RECORDS[::-1]),
                             (content, done.stderr))

    def test_a_bad_record_is_named_by_line_and_cause(self):
        for text, why, count in BAD_FILES:
            done, found = self.imported(
                text.encode(errors="surrogateescape"),
                *(() if text[0] in "[{" else ("--number", "n")))
            self.assertEqual((done.returncode, len(found)), (1, count), text)
            self.assertIn(why, done.stderr)

    def test_no_record_is_invented_silently(self):
        for text, options, keys, note in DOUBTFUL_FILES:
            name, path = unique(), self.folder / "records"
            path.write_text(text)
            done = self.cli("json", "import", name, path, *options)
            self.assertEqual([it.name for it in self.db.bucket(name).keys()],
                             keys, text)
            self.assertEqual((note in done.stderr, bool(done.stderr)),
                             (True, bool(note)), (text, done.stderr))
        for text, why in (("Sales, March\nsku,n\nA,2\n", "--header-line 2"),
                          ("Report,2026\na,b,c\n1,2,3\n", "--header-line 2"),
                          ("id;net, EUR;tax, EUR\n1;2,5;3,5\n", "--delimiter")):
            path.write_text(text)
            done = self.cli("json", "import", name := unique(), path,
                            "--key-template", "${#}", check=False)
            self.assertIn(why, done.stderr)
            self.assertEqual(list(self.db.bucket(name).keys()), [])
        for template in "plain", "${open", "${}", "$id":
            self.assertIn("single quotes", self.cli(
                "json", "import", "b", path, "--key-template", template,
                check=False).stderr)

    def test_an_export_says_when_it_omits_keys(self):
        for document, is_noted in ({"s": 2}, True), ({"sku": "b"}, False):
            self.db.bucket(name := unique()).json("b").write(document)
            self.assertEqual("--key" in self.cli("json", "export", name).stderr,
                             is_noted)

    def test_stored_text_cannot_control_a_terminal(self):
        name, text = unique(), "é\u009b2J\u202e\u2066–"
        self.db.bucket(name).json(text).write({text: text})
        self.db.bucket(name).register(text).write(text)
        for words in (("keys", name, "--values"), ("get", name, text),
                      ("json", "read", name, text), ("export", name),
                      ("json", "find", name), ("json", "export", name),
                      ("register", "read", name, text, "--json")):
            self.assertIn(r"é\u009b2J\u202e\u2066–", self.cli(*words).stdout)
            self.assertNotIn("\u009b", self.cli(*words).stdout)
        self.assertEqual(
            self.cli("register", "read", name, text, "--raw").stdout, text)

    def test_records_survive_export_and_import(self):
        source, copy, path = unique(), unique(), self.folder / "exported"
        for n in range(300):
            self.db.bucket(source).json(f"o:{n}").write({"n": n, "s": "é" * n})
        self.cli("json", "export", source, "--prefix", "o:", "--key", "id",
                 "--output", path)
        self.assertEqual(self.cli("json", "import", copy, path, "--prefix",
                                  "o:").stdout, "imported 300 documents\n")
        self.assertEqual(self.db.bucket(copy).json("o:7").read(),
                         {"id": "7", "n": 7, "s": "é" * 7})
        self.assertIn("cannot hold its key", self.cli(
            "json", "export", source, "--key", "s", check=False).stderr)

    def test_exec_restores_an_export_exactly(self):
        name, path = unique(), self.folder / "lines"
        document = self.db.bucket(name).json("k")
        document.write({"addr": None, "at": dovetail.Atomic([1]), "n": 10**30,
                        **{str(n): [[[[[[[[n]]]]]]]] for n in range(40)}},
                       ttl=900)
        before = document.observe()
        self.cli("export", name, "--output", path)
        document.write({"addr": {"city": "x"}})
        document.persist()
        with path.open("a") as lines:
            print(json.dumps({"type": "json", "verb": "read", "bucket": name,
                              "key": "other"}), file=lines)
        results = self.cli("exec", path).stdout.splitlines()
        after = document.observe()
        self.assertEqual((repr(after.value), after.expires),
                         (repr(before.value), before.expires))
        self.assertIsNone(json.loads(results[1])["value"])
        printed = self.cli("get", name, "k", "--json").stdout
        self.assertEqual(json.loads(printed), {"json": before.value})

    def test_convert(self):
        bucket = self.db.bucket(name := unique())
        bucket.document("a").write({"o": {"l": [1]}}, ttl=900)
        bucket.document("b").write({"old": 1})
        bucket.json("b").write({"new": 1})
        bucket.map("c").register("x").write(b"\xff")
        done = self.cli("json", "convert", name, check=False)
        self.assertEqual(done.stdout,
                         "converted 1 document, skipped 1; 1 failed\n")
        self.assertIn("not UTF-8", done.stderr)
        old, new = bucket.document("a").observe(), bucket.json("a").observe()
        self.assertEqual((new.value, new.expires), (old.value, old.expires))
        self.assertEqual(bucket.json("b").read(), {"new": 1})

    def test_lost_edits(self):
        def offline(*words, check=True):
            return subprocess.run([BIN / "dovetail", *words], check=check,
                                  capture_output=True, text=True)

        name, edge = unique(), self.folder / unique("edge")
        document = self.db.bucket(name, w="all").json("k")
        document.write({})
        self.cli("edge", "open", edge)
        offline("edge", "subscribe", edge, name)
        offline("edge", "sync", edge)
        offline("--edge", edge, "json", "set", name, "k", "/a", "[1]")
        document.delete()
        synced = offline("edge", "sync", edge, check=False)
        self.assertEqual(synced.returncode, 1)
        self.assertIn(f"{name} k: set /a [1]",
                      offline("edge", "lost", edge).stdout)
        self.assertEqual(offline("edge", "dismiss", edge, "--all").stdout,
                         "ok, 1 dismissed\n")


class MergedBeyondTheLimit(ClusterCase):
    def check_partial_results(self, bucket):
        """No call can read "larger". A query, which needs no token, can still
        read "large"."""
        self.assertRaises(dovetail.ResourceExhausted, bucket.find)
        self.assertRaises(dovetail.ResourceExhausted, bucket.count)
        self.assertRaises(dovetail.ResourceExhausted, list, bucket.items())
        with bucket.live() as live:
            results = bucket.find(partial=True), next(live)
            self.assertIn("larger", live.trouble())
        for found in results:
            self.assertEqual(
                (list(found), list(found.unreadable), found.complete),
                (["large", "small"], ["larger"], False))
        totals = bucket.totals(partial=True)
        self.assertEqual((totals.count, totals.complete), (2, False))
        items = bucket.items(partial=True)
        self.assertEqual([name.name for name, _ in items], ["large", "small"])
        self.assertEqual([name.name for name in items.unreadable], ["larger"])
        for words in (("export", "b"), ("json", "export", "b"),
                      ("json", "find", "b"), ("keys", "b", "--values")):
            done = self.cli(*words, check=False)
            self.assertEqual((done.returncode, "{}" in done.stdout), (1, False))
            done = self.cli(*words, "--partial", check=False)
            self.assertEqual((done.returncode, "{}" in done.stdout), (1, True))
            self.assertRegex(done.stderr, "(?s)b/larger.*it lacks 1 object")
            self.assertEqual(done.stderr.count("b/larger"), 1, done.stderr)
        draft = results[0]["large"]
        draft["more"] = 1
        self.assertRaisesRegex(dovetail.Unavailable, "too large",
                               bucket.json("large").save, draft)

    def test_the_other_keys_can_be_read_and_restored(self):
        bucket = self.db.bucket("b", w="all", r="all", durability="fsync")
        for key in "large", "larger", "small":
            bucket.json(key).write({})
        for node in self.cluster.nodes:
            self.cluster.kill(node)
        for index, node in enumerate(self.cluster.nodes):
            self.cluster.launch(node)
            self.cluster.wait_ready(node)
            with dovetail.connect(node.address, timeout=90) as db:
                for key in ("larger", "large")[:3 - index]:
                    db.bucket("b", w=1, r=1).json(key).set(
                        f"/{node.name}", "x" * 900_000)
            self.cluster.kill(node)
        harness.heal(self.cluster)
        self.sync()
        self.check_partial_results(bucket)
        repository = self.folder / "repository"
        self.cli("backup", "create", "x", "--to", repository)
        self.cli("bucket", "clear", "b", "--yes")

        done = self.cli("backup", "export", repository, "b", check=False)
        self.assertEqual((done.returncode, len(done.stdout.splitlines())),
                         (1, 3), done.stderr)
        self.assertIn("larger", done.stderr)
        # Only the exit status told of it, which a saved file does not keep.
        end = self.folder / "end.jsonl"
        end.write_text(done.stdout.splitlines()[-1], "utf-8")
        done = self.cli("exec", end, check=False)
        self.assertNotEqual(done.returncode, 0)
        self.assertIn("incomplete", done.stdout + done.stderr)
        done = self.cli("backup", "undelete", repository, "b", check=False)
        self.assertEqual((done.returncode, done.stderr.count("not restored")),
                         (1, 2), done.stderr)
        self.assertEqual(self.cli("json", "export", "b").stdout, "{}\n")


main()
