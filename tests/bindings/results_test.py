"""What a query returns: drafts, totals, and results that lack a document."""

import asyncio
import datetime
import decimal
import json
import time

from fixture import ClusterCase, dovetail, harness, main, unique

IS_OPEN = ("/status", "==", "open")


def until(live, holds):
    deadline = time.monotonic() + harness.limit(60)
    while time.monotonic() < deadline:
        found = live.poll(1)
        if found is not None and holds(found):
            return found
    raise AssertionError(f"the live result never came: {live.trouble()}")


class Results(ClusterCase):
    def buckets(self):
        name = unique()
        return self.edge(name).bucket(name), self.db.bucket(unique())

    def test_a_result_is_as_good_as_a_read(self):
        def live(bucket):
            with bucket.live(IS_OPEN, scan=True) as results:
                return next(results)

        price = dovetail.Atomic({"amount": 10, "cur": "EUR"})
        for bucket in self.buckets():
            # Among so many others, the match is read twice.
            for key in range(300):
                bucket.json(str(key)).write({})
            for find in (live, lambda it: it.find(IS_OPEN, scan=True),
                         lambda it: it.find(prefix="k")):
                bucket.json("k").write({"status": "open", "price": price})
                bucket.json("k").write(find(bucket)["k"])
                found = find(bucket)["k"]
                self.assertEqual(repr(found["price"]), repr(price))
                bucket.json("k").set("/other", 1)
                found["mine"] = 2
                bucket.json(b"k").save(found)
                self.assertEqual(bucket.json("k").read(), {**found, "other": 1})
                self.assertRaises(dovetail.InvalidArgument,
                                  bucket.json("0").save, found)

    def test_a_result_can_be_required(self):
        def touch(found):
            with self.db.batch() as batch:
                batch.bucket(name).json("k").require(unchanged=found)
                batch.bucket(name).json("k").set("/n", 1)

        bucket = self.db.bucket(name := unique())
        bucket.json("k").write({})
        touch(found := bucket.find()["k"])
        self.assertRaises(dovetail.ConditionFailed, touch, found)

    def test_hooks_apply_to_predicates_and_results(self):
        day = datetime.date(2027, 1, 2)
        for plain in self.buckets():
            bucket = plain.with_hooks(encode=str, decode=lambda it: {
                "day": datetime.date.fromisoformat(it["day"])})
            bucket.json("k").write({"day": day})
            self.assertEqual(bucket.find(("/day", ">=", day), scan=True),
                             {"k": {"day": day}})
            self.assertRaisesRegex(TypeError, "with_hooks", plain.find,
                                   ("/day", "==", day))

    def test_a_number_that_was_read_finds_its_document(self):
        bucket = self.db.bucket(name := unique())
        bucket.create_index("/n")
        for key, text in enumerate(["0.10000000000000001", "0.1", "0.11",
                                    "0.099999999999999999"]):
            self.cli("json", "write", name, key, f'{{"n":{text}}}')
        read = bucket.json("0").read()["n"]
        for op, keys in {"==": "013", "<=": "013", ">=": "0123", "<": "",
                         ">": "2"}.items():
            for scan in False, True:
                self.assertEqual(
                    sorted(bucket.find(("/n", op, read), scan=scan)),
                    list(keys), op)
        first = bucket.find(("/n", "==", read), limit=2)
        self.assertEqual(
            [*first, *bucket.find(("/n", "==", read), after=first.cursor)],
            list("013"))

    def test_a_member_of_any_element(self):
        documents = {
            "both": {"lines": [{"sku": "tea", "n": 2}, {"sku": "rum", "n": 9}]},
            "atomic": {"lines": dovetail.Atomic([{"sku": "tea", "n": 1}])},
            "inner": {"lines": [dovetail.Atomic({"sku": ["tea"], "n": 4})]},
            "object": {"lines": {"*": {"sku": "tea"}, "0": {"sku": "tea"}}},
            "none": {"lines": []}}
        for bucket in self.buckets():
            bucket.create_index("/lines/~*/sku")
            for key, document in documents.items():
                bucket.json(key).write(document)
            bucket.json("both").increment("/lines/1/n")
            for field in "/lines/~*/n", "/lines/*/sku":
                bucket.create_index(field)
            for where, keys in [
                    (("/lines/~*/sku", "==", "tea"), ["atomic", "both"]),
                    (("/lines/~*/sku", "contains", "tea"), ["inner"]),
                    (("/lines/~*/n", "==", 10), ["both"]),
                    (("/lines/~*/n", ">", 2), ["inner", "both"]),
                    (("/lines/*/sku", "==", "tea"), ["object"])]:
                for scan in False, True:
                    self.assertEqual(list(bucket.find(where, scan=scan)), keys)
            self.assertEqual(
                list(bucket.find(("/lines/~*/sku", "!=", "tea"), scan=True)),
                ["inner", "none", "object"])
            self.assertEqual(bucket.sum("/lines/~*/n"), 17)

    def test_totals(self):
        for bucket in self.buckets():
            bucket.create_index("/tags")
            for key, total in enumerate([0.1, 0.2, "9", None, 2**60]):
                bucket.json(str(key)).write({"total": total, "tags": [1, key]})
            tagged = "/tags", ">", 0  # the index proposes each of them twice
            self.assertEqual(bucket.count(tagged), 5)
            self.assertEqual(bucket.sum("/total", prefix="4"), 2**60)
            self.assertEqual(bucket.count(prefix="none"), 0)
            with bucket.live_totals(tagged, sum="/total") as live:
                self.assertEqual(next(live).exact_sum,
                                 2**60 + decimal.Decimal("0.3"))
                bucket.json("4").expire(0.2)
                self.assertEqual(until(live, lambda it: it.count == 4).sum, 0.3)
                bucket.json("0").set("/total", -1)
                until(live, lambda it: it.sum == -0.8)
        find = "json", "find", bucket._place[0]
        self.assertEqual(self.cli(*find, "--count").stdout, "4\n")
        done = self.cli(*find, "--sum", "/total", "--json", "--stats")
        self.assertEqual((json.loads(done.stdout), done.stderr),
                         ({"count": 4, "sum": -0.8}, "candidates read: 4\n"))

    def test_a_discarded_edit_does_not_stop_a_live_query(self):
        self.cli("bucket", "create", "small", "--value-bytes-max", "100")
        self.everywhere("bucket", "describe", "small", printing="100")
        for status in "open", "done":
            prefix = unique("p") + ":"
            self.db.bucket("small", w="all").json(prefix + "m").write(
                {"status": status, "note": ""})
            edge = self.edge("small")
            bucket = edge.bucket("small")
            with bucket.live(IS_OPEN, prefix=prefix, scan=True) as live:
                bucket.json(prefix + "m").set("/note", "x" * 200)
                self.assertRaises(dovetail.NoEffect, edge.sync)
                edge.discard_all()
                bucket.json(prefix + "n").write({"status": "open"})
                found = until(live, lambda it: prefix + "n" in it)
                self.assertEqual(
                    (list(found), list(found.unreadable), found.complete),
                    ([prefix + "n"], [prefix + "m"], False))
                self.assertRaises(dovetail.Unavailable, bucket.find)
                self.assertEqual(list(bucket.find(partial=True).unreadable),
                                 [prefix + "m"])
                edge.sync()
                found = until(live, lambda it: it.complete)
                self.assertEqual(len(found), 2 if status == "open" else 1)

    def test_a_query_ends_at_its_deadline_and_with_its_caller(self):
        name, count = unique(), 4000
        lines = self.folder / "many.jsonl"
        lines.write_text("{}\n" * count)
        self.cli("json", "import", name, lines, "--key-template", "${#}")
        bucket = self.db.bucket(name)
        self.assertEqual(bucket.find(IS_OPEN, scan=True, deadline=600)
                         .candidates, count)
        for query in bucket.find, bucket.count:
            self.assertRaisesRegex(dovetail.DeadlineExceeded, "deadline", query,
                                   deadline=0.001)
        self.assertIn("deadline", self.cli("json", "find", name, "--deadline",
                                           "1ms", check=False).stderr)

        async def give_up_and_scan():
            async with dovetail.AsyncClient(self.nodes, timeout=90) as db:
                query = asyncio.ensure_future(db.bucket(name).find())
                await asyncio.sleep(0)
                query.cancel()
                await db.bucket(name).count()  # the other would take as long

        of_one_scan = self.rows_read_by(bucket.count)
        self.assertGreaterEqual(of_one_scan, count)
        self.assertLess(self.rows_read_by(
            lambda: asyncio.run(give_up_and_scan())), 1.5 * of_one_scan)

    def rows_read_by(self, work):
        def so_far():
            return sum(shard["cache_hits"] + shard["cache_misses"]
                       for node in self.cluster.nodes
                       for shard in json.loads(self.cluster.run(
                           ["--json", "status"], node).stdout)["shards"])

        before = so_far()
        work()
        return so_far() - before


main()
