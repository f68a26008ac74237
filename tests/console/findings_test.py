"""Health reports what the nodes know, and its commands end the findings."""

import os
import re
import shutil
import signal
import subprocess
from pathlib import Path

from console_case import BIN, main
from cluster import Place, free_port
from reissue import DAY, HOUR, other_authority, reissue
from scenario import Scenario
import harness
import verify


class Certificates(Scenario):
    def renew(self, node, authority, age, left):
        reissue(node.identity, authority, age=age, left=left)
        node.process.send_signal(signal.SIGHUP)

    def test_thresholds_follow_the_lifetime(self):
        [a] = self.prepare("a", "")
        other = other_authority(self.folder)
        for identity in (a.identity, os.environ["DOVETAIL_IDENTITY"]):
            reissue(identity, other, age=0, left=DAY)
        self.boot()
        self.assertNotIn("certificate expires in", a.log_tail(1000))
        for lifetime, left, severity in [
                (DAY, DAY, None), (DAY, 5 * HOUR, "degraded"),
                (HOUR, HOUR, None), (DAY, 2 * HOUR, "critical"),
                (365 * DAY, 31 * DAY, None), (365 * DAY, 4 * DAY, "degraded"),
                (365 * DAY, 2 * DAY, "critical")]:
            self.renew(a, other, lifetime - left, left)
            if severity:
                self.assertNotIn("ca renew",
                                 str(self.finding("certificate", severity)))
            else:
                self.wait_gone("certificate")
            self.assertEqual("identity ends" in self.cli("cluster status"),
                             bool(severity))
            self.assertAlmostEqual(self.metric(a, "identity_lifetime_seconds"),
                                   lifetime, delta=60)
        self.assertNotIn("ca renew", a.log_tail(1000))

    def test_the_built_in_ca_renews(self):
        [a] = self.start("a", "")
        (self.folder / "demo-ca").symlink_to(self.cluster.authority)
        self.renew(a, f"{self.cluster.authority}/ca.key", 356 * DAY, 9 * DAY)
        self.follow(self.finding("certificate", "degraded"))


class Quick(Scenario):
    def test_a_wrong_advertised_address(self):
        *_, c = self.prepare(settings="")
        unused = free_port(self.cluster.taken)
        self.configure(c, advertise=f"127.0.0.1:{unused}")
        self.boot()
        self.finding("advertise", "degraded", nodes=["c"])

    def test_warnings_of_a_plan(self):
        self.start("ab", "autopilot = true\nreplicas = 1")
        self.cli("bucket create loose --r local_one --w local_one")
        self.cli("bucket create tight --r local_quorum --w local_quorum")
        self.cli("cluster replicas 2")
        plan = self.cli("cluster plan")
        for text, expected in (("too few zones", False), ("tight", False),
                               ("loose, R + W", True)):
            with self.subTest(text):
                self.assertEqual(text in plan, expected, plan)

    def test_local_quorum_as_the_default_of_a_node(self):
        _, b = self.start("ab", 'r = "local_quorum"\nw = "local_quorum"',
                          places=[Place(region=it) for it in ("eu", "us")])
        self.cluster.kill(b)
        self.insist("set add b k x")
        self.assertEqual(self.cli("set read b k --timeout 60s"), "{x}\n")

    def test_a_backup_logs_no_warning(self):
        [a] = self.start("a", "")
        self.cli("backup create night")
        self.cluster.stop_all()
        self.assertNotIn("File Deletions", a.log_tail(1000))


class Full(Scenario):
    def test_a_member_returns_in_another_zone(self):
        *_, c = self.start(places=[Place(f"rack{i}") for i in (1, 2, 3)])
        self.cluster.kill(c)
        shutil.rmtree(c.data)
        self.add("c", zone="rack1")
        self.assertIn("rack3",
                      str(self.finding("redundancy", "degraded", "rack1")))
        self.assertRegex(self.cli("cluster status"), "warning: .*rack1")

    def test_an_isolated_node(self):
        def fails():
            self.each_key("write", "--timeout 1s", 10)
            return "failing_requests" in self.kinds()

        for node in self.start()[1:]:
            self.cluster.kill(node)
        self.finding("no_quorum", "critical")
        self.wait(fails, "failures")
        self.assertRegex(str(self.finding("failing_requests", "critical")),
                         "(?i)unavailable")
        self.wait(lambda: 'reason="minority"' in
                  self.http(self.asked, "/metrics").text, "the autopilot")
        for text in (self.attempt("cluster health").stdout,
                     self.http(self.asked, "/api/overview").text):
            self.assertNotRegex(text, "cluster remove|--without-vote")

    def test_a_dead_member_is_removed(self):
        *_, d = self.start("abcd")
        self.insist("cluster health --can-stop d")
        self.cluster.kill(d)
        self.finding("under_replicated", "degraded")
        self.follow(self.finding("unreachable", "degraded", nodes=["d"]))
        self.wait_healthy()

    def test_a_certificate_of_another_ca(self):
        _, b, c = self.start()
        self.insist("cluster health --can-stop b")
        trusted = Path(c.identity).read_text()
        reissue(c.identity, other_authority(self.folder), age=0, left=90 * DAY)
        self.finding("untrusted_certificate", "degraded")
        # Another node may have reported it before b has.
        harness.wait_until(lambda: re.match("(?s)no: .*TLS", self.attempt(
            "cluster health --can-stop b").stdout), "b's own report")
        self.cluster.kill(b)
        self.launch(b)
        self.hold(lambda: "untrusted_certificate" in self.kinds(), 15)
        Path(c.identity).write_text(trusted)
        self.wait_healthy()
        self.insist("cluster health --can-stop b")

    def test_a_drained_node_starts_again(self):
        *_, d = self.start("abcd")
        self.cli("cluster autopilot on --steady 1s")
        self.cli("cluster drain d --wait")
        self.cluster.kill(d)
        self.launch(d)
        finding = self.finding("not_member", "notice", nodes=["d"])
        self.assertIn("3 of 3 ", self.attempt("cluster health").stdout)
        self.follow(finding)

    def test_a_node_that_is_out_is_removed(self):
        *_, d = self.start("abcd")
        self.cli("cluster autopilot on --dead-after 5s")
        self.cluster.kill(d)
        finding = self.finding("out", "notice", nodes=["d"])
        self.wait_healthy()
        self.follow(finding)

    def test_a_quota_is_raised(self):
        [a] = self.start("a", "")
        self.fill(10_000)
        self.cli("bucket update b --quota 100000")
        finding = self.finding("over_quota", "notice")
        self.assertEqual(self.metric(a, "buckets_over_quota"), 1)
        self.paste(finding)
        self.cli("bucket update b --quota 1GB")
        self.wait_gone("over_quota")


