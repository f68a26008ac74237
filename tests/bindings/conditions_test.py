"""Conditional batches through Python and the CLI, and while nodes fail."""

import collections
import concurrent.futures
import contextlib
import json
import random
import subprocess
import threading
import time

from fixture import BIN, ClusterCase, dovetail, harness, main, unique
from cluster import Place
from namespaces import add_host, enter_network, ip

HOSTS = {name: f"10.78.1.{i + 1}" for i, name in enumerate("abc")}
STOCK = 1000
CLIENTS = 50


def sell(db, name, order):
    with db.batch() as batch:
        bucket = batch.bucket(name)
        bucket.counter("{tea}:stock").require(at_least=1)
        bucket.counter("{tea}:stock").add(-1)
        bucket.set("{tea}:orders").add(order)


def execute(address, *operations):
    done = subprocess.run(
        [BIN / "dovetail", "exec", "--node", address, "--json"],
        input=json.dumps({"batch": operations}), capture_output=True, text=True,
        check=False, timeout=120)
    return json.loads(done.stdout)


class Calls(ClusterCase):
    def callers(self):
        return (self.db, self.enterContext(self.db.session()),
                self.enterContext(self.db.exactly_once()))

    def test_one_of_two_racing_clients_gets_a_name(self):
        name = unique()
        clients = [self.enterContext(dovetail.connect(node, timeout=90))
                   for node in self.nodes[:2]]

        def claim(db, key):
            with contextlib.suppress(dovetail.ConditionFailed):
                with db.batch() as batch:
                    batch.bucket(name).register(key).require(absent=True)
                    batch.bucket(name).register(key).write(str(id(db)))
                return str(id(db))

        with concurrent.futures.ThreadPoolExecutor(2) as pool:
            for key in map(str, range(100)):
                claims = pool.map(claim, clients, 2 * [key])
                winners = list(filter(None, claims))
                self.assertEqual(winners,
                                 [self.db.bucket(name).register(key).read()])

    def test_the_guards_of_one_batch_add_up(self):
        def order(db, find, bounds):
            with db.batch() as batch:
                for bound in bounds:
                    find(batch).require(at_least=bound)
                    find(batch).add(-1)

        for db in self.callers():
            name = unique()
            for find in (lambda it: it.bucket(name).counter("c"),
                         lambda it: it.bucket(name).string("s"),
                         lambda it: it.bucket(name).map("m").counter("c")):
                find(db).add(1)
                self.assertRaisesRegex(dovetail.ConditionFailed, "the sum",
                                       order, db, find, [1, 1])
                self.assertRaisesRegex(dovetail.InvalidArgument, "negative",
                                       order, db, find, [-1, -1])
                find(db).add(1)
                order(db, find, [1, 1])
                self.assertEqual(int(find(db).read()), 0)

    def test_the_error_says_which_condition_failed(self):
        name = unique()
        for item in "ab":
            self.db.bucket(name).counter("{t}" + item).add(1)
        unrouted = [self.enterContext(dovetail.connect(it, route=False))
                    for it in self.nodes]
        for db in (*self.callers(), *unrouted):
            for items in ("xab", "axb", "abx"):
                with self.assertRaises(dovetail.ConditionFailed) as raised:
                    with db.batch() as batch:
                        for item in items:
                            stock = batch.bucket(name).counter("{t}" + item)
                            stock.add(-1)
                            stock.require(at_least=1)
                self.assertEqual(raised.exception.index, items.index("x"))
        bounds = [{"type": "counter", "bucket": name, "key": "{t}" + item,
                   "verb": "require-at-least", "amount": 1} for item in "ax"]
        self.assertEqual(execute(self.nodes[0], *bounds)["condition_index"], 1)

    def test_a_patch_of_a_deleted_document_fails_its_condition(self):
        for db in self.callers():
            document = db.bucket(name := unique()).json("d")
            document.write({"n": 1})
            draft = document.read()
            document.delete()
            for conditions, error in [
                    ({"unchanged": draft}, dovetail.ConditionFailed),
                    ({"absent": True}, dovetail.FailedPrecondition)]:
                with self.assertRaises(error) as raised, db.batch() as batch:
                    batch.bucket(name).json("d").require(**conditions)
                    batch.bucket(name).json("d").set("/n", 2)
                self.assertIs(type(raised.exception), error)

    def test_a_draft_or_token_must_be_unchanged(self):
        for db in self.callers():
            name = unique()
            document = db.bucket(name).json("{t}d")
            document.write({"n": 1})

            def save(draft, token, db=db, name=name):
                with db.batch() as batch:
                    batch.bucket(name).json("{t}d").save(draft)
                    batch.bucket(name).json("{t}d").require(unchanged=draft)
                    batch.bucket(name).set("{t}s").require(unchanged=token)

            token = db.bucket(name).set("{t}s").observe().token
            first, second = document.read(), document.read()
            first["n"], second["m"] = 2, 3
            save(first, token)
            with self.assertRaisesRegex(dovetail.ConditionFailed, "changed"):
                save(second, token)
            db.bucket(name).set("{t}s").add("x")
            self.assertRaises(dovetail.ConditionFailed, save, document.read(),
                              token)
            self.assertEqual(document.read(), {"n": 2})

    def test_failures_leave_no_trace_in_a_session(self):
        name = unique()
        once = self.enterContext(self.db.exactly_once())
        stock = self.db.bucket(name).counter("{tea}:stock")
        for order in map(str, range(20)):
            self.assertRaises(dovetail.ConditionFailed, sell, once, name, "no")
            stock.add(1)
            sell(once, name, order)
        self.assertEqual(stock.read(), 0)
        self.assertLess(len(stock.observe().token), 200)  # one entry a writer

    def test_mistakes_are_refused(self):
        name = unique()

        def require(db=self.db, kind="counter", other="k", **conditions):
            with db.batch() as batch:
                getattr(batch.bucket(name), kind)("k").require(**conditions)
                batch.bucket(name).counter(other).add(1)

        for error, mistake in [
                ("needs absent", require),
                ("only in a batch",
                 lambda: self.db.bucket(name).set("k").require(absent=True)),
                ("does not support", lambda: require(kind="set", at_least=1)),
                ("token", lambda: require(unchanged=b"")),
                ("one partition", lambda: require(other="far", absent=True)),
                ("an edge cannot", lambda: require(self.edge(), absent=True))]:
            with self.assertRaisesRegex(dovetail.InvalidArgument, error):
                mistake()
        self.assertRaises(TypeError, require, unchanged="text")
        self.assertRaises(TypeError, require, unchanged=None, at_least=0)
        self.assertEqual(list(self.db.bucket(name).keys()), [])

    def test_a_condition_needs_the_right_to_read(self):
        name, user = unique(), unique("user")
        self.cli("grant", f"client/{user}", "write", name)
        self.everywhere("rights", printing=user)
        self.cluster.ca("issue", "client", user)
        db = self.enterContext(dovetail.connect(
            self.nodes, identity=f"{self.cluster.authority}/client-{user}.pem"))
        with self.assertRaisesRegex(dovetail.PermissionDenied, "not read"):
            sell(db, name, "1")

    def test_exec(self):
        stock = {"type": "counter", "bucket": unique(), "key": "k"}
        batch = ({**stock, "verb": "require-absent"},
                 {**stock, "verb": "require-at-least", "amount": 0},
                 {**stock, "verb": "add", "amount": 1})
        self.assertTrue(execute(self.nodes[0], *batch)["ok"])
        again = execute(self.nodes[1], *batch)
        self.assertEqual((again["condition_failed"], again["maybe"]),
                         (True, False))


