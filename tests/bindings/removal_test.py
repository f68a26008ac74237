"""A member who may invite others cannot undo his own removal, on real nodes."""

import concurrent.futures
import contextlib
import itertools
import random
import re
import signal
import threading

from fixture import dovetail, harness, main, unique
from http_fixture import HttpCase, path_of


def editors(db, tag):
    return db.bucket("lists").rwset(tag + "editors")


def varint(number):
    low, high = number & 127, number >> 7
    return bytes([low | 128]) + varint(high) if high else bytes([low])


def forged(token):
    """It names the next events of the first writer of "bob" (crdt/token.cc),
    one of which may become the removal."""
    found = re.match(rb"(?s)(.*bob..)[\1-\x7f](.{8})([\x80-\xff]*.)", token)
    if not found:
        return token
    head, actor, counter = found.groups()
    first = sum((it & 127) << 7 * i for i, it in enumerate(counter))
    return head + varint(20) + b"".join(
        actor + varint(first + i) for i in range(20))


class RemovalCase(HttpCase):
    @classmethod
    def web_settings(cls):
        return {"user_operations_per_second": "100000"}

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.set_up_sharing()
        cls.cli("grant", "user/*", "write,delete", "lists", "{l:$*}editors",
                "--if-member", "editors")
        cls.everywhere("rights", printing="{l:$*}editors")

    def user(self, name, urls, timeout=60):
        return self.enterContext(dovetail.connect(
            urls, identity=self.token_file(name), timeout=timeout))

    def new_list(self):
        tag = f"{{l:ann:{unique()}}}"
        editors(self.db, tag).add("bob")
        return tag

    def members(self, tag):
        return set(editors(self.db, tag).with_options(r="all").read())


class Quick(RemovalCase):
    def test_right_after_a_read_that_was_allowed(self):
        ann, bob = (self.user(it, self.urls[0]) for it in ("ann", "bob"))
        api = self.connect(token=self.token("bob"))
        edge = self.enterContext(dovetail.Edge(
            self.folder / "edge", self.urls[0], auto_sync=False,
            identity=self.token_file("bob")))

        def as_client(tag):
            self.assertRaises(dovetail.PermissionDenied, editors(bob, tag).add,
                              "bob")

        def over_http(tag):
            self.expect(403, api("POST", "/v1/exec", {
                "type": "rwset", "verb": "add", "bucket": "lists",
                "key": tag + "editors", "elements": ["bob"]}))

        def as_edge(tag):
            editors(edge, tag).add("bob")
            self.assertRaises(dovetail.FailedPrecondition, edge.sync)

        for add_himself in as_client, over_http, as_edge:
            tag = self.new_list()
            editors(bob, tag).add("carl")
            item = path_of("lists", "json", tag + "item/1")
            self.expect(404, api("GET", item))
            editors(ann, tag).remove("bob")
            add_himself(tag)
            self.assertEqual(self.members(tag), {"carl"})

    def test_an_edge_invites_and_then_leaves(self):
        tag = self.new_list()
        edge = self.enterContext(dovetail.Edge(
            self.folder / "leaver", self.urls[0], auto_sync=False,
            identity=self.token_file("bob")))
        edge.subscribe("lists", tag)
        self.sync(edge)
        editors(edge, tag).add("carl")
        editors(edge, tag).remove("bob")
        # The writes may be applied after their replies have timed out.
        for node in self.cluster.nodes[1:]:
            node.process.send_signal(signal.SIGSTOP)
        self.assertRaises(dovetail.Error, edge.sync, timeout=0.5)
        harness.heal(self.cluster)
        with contextlib.suppress(harness.Wrong):  # else the sync applies them
            harness.wait_until(lambda: self.members(tag) == {"carl"}, "both", 5)
        with contextlib.suppress(dovetail.FailedPrecondition):  # to subscribe
            edge.sync()
        self.assertEqual((edge.pending(), self.members(tag)), ([], {"carl"}))


class Flood(RemovalCase):
    REMOVALS = 1000
    REMOVALS_PER_FAILURE = 125

    def flood(self, url, is_over):
        """Returns how many additions were accepted."""
        bob, accepted = self.user("bob", url, timeout=5), 0
        for turn in itertools.count():
            if is_over.is_set():
                return accepted
            members = editors(bob, self.tag)
            with contextlib.suppress(dovetail.Error):
                if turn % 3 == 0:
                    members.add("bob")
                elif turn % 3 == 1:
                    with bob.exactly_once() as once:
                        editors(once, self.tag).add("bob")
                else:
                    members.add("bob", token=forged(members.observe().token))
                accepted += 1

    def remove(self, members):
        def is_acknowledged():
            with contextlib.suppress(dovetail.Error):
                members.remove("bob")
                return True

        harness.wait_until(is_acknowledged, "the removal")

    def test_a_thousand_removals_with_failovers(self):
        chance, is_over = random.Random(1), threading.Event()
        ann = self.user("ann", self.urls)
        tags = [self.new_list() for _ in range(self.REMOVALS)]
        self.tag = tags[0]
        with concurrent.futures.ThreadPoolExecutor() as pool:
            floods = [pool.submit(self.flood, it, is_over) for it in self.urls]
            try:
                for number, self.tag in enumerate(tags):
                    phase = number % self.REMOVALS_PER_FAILURE
                    if phase == 50:
                        victim = chance.choice(self.cluster.nodes)
                        self.cluster.kill(victim)
                    elif phase == 80:
                        self.cluster.launch(victim)
                        self.cluster.wait_ready(victim)
                    is_over.wait(chance.uniform(0, 0.05))
                    self.remove(editors(ann, self.tag))
                    is_over.wait(0.02)
            finally:
                is_over.set()
        self.assertGreater(sum(it.result() for it in floods), 100)
        self.sync()
        self.assertEqual([it for it in tags if self.members(it)], [])


main()
