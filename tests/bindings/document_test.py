"""Documents in maps, through Python and the command line."""

import asyncio
import copy
import itertools
import json
import random
import threading

from fixture import ClusterCase, dovetail, main, unique

# The original, two concurrent edits, and their merge.
MERGES = [
    ({"a": 1, "b": 1}, {"a": 2, "b": 1}, {"a": 1, "b": 2}, {"a": 2, "b": 2}),
    ({"a": 1, "b": 1}, {"b": 1}, {"a": 1, "b": 2}, {"b": 2}),
    ({"a": 1}, {}, {"a": 2}, {"a": 2}),
    ({}, {"o": {"x": 1}}, {"o": {"y": 1}}, {"o": {"x": 1, "y": 1}}),
    ({"o": {}}, {"o": {"x": 1}}, {"o": {"y": 1}}, {"o": {"x": 1, "y": 1}}),
    ({"o": {"x": 1}}, {}, {"o": {"x": 1, "y": 1}}, {"o": {"y": 1}}),
    ({"o": {"x": 1}}, {"o": {}}, {"o": {"x": 1, "y": 1}}, {"o": {"y": 1}}),
    ({"l": [1]}, {"l": [1, 2]}, {"l": [1], "n": None},
     {"l": [1, 2], "n": None}),
]
SCALARS = [None, True, False, 0, 1, 1.0, -0.0, 1e300, 2**64 - 1, -2**63, "",
           "1", "\0\n\"é😀", [], [{"b": [1], "": {}}], {}, {"": 1}]


def nested(depth):
    return {"d": nested(depth - 1)} if depth else 1