class Failover(ClusterCase):
    @classmethod
    def make_cluster(cls):
        return super().make_cluster(places=[
            Place("", "", host, add_host(name, host))
            for name, host in HOSTS.items()])

    def leaseholder(self, name):
        probe = {"type": "counter", "bucket": name, "key": "{tea}:stock",
                 "verb": "require-at-least", "amount": -STOCK}
        while not (result := execute(",".join(self.nodes), probe))["ok"]:
            time.sleep(0.1)
        return next(it for it in self.cluster.nodes
                    if it.name == result["nodes"][0])

    def fail_leaseholder(self, name, cuts, kills):
        node = self.leaseholder(name)
        routes = [("blackhole", host) for other, host in HOSTS.items()
                  if cuts and other != node.name]
        for route in routes:
            ip("-n", node.name, "route", "add", *route)
        time.sleep(0.3 if kills else 4)
        if kills:
            self.cluster.kill(node)
            time.sleep(3)
        for route in routes:
            ip("-n", node.name, "route", "del", *route)
        harness.heal(self.cluster)
        self.everywhere("counter", "read", name, "k", "--r", "all", "--quorums",
                        "strict")

    def test_fifty_clients_sell_the_stock_and_no_more(self):
        name = unique()
        bucket = self.db.bucket(name, w="all")
        bucket.counter("{tea}:stock").add(STOCK)
        outcomes, lowest = {}, [STOCK]
        # Each fault gets its share of the stock, in a rush as it begins.
        may_sell, is_over = threading.Semaphore(0), threading.Event()

        def client(number):
            first = number % 3
            with contextlib.ExitStack() as stack:
                db = stack.enter_context(dovetail.connect(
                    self.nodes[first:] + self.nodes[:first], timeout=5))
                if number % 2:
                    db = stack.enter_context(db.exactly_once())
                while may_sell.acquire():
                    order = f"{number}-{random.random()}"
                    time.sleep(0 if is_over.is_set() else random.random() / 4)
                    try:
                        sell(db, name, order)
                        outcomes[order] = "sold"
                    except dovetail.ConditionFailed:
                        outcomes[order] = "sold out"
                        return
                    except dovetail.NoEffect:
                        outcomes[order] = "refused"
                    except dovetail.OutcomeUnknown:
                        outcomes[order] = "unknown"

        def watch_stock(address):
            while not is_watched.wait(0.05):
                with (contextlib.suppress(dovetail.NoEffect),
                      dovetail.connect(address, timeout=1) as db):
                    lowest.append(
                        db.bucket(name, r=1).counter("{tea}:stock").read())

        is_watched = threading.Event()
        with concurrent.futures.ThreadPoolExecutor(CLIENTS + 3) as pool:
            watchers = [pool.submit(watch_stock, it) for it in self.nodes]
            clients = [pool.submit(client, it) for it in range(CLIENTS)]
            try:
                for cuts, kills in [(True, True), (False, True), (True, False),
                                    (True, True)]:
                    may_sell.release(STOCK * 3 // 10)
                    self.fail_leaseholder(name, cuts, kills)
            finally:
                is_over.set()
                may_sell.release(100 * STOCK)
                concurrent.futures.wait(clients)
                is_watched.set()
        for task in clients + watchers:
            task.result()
        self.sync()
        orders = bucket.set("{tea}:orders").read()
        counts = collections.Counter(outcomes.values())
        print(dict(counts))
        self.assertEqual((len(orders), bucket.counter("{tea}:stock").read()),
                         (STOCK, 0))
        self.assertGreaterEqual(min(lowest), 0)
        self.assertGreater(counts["unknown"] + counts["refused"], 0)
        for order, outcome in outcomes.items():
            if outcome != "unknown":
                self.assertEqual(order in orders, outcome == "sold", outcome)


class CleanRestart(ClusterCase):
    def test_conditions_work_while_a_majority_is_up(self):
        _, restarted, dead = self.cluster.nodes
        self.cluster.kill(dead)
        restarted.process.terminate()
        self.cluster.wait_stopped(restarted, 60)
        self.cluster.launch(restarted)
        self.cluster.wait_ready(restarted)
        probe = {"type": "counter", "bucket": unique(), "key": "stock",
                 "verb": "require-at-least", "amount": 0}
        # A new process first waits for leases to end.
        harness.wait_until(
            lambda: execute(",".join(self.nodes[:2]), probe)["ok"],
            "a conditional batch", 60)


enter_network()
main()
