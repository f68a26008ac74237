"""The change feed over HTTP and as `dovetail watch`, and the manual's recipes
(docs/http.md#changes)."""

import concurrent.futures
import contextlib
import itertools
import json
import random
import sqlite3
import subprocess
import sys
import threading

from fixture import BIN, blocks, dovetail, harness, main, unique
from http_fixture import HttpCase, path_of


def changes_in(events):
    return {it["key"]: it["result"].get("value") for it in events
            if it["event"] == "change"}


def until_caught_up(events):
    for event in events:
        yield event
        if event.get("caught_up"):
            return


class FeedCase(HttpCase):
    def fill(self, count):
        name = unique()
        bucket = self.db.bucket(name, w="all")
        values = {f"k{n}": {"n": n} for n in range(count)}
        for key, value in values.items():
            bucket.json(key).write(value)
        return name, bucket, values

    def restart_all(self):
        self.cluster.kill_all()
        for node in self.cluster.nodes:
            self.cluster.launch(node)
        for node in self.cluster.nodes:
            self.cluster.wait_ready(node)
        self.cluster.wait_until_met()

    def watch(self, bucket, *flags):
        return list(map(json.loads, self.cli(
            "watch", bucket, "--values", "--no-follow",
            *flags).stdout.splitlines()))


class Stream(FeedCase):
    def test_changes_follow_the_existing_objects(self):
        name, bucket, values = self.fill(30)
        stream = self.api.events(name, prefix="k1", values=True)
        self.assertEqual(changes_in(until_caught_up(stream)),
                         {key: it for key, it in values.items() if "k1" in key})
        bucket.json("k2").delete()
        bucket.json("k1").delete()
        for event in stream:
            self.assertIn("k1", event.get("key", "k1"))
            if event["event"] == "change" and not event["result"]["present"]:
                break
        self.assertEqual(event["key"], "k1")

    def test_a_cursor_continues_on_another_node_and_in_the_command(self):
        name, bucket, values = self.fill(30)
        file = self.folder / unique("cursor")
        self.assertEqual(changes_in(self.watch(name, "--cursor-file", file)),
                         values)
        cursor = file.read_text().strip()
        bucket.json("k3").delete()
        bucket.json("new").write({})
        for events in (self.watch(name, "--cursor-file", file),
                       *(self.connect(node).events(name, cursor=cursor,
                                                   values=True, follow=False)
                         for node in range(3))):
            self.assertEqual(changes_in(events), {"k3": None, "new": {}})
        self.assertEqual(changes_in(self.watch(name, "--cursor-file", file)),
                         {})

    def test_without_values_a_session_covers_the_changes(self):
        name, _, _ = self.fill(3)
        *_, last = self.api.events(name, follow=False)
        self.expect(200, self.connect(1)(
            "GET", path_of(name, "json", "k1", r=1), None,
            {"Dovetail-Session": last["session"]}))

    def test_the_command_keeps_a_cursor_that_it_cannot_use(self):
        name, _, _ = self.fill(1)
        file = self.folder / unique("cursor")
        self.watch(name, "--cursor-file", file)
        for bucket, text in (("other", file.read_text()), (name, "AAAA"),
                             (name, "not a cursor")):
            file.write_text(text)
            done = self.cli("watch", bucket, "--no-follow", "--cursor-file",
                            file, check=False)
            self.assertNotEqual(done.returncode, 0)
            self.assertIn("cursor", done.stderr)
            self.assertEqual((done.stdout, file.read_text()), ("", text))

    def test_the_command_follows(self):
        name, bucket, _ = self.fill(1)
        process = self.enterContext(subprocess.Popen(
            [BIN / "dovetail", "--node", self.nodes[1], "watch", name],
            stdout=subprocess.PIPE))
        self.addCleanup(process.kill)
        events = map(json.loads, process.stdout)
        list(until_caught_up(events))
        bucket.counter("later").add(1)
        self.assertIn({"event": "change", "key": "later", "type": "counter"},
                      events)


class Missed(FeedCase):
    def test_all_objects_come_again(self):
        name, bucket, values = self.fill(100)
        file = self.folder / unique("cursor")
        self.watch(name, "--cursor-file", file)
        cursor = file.read_text().strip()
        bucket.json("k7").delete()
        del values["k7"]
        self.restart_all()
        for events in (self.watch(name, "--cursor-file", file),
                       list(self.api.events(name, cursor=cursor, values=True,
                                            follow=False))):
            kinds = [it["event"] for it in events]
            after = events[len(kinds) - kinds[::-1].index("missed"):]
            self.assertEqual(changes_in(until_caught_up(after)), values)

    def test_the_command_outlasts_the_loss_of_a_majority(self):
        name, _, values = self.fill(20)
        others = self.cluster.nodes[1:]
        for node in others:
            self.cluster.kill(node)
        process = self.enterContext(subprocess.Popen(
            [BIN / "dovetail", "--node", self.nodes[0], "watch", name,
             "--values", "--timeout", "1s"],
            stdout=subprocess.PIPE, stderr=subprocess.PIPE))
        self.addCleanup(process.kill)
        warning = process.stderr.readline()
        for node in others:
            self.cluster.launch(node)
        for node in others:
            self.cluster.wait_ready(node)
        self.cluster.wait_until_met()
        self.assertIn(b"delayed", warning)
        events = map(json.loads, process.stdout)
        self.assertEqual(changes_in(until_caught_up(events)), values)

    def test_a_quiet_stream_has_heartbeats(self):
        self.assertIn({"event": "heartbeat"}, self.api.events(unique()))


