"""A copy of a member's volume never takes the member's place unasked."""

import os
import shutil
from pathlib import Path
from unittest import mock

from console_case import harness, main
from scenario import Scenario


class Duplicate(Scenario):
    def setUp(self):
        super().setUp()
        *_, self.original = self.start(secured=False)
        self.cli("bucket create kept --w all --strict")
        self.fill()
        self.copy = self.new_node("copy", node="c", identity="")
        # So that it starts, and meets its original.
        self.configure(self.copy, join=self.copy.address, pin_address="false")
        self.cluster.kill(self.original)
        shutil.copytree(self.original.data, self.copy.data)
        self.restart_original()

    def restart_original(self):
        self.cluster.kill(self.original)
        self.launch(self.original)
        self.wait(lambda: all(it["reachable"] for it in
                              self.cluster.view(self.original)["members"]),
                  "the original to connect")

    def launch_copy(self, flags=""):
        with mock.patch.dict(os.environ, DOVETAIL_TEST_NODE_FLAGS=flags):
            self.launch(self.copy)

    def check_refused(self):
        self.cluster.launch(self.copy)
        self.assertEqual(self.copy.process.wait(harness.limit(30)), 2)
        self.assertTrue(Path(self.copy.data, "DUPLICATE").exists())
        for flag in ("--take-over", "--new-cluster"):
            self.assertIn(flag, self.copy.log_tail())

    def check_member(self, node):
        self.insist("counter add kept k 1")
        self.wait(lambda: self.members()["c"]["address"] == node.address,
                  "the member's address")
        self.check_keys()


class Quick(Duplicate):
    def test_a_refused_copy_starts_as_a_new_cluster(self):
        self.check_refused()
        self.finding("duplicate", "degraded")
        self.assertTrue(self.original.running())
        self.cluster.kill(self.original)
        self.check_refused()

        self.asked = self.copy
        self.launch_copy("--new-cluster staging")
        self.assertEqual(self.cluster.view(self.copy)["cluster"], "staging")
        self.assertIn("kept", self.cli("bucket list"))
        self.check_keys()
        self.cli("bucket clear b --yes")
        for flags in ("--new-cluster staging", ""):
            self.cluster.kill(self.copy)
            self.launch_copy(flags)
            self.assertEqual(list(self.members()), ["c"])
            self.check_keys(0)

        self.asked = self.cluster.nodes[0]
        self.restart_original()
        self.check_member(self.original)


class Full(Duplicate):
    def test_deletes_in_a_copy_do_not_reach_the_cluster(self):
        self.cluster.launch(self.copy)
        self.wait(lambda: not self.copy.running() or self.cluster.run(
            "delete b k0 register --w 1 --here".split(), self.copy,
            check=False).returncode == 0, "a delete")
        self.wait(lambda: not self.copy.running(), "the copy to exit")
        self.restart_original()
        self.check_member(self.original)

    def test_a_refused_copy_takes_over_on_request(self):
        self.check_refused()
        self.cluster.kill(self.original)
        for flags in ("--take-over", ""):
            self.cluster.kill(self.copy)
            self.launch_copy(flags)
            self.check_member(self.copy)
        self.wait_healthy()

    def test_the_manual_recovers_from_a_copy_that_took_the_place(self):
        """The steps of docs/limits.md, "Copied volumes"."""
        self.cli(f"backup create before --to {self.folder}/repo")
        self.cluster.kill(self.original)
        self.launch_copy()
        self.check_member(self.copy)
        self.cluster.run("bucket clear b --yes".split(), self.copy)
        self.check_keys(0)
        self.cluster.launch(self.original)
        self.assertEqual(self.original.process.wait(harness.limit(30)), 2)

        self.cluster.kill(self.copy)
        Path(self.original.data, "STOPPED").unlink(missing_ok=True)
        with mock.patch.dict(os.environ,
                             DOVETAIL_TEST_NODE_FLAGS="--take-over"):
            self.restart_original()
        self.check_keys(0)
        self.cli(f"backup undelete {self.folder}/repo b")
        self.check_member(self.original)
        self.wait_healthy()

    def test_a_moved_volume_needs_no_flag(self):
        self.cluster.kill(self.original)
        self.launch_copy()
        self.hold(self.copy.running, 5)
        self.check_member(self.copy)
        self.assertNotIn("duplicate", self.kinds())


main()
