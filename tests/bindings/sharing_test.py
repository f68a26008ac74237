"""End users share lists by the rules of docs/sharing.md, on real nodes."""

import contextlib
import json
import random
import time

from fixture import dovetail, harness, main, unique
from web_fixture import WebCase

REMOVAL_SECONDS = 5


def refusals(edge):
    return [it.prefix for it in edge.status().subscriptions if it.refusal]


def item(db, tag, name="1"):
    return db.bucket("lists").register(f"{tag}item/{name}")


def editors(db, tag):
    return db.bucket("lists").rwset(tag + "editors")


def succeeds(call):
    try:
        call()
    except dovetail.PermissionDenied:
        return False
    return True


class SharingCase(WebCase):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.set_up_sharing()

    def user(self, name, urls=None, timeout=60):
        return self.enterContext(dovetail.connect(
            urls or self.urls, identity=self.token_file(name), timeout=timeout))

    def user_edge(self, name, *tags, urls=None, **given):
        edge = self.enterContext(dovetail.Edge(
            self.folder / unique("edge"), urls or self.urls,
            identity=self.token_file(name), **given))
        for tag in tags:
            edge.subscribe("lists", tag)
        return edge

    def new_list(self, *members):
        tag = f"{{l:ann:{unique()}}}"
        item(self.db, tag).with_options(w="all").write("tea")
        for member in members:
            editors(self.db, tag).add(member)
        return tag

    def shows(self, edge, tag, value):
        harness.wait_until(lambda: item(edge, tag).read() == value,
                           f"{value} in {tag}")


def batch(db, key):
    with db.batch() as it:
        it.bucket("lists").counter(key + "none").require(absent=True)
        it.bucket("lists").json(key).set("/n", 2)


def write_once(db, key):
    with db.exactly_once() as once:
        once.bucket("lists").counter(key).add(1)


def first_of(feed):
    with feed:
        next(feed)


# Each takes a client, its bucket, a tag, and the key of a document under it.
READS = {
    "read": lambda db, it, tag, key: it.json(key).read(),
    "absent": lambda db, it, tag, key: it.counter(tag + "none").read(),
    "members": lambda db, it, tag, key: editors(db, tag).read(),
    "keys": lambda db, it, tag, key: list(it.keys(tag)),
    "find": lambda db, it, tag, key: it.find(("/n", ">", 0), prefix=tag),
    "count": lambda db, it, tag, key: it.count(("/n", ">", 0), prefix=tag),
    "watch": lambda db, it, tag, key: first_of(it.watch(tag)),
    "live": lambda db, it, tag, key: first_of(it.live(prefix=tag))}
WRITES = {
    "write": lambda db, it, tag, key: it.json(key).write({"n": 1}),
    "patch": lambda db, it, tag, key: it.json(key).increment("/n"),
    "conditions": lambda db, it, tag, key: batch(db, key),
    "exactly once": lambda db, it, tag, key: write_once(db, key),
    "expire": lambda db, it, tag, key: it.json(key).expire(3600),
    "persist": lambda db, it, tag, key: it.json(key).persist(),
    "delete": lambda db, it, tag, key: it.counter(key).delete()}
OWNERS_WRITES = {
    "title": lambda db, it, tag, key: it.register(tag + "title").write("t"),
    "invite": lambda db, it, tag, key: editors(db, tag).add("zoe"),
    "remove": lambda db, it, tag, key: editors(db, tag).remove("zoe"),
    "expire the set": lambda db, it, tag, key: editors(db, tag).expire(3600)}
NOBODYS = {
    "open tag": lambda db, it, tag, key: list(it.keys("{l:")),
    "other bucket": lambda db, it, tag, key: db.bucket("b").json(key).read()}


