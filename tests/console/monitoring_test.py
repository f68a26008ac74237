"""The packaged alert rules and dashboard queries, on a real Prometheus."""

import json
import re
import time
from urllib.parse import urlencode

from console_case import (ROOT, ConsoleCase, console_of, get, harness, logged,
                          main, running)
from cluster import free_port

FILES = ROOT / "src/package/monitoring"
VARIABLES = {"$job": "dovetail", "$instance": ".*", "$__rate_interval": "1m"}


class Monitoring(ConsoleCase):
    settings = (ConsoleCase.settings + 'redis_listen = "127.0.0.1:0"\n'
                'plain = "loopback"')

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
        self.cli("cluster", "enable-redis")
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
                self.assertTrue(self.values(selector), selector)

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
                                     "RequestsFailing", "RedisRequestsFailing"}

        for node in self.cluster.nodes[1:]:
            self.cluster.kill(node)
        harness.wait_until(all_are_raised, "the alerts of an outage")


main()