class Documents(ClusterCase):
    def assert_same(self, found, expected):
        self.assertEqual(*(json.dumps(it, sort_keys=True)
                           for it in (found, expected)))

    def test_any_edit_is_read_back(self):
        chance = random.Random(1)

        def draw():
            return {key: draw() if chance.random() < 0.4
                    else chance.choice(SCALARS)
                    for key in chance.sample("abc", chance.randint(0, 3))}

        for db in (self.db, self.edge(), self.db.exactly_once()):
            document = db.bucket("b").map(unique()).document("inside")
            draft = document.read()
            for wanted in [nested(40), *(draw() for _ in range(100))]:
                draft.clear()
                draft.update(wanted)
                chance.choice([document.save, document.write])(draft)
                self.assert_same(document.read(), wanted)
                self.assertFalse(document.write(wanted).changed)

    def test_concurrent_edits_merge(self):
        bucket = self.db.bucket("merged", w="all")
        for key, (original, *edits, merged) in enumerate(MERGES):
            document = bucket.document(str(key))
            for order in (edits, edits[::-1]):
                document.write(original)
                for edit in order:
                    document.save(edit, original=original)
                self.assert_same(document.read(), merged)
            document.write(original)
        edges = self.edge("merged"), self.edge("merged")
        for key, (_, *edits, _) in enumerate(MERGES):
            for edge, edit in zip(edges, edits):
                edge.bucket("merged").document(str(key)).write(edit)
        self.sync(*edges)
        for key, case in enumerate(MERGES):
            for db in (self.db, *edges):
                self.assert_same(db.bucket("merged").document(str(key)).read(),
                                 case[-1])

    def test_a_draft_is_saved_repeatedly(self):
        document = self.db.bucket("b").document(unique())
        document.write({"a": 1, "b": 1})
        mine, theirs = copy.deepcopy(document.read()), document.read().copy()
        for draft, key, value in (mine, "a", 2), (theirs, "a", 3), (mine, "b",
                                                                    4):
            draft[key] = value
            document.save(draft)
        self.assertEqual(document.read(), {"a": 3, "b": 4})
        self.assertRaises(dovetail.InvalidArgument, document.save, dict(mine))
        self.assertRaises(dovetail.InvalidArgument,
                          self.db.bucket("b").document("other").save, mine)

    def test_large_documents(self):
        large = {"many": {str(n): n for n in range(2500)},
                 "long": {key: key * 900_000 for key in "abcd"}}
        for db in (self.db, self.edge()):
            document = db.bucket("b").document("large")
            for wanted in (large, {"many": 1}):
                document.write(wanted, ttl=3600)
                self.assertTrue(document.read() == wanted)
            self.assertIsNotNone(db.bucket("b").map("large").observe().expires)

    def test_invalid_documents_change_nothing(self):
        fields = self.db.bucket("b").map("typed")
        fields.counter("n").add(3)
        fields.register("plain").write("not JSON")
        document = self.db.bucket("b").document("typed")
        stored = {"n": 3, "plain": "not JSON"}
        for bad in ({"n": 4}, {"z": 2**64}, {"z": float("nan")}, {1: 2},
                    {"z": [{None: 1}]}, {"z": b""}, {"": 1}, nested(200),
                    {"z": "\udc80"}, {"z": "x" * 2**20}):
            with self.assertRaises((dovetail.NoEffect, TypeError, ValueError)):
                document.write({**stored, "a": 1, **bad})
            self.assertEqual(document.read(), stored)
        document.write({**stored, "a": 1})
        self.assertEqual(fields.register("plain").read(), "not JSON")
        fields.set("n").add("x")
        self.assertRaisesRegex(dovetail.NoEffect, "same name", document.read)

    def test_fields_of_one_name_are_combined(self):
        bucket = self.db.bucket("namesakes", w="all")
        bucket.document("k").write({"o": {"a": 1, "b": 2}, "likes": 5})
        edges = self.edge("namesakes"), self.edge("namesakes")
        for edge, change in zip(edges, ({"": 0}, {"a": 9})):
            document = edge.bucket("namesakes").document("k")
            draft = document.read()
            draft["o"].update(change)
            document.save(draft)
        self.sync(*edges)
        bucket.map("k").counter("likes").add(1)
        self.assertEqual(bucket.document("k").read(),
                         {"o": {"": 0, "a": 9, "b": 2}, "likes": 6})

    def test_a_respelled_number_overwrites_no_change(self):
        document = self.db.bucket("b").document(unique())
        document.write({"price": 12.5, "name": "tea"})
        document.save({"price": 10, "name": "chai"},
                      original={"price": 10.0, "name": "tea"})
        self.assertEqual(document.read(), {"price": 12.5, "name": "chai"})

    def test_many_concurrent_writes_succeed(self):
        async def run():
            async with dovetail.connect_async(self.nodes, timeout=90) as db:
                document = db.bucket("b").document("crowded")
                await asyncio.gather(*(document.write({"seen": n})
                                       for n in range(300)))
                return await document.read()

        self.assertIn(asyncio.run(run())["seen"], range(300))

    def test_a_read_of_several_pages_says_if_it_is_torn(self):
        bucket = self.db.bucket("b")
        document = bucket.document("paged")
        document.write({"a": 0, "z": 0,
                        **{f"m{n}": "x" * 600_000 for n in range(4)}})
        self.assertTrue(document.observe().consistent)
        done = threading.Event()

        def keep_writing():
            for n in itertools.takewhile(lambda _: not done.is_set(),
                                         itertools.count()):
                with self.db.batch() as batch:
                    for name in "az":
                        batch.bucket("b").map("paged").register(name).write(
                            str(n))

        writer = threading.Thread(target=keep_writing)
        writer.start()
        try:
            readings = [document.observe() for _ in range(3)]
        finally:
            done.set()
            writer.join()
        for it in readings:
            self.assertTrue(it.value["a"] == it.value["z"] or not it.consistent)

    def test_a_save_reads_only_the_members_that_it_edits(self):
        bucket = self.db.bucket("b")
        document = bucket.document("wide")
        document.write({f"m{n}": {"v": n} for n in range(900)})
        draft = document.read()
        bucket.map("wide").set("m5").add("makes a whole read fail")
        draft["m1"]["v"], draft["new"] = -1, 1
        del draft["m2"]
        document.save(draft)
        bucket.map("wide").set("m5").clear()
        self.assertEqual(document.read(), draft)

    def test_a_large_save_under_an_invalid_key_fails(self):
        """It had no valid member to read, and waited for one forever."""
        old, new = self.folder / "large.json", self.folder / "edited.json"
        for count, path in enumerate((old, new)):
            path.write_text(f'{{"a": {count}, "b": "{"x" * 10_000}"}}')
        for key in "", "k" * 5000:
            done = self.cli("document", "save", "b", key, new, "--original",
                            old, check=False)
            self.assertIn("key", done.stderr)

    def test_an_edge_runs_saves_in_order(self):
        async def run():
            async with dovetail.AsyncEdge(self.folder / unique()) as edge:
                document = edge.bucket("b").document("k")
                busy = edge.bucket("b").document("busy")
                await busy.write({str(n): n for n in range(2000)})
                for last, expected in [(document.write({"0": 1}), {"0": 1}),
                                       (document.delete(), {})]:
                    await document.write({"0": 1})
                    await asyncio.gather(
                        *(busy.read() for _ in range(20)),
                        document.write({"0": 2}), last)
                    self.assertEqual(await document.read(), expected)

        asyncio.run(run())

    def test_an_undo_after_an_unknown_outcome_is_refused(self):
        async def run():
            async with dovetail.connect_async(self.nodes, timeout=90) as db:
                document = db.bucket("b").document(unique())
                draft = await document.read()
                draft.update((str(n), n) for n in range(400))
                saving = asyncio.ensure_future(document.save(draft))
                await asyncio.sleep(0)
                self.assertTrue(saving.cancel())
                undone = draft.copy()
                undone.clear()
                with self.assertRaisesRegex(dovetail.NoEffect, "earlier save"):
                    await document.save(undone)
                await document.save(draft)
                draft["new"] = 1
                await document.save(draft)
                self.assertEqual(await document.read(), draft)

        asyncio.run(run())

    def test_command_line(self):
        old, new = self.folder / "old.json", self.folder / "new.json"
        self.cli("edge", "open", self.folder / "cli")
        for where in ((), ("--edge", self.folder / "cli")):
            def run(verb, *words, check=True):
                return self.cli(*where, "document", verb, "b", "[cli]", *words,
                                check=check)

            new.write_bytes(b'\xef\xbb\xbf{\r\n"a": 1, "b": {"c": 1}}\r\n')
            run("write", new)
            old.write_text(run("read").stdout)
            for edit in ('{"a": 2, "b": {"c": 1}}', '{"a": 1, "b": {"c": 2}}'):
                new.write_text(edit)
                run("save", new, "--original", old)
            for bad, why in [(b"", "column 1"), (b"[]", "object"),
                             (b'{"a": 1, "a": 2}', "duplicate"),
                             (b"{} {}", "line 1"), (b"[" * 10**6, "deeper"),
                             ("{}".encode("utf-16"), "UTF-8")]:
                new.write_bytes(bad)
                self.assertIn(why, run("write", new, check=False).stderr)
            self.assertEqual(run("read", "--json").stdout,
                             '{"a":2,"b":{"c":2}}\n')


main()
