"""A copied or pinned volume starts elsewhere only on request."""

import os
import shutil
from pathlib import Path
from unittest import mock

from console_case import harness, main
from cluster import Place
from scenario import Scenario


def snapshot(node):
    return {path: path.read_bytes() for path in Path(node.data).rglob("*")
            if path.is_file()}


class Pinned(Scenario):
    def setUp(self):
        super().setUp()
        *_, self.original = self.prepare(secured=False)
        self.configure(self.original, **self.settings)
        self.boot()
        self.fill()
        # Its settings do not mention the pin: that travels with the volume.
        self.copy = self.new_node("copy", node="c", identity="")
        self.cluster.kill(self.original)
        shutil.copytree(self.original.data, self.copy.data)

    def restart(self, node, flags=""):
        if node.running():
            self.cluster.kill(node)
        with mock.patch.dict(os.environ, DOVETAIL_TEST_NODE_FLAGS=flags):
            self.launch(node)

    def check_refused(self, node, was_at):
        before = snapshot(node)
        self.cluster.launch(node)
        self.wait(lambda: not node.running() or self.cluster.run(
            ["status"], node, check=False).returncode == 0, "the start")
        self.assertFalse(node.running(), "it has started at another address")
        self.assertEqual(node.process.wait(harness.limit(30)), 2)
        for text in (was_at, node.peer_address, "--take-over",
                     "--new-cluster"):
            self.assertIn(text, node.log_tail(1))
        self.assertTrue(snapshot(node) == before, "its directory has changed")

    def check_member(self, node):
        self.wait(lambda: self.members()["c"]["address"] == node.address
                  and self.members()["c"]["reachable"], "the member")
        self.check_keys()


class Quick(Pinned):
    settings = {}

    def test_a_copy_is_refused_while_its_original_is_down(self):
        self.check_refused(self.copy, self.original.peer_address)

        self.asked = self.copy
        self.configure(self.copy, join=self.copy.address)
        self.restart(self.copy, "--new-cluster staging")
        self.cli("bucket clear b --yes")
        self.restart(self.copy)
        self.check_keys(0)

        self.asked = self.cluster.nodes[0]
        self.restart(self.original)
        self.check_member(self.original)


class Full(Pinned):
    settings = {"pin_address": "true"}

    def test_a_move_is_confirmed_once_and_pins_the_new_address(self):
        """The copy never has the setting."""
        self.check_refused(self.copy, self.original.peer_address)
        for flags in ("--take-over", ""):
            self.restart(self.copy, flags)
            self.check_member(self.copy)

        self.cluster.kill(self.copy)
        shutil.rmtree(self.original.data)
        shutil.copytree(self.copy.data, self.original.data)
        self.check_refused(self.original, self.copy.peer_address)

    def test_the_value_false_removes_the_pin(self):
        self.configure(self.original, pin_address="false")
        self.restart(self.original)
        self.cluster.kill(self.original)
        shutil.rmtree(self.copy.data)
        shutil.copytree(self.original.data, self.copy.data)
        self.configure(self.copy, pin_address="false")
        self.restart(self.copy)
        self.check_member(self.copy)

    def test_a_wiped_directory_has_no_pin(self):
        for name in ("NODE", "CLUSTER", "FEATURES", "VOTES"):
            Path(self.copy.data, name).unlink(missing_ok=True)
        shutil.rmtree(Path(self.copy.data, "db"))
        self.restart(self.copy)
        self.check_member(self.copy)


class Moved(Pinned):
    """The original's own files, as in a snapshot of its disk."""
    settings = {}

    def check_needs_consent(self, saying):
        self.cluster.launch(self.original)
        self.assertEqual(self.original.process.wait(harness.limit(30)), 2)
        self.assertRegex(self.original.log_tail(1), saying + ".*--take-over")
        for flags in ("--take-over", ""):
            self.restart(self.original, flags)

    def test_another_host_name(self):
        inside = ("unshare", "--map-root-user", "--uts", "sh", "-c",
                  'hostname clone && exec "$@"', "sh")
        if not harness.works([*inside, "true"]):
            self.skipTest("no process can have a host name of its own here")
        self.original.place = Place(inside=inside)
        self.check_needs_consent("host clone")

    def test_another_advertised_name(self):
        self.configure(self.original, advertise="localhost")
        self.check_needs_consent('advertise "localhost"')

    def test_a_copy_made_of_hard_links(self):
        shutil.rmtree(self.copy.data)
        shutil.copytree(self.original.data, self.copy.data,
                        copy_function=os.link)
        self.check_refused(self.copy, self.original.peer_address)

    def test_another_address_alone_needs_no_consent(self):
        self.configure(self.copy, data_dir=self.original.data)
        self.restart(self.copy)
        self.check_member(self.copy)


class Older(Pinned):
    settings = {}

    def test_the_setting_refuses_a_copy_from_before_the_pin(self):
        Path(self.copy.data, "VOLUME").unlink()
        self.configure(self.copy, pin_address="true")
        self.check_refused(self.copy, self.original.peer_address)


main()
