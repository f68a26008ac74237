"""`dovetail explain` and `cluster health --can-stop` on real nodes."""

import json

from console_case import ConsoleCase, console_of, get, harness, main


class Commands(ConsoleCase):
    def explain(self, key):
        answer = json.loads(self.cli("explain", "b", key, "--json").stdout)
        return {it["type"]: it for it in answer["objects"]}

    def test_concurrent_writes(self):
        edges = [self.edge("b") for _ in range(2)]
        for edge, value in zip(edges, "xy"):
            for kind in ("mv", "register"):
                getattr(edge.bucket("b"), kind)("k").write(value)
            edge.bucket("b").counter("k").add(2)
        edges[0].bucket("b").rwset("k").add("e")
        edges[1].bucket("b").rwset("k").remove("e")
        self.sync(*edges)
        found = self.explain("k")
        for kind, first in {"mv": "live", "counter": "live", "rwset": "hidden",
                            "register": "hidden"}.items():
            [entry] = found[kind]["entries"]
            self.assertTrue(found[kind]["converged"])
            self.assertEqual(entry["concurrent"], 2)
            self.assertEqual(sorted(it["fate"] for it in entry["writes"]),
                             [first, "live"])
        self.assertEqual(found["counter"]["merged"], "4")
        text = self.cli("explain", "b", "k").stdout
        self.assertIn("2 are concurrent; the latest timestamp wins", text)
        winner = self.db.bucket("b").register("k").read()
        self.assertRegex(text, f'live +write "{winner}" at')

    def test_other_types_and_sizes(self):
        self.assertEqual(self.explain("all"), {})
        bucket = self.db.bucket("b", w="all")
        for first in (0, 1000):
            bucket.set("all").add(*map(str, range(first, first + 1000)))
        bucket.map("all").ewflag(b"\xff\x1b[2J").enable()
        bucket.string("all").write(b"\xff" * 100_000, ttl=600)
        bucket.list("all").push_back("x")
        bucket.zset("all").increment("x", 1.5)
        bucket.hll("all").add("x")
        found = self.explain("all")
        self.assertEqual(len(found), 6)
        self.assertEqual([it for it in found if found[it]["truncated"]],
                         ["set"])
        text = self.cli("explain", "b", "all").stdout
        self.assertLess(len(text), 8000)
        self.assertNotIn("\x1b", text)

    def test_stopping_nodes(self):
        def wait_for(status):
            harness.wait_until(
                lambda: self.health("--can-stop", "b").returncode == status,
                f"status {status}")

        a, b, c = self.cluster.nodes
        wait_for(0)
        self.assertIn("no node named", self.health("--can-stop", "x").stderr)
        self.cluster.kill(c)
        wait_for(6)
        self.assertIn("c is unreachable", self.health("--can-stop", "b").stdout)
        self.assertIn("c (owner) did not answer",
                      self.cli("explain", "b", "k").stdout)
        self.assertEqual(get(console_of(a), "/ready").status, 200)
        self.cluster.kill(b)
        harness.wait_until(lambda: self.health().returncode == 7, "critical")
        self.assertEqual(get(console_of(a), "/ready").status, 503)
        self.assertEqual(get(console_of(a), "/live").status, 200)
        for node in (b, c):
            self.cluster.launch(node)
        wait_for(0)


main()