class Calls(SharingCase):
    def test_every_call_by_everybody(self):
        tag = self.new_list("bob", "eve")
        key = tag + "item/doc"
        stored = self.db.bucket("lists", r="all", w="all")
        stored.create_index("/n", per_tag=True)
        stored.json(key).write({"n": 1})
        users = {name: [self.user(name, url) for url in self.urls]
                 for name in ("ann", "bob", "eve", "sam", "bo")}
        for db in users["eve"]:
            self.assertEqual(item(db, tag).read(), "tea")
        editors(self.db, tag).remove("eve")
        time.sleep(REMOVAL_SECONDS)
        calls = {**READS, **WRITES, **OWNERS_WRITES, **NOBODYS}
        for name, allowed in (("eve", []), ("sam", []), ("bo", []),
                              ("bob", [*READS, *WRITES]),
                              ("ann", [*READS, *WRITES, *OWNERS_WRITES])):
            before = dict(stored.items(tag)), stored.json(key).observe().expires
            for db in users[name]:
                arguments = db, db.bucket("lists"), tag, key
                self.assertEqual(allowed, [
                    what for what, call in calls.items()
                    if succeeds(lambda: call(*arguments))], name)
            if not allowed:
                self.assertEqual(before, (dict(stored.items(tag)),
                                          stored.json(key).observe().expires))

    def test_a_denial_does_not_tell_whether_the_list_exists(self):
        sam = self.user("sam", self.urls[0])
        errors = set()
        for tag in self.new_list("bob"), self.new_list(), "{l:ann:none}":
            with self.assertRaises(dovetail.PermissionDenied) as raised:
                item(sam, tag).read()
            errors.add(str(raised.exception))
        self.assertEqual(len(errors), 1)

    def test_only_an_rwset_admits(self):
        tag = self.new_list()
        for kind in "set", "gset":
            getattr(self.db.bucket("lists"), kind)(tag + "editors").add("sam")
        self.db.bucket("other").rwset(tag + "editors").add("sam")
        self.assertFalse(succeeds(item(self.user("sam"), tag).read))

    def test_a_key_in_an_inbox_names_its_sender(self):
        inbox = self.user("sam").bucket("inbox")
        inbox.json("{bob}sam/1").write({})
        self.assertFalse(succeeds(lambda: inbox.json("{bob}ann/1").write({})))
        self.assertFalse(succeeds(inbox.json("{bob}sam/1").read))
        self.assertFalse(succeeds(inbox.json("{bob}sam/1").delete))

    def test_rights_explains_a_decision(self):
        tag = self.new_list("bob")
        for who, right, key, answer in (
                ("bob", "write", "item/1", f"yes: .*, and bob is in .*{tag}ed"),
                ("sam", "read", "", "no: .*--if-member editors, but sam is no"),
                ("bob", "write", "title", "no: no rule allows it"),
                ("ann", "write", "title", r"yes: .*\{l:\$sub:")):
            self.assertRegex(self.cli("rights", "--as", f"user/{who}", right,
                                      "lists", tag + key).stdout, answer)

    def test_the_condition_is_part_of_the_rule(self):
        def rules():
            lines = self.cli("rights", "--json").stdout.splitlines()
            return [(it["prefix"], it.get("if_member"), it["rights"])
                    for it in map(json.loads, lines) if it["bucket"] == "two"]

        rule = "user/*", "read", "two", "{l:$*}", "--if-member"
        self.cli("grant", *rule, "a")
        self.cli("grant", *rule, "b")
        self.cli("revoke", *rule, "a")
        self.assertEqual(rules(), [("{l:$*}", "a", "none"),
                                   ("{l:$*}", "b", "read")])
        self.cli("revoke", *rule, "a")
        done = self.cli("revoke", *rule, "c", check=False)
        self.assertRegex(done.stderr, "did you mean .* --if-member b`")
        self.assertEqual(done.returncode, 1)
        self.assertIn("--if-member b",
                      self.cli("revoke", "user/*", "all", "two").stdout)
        self.assertEqual({it[2] for it in rules()}, {"none"})

    def test_a_denial_can_end(self):
        tag = self.new_list("zed")
        said = self.cli("deny", "user/zed", "--for", "6s").stdout
        self.assertRegex(said, r"is denied.* until \d{4}-")
        self.everywhere("rights", printing="user/zed")

        def is_admitted():
            with contextlib.suppress(dovetail.Error):
                return item(self.user("zed", timeout=5), tag).read() == "tea"

        self.assertTrue(not is_admitted()
                        or "user/zed" not in self.cli("rights").stdout)
        harness.wait_until(is_admitted, "the end of the denial")
        self.assertNotIn("user/zed", self.cli("rights").stdout)

    def test_rights_corrects_a_name_that_no_user_has(self):
        for who, advice in (("bob", "user/"), ("user/auth0|b", "auth0%7Cb")):
            done = self.cli("rights", "--as", who, "read", "lists")
            self.assertRegex(done.stdout, f"^no: .*{advice}")

    def test_grant_refuses_rules_that_reach_too_far(self):
        for words, reason in (
                ("user/* read b {l:$*}", "without --if-member"),
                ("user/* write b {l:$*} --if-member s", "change the set"),
                ("user/* read b {l:$sub} --if-member s", "needs $*"),
                ("user/* read b {$*}$sub/$ --if-member s", "dollar sign"),
                ("client/* read b {l:$*} --if-member s", "only for end users")):
            done = self.cli("grant", *words.split(), check=False)
            self.assertNotEqual(done.returncode, 0)
            self.assertIn(reason, done.stderr)
        for first, second in (("{$sub:", "{u:$sub}"),
                              ("{t:$teams}", "{$*} --if-member editors")):
            rule = "grant", "user/*", "read", unique()
            self.assertEqual(self.cli(*rule, first).stderr, "")
            done = self.cli(*rule, *second.split(), check=False)
            self.assertIn("also matches tags", done.stderr)
            self.assertEqual(self.cli("rights").stdout.count(rule[-1] + " "), 1)
            self.cli(*rule, *second.split(), "--shared")


