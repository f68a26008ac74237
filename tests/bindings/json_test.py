"""The type json through Python, on clients, sessions and edges."""

import asyncio
import copy
import datetime
import decimal
import json
import pickle
import random
import threading

from fixture import ClusterCase, dovetail, harness, main, unique

Atomic = dovetail.Atomic
SCALARS = [None, True, False, 0, 1, 1.5, -0.25, 1e300, 2**64 - 1, -2**63,
           10**40, "", "1", "\0\n\"é😀"]
ORDER = {"customer": "ann", "total": 30, "status": "open"}


def edited(change):
    """An edit that is saved as a draft."""
    def save(document):
        draft = document.read(default={})
        change(draft)
        document.save(draft)

    return save


def nested(depth, inner):
    return {"d": nested(depth - 1, inner)} if depth else inner


# The original, two concurrent edits, and each result that is allowed.
MERGES = {
    "two writes": (
        {"amount": 10, "cur": "EUR"},
        lambda it: it.write({"amount": 1600, "cur": "JPY"}),
        lambda it: it.write({"amount": 12, "cur": "EUR"}),
        {"amount": 1600, "cur": "JPY"}, {"amount": 12, "cur": "EUR"}),
    "two creations": (
        None, lambda it: it.write({"name": "ann", "admin": True}),
        lambda it: it.write({"name": "bob"}),
        {"name": "ann", "admin": True}, {"name": "bob"}),
    "atomic values": (
        {"at": Atomic({"x": 0, "y": 0})},
        edited(lambda it: it["at"].update(x=1)),
        edited(lambda it: it["at"].update(y=1)),
        {"at": {"x": 1, "y": 0}}, {"at": {"x": 0, "y": 1}}),
    "deleted": (ORDER, lambda it: it.delete(),
                edited(lambda it: it.update(status="paid")), None),
    "removed member": (
        {"1": {"title": "t", "done": False}}, lambda it: it.remove("/1"),
        lambda it: it.set("/1/done", True), {}),
    "nulled member": (
        {"addr": {"zip": 1, "city": "x"}}, lambda it: it.set("/addr/zip", 2),
        lambda it: it.set("/addr", None), {"addr": None}),
    "renamed member": (
        {"old": {"a": 1, "b": 1}},
        edited(lambda it: it.update(new=it.pop("old"))),
        lambda it: it.set("/old/a", 2), {"new": {"a": 1, "b": 1}}),
    "both members removed": (
        {"o": {"a": 1, "b": 1}}, lambda it: it.remove("/o/a"),
        lambda it: it.remove("/o/b"), {"o": {}}),
    "empty key": (
        {"o": {"a": 1, "b": 2}}, lambda it: it.set("/o/", 0),
        lambda it: it.set("/o/a", 9), {"o": {"": 0, "a": 9, "b": 2}}),
    "any depth": (
        nested(40, {"a": 0, "b": 0}), lambda it: it.set("/d" * 40 + "/a", 1),
        lambda it: it.set("/d" * 40 + "/b", 1), nested(40, {"a": 1, "b": 1})),
    "increments": (
        {"likes": 5}, lambda it: [it.increment("/likes", n) for n in (1, 2)],
        lambda it: it.increment("/likes", 10), {"likes": 18}),
    "increments of a missing member": (
        {}, lambda it: it.increment("/n"), lambda it: it.increment("/n"),
        {"n": 2}),
    "runs of appends": (
        {"l": [0]}, lambda it: [it.insert("/l/-", n) for n in (1, 2)],
        lambda it: it.insert("/l/-", 3),
        {"l": [0, 1, 2, 3]}, {"l": [0, 3, 1, 2]}),
    "one missing array": (
        {}, edited(lambda it: it.setdefault("l", []).append(1)),
        lambda it: it.insert("/l/-", 2), {"l": [1, 2]}, {"l": [2, 1]}),
    "different elements": (
        {"l": [{"n": 1}, {"n": 2}]}, edited(lambda it: it["l"][0].update(n=3)),
        edited(lambda it: it["l"][1].update(n=4)), {"l": [{"n": 3}, {"n": 4}]}),
    "a move and an edit": (
        {"l": [{"n": 1}, {"n": 2}]}, edited(lambda it: it["l"].reverse()),
        edited(lambda it: [each.update(m=0) for each in it["l"]]),
        {"l": [{"m": 0, "n": 2}, {"m": 0, "n": 1}]}),
    "two moves": (
        {"l": list("abc")}, lambda it: it.move("/l/2", "/l/0"),
        lambda it: it.move("/l/2", "/l/0"), {"l": list("cab")}),
    "two updates create it": (
        None, lambda it: it.update({"a": 1}, create=True),
        lambda it: it.update({"b": 1}, create=True), {"a": 1, "b": 1}),
}


