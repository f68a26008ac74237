"""The packaged alert rules and dashboard queries, on a real Prometheus."""

import json
import re
import subprocess
import tempfile
import time
import unittest
from urllib.parse import urlencode

from console_case import (ROOT, ConsoleCase, console_of, get, harness, logged,
                          main, running)
from cluster import free_port
from web_cluster import open_web_ports

FILES = ROOT / "src/package/monitoring"
VARIABLES = {"$job": "dovetail", "$instance": ".*", "$__rate_interval": "1m"}
HOUR, DAY = 3600, 86400
COPIES = ("replicas_wanted", "complete_replicas_min",
          "partitions_under_replicated")
IDENTITY = ("identity_seconds_left", "identity_lifetime_seconds")
# Metrics, their constant values, and the alerts that then fire.
THRESHOLDS = [
    (COPIES, (3, 3, 0), ""), (COPIES, (1, 1, 0), ""),
    (COPIES, (3, 2, 5), "UnderReplicated"),
    (COPIES, (2, 1, 5), "UnderReplicated"),
    (COPIES, (3, 1, 5), "UnderReplicated MostReplicasMissing"),
    (IDENTITY, (7 * HOUR, DAY), ""), (IDENTITY, (31 * DAY, 365 * DAY), ""),
    (IDENTITY, (5 * HOUR, DAY), "CertificateExpiring"),
    (IDENTITY, (29 * DAY, 365 * DAY), "CertificateExpiring"),
    (["transfers_stalled_seconds"], [29], ""),
    (["transfers_stalled_seconds"], [30], "TransfersStalled"),
    (["token_keys"], [1], ""), (["token_keys"], [0], "NoTokenKeys"),
    (["token_keys_age_seconds"], [600], ""),
    (["token_keys_age_seconds"], [601], "TokenKeysStale"),
    (['token_keys_failing{step="refresh"}'], [1], ""),
    (['token_keys_failing{step="cache"}'], [1], "TokenKeysNotCached"),
    (["buckets_over_quota"], [1], "BucketOverQuota"),
    (['autopilot_waiting{reason="transfers"}'], [1], ""),
    (['autopilot_waiting{reason="stalled"}'], [1], "AutopilotBlocked"),
    (['autopilot_waiting{reason="lost_replicas"}'], [1], "AutopilotBlocked")]
# The backup script exports it, not the nodes.
OFF_SITE = "dovetail_offsite_backup_timestamp_seconds"
CREATED = 'kube_cronjob_created{cronjob="dovetail-backup"}'
SUCCEEDED = CREATED.replace("created", "status_last_successful_time")
# The ages of timestamps, and whether an alert fires.
OFF_SITE_AGES = [
    ({}, False), ({OFF_SITE: HOUR}, False), ({OFF_SITE: 5 * HOUR}, True),
    ({CREATED: HOUR}, False), ({CREATED: 5 * HOUR}, True),
    ({CREATED: 5 * HOUR, SUCCEEDED: HOUR}, False),
    ({CREATED: 5 * HOUR, SUCCEEDED: 5 * HOUR}, True)]


class Thresholds(unittest.TestCase):
    def test_alerts_fire_at_their_thresholds(self):
        tests = [{
            "name": f"{names} = {values}", "interval": "1m",
            "input_series": [{"series": f"dovetail_{name}",
                              "values": f"{value}+0x20"}
                             for name, value in zip(names, values)],
            "promql_expr_test": [{
                "expr": 'sum by (alertname) (ALERTS{alertstate="firing"})',
                "eval_time": "20m",
                "exp_samples": [{"labels": f'{{alertname="Dovetail{it}"}}',
                                 "value": 1} for it in alerts.split()]}],
        } for names, values, alerts in THRESHOLDS]
        self.run_rules(tests)

    def test_off_site_backups_that_have_stopped_are_noticed(self):
        # The clock of promtool starts at 0.
        now = 5 * HOUR
        self.run_rules([{
            "name": str(ages), "interval": "1m",
            "input_series": [{"series": series, "values": f"{now - age}+0x300"}
                             for series, age in ages.items()],
            "promql_expr_test": [{
                "expr": 'count(ALERTS{alertstate="firing"})',
                "eval_time": f"{now}s",
                "exp_samples": [{"labels": "{}", "value": 1}] * fires}],
        } for ages, fires in OFF_SITE_AGES])

    @staticmethod
    def run_rules(tests):
        with tempfile.NamedTemporaryFile("w") as file:
            json.dump({"rule_files": [str(FILES / "alerts.yml")],
                       "tests": tests}, file)
            file.flush()
            subprocess.run(["promtool", "test", "rules", file.name], check=True)