class Edges(SharingCase):
    def test_an_invitation_that_overtakes_the_membership(self):
        tag = self.new_list()
        bob = self.user_edge("bob", tag)
        item(bob, tag, "2").write("milk")
        harness.wait_until(lambda: refusals(bob) and bob.status().refused,
                           "the refusals")
        editors(self.db, tag).add("bob")
        self.shows(bob, tag, "tea")
        harness.wait_until(lambda: item(self.db, tag, "2").read() == "milk",
                           "the refused write")

    def test_syncs_do_not_put_off_the_next_retry(self):
        tag = self.new_list()
        bob = self.user_edge("bob", tag)
        for _ in range(5):
            self.assertRaises(dovetail.FailedPrecondition, bob.sync)
        editors(self.db, tag).add("bob")
        self.shows(bob, tag, "tea")

    def test_a_removal_and_a_new_invitation(self):
        tag, other = self.new_list("bob"), self.new_list("bob")
        bob = self.user_edge("bob", tag, other)
        offline = self.user_edge("bob", tag, auto_sync=False)
        offline.sync()
        self.shows(bob, tag, "tea")
        live = self.enterContext(self.user("bob").bucket("lists").live(
            prefix=tag))
        self.assertEqual(next(live), {})
        item(offline, tag, "2").write("milk")
        editors(self.db, tag).with_options(w="all").remove("bob")
        time.sleep(REMOVAL_SECONDS)
        self.db.bucket("lists").json(tag + "item/secret").write({})
        self.assertRaises(dovetail.PermissionDenied, next, live)
        self.shows(bob, tag, None)
        self.assertEqual(refusals(bob), [tag])
        self.assertRaisesRegex(dovetail.FailedPrecondition, "1 refused",
                               offline.sync)
        self.assertEqual([it.name for it in offline.bucket("lists").keys(tag)],
                         [tag + "item/2"])
        self.assertIsNone(item(self.db, tag, "2").read())
        item(self.db, other).write("more")
        self.shows(bob, other, "more")

        editors(self.db, tag).add("bob")
        self.shows(bob, tag, "tea")
        time.sleep(1)
        offline.sync()
        self.assertEqual(item(self.db, tag, "2").read(), "milk")

    def test_a_member_cannot_subscribe_without_the_brace(self):
        tag = self.new_list("bob")
        bob = self.user_edge("bob", tag, tag[:-1], auto_sync=False)
        self.assertRaisesRegex(dovetail.FailedPrecondition, "refused", bob.sync)
        self.assertEqual(refusals(bob), [tag[:-1]])
        self.assertEqual(item(bob, tag).read(), "tea")

    def test_an_invitation_must_have_seen_the_removal(self):
        for erases in False, True:
            tag = self.new_list("bob")
            late = self.user_edge("ann", tag, auto_sync=False)
            self.sync(late)
            editors(late, tag).add("bob")
            editors(self.db, tag).remove("bob")
            if erases:
                editors(self.db, tag).with_options(r="all").clear()
            self.sync(late)
            self.assertEqual("bob" in editors(self.db, tag).read(), erases)
            editors(late, tag).add("bob")
            late.sync()
            self.assertEqual(item(self.user("bob"), tag).read(), "tea")


