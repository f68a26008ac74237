"""Health, the metrics and /caught-up count complete copies, not nodes."""

import json
from unittest.mock import ANY

from console_case import main
from cluster import Place
from scenario import Scenario

REGIONS = {"names": ("a1", "a2", "b1", "c1"),
           "places": [Place(region=it) for it in "aabc"],
           "settings": "autopilot = true\nreplicas = 1"}


class Copies(Scenario):
    def overview(self):
        return json.loads(self.http(self.asked, "/api/overview").text)

    def wait_for_copies(self, fewest, wanted=3):
        """The CLI, the console and the metrics must agree."""
        def exported():
            return {key: self.metric(self.asked, name) for key, name in [
                ("wanted", "replicas_wanted"),
                ("fewest", "complete_replicas_min"),
                ("under_replicated", "partitions_under_replicated")]}

        copies = {"wanted": wanted, "fewest": fewest,
                  "under_replicated": 16 if fewest < wanted else 0}
        self.wait(lambda: copies == exported() == self.health()["copies"]
                  == self.overview()["health"]["copies"], copies)

    def wait_for_reason(self, reason):
        series = f'dovetail_autopilot_waiting{{reason="{reason}"}} 1'
        self.wait(lambda: series in self.http(self.asked, "/metrics").text,
                  series)

    def recover(self, finding):
        self.follow(finding)
        self.wait_healthy()
        self.check_keys()


class Quick(Copies):
    def test_growing_from_one_node_to_three(self):
        [a] = self.start("a", "")
        self.wait(lambda: self.probe(a), "the probe")
        self.assertEqual([(it["kind"], it["severity"])
                          for it in self.problems()],
                         [("redundancy", "degraded")])
        self.assertEqual(self.metric(a, "partitions_under_replicated"), 0)
        self.add("b")
        self.cli("cluster join")
        self.cli("cluster commit")
        self.wait_for_copies(2)
        complete = f"epoch {self.cluster.view(a)['epoch']} are complete"
        self.wait(lambda: complete in a.log_tail(100), "the join")
        finding = self.finding("under_replicated", "degraded", "few members")
        self.add("c")
        self.follow(finding)
        self.wait_for_copies(3)
        self.wait_healthy()


class Probe(Copies):
    def test_a_rolling_replacement_that_waits_for_it_loses_nothing(self):
        nodes = self.start(
            settings="autopilot = true\ntransfer_mb_per_second = 1")
        self.fill(100_000)
        for node in nodes:
            self.wipe(node)
            self.wait(lambda: self.probe(node), f"{node.name} to catch up", 120)
        self.check_keys()
        self.wait_healthy()

    def test_it_passes_throughout_a_join_and_a_drain(self):
        def is_done(owns):
            self.assertTrue(all(map(self.probe, nodes)))
            self.assertEqual(self.problems(), [])
            moving.append("transfers" in self.kinds())
            return (any(moving) and not moving[-1]
                    and self.members()["d"]["member"] == owns)

        nodes = self.start(
            settings="autopilot = true\ntransfer_mb_per_second = 1")
        self.fill(100_000)
        self.wait(lambda: all(map(self.probe, nodes)), "the probes")
        self.add("d")
        for command, owns in (("autopilot on --steady 1s", True),
                              ("drain d", False)):
            moving = []
            self.cli(f"cluster {command}")
            self.wait(lambda: is_done(owns), command, 120)
        self.check_keys()

    def test_it_fails_while_a_transfer_is_paused_or_the_node_is_unready(self):
        a, b, c = self.start(settings="")
        self.fill()
        self.pause()
        self.wipe(c)
        self.hold(lambda: not self.probe(c) and
                  "transfers_stalled" not in self.kinds(), 35)
        self.cli("cluster resume")
        self.wait(lambda: self.probe(c), "the probe")
        for node in (a, b):
            self.cluster.kill(node)
        self.wait(lambda: not self.probe(c), "the probe to fail")


class Stuck(Copies):
    def blockage(self):
        """Its kind depends on whether a vote came between two losses."""
        finding = self.finding(ANY, "critical", "commit --force")
        self.wait_for_reason(finding["kind"].removeprefix("transfers_"))
        return finding

    def wait_until_rebuilt(self):
        """A commit is refused until gossip has said so too."""
        self.wait_for_copies(3)
        self.wait(lambda: "still moving" not in self.cli("cluster autopilot"),
                  "the ring to settle")

    def test_two_of_three_disks_are_replaced_during_a_pause(self):
        a, b, c = self.start()
        self.fill()
        self.pause()
        for node, left, severity in ((c, 2, "degraded"), (b, 1, "critical")):
            epoch = self.metric(a, "ring_epoch")
            self.wipe(node)
            if node is c:
                self.wait(lambda: self.metric(a, "ring_epoch") > epoch,
                          "a vote on the new disk")
            self.wait(lambda: self.probe(node, "/ready"), "readiness")
            self.wait_gone("unreachable", "no_report")
            self.finding("under_replicated", severity)
            self.wait_for_copies(left)
            self.assertFalse(self.probe(node))
            self.assertIn("no:",
                          self.attempt("cluster health --can-stop a").stdout)
        self.follow(self.finding("paused", "degraded"))
        self.recover(self.blockage())
        self.wait_for_copies(3)
        self.wait(lambda: all(map(self.probe, (a, b, c))), "the probes")

    def test_two_of_five_disks_are_lost(self):
        nodes = self.start("abcde")
        self.fill()
        self.wipe(*nodes[3:])
        finding = self.blockage()

        def refuses():
            done = self.attempt("cluster health --can-stop a")
            self.assertEqual(done.returncode, 6, done.stdout + done.stderr)
            return True

        self.hold(refuses, 10)
        self.recover(finding)

    def test_two_of_three_disks_are_lost(self):
        nodes = self.start()
        self.fill()
        self.wipe(*nodes[1:])
        self.recover(
            self.finding("lost_replicas", "critical", "--without-vote"))

    def test_the_only_replica_of_a_region_dies(self):
        _, a2, _, _ = self.start(**REGIONS)
        self.fill()
        self.cli("cluster autopilot on --dead-after 5s")
        self.cluster.kill(a2)
        finding = self.finding("regional_gap", "degraded", "remove a2")
        self.wait_until_rebuilt()
        self.recover(finding)

    def test_the_only_replica_of_a_region_loses_its_disk(self):
        nodes = self.start(**REGIONS)
        self.fill()
        self.wipe(nodes[1])
        finding = self.finding("regional_gap", "degraded", "--force")
        self.wait_until_rebuilt()
        self.recover(finding)

    def test_previous_owners_are_down_with_the_autopilot(self):
        self.lose_previous_owners("autopilot = true")

    def test_previous_owners_are_down_without_the_autopilot(self):
        self.lose_previous_owners("")

    def lose_previous_owners(self, settings):
        nodes = self.start("abcde", settings)
        self.fill()
        for node in nodes[3:]:
            self.cluster.kill(node)
            self.cli(f"cluster leave {node.name}")
        self.cli("cluster commit")
        finding = self.finding("transfers_stalled", "critical", "remove")
        stalled = {it["name"] for it in self.overview()["nodes"]
                   if it.get("transfers_stalled")}
        self.assertGreaterEqual(
            min(self.metric(node, "transfers_stalled_seconds")
                for node in nodes if node.name in stalled), 30)
        self.recover(finding)


main()