def draw(chance, depth=0):
    kind = chance.random() if depth else 0
    if depth > 3 or kind > 0.6:
        return chance.choice(SCALARS)
    if kind < 0.3:
        value = {key: draw(chance, depth + 1) for key in chance.sample(
            ["a", "b", "id", "", "~/"], chance.randint(0, 4))}
    else:
        value = [draw(chance, depth + 1) for _ in range(chance.randint(0, 5))]
    return Atomic(value) if depth and chance.random() < 0.1 else value


class Json(ClusterCase):
    def databases(self):
        return (self.db, self.db.session(), self.db.exactly_once(),
                self.edge("b"))

    def sync_with_losses(self, *edges):
        for edge in edges:
            try:
                edge.sync()
            except dovetail.FailedPrecondition as error:
                self.assertIn("lost edits", str(error))
        self.sync(*edges)

    def test_any_save_is_read_back(self):
        chance = random.Random(1)
        for db in self.databases():
            for _ in range(60):
                document = db.bucket("b").json(unique())
                document.write(draw(chance))
                draft = document.read()
                for _ in range(3):
                    draft.clear()
                    draft.update(draw(chance))
                    document.save(draft)
                    self.assertEqual(json.dumps(document.read()),
                                     json.dumps(draft, sort_keys=True))
                self.assertFalse(document.save(draft).changed)

    def test_concurrent_edits(self):
        bucket = self.db.bucket("merged", w="all")
        cases = [(f"{name}/{order}", original, edits[::order], results)
                 for name, (original, *rest) in MERGES.items()
                 for edits, results in [(rest[:2], rest[2:])]
                 for order in (1, -1)]
        for key, original, *_ in cases:
            if original is not None:
                bucket.json(key).write(original)
        edges = self.edge("merged"), self.edge("merged")
        for key, _, edits, _ in cases:
            for edge, edit in zip(edges, edits):
                edit(edge.bucket("merged").json(key))
        self.sync_with_losses(*edges)
        for key, _, _, results in cases:
            found = bucket.json(key).read()
            self.assertIn(found, results, key)
            for edge in edges:
                self.assertEqual(edge.bucket("merged").json(key).read(), found)
        for key, pointer in ("two writes/1", ""), ("atomic values/1", "/at"):
            document = bucket.json(key)
            winner = document.read()
            loser, = document.conflicts().pop(pointer)
            self.assertNotIn(loser, (winner, winner.get("at")))
            document.purge()
            self.assertEqual((document.read(), document.conflicts()),
                             (winner, {}))
        self.assertNotIn("deleted/1", [it.name for it in bucket.keys()])

    def test_an_edit_of_what_is_gone_fails(self):
        for db in self.databases():
            for remove in (lambda it: it.delete(), lambda it: it.write({}),
                           lambda it: it.remove("/o")):
                document = db.bucket("b").json(unique())
                document.write({"o": {"a": 1, "b": 1}})
                draft = document.read()
                remove(document)
                left = document.read()
                draft["o"]["a"] = 2
                for edit in (lambda: document.save(draft),
                             lambda: document.set("/o/a", 2),
                             lambda: document.increment("/o/a")):
                    self.assertRaises(dovetail.FailedPrecondition, edit)
                self.assertEqual(document.read(), left)

    def test_a_batch_with_a_lost_edit_writes_nothing(self):
        """A default TTL takes a session's write on the path of an edge's."""
        self.cli("bucket", "create", "expiring", "--ttl", "47m")
        self.everywhere("bucket", "describe", "expiring", printing="47")
        for db in self.db, self.db.exactly_once():
            bucket, key = db.bucket("expiring"), unique()
            bucket.json(key).write({})
            draft = bucket.json(key).read()
            bucket.json(key).delete()
            draft["a"] = 1
            with (self.assertRaises(dovetail.FailedPrecondition),
                  db.batch() as batch):
                batch.bucket("expiring").json(key).save(draft)
                batch.bucket("expiring").string(key).write("x")
            self.assertFalse(bucket.string(key).observe().present)

    def test_lost_edits_are_kept_until_dismissed(self):
        name, directory = unique(), self.folder / unique("edge")
        for key in "kl":
            self.db.bucket(name, w="all").json(key).write({"l": [], "n": 1})
        with dovetail.Edge(directory, self.nodes, identity=self.identity,
                           auto_sync=False) as edge:
            edge.subscribe(name)
            edge.sync()
            document = edge.bucket(name).json("k")
            document.insert("/l/-", {"text": "typed offline"})
            document.increment("/n", 2)
            document.increment("/new", 3)
            edge.bucket(name).json("l").set("/mine", 1)
            edge.bucket(name).json("l").delete()  # so nothing of it is missed
            self.assertEqual(json.loads(edge.pending()[1].mutations[0].value),
                             [{"op": "increment", "path": "/n", "value": 2}])
            for key in "kl":
                self.db.bucket(name, w="all").json(key).delete()
            self.assertRaisesRegex(dovetail.FailedPrecondition, "3 edit",
                                   edge.sync)
            edge.sync()
            self.assertIsNone(document.read())
        self.assertRaisesRegex(dovetail.FailedPrecondition, "3 lost edit",
                               dovetail.Edge.wipe, directory)
        with dovetail.Edge(directory, auto_sync=False) as edge:
            self.assertEqual(
                [(it.key, it.op, it.pointer, it.value)
                 for it in edge.lost_edits()],
                [("k", "insert", "/l/0", {"text": "typed offline"}),
                 ("k", "increment", "/n", 2), ("k", "increment", "/new", 3)])
            self.assertEqual(edge.dismiss(name, "other"), 0)
            self.assertEqual(edge.status().lost_edits, 3)
            self.assertEqual((edge.dismiss_all(), edge.lost_edits()), (3, []))

    def test_lost_edits_of_many_documents_are_all_kept(self):
        """In different partitions, they share their dots and timestamps."""
        name, keys = unique(), sorted(map(str, range(100)))
        for key in keys:
            self.db.bucket(name, w="all").json(key).write({})
        edge = self.edge(name)
        for key in keys:
            edge.bucket(name).json(key).set("/a", 1)
        for key in keys:
            self.db.bucket(name, w="all").json(key).delete()
        self.sync_with_losses(edge)
        self.assertEqual(sorted(it.key for it in edge.lost_edits()), keys)

    def test_the_ttl_of_a_lost_edit_shortens_no_life(self):
        name = unique()
        bucket = self.db.bucket(name, w="all", r="all")
        removals = {"replaced": lambda it: it.write({}),
                    "recreated": lambda it: (it.delete(), it.write({})),
                    "deleted": lambda it: it.delete(),
                    "removed": lambda it: it.remove("/o")}
        cases = {f"{how} {before} {ttl}": (remove, before, ttl)
                 for how, remove in removals.items()
                 for before in (None, 7200) for ttl in (0.001, 3600)}
        for key, (_, before, _) in cases.items():
            bucket.json(key).write({"o": {}}, ttl=before)
        edge, expected = self.edge(name), {}
        for key, (remove, _, ttl) in cases.items():
            edge.bucket(name).json(key).set("/o/a", 1, ttl=ttl)
            remove(bucket.json(key))
            expected[key] = {}, bucket.json(key).observe().expires
        self.sync_with_losses(edge)
        for key in cases:
            if key.startswith("deleted"):
                bucket.json(key).write({})
        edge.sync()
        for key in cases:
            for db in bucket, edge.bucket(name):
                found = db.json(key).observe()
                self.assertEqual((found.value, found.expires), expected[key],
                                 key)

    def test_runs_of_two_edges_in_one_process_do_not_interleave(self):
        def patch(db, key, index, value):
            db.bucket(name).json(key).insert(f"/l/{index}", value)

        def save(db, key, index, value, into=None):
            draft = db.bucket(name).json(key).read()
            draft["l"].insert(index, value)
            (into or db).bucket(name).json(key).save(draft)

        def in_batch(db, *what):
            with db.batch() as batch:
                save(db, *what, into=batch)

        def into_list(db, key, index, value):
            db.bucket(name).list(key).insert(index, value)

        name = unique()
        bucket = self.db.bucket(name, w="all")
        cases = {unique(): (ways, step) for step in (0, 1) for ways in (
            [patch] * 3, [save] * 3, [in_batch] * 3, [into_list] * 3,
            [patch, in_batch, save])}
        for key in cases:
            bucket.json(key).write({"l": ["<", ">"]})
            for end in "<>":
                bucket.list(key).push_back(end)
        edges = {"x": self.edge(name), "y": self.edge(name)}
        for key, (ways, step) in cases.items():
            for count, insert in enumerate(ways):
                for value, edge in edges.items():
                    insert(edge, key, 1 + step * count, value)
        self.sync(*edges.values())
        for key, (ways, step) in cases.items():
            found = (bucket.list(key).read() if into_list in ways
                     else bucket.json(key).read()["l"])
            self.assertIn("".join(found), ("<xxxyyy>", "<yyyxxx>"), ways)

    def test_without_auto_sync_only_a_sync_downloads(self):
        name = unique()
        edge = self.edge(name)
        theirs = self.db.bucket(name, w="all", durability="fsync").json("k")
        for count in range(40):  # the connection outlives only some syncs
            theirs.write({"n": count})
            edge.bucket(name).json("mine").write({})
            edge.sync()
            theirs.write({"n": "later"})
            harness.wait_until(lambda: not edge.status().connected_to,
                               "the edge to disconnect")
            self.assertEqual(edge.bucket(name).json("k").read(), {"n": count})

    def test_a_refused_document_arrives_whole_once_corrected(self):
        self.cli("bucket", "create", "small", "--value-bytes-max", "100")
        self.everywhere("bucket", "describe", "small", printing="100")
        edge = self.edge("small")
        for kind, correct in [
                ("json", lambda it: it.write({"who": "ann", "note": "ok"})),
                ("json", lambda it: it.set("/note", "ok")),
                ("json", edited(lambda it: it.update(note="ok"))),
                ("document",
                 lambda it: it.write({"who": "ann", "note": "ok"}))]:
            key = unique()
            mine, theirs = (getattr(db.bucket("small"), kind)(key)
                            for db in (edge, self.db))
            mine.write({"who": "ann", "note": "x" * 200})
            self.assertRaisesRegex(dovetail.NoEffect, "too long", edge.sync)
            self.assertFalse(theirs.read())
            correct(mine)
            edge.sync()
            self.assertEqual(theirs.read(), {"who": "ann", "note": "ok"})

    def test_absent_empty_and_not_downloaded_differ(self):
        name = unique()
        self.db.bucket(name, w="all").json("empty").write({})
        edge = self.edge()
        edge.subscribe(name)
        empty, absent = map(edge.bucket(name).json, ("empty", "absent"))
        watch = edge.bucket(name).watch("a")
        self.assertFalse(next(watch).caught_up)
        for use in (empty.read, lambda: empty.set("/a", 1)):
            self.assertRaisesRegex(dovetail.Unavailable, "download", use)
        self.assertEqual(empty.read(default={"a": 1}), {"a": 1})
        self.assertFalse(empty.observe().complete)
        self.assertFalse(edge.bucket(name).document("d").observe().complete)
        edge.sync()
        self.assertTrue(next(watch).caught_up)
        self.assertEqual((empty.read(), absent.read()), ({}, None))
        self.assertRaises(dovetail.FailedPrecondition, absent.update, {"a": 1})

    def test_a_respelled_number_is_no_edit(self):
        for kind in "json", "document":
            document = getattr(self.db.bucket("b"), kind)(unique())
            document.write({"price": 10.0, "name": "tea"})
            draft = document.read()
            document.save(other := document.read())
            other["price"] = 12.5
            document.save(other)
            draft.update(price=10, name="Tea")
            document.save(draft)
            self.assertEqual(document.read(), {"price": 12.5, "name": "Tea"})

    def test_many_concurrent_writers(self):
        async def run():
            async with dovetail.connect_async(self.nodes, timeout=90) as db:
                for kind in "json", "document":
                    document = getattr(db.bucket("b"), kind)(unique())
                    await asyncio.gather(*(document.write({"seen": n})
                                           for n in range(500)))
                    self.assertIn((await document.read())["seen"], range(500))
                document = db.bucket("b").json(unique())
                await document.write({})
                await asyncio.gather(*(
                    change for n in range(200)
                    for change in (document.increment("/n"),
                                   document.insert("/l/-", n))))
                found = await document.read()
                self.assertEqual((found["n"], sorted(found["l"])),
                                 (200, list(range(200))))

        asyncio.run(run())

    def test_a_read_never_shows_half_an_edit(self):
        document = self.db.bucket("b").json(unique())
        document.write({"a": 0, "m": "x" * 900_000, "z": 0})
        stop = threading.Event()

        def write():
            for n in iter(lambda: random.random(), None):
                if stop.is_set():
                    return
                document.update({"a": n, "z": n})

        writer = threading.Thread(target=write)
        writer.start()
        self.addCleanup(writer.join)
        self.addCleanup(stop.set)
        for _ in range(20):
            found = document.read()
            self.assertEqual(found["a"], found["z"])

    def test_batches_and_ttls(self):
        for db in self.databases():
            tag = f"{{{unique()}}}"
            order, stock = (db.bucket("b").json(tag + "order"),
                            db.bucket("b").counter(tag + "stock"))
            with db.batch() as batch:
                batch.bucket("b").json(tag + "order").write({"l": []}, ttl=900)
                batch.bucket("b").json(tag + "order").insert("/l/-", "tea")
                batch.bucket("b").counter(tag + "stock").add(-1)
            draft = order.read()
            draft["paid"] = True
            with db.batch() as batch:
                batch.bucket("b").json(tag + "order").save(draft)
            with self.assertRaisesRegex(dovetail.NoEffect, "again"):
                order.save(draft)
            with self.assertRaises(dovetail.FailedPrecondition):
                with db.batch() as batch:
                    batch.bucket("b").counter(tag + "stock").add(-1)
                    batch.bucket("b").json(tag + "order").set("/no/such", 1)
            seen = order.observe()
            self.assertEqual((seen.value, stock.read()),
                             ({"l": ["tea"], "paid": True}, -1))
            self.assertIsNotNone(seen.expires)
            order.expire(0.001)
            harness.wait_until(lambda: order.read() is None, "it to expire")
            order.update({"new": 1}, create=True)
            self.assertEqual((order.read(), order.observe().expires),
                             ({"new": 1}, None))

    def test_drafts_can_be_copied_and_values_stay_atomic(self):
        document = self.db.bucket("b").json(unique())
        document.write({"at": Atomic([1, 2]), "l": [{"n": 1}]})
        for clone in (copy.deepcopy, lambda it: pickle.loads(pickle.dumps(it))):
            draft = clone(document.read())
            document.set("/l/0/other", 1)
            draft["l"][0]["n"] += 1
            draft["at"] = [3, 4]
            document.save(draft)
            document.write(document.read())
        self.assertEqual(
            repr(document.read()),
            "{'at': Atomic([3, 4]), 'l': [{'n': 3, 'other': 1}]}")
        self.assertRaisesRegex(dovetail.NoEffect, "atomic", document.set,
                               "/at/0", 1)

    def test_only_a_replaced_element_inherits_atomic(self):
        document = self.db.bucket("b").json(unique())
        for change, expected in [
                (lambda it: it.append([3]), "[Atomic([1]), [3]]"),
                (lambda it: it.__setitem__(0, [3]), "[Atomic([3])]")]:
            document.write({"l": [Atomic([1])]})
            edited(lambda draft: change(draft["l"]))(document)
            self.assertEqual(repr(document.read()["l"]), expected)

    def test_asyncio(self):
        async def use(opening):
            async with opening as db:
                document = db.bucket("b").json(unique())
                await document.write({"l": []})
                draft = await document.read()
                for n in range(2):
                    draft["l"].append(n)
                    await document.save(draft)
                await document.increment("/n")
                await document.update({"u": 1})
                await document.purge()
                self.assertEqual(await document.conflicts(), {})
                self.assertEqual((await document.observe()).value,
                                 {"l": [0, 1], "n": 1, "u": 1})
                items = db.bucket("b").list(unique())
                await items.insert(0, "x")
                self.assertEqual(await items.read(), ["x"])

        asyncio.run(use(dovetail.connect_async(self.nodes, timeout=90)))
        asyncio.run(use(dovetail.AsyncEdge(self.folder / unique("edge"))))

    def test_hooks(self):
        record = {"lines": [{"price": decimal.Decimal("0.10")}],
                  "day": datetime.date(2020, 1, 2)}
        types = {"price": decimal.Decimal, "day": datetime.date.fromisoformat}
        for kind in "json", "document":
            plain = getattr(self.db.bucket("b"), kind)(unique())
            self.assertRaisesRegex(TypeError, "Decimal at '/lines/0/price'",
                                   plain.write, record)
            typed = plain.with_hooks(encode=str, decode=lambda it: {
                name: types.get(name, lambda same: same)(value)
                for name, value in it.items()}).with_options(w="all")
            typed.write(record)
            self.assertEqual(plain.read()["lines"], [{"price": "0.10"}])
            self.assertEqual(draft := typed.read(), record)
            self.assertFalse(typed.save(draft).changed)

    def test_invalid_values_change_nothing(self):
        loop = []
        loop.append(loop)
        for db in self.databases():
            document = db.bucket("b").json(unique())
            document.write({"a": 1})
            for bad in (float("nan"), {1: 2}, b"", nested(100, 1), loop,
                        "\udc80", "x" * 2**20, list(range(20_000)), 10**400):
                for change in (lambda: document.write({"z": bad}),
                               lambda: document.set("/z", bad),
                               lambda: edited(
                                   lambda it: it.update(z=bad))(document)):
                    self.assertRaises(
                        (dovetail.NoEffect, TypeError, ValueError), change)
            for change in (lambda: document.write([]),
                           lambda: document.set("a", 1),
                           lambda: document.remove(""),
                           lambda: document.save({"a": 2}),
                           lambda: document.increment("/a", 2**63 - 1)):
                self.assertRaises(dovetail.NoEffect, change)
            self.assertEqual(document.read(), {"a": 1})

    def test_an_edge_lists_its_pending_writes_and_is_wiped(self):
        path = self.folder / unique("edge")
        with dovetail.Edge(path) as edge:
            document = edge.bucket("b").json("k")
            document.write({"a": 1})
            document.set("/a", 2)
            self.assertEqual(
                [(write.state, it.verb, json.loads(it.value))
                 for write in edge.pending() for it in write.mutations],
                [("waiting", "write", {"a": 1}),
                 ("waiting", "patch",
                  [{"op": "set", "path": "/a", "value": 2}])])
            self.assertRaises(dovetail.NoEffect, dovetail.Edge.wipe, path,
                              force=True)
        self.assertRaises(dovetail.FailedPrecondition, dovetail.Edge.wipe, path)
        dovetail.Edge.wipe(path, force=True)
        self.assertRaises(dovetail.NoEffect, dovetail.Edge, path, create=False)

    def test_list_insert(self):
        chance = random.Random(2)
        for db in self.databases():
            items, model = db.bucket("b").list(unique()), []
            for value in map(str, range(30)):
                index = chance.randint(-len(model) - 2, len(model) + 2)
                for each in items, model:
                    each.insert(index, value)
            items.insert_after(list(items.items())[3][0], "after")
            self.assertEqual(items.read(), [*model[:4], "after", *model[4:]])


main()