class Histories(SharingCase):
    def test_what_was_written_after_a_removal_never_reaches_the_member(self):
        chance = random.Random(1)
        tags = [self.new_list() for _ in range(4)]
        edges = {name: self.user_edge(name, *tags, urls=url)
                 for name, url in zip(("bob", "eve", "sam"), self.urls)}
        clients = {name: self.user(name) for name in edges}
        members = set()
        for turn in range(6):
            for name in edges:
                for tag in chance.sample(tags, 2):
                    members ^= {(name, tag)}
                    change = "add" if (name, tag) in members else "remove"
                    getattr(editors(self.db, tag), change)(name)
            node = chance.choice(self.cluster.nodes)
            self.cluster.kill(node)
            self.cluster.launch(node)
            self.cluster.wait_ready(node)
            time.sleep(REMOVAL_SECONDS)
            for tag in tags:
                item(self.db, tag).write(str(turn))
            for name, edge in edges.items():
                for tag in tags:
                    is_member = (name, tag) in members
                    self.assertEqual(is_member, succeeds(
                        lambda: item(clients[name], tag, name).write("x")))
                    self.shows(edge, tag, str(turn) if is_member else None)
                    self.assertEqual(is_member, tag not in refusals(edge))


class Outage(SharingCase):
    @classmethod
    def make_cluster(cls):
        return super().make_cluster(names=("a", "b", "c", "d", "e"))

    def test_it_is_no_removal_and_stalls_no_other_list(self):
        def owners(tag):
            where = self.cli("cluster", "where", "lists", tag, "--json").stdout
            return {it["name"] for it in json.loads(where)["owners"]}

        tags = [self.new_list("bob") for _ in range(24)]
        down = sorted(owners(tags[0]) - {"a"})[:2]
        lost = [tag for tag in tags if set(down) <= owners(tag)]
        kept = [tag for tag in tags if tag not in lost]
        url = self.urls[0]
        old = self.user_edge("bob", *tags, urls=url)
        old.sync()
        nodes = [it for it in self.cluster.nodes if it.name in down]
        for node in nodes:
            self.cluster.kill(node)
        time.sleep(REMOVAL_SECONDS)

        sloppy = self.user("ann", url).bucket("lists", quorums="sloppy")
        for tag in tags:
            sloppy.register(tag + "item/1").write("new")
        item(old, lost[0], "2").write("milk")
        new = self.user_edge("bob", *tags, urls=url)
        for tag in kept:
            self.shows(old, tag, "new")
            self.shows(new, tag, "new")
        for name in "bob", "sam":
            sloppy = self.user(name, url, 10).bucket("lists", quorums="sloppy")
            with self.assertRaisesRegex(dovetail.Unavailable, "membership"):
                sloppy.register(lost[0] + "item/1").read()
        for tag in lost:
            self.assertEqual(item(old, tag).read(), "tea")
            self.assertIsNone(item(new, tag).read())
        self.assertEqual(refusals(old) + refusals(new), [])
        self.assertEqual((old.status().pending, old.status().refused), (1, 0))

        for node in nodes:
            self.cluster.launch(node)
        for tag in lost:
            self.shows(old, tag, "new")
            self.shows(new, tag, "new")
        harness.wait_until(lambda: item(new, lost[0], "2").read() == "milk",
                           "the pending write")


main()