class Monitoring(ConsoleCase):
    settings = (ConsoleCase.settings + 'redis_listen = "127.0.0.1:0"\n'
                'plain = "loopback"')

    @classmethod
    def make_cluster(cls, **given):
        cluster = super().make_cluster(**given)
        open_web_ports(cluster)  # for the metrics of the issuer's keys
        return cluster

    def api(self, name, **parameters):
        answer = get(self.prometheus, f"/api/v1/{name}?{urlencode(parameters)}")
        self.assertEqual(answer.status, 200, answer.text)
        return json.loads(answer.text)["data"]

    def values(self, query):
        for variable, value in VARIABLES.items():
            query = query.replace(variable, value)
        return [float(it["value"][1])
                for it in self.api("query", query=query)["result"]
                if it["value"][1] != "NaN"]

    def alerts(self):
        return {it["labels"]["alertname"].removeprefix("Dovetail")
                for it in self.api("alerts")["alerts"]}

    def redis(self, *command):
        port = logged(self.cluster.nodes[0], r"Redis clients on \S+:(\d+)")
        return self.run_program("redis-cli", "-p", port, *command)

    def setUp(self):
        self.prometheus = f"127.0.0.1:{free_port(set())}"
        (self.folder / "prometheus.yml").write_text(json.dumps({
            "global": {"scrape_interval": "1s", "evaluation_interval": "1s"},
            "rule_files": [str(FILES / "alerts.yml")],
            "scrape_configs": [{"job_name": "dovetail", "static_configs": [
                {"targets": list(map(console_of, self.cluster.nodes))}]}]}))
        self.enterContext(running(
            "prometheus", "--config.file=prometheus.yml", "--log.level=warn",
            "--storage.tsdb.path=tsdb",
            f"--web.listen-address={self.prometheus}", cwd=self.folder))
        harness.wait_until(lambda: harness.works(
            ["promtool", "query", "instant", f"http://{self.prometheus}",
             "up"]), "Prometheus")
        harness.wait_until(lambda: self.values("sum(up)") == [3], "scrapes")

    def check_dashboard(self):
        def has_data(query):
            self.db.bucket("b").counter("k").add()
            self.redis("SET", "k", "v")
            return self.values(query)

        dashboard = json.loads((FILES / "dashboard.json").read_text())
        queries = [target["expr"] for panel in dashboard["panels"]
                   for target in panel["targets"]]
        queries += [re.sub(r"label_values\((.*), \w+\)", r"\1", it["query"])
                    for it in dashboard["templating"]["list"][1:]]
        self.assertGreater(len(queries), 20)
        for query in queries:
            harness.wait_until(lambda: has_data(query), query, 15)

    def check_rules(self):
        """A rule with a misspelled metric or label would never fire."""
        [group] = self.api("rules")["groups"]
        for rule in group["rules"]:
            self.assertEqual(rule["health"], "ok", rule)
            for selector in re.findall(r"dovetail_\w+(?:\{.*?\})?",
                                       rule["query"]):
                self.assertTrue(selector == OFF_SITE or self.values(selector),
                                selector)

    def test_rules_and_dashboard(self):
        harness.wait_until(lambda: "BackupOverdue" in self.alerts(), "an alert")
        self.cli("backup", "create", "first")
        self.check_dashboard()
        self.check_rules()
        # The host's disk is not ours to choose.
        harness.wait_until(lambda: self.alerts() <= {"DiskNearlyFull"}, "calm")
        for when in self.values("dovetail_last_backup_timestamp_seconds"):
            self.assertAlmostEqual(when, time.time(), delta=600)

        def all_are_raised():
            self.cli("counter", "add", "b", "k", 1, check=False)
            self.redis("SET", "k", "v")
            return self.alerts() >= {"NodeDown", "PeerUnreachable",
                                     "RequestsFailing", "RedisRequestsFailing",
                                     "UnderReplicated", "MostReplicasMissing"}

        for node in self.cluster.nodes[1:]:
            self.cluster.kill(node)
        harness.wait_until(all_are_raised, "the alerts of an outage")


main()