class Blocked(Scenario):
    def test_an_edge_waits_for_a_node_that_is_out(self):
        def on_edge(command):
            return subprocess.run([BIN / "dovetail", *command.split()],
                                  capture_output=True, text=True, check=False)

        def sync():
            return on_edge(f"edge sync {edge} --timeout 5s").returncode == 0

        def has_a_key():
            sync()
            return "register" in on_edge(f"--edge {edge} export b").stdout

        def waits():
            sync()
            return "edges_waiting" in self.kinds()

        *others, d = nodes = self.start("abcd")
        edge = self.folder / "edge"
        self.cli("cluster autopilot on --dead-after 5s")
        self.cluster.ca("issue", "edge", "till")
        self.cli("grant edge/till read,list b")
        on_edge(f"edge open {edge} --identity "
                f"{self.cluster.authority}/edge-till.pem --node "
                + ",".join(it.address for it in nodes)).check_returncode()
        on_edge(f"edge subscribe {edge} b").check_returncode()
        self.wait(sync, "the first sync")
        for node in others:
            self.cluster.kill(node)
        self.asked = d
        self.each_key("write", "--w 1 --timeout 1s", 10)
        self.wait(has_a_key, "a write that only d has")
        self.cluster.kill(d)
        for node in others:
            self.launch(node)
        self.asked = others[0]
        self.finding("out", "notice", nodes=["d"])
        self.wait(waits, "the finding", 120)
        self.paste(self.finding("edges_waiting", "degraded", nodes=["d"]))
        self.wait_gone("edges_waiting")
        self.wait(sync, "a sync")

    def conditions_work(self):
        lines = [{"batch": [{"type": "counter", "bucket": "b", "key": f"k{i}",
                             "verb": "require-at-least", "amount": 0},
                            {"type": "counter", "bucket": "b", "key": f"k{i}",
                             "verb": "add", "amount": 1}]} for i in range(64)]
        command = self.cluster.exec_at(self.asked, "--timeout", "3s")
        return all(it["ok"] for it in verify.execute(command, lines))

    def test_a_crash_while_another_node_is_down(self):
        _, b, c = self.start()
        self.wait(self.conditions_work, "conditional batches")
        for remedy in (lambda _: self.launch(c), self.paste):
            self.cluster.kill(c)
            self.cluster.kill(b)
            self.launch(b)
            remedy(self.finding("conditions_blocked", "degraded", nodes=["c"]))
            self.wait_gone("conditions_blocked")
            self.wait(self.conditions_work, "conditional batches")

    def test_an_old_copy_of_a_stopped_node_counts_as_crashed(self):
        def copy_files():
            shutil.copytree(b.data, self.folder / "copy")
            shutil.rmtree(b.data)
            shutil.copytree(self.folder / "copy", b.data)

        _, b, c = self.start()
        for restore in (copy_files, Path(b.data, "STOPPED").unlink):
            self.wait(self.conditions_work, "conditional batches")
            self.cluster.kill(c)
            b.process.terminate()
            self.cluster.wait_stopped(b, 60)
            restore()
            self.launch(b)
            self.finding("conditions_blocked", "degraded", nodes=["c"])
            self.launch(c)
            self.wait_gone("conditions_blocked")

    def test_one_crash_during_a_join_blocks_no_conditions(self):
        *_, c = self.start()
        self.fill()
        self.pause()
        self.add("d")
        self.cli("cluster join d")
        self.insist("cluster commit")
        self.finding("transfers", "notice")
        self.cluster.kill(c)
        self.wait(self.conditions_work, "conditional batches")
        self.assertIn("transfers", self.kinds())
        self.assertNotIn("conditions_blocked", self.kinds())


main()
