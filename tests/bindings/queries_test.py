"""Queries, indexes and key ranges through Python and the CLI."""

import asyncio
import json
import os
import subprocess
import time

from fixture import BIN, ClusterCase, dovetail, harness, main, unique
from cluster import Cluster

IS_OPEN = ("/status", "==", "open")


def fill(bucket, count=30):
    for i in range(count):
        bucket.json(f"{{c{i % 3}}}:{i:03}").write({
            "status": "open" if i % 2 else "paid", "due": 100 - i,
            "tags": [f"t{i % 5}", "all"]})


def until(live, keys):
    deadline = time.monotonic() + harness.limit(60)
    while time.monotonic() < deadline:
        found = live.poll(1)
        if found is not None and list(found) == keys:
            return found
    raise AssertionError(f"the live result never became {keys}")


class Queries(ClusterCase):
    def databases(self):
        """Each with a bucket name of its own."""
        name = unique()
        yield self.edge(name), name
        yield self.db, unique()
        yield self.enterContext(self.db.session()), unique()
        yield self.enterContext(self.db.exactly_once()), unique()

    def test_pages_equal_a_scan_everywhere(self):
        for db, name in self.databases():
            bucket = db.bucket(name)
            bucket.create_index("/tags")
            fill(bucket)
            bucket.set("{c0}:000").add("no document")
            with self.assertRaisesRegex(dovetail.FailedPrecondition, '"/due"'):
                bucket.find(order_by="/due")
            bucket.create_index("/due", descending=True)
            bucket.create_index("/due", per_tag=True)
            for where, options, count in [
                    ([("/tags", "contains", "t1")], {}, 6),
                    ([IS_OPEN, ("/due", ">", 90.5)], {"descending": True}, 5),
                    ([IS_OPEN], {"prefix": "{c1}:", "order_by": "/due"}, 5),
                    ([], {"prefix": "{c2}"}, 10)]:
                whole = bucket.find(*where, **options, scan=True)
                self.assertEqual((len(whole), whole.complete), (count, True))
                pages = [bucket.find(*where, **options, limit=2)]
                while pages[-1].cursor:
                    pages.append(bucket.find(*where, **options, limit=2,
                                             after=pages[-1].cursor))
                self.assertEqual([it for page in pages for it in page.items()],
                                 list(whole.items()))
            self.assertEqual(
                bucket.drop_index("/due", per_tag=True),
                [dovetail.Index("/due", False, True, 100),
                 dovetail.Index("/tags", False, False, 100)])

    def test_key_ranges_with_values(self):
        for db, name in self.databases():
            bucket = db.bucket(name)
            bucket.counter("a").add(1)
            bucket.set("b").add("x")
            bucket.json("c").write({"n": 1})
            bucket.register("d").write("y")
            self.assertEqual(
                [(it.name, value)
                 for it, value in bucket.items(start="b", end="d")],
                [("b", {"x"}), ("c", {"n": 1})])

    def test_a_session_finds_its_own_writes_at_r_1(self):
        name = unique()
        self.db.bucket(name).create_index("/n")
        bucket = self.enterContext(self.db.session()).bucket(name, r=1, w=1)
        for n in range(50):
            bucket.json(f"k{n}").write({"n": n})
            self.assertEqual(list(bucket.find(("/n", "==", n))), [f"k{n}"])

    def test_live_results_follow_changes_and_expiry(self):
        for db, name in list(self.databases())[:2]:
            bucket = db.bucket(name)
            bucket.create_index("/due")
            for due, key in enumerate("abc"):
                bucket.json(key).write({"due": due, "status": "open"})
            with bucket.live(IS_OPEN, order_by="/due", limit=2) as live:
                self.assertEqual(list(next(live)), ["a", "b"])
                bucket.json("a").set("/status", "paid")
                until(live, ["b", "c"])
                bucket.json("c").set("/due", -1)
                self.assertEqual(until(live, ["c", "b"])["c"]["due"], -1)
                bucket.json("c").expire(0.3)
                until(live, ["b"])
                bucket.json("b").delete()
                until(live, [])
            with self.assertRaisesRegex(dovetail.FailedPrecondition, "/other"):
                next(bucket.live(("/other", "==", 1)))

    def test_a_live_query_sees_many_partitions_change_at_once(self):
        name = unique()
        keys = [f"k{i:03}" for i in range(200)]
        with self.db.bucket(name).live(IS_OPEN, scan=True) as live:
            self.assertEqual(next(live), {})
            edge = self.edge()
            for key in keys:
                edge.bucket(name).json(key).write({"status": "open"})
            edge.sync()
            until(live, keys)

    def test_an_edge_says_when_its_answer_becomes_complete(self):
        name = unique()
        self.db.bucket(name, w="all").json("a").write({"status": "open"})
        edge = self.edge()
        bucket = edge.bucket(name)
        bucket.create_index("/status")
        with bucket.live(IS_OPEN) as live:
            self.assertFalse(next(live).complete)
            edge.subscribe(name)
            edge.sync()
            found = until(live, ["a"])
            self.assertTrue(found.complete or until(live, ["a"]).complete)

    def test_asyncio(self):
        async def run():
            async with dovetail.AsyncClient(self.nodes) as db:
                bucket = db.bucket(unique())
                await bucket.json("a").write({"status": "open"})
                await bucket.create_index("/status")
                async with bucket.live(IS_OPEN) as live:
                    return await bucket.find(IS_OPEN), await anext(live)

        self.assertEqual(asyncio.run(run()), 2 * ({"a": {"status": "open"}},))

    def test_permissions(self):
        name, user = unique(), unique("user")
        fill(self.db.bucket(name), 6)
        self.db.bucket(name).create_index("/status")
        self.cli("grant", f"client/{user}", "list", name, "{c0}")
        self.cli("grant", f"client/{user}", "read", name, "{c2}")
        self.cli("grant", f"client/{user}", "read,list", name, "{c1}")
        self.everywhere("rights", printing="{c1}")
        self.cluster.ca("issue", "client", user)
        db = self.enterContext(dovetail.connect(
            self.nodes, identity=f"{self.cluster.authority}/client-{user}.pem"))
        bucket = db.bucket(name)
        page = bucket.find(IS_OPEN, prefix="{c1}", limit=1)
        self.assertEqual((list(page), page.cursor), (["{c1}:001"], None))
        for refused in (lambda: bucket.find(IS_OPEN),
                        lambda: bucket.find(("/status", "==", "none"),
                                            prefix="{c0}"),
                        lambda: bucket.find(IS_OPEN, prefix="{c2}"),
                        lambda: next(bucket.live(IS_OPEN)),
                        lambda: list(bucket.items("{c0}")),
                        lambda: list(bucket.keys(start="{c1}", end="{c1}~")),
                        lambda: bucket.create_index("/due"),
                        lambda: bucket.drop_index("/status"),
                        lambda: db.bucket("other").indexes()):
            self.assertRaises(dovetail.PermissionDenied, refused)

    def test_the_cli(self):
        name = unique()
        fill(self.db.bucket(name), 6)
        find = ("json", "find", name, "--where", "/due", ">=", "-97")
        self.assertIn("needs the index", self.cli(*find, check=False).stderr)
        self.cli("index", "create", name, "/due")
        self.assertEqual(self.cli("index", "list", name).stdout,
                         "/due: ready\n")
        first = self.cli(*find, "--limit", "4")
        rest = self.cli(*find, "--json", "--after", first.stderr.split()[-1])
        self.assertEqual(first.stdout.split()[0], '"{c2}:005"')
        self.assertEqual([json.loads(line)["value"]["due"]
                          for line in rest.stdout.splitlines()], [99, 100])
        self.assertIn("needs its quotes", self.cli(
            *find, "--where", "/status", "==", "open", check=False).stderr)
        self.assertRegex(
            self.cli("keys", name, "--start", "{c2}:005", "--values").stdout,
            r'\A\S+ json \{"due":95,.*\}\n\Z')
        self.cli("index", "drop", name, "/due")
        self.assertIn("does not exist", self.cli(
            "index", "drop", name, "/due", check=False).stderr)

    def test_a_live_query_outlasts_the_only_node_that_was_named(self):
        name = unique()
        self.db.bucket(name).create_index("/status")
        bucket = self.enterContext(
            dovetail.connect(self.nodes[2], timeout=60)).bucket(name)
        with bucket.live(IS_OPEN) as live:
            until(live, [])
            self.addCleanup(harness.heal, self.cluster)
            self.cluster.kill(self.cluster.nodes[2])
            self.db.bucket(name).json("a").write({"status": "open"})
            until(live, ["a"])
        with bucket.live(IS_OPEN) as live:
            until(live, ["a"])

    def test_a_restore_brings_the_indexes_back(self):
        name = unique()
        fill(self.db.bucket(name, w="all"), 6)
        self.db.bucket(name).create_index("/status")
        with self.db.batch() as batch:  # leaves an intent record
            counter = batch.bucket(unique()).counter("k")
            counter.require(absent=True)
            counter.add(1)
        repository = self.folder / "repository"
        self.cli("backup", "create", "x", "--to", repository)
        self.assertEqual(len(self.cli("backup", "export", repository, name)
                             .stdout.splitlines()), 6)
        self.addCleanup(os.environ.update, DOVETAIL_IDENTITY=self.identity)
        (self.folder / "new").mkdir()
        with Cluster(str(BIN), str(self.folder / "new"), secured=False) as new:
            restored = subprocess.run(
                [BIN / "dovetail", "--node", new.nodes[0].address, "backup",
                 "restore", repository], check=True, capture_output=True)
            self.assertNotIn(b"cannot count", restored.stderr)
            find = ["json", "find", name, "--where", "/status", "==", '"open"']
            harness.wait_until(
                lambda: new.run(find, new.nodes[1], False).returncode == 0,
                "the index")
            self.assertEqual(new.run(find, new.nodes[1]).stdout.count("\n"), 3)


main()
