"""Every handle, on a client, its sessions and an edge; blocking and asyncio."""

import asyncio
import datetime
import functools
import signal

from fixture import BIN, ClusterCase, blocks, dovetail, harness, main, unique

# A type, its empty value, some calls, and the value after them.
TYPE_CASES = [
    ("json", None, [("write", {"a": [1]}), ("insert", "/a/0", 0)],
     {"a": [0, 1]}),
    ("register", None, [("write", "a"), ("write", "")], ""),
    ("register", None, [("write", "a"), ("clear",)], None),
    ("string", None, [("write", "5"), ("add", 2)], "7"),
    ("mv", [], [("write", "b"), ("write_blind", "a")], ["a", "b"]),
    ("set", set(), [("add", "a", "b"), ("remove", "a")], {"b"}),
    ("rwset", set(), [("add", "a", "b"), ("remove", "a")], {"b"}),
    ("gset", set(), [("add", "é", "")], {"é", ""}),
    ("ewflag", False, [("enable",)], True),
    ("dwflag", True, [("disable",)], False),
    ("counter", 0, [("add", 5), ("reset",), ("add", -2)], -2),
    ("hll", 0, [("add", "a", "b"), ("add", "a")], 2),
    ("list", [], [("push_back", "b"), ("push_front", "a")], ["a", "b"]),
    ("zset", {}, [("add", "a", 1e-7), ("add", "b", 1), ("remove", "b"),
                  ("increment", "c", 0.3)], {"a": 1e-7, "c": 0.3}),
]


def on_each_database(test):
    @functools.wraps(test)
    def run(self):
        for parent in (self.db, self.edge()):
            with parent.session() as causal, parent.exactly_once() as once:
                for db in (parent, causal, once):
                    with self.subTest(parent=parent, db=db):
                        self.name = unique()
                        if parent is not self.db:
                            parent.subscribe(self.name)
                            parent.sync()
                        test(self, db, db.bucket(self.name, w="all"))
    return run