class Recipes(FeedCase):
    def start_mirror(self, bucket):
        return subprocess.Popen(
            [sys.executable, "-c", blocks("docs/http.md", "python")[0],
             self.folder / "mirror.db", bucket,
             *(f"http://{it}" for it in self.addresses)],
            stderr=subprocess.DEVNULL)

    def soon(self, *words):
        harness.wait_until(
            lambda: self.cli(*words, check=False).returncode == 0, words)

    def has_joined(self):
        return any("d" in it for it in self.cluster.owners().values()) and (
            "nothing is on its way"
            in self.cli("cluster", "transfers", check=False).stdout)

    def mirrored(self):
        with contextlib.closing(sqlite3.connect(self.folder / "mirror.db",
                                                timeout=60)) as db:
            if not db.execute("PRAGMA table_info(objects)").fetchall():
                return {}  # the mirror is still starting
            return {json.loads(key): json.loads(value) for key, value in
                    db.execute("SELECT key, value FROM objects")}

    @contextlib.contextmanager
    def churn(self, bucket, keys):
        stop, chance = threading.Event(), random.Random(1)

        def run():
            for n in itertools.takewhile(lambda _: not stop.wait(0.01),
                                         itertools.count()):
                it = bucket.json(chance.choice(keys))
                with contextlib.suppress(dovetail.Error):
                    it.delete() if n % 3 == 0 else it.write({"n": n})

        with concurrent.futures.ThreadPoolExecutor() as pool:
            ran = pool.submit(run)
            try:
                yield
            finally:
                stop.set()
            ran.result()

    def test_the_mirror_ends_equal_to_the_bucket(self):
        name, bucket, values = self.fill(400)
        keys, mirror = list(values), [self.start_mirror(name)]
        self.addCleanup(lambda: (mirror[0].kill(), mirror[0].wait()))

        def kill_mirror(meanwhile=lambda: None):
            mirror[0].kill()
            mirror[0].wait()
            meanwhile()
            mirror[0] = self.start_mirror(name)

        def await_mirror(key):
            self.db.bucket(name).json(key).write({})
            harness.wait_until(lambda: self.folder.joinpath("mirror.db-wal")
                               .exists() and key in self.mirrored(), key)

        def delete_unseen(some):
            for key in some:
                bucket.json(key).delete()
            self.restart_all()

        with self.churn(self.db.bucket(name, timeout=5), keys[:200]):
            for n in range(3):
                await_mirror(f"kill{n}")
                kill_mirror()
            kill_mirror(lambda: delete_unseen(keys[200:250]))
            await_mirror("restarted")
            self.restart_all()
            self.cluster.join("d")
            for step in ("join", "d"), ("commit",):
                self.soon("cluster", *step)
            kill_mirror()
            await_mirror("joined")
            harness.wait_until(self.has_joined, "the data to move")

        def is_equal():
            # The client's node may not know yet that the transfers are over.
            with contextlib.suppress(dovetail.Unavailable):
                stored = self.db.bucket(name, r="all").items()
                return self.mirrored() == {key.name: it for key, it in stored}
            return False

        harness.wait_until(is_equal, "the mirror to equal the bucket")
        self.assertEqual(set(keys[200:]) & set(self.mirrored()),
                         set(keys[250:]))

    def test_the_mirror_stops_at_a_permanent_error(self):
        done = subprocess.run(
            [sys.executable, "-c", blocks("docs/http.md", "python")[0],
             self.folder / "refused.db", "b", f"http://{self.ports[0]}"],
            capture_output=True, text=True, check=False, timeout=120)
        self.assertIn("Authorization", done.stderr)

    def test_each_order_is_handled_once(self):
        shop = self.db.bucket("shop", w="all")

        def work(node):
            return subprocess.run(
                [sys.executable, "-c", blocks("docs/http.md", "python")[1],
                 f"http://{self.addresses[node]}"], check=False).returncode

        shop.json("order:1").write({"total": 12})  # of the first example
        for orders in range(30), range(30, 40):
            for n in orders:
                shop.json(f"order:{{c{n % 4}}}:{n}").write({"total": n})
            with concurrent.futures.ThreadPoolExecutor() as pool:
                list(pool.map(work, range(3)))
            harness.wait_until(lambda: work(0) == 0, "a run without errors")
            self.assertEqual(
                [shop.counter(f"owes:{{c{n}}}").read() for n in range(4)],
                [sum(range(n, orders.stop, 4)) for n in range(4)])


main()