class Api(ClusterCase):
    @on_each_database
    def test_types(self, db, bucket):
        nested = bucket.map("outer").map("inner")
        for kind, empty, calls, expected in TYPE_CASES:
            for parent in [bucket, nested][:1 + hasattr(nested, kind)]:
                handle = getattr(parent, kind)(name := unique())
                self.assertEqual(handle.observe().value, empty, handle)
                for verb, *arguments in calls:
                    self.assertTrue(getattr(handle, verb)(*arguments).changed)
                self.assertEqual(handle.read(), expected, handle)
                if parent is nested:
                    self.assertEqual(nested.read().get(name), expected)
                    nested.remove(name, kind)
                else:
                    handle.delete()
                self.assertFalse(handle.observe().present)

    def test_every_row_of_the_type_table_reaches_cli_export_and_edge(self):
        self.assertEqual({case[0] for case in TYPE_CASES} | {"map", "score"},
                         set(dovetail._native.TYPE_NAMES.split()))
        bucket = self.db.bucket(name := unique(), w="all")
        bucket.map("m").counter("n").add(3)
        cases = [("map", "m", {("n", "counter"): 3})]
        for kind, _, calls, expected in TYPE_CASES:
            handle = getattr(bucket, kind)(key := unique())
            for verb, *arguments in calls:
                getattr(handle, verb)(*arguments)
            cases.append((kind, key, expected))
        shown = [self.cli(kind, "read", name, key).stdout
                 for kind, key, _ in cases]

        exported = self.cli("export", name).stdout
        copy = unique()
        self.run_program(
            BIN / "dovetail", "--node", self.nodes[0], "exec", "--w", "all",
            input=exported.replace(f'"bucket":"{name}"', f'"bucket":"{copy}"'))
        mirror = self.edge(copy).bucket(copy)
        for (kind, key, expected), text in zip(cases, shown):
            self.assertEqual(getattr(mirror, kind)(key).read(), expected, kind)
            self.assertEqual(self.cli(kind, "read", copy, key).stdout, text)

    @on_each_database
    def test_lookups(self, db, bucket):
        for handle in (bucket.set("k"), bucket.hll("k")):
            handle.add("a")
        bucket.zset("k").add("a", float("inf"))
        bucket.list("k").push_back("z")
        (position, _), = bucket.list("k").items()
        bucket.list("k").write(position, "a")
        bucket.map("k").counter("a").add()
        for kind in ("set", "zset", "list", "map"):
            self.assertIn("a", getattr(bucket, kind)("k"))
            self.assertNotIn("z", getattr(bucket, kind)("k"))
        bucket.list("k").remove(position)
        self.assertEqual(list(bucket.list("k")), [])
        bucket.hll("sum").merge(bucket.hll("k").sketch())
        self.assertEqual(bucket.hll("sum").read(), 1)
        bucket.map("k").set("a").add("x")
        fields = bucket.map("k").read()
        self.assertEqual(fields, {("a", "set"): {"x"}, ("a", "counter"): 1})
        self.assertRaisesRegex(KeyError, "ambiguous", fields.get, "a")

    @on_each_database
    def test_bytes(self, db, bucket):
        raw = bytes(range(256))
        bucket.register(raw).write(memoryview(raw))
        (key, _), = bucket.keys()
        bucket.register("copy").write(bucket.register(key).read())
        self.assertEqual(bucket.binary().register("copy").read(), raw)

    @on_each_database
    def test_tokens_and_expiry(self, db, bucket):
        cart = bucket.set("k")
        cart.add("seen")
        token = cart.observe().token
        cart.add("unseen", ttl=datetime.timedelta(hours=1))
        cart.clear(token=token)
        self.assertEqual(cart.read(), {"unseen"})
        self.assertIsNotNone(cart.observe().expires)
        end = datetime.datetime(2999, 1, 1, tzinfo=datetime.timezone.utc)
        cart.expire(end)
        self.assertEqual(cart.observe().expires, end)
        cart.persist()
        self.assertIsNone(cart.observe().expires)
        self.assertFalse(cart.remove("missing").changed)

    @on_each_database
    def test_batches(self, db, bucket):
        buffer = bytearray(b"first")
        with db.batch(durability="fsync") as batch:
            total = batch.bucket(self.name).counter("{a}n")
            total.add(2)
            batch.bucket(self.name).register("{a}r").write(buffer)
            buffer[:] = b"later"
            self.assertRaises(dovetail.InvalidArgument, total.read)
        self.assertTrue(batch.result.fsynced)
        self.assertRaises(dovetail.FailedPrecondition, total.add)
        with self.assertRaises(ZeroDivisionError), batch:
            total.add()
            total.add(1 // 0)
        with self.assertRaises(dovetail.InvalidArgument), batch:
            total.add()
            batch.bucket(self.name).counter("").add()
        self.assertEqual(bucket.counter("{a}n").read(), 2)
        self.assertEqual(bucket.register("{a}r").read(), "first")

    def test_pages(self):
        names = [f"{{a}}{n:04}" for n in range(1200)]
        long = [name.ljust(2000) for name in names]
        for db in (self.db, self.edge()):
            for first in range(0, len(names), 200):
                with db.batch() as batch:
                    bucket = batch.bucket("pages")
                    bucket.map("x{a}").set("big").add(*long[first:first + 200])
                    for name in names[first:first + 200]:
                        bucket.ewflag(name).enable()
                        bucket.list("x{a}").push_back(name)
                        bucket.zset("x{a}").add(name, 1)
            bucket = db.bucket("pages")
            self.assertEqual([key for key, _ in bucket.keys("{a}")], names)
            self.assertEqual(list(bucket.list("x{a}")), names)
            self.assertEqual(list(bucket.zset("x{a}")), names)
            fields = bucket.map("x{a}")
            self.assertTrue(list(fields.set("big")) == long)
            for name in "az":
                fields.counter(name).add()
            self.assertTrue(fields.read() == dict(fields.items()) == {
                ("a", "counter"): 1, ("big", "set"): set(long),
                ("z", "counter"): 1})

    def await_change(self, watch, key):
        return next(it for it in watch if (key, "set") in it.objects)

    def test_watches(self):
        for db in (self.edge(), self.db):
            bucket = db.bucket("watched", w="all")
            bucket.set("a1").add("x")
            with bucket.watch("a") as watch:
                self.await_change(watch, "a1")
                while watch.poll(0.05):
                    pass
                bucket.set("other").add("x")
                bucket.set("a2").add("x")
                changes = self.await_change(watch, "a2")
                self.assertNotIn(("other", "set"), changes.objects)
                with db.session(changes.session) as session:
                    self.assertIn("x", session.bucket("watched", r=1).set("a2"))
            self.assertEqual(list(watch), [])
        bucket.set("a2").delete()
        with bucket.watch("a", cursor=changes.cursor) as watch:
            self.await_change(watch, "a2")

    def test_a_session_moves_between_client_and_edge(self):
        edge = self.edge("moved")
        with self.db.session() as session:
            session.bucket("moved").set("k").add("client")
        with edge.session(session.save()) as session:
            self.assertIn("client", session.bucket("moved").set("k"))
            session.bucket("moved").set("k").add("edge")
        self.assertRaisesRegex(dovetail.NoEffect, "sync first", session.save)
        edge.sync()
        with self.db.session(session.save()) as session:
            self.assertIn("edge", session.bucket("moved", r=1).set("k"))

    def test_an_unknown_outcome_is_resolved_once(self):
        once = self.enterContext(self.db.exactly_once())
        counter = once.bucket("doubt", w="all").counter("k")
        counter.add()
        for node in self.cluster.nodes:
            node.process.send_signal(signal.SIGSTOP)
        try:
            with self.assertRaises(dovetail.OutcomeUnknown):
                counter.with_options(timeout=0.3).add(5)
            with self.assertRaises(dovetail.NoEffect):
                counter.with_options(timeout=0.1).read()
        finally:
            harness.heal(self.cluster)
        self.everywhere("--w", "all", "ewflag", "enable", "ready", "k")
        once.resolve()
        self.assertEqual(counter.read(), 6)

    def test_refused_writes(self):
        self.cluster.ca("issue", "edge", "till")
        identity = self.folder / "ca/edge-till.pem"
        with dovetail.connect(self.nodes, identity=identity) as db:
            self.assertRaises(dovetail.PermissionDenied,
                              db.bucket("b").set("k").read)
        edge = self.edge(identity=identity)
        for key in "kl":
            edge.bucket("b").map(key).set("f").add("x")
        self.assertFalse(edge.bucket("b").map("k").observe().complete)
        edge.subscribe("b", "p")
        edge.flush()
        self.assertRaises(dovetail.FailedPrecondition, edge.sync)
        status = edge.status()
        self.assertEqual((status.name, status.refused), ("edge/till", 2))
        self.assertEqual(status.subscriptions[0].prefix, "p")
        self.assertEqual(edge.refused()[0].mutations, [dovetail.RefusedMutation(
            "b", "k", "map", ["f"], "add", ["x"], "", 0)])
        self.assertEqual((edge.discard("b", "k"), edge.discard_all()), (1, 1))
        edge.unsubscribe("b", "p")
        edge.evict("b")
        edge.sync()

    async def use_async(self, db):
        bucket = db.bucket("async")
        with self.assertRaisesRegex(dovetail.NoEffect, "async with"):
            await bucket.counter("n").read()
        async with db, db.session() as session, bucket.watch("s") as watch:
            counter = session.bucket("async").counter("n")
            await asyncio.gather(*(counter.add() for _ in range(1500)))
            self.assertEqual(await counter.read(), 1500)
            while await watch.poll(0.05):
                pass
            with self.assertRaises(TimeoutError):
                while True:
                    await asyncio.wait_for(anext(watch), 0.01)
            async with db.batch() as batch:
                batch.bucket("async").set("s").add("a", "b")
            async for changes in watch:
                if changes.objects:
                    break
            self.assertEqual([it async for it in bucket.set("s")], ["a", "b"])
            self.assertTrue(await bucket.set("s").contains("a"))
            self.assertRaises(TypeError, lambda: "z" in bucket.set("s"))
            self.assertRaises(TypeError, list, bucket.keys())
            await bucket.document("d").write({"a": [1]})
            self.assertEqual(await bucket.document("d").read(), {"a": [1]})
        with self.assertRaises(dovetail.FailedPrecondition):
            await counter.read()

    def test_asyncio(self):
        for db in (dovetail.connect_async(self.nodes, timeout=90),
                   dovetail.AsyncEdge(self.folder / "async")):
            asyncio.run(self.use_async(db))

    def test_adding_nothing_has_no_effect(self):
        for db in (self.db, self.edge()):
            bucket = db.bucket("nothing")
            for written in (bucket.counter("k").add(0), bucket.set("k").add(),
                            bucket.set("k").remove(), bucket.hll("k").add(),
                            bucket.string("k").add(0)):
                self.assertFalse(written.changed)
            self.assertEqual(list(bucket.keys()), [])

    def test_the_examples_of_the_manual(self):
        for page in ("docs/python.md", "docs/json.md", "docs/queries.md",
                     "docs/conditions.md", "docs/modelling.md"):
            program = "\n".join(blocks(page, "python"))
            program = program.replace("auto_sync=",
                                      f"identity={self.identity!r}, auto_sync=")
            self.run_program("python3", "-Bc",
                             program.replace("127.0.0.1:7101", self.nodes[0]))


main()
