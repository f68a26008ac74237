#!/usr/bin/env python3
"""An operator can find a hot key, and what a slow request has waited for.

  python3 tests/real/traffic_test.py --bin build/dev/bin
"""

import contextlib
import itertools
import re
import signal
import subprocess
import sys
import threading

import bulk
import by_hand
import harness
import secured


@contextlib.contextmanager
def skewed_load(site, flags):
    """Every fifth request is for the key `hot`."""
    def feed():
        with contextlib.suppress(BrokenPipeError):
            for n in itertools.count():
                key = "hot" if n % 5 == 0 else f"k{n % 50_000}"
                operation = (bulk.on(key, "register", "write", value="v")
                             if n % 2 else bulk.on(key, "register", "read"))
                load.stdin.write(bulk.text_of([operation]).encode())

    with subprocess.Popen(
            site.words("a", f"exec --route --in-flight 16 {flags}"), bufsize=0,
            stdin=subprocess.PIPE, stdout=subprocess.DEVNULL) as load:
        feeder = threading.Thread(target=feed)
        feeder.start()
        try:
            yield
        finally:
            load.kill()
            feeder.join()


def hot_key(site):
    secured.found(site, "abc")
    web = secured.client(site, "web", "read,write b")
    monitor = secured.client(site, "monitor", "inspect '*'", "read b k")
    reader = secured.client(site, "reader", "inspect '*'", "read b ho")
    site.run("a", f"top {web}", "inspect", status=1)

    def names_it():
        top, = site.ask("b", "top --limit 2")
        if top["requests_per_second"] < 100:
            return False
        first, second = ({**row, "share": (
            row["reads_per_second"] + row["writes_per_second"])
            / top["requests_per_second"]} for row in top["keys"])
        return (first["key"] == "hot" and 0.15 < first["share"] < 0.25
                and second["share"] < 0.05
                and top["buckets"][0]["bucket"] == "b"
                and top["identities"][0]["identity"] == "client/web")

    with skewed_load(site, web):
        harness.wait_until(names_it, "top to name the key", 10)
        partition = site.ask("a", "explain b hot")[0]["partition"]
        site.soon("a", "top --json",
                  rf'"partitions":\[{{"partition":{partition},')
        site.run("a", f"top {reader}", r"bucket and key\n.*% +b hot\n")
        for flags in ("", "--json"):
            said = site.run("a", f"top {flags} {monitor}", r"\bk\d+")
            harness.require("hot" not in said, said)
        site.kill("c")
        site.run("a", "top", "(?s)lacks the requests to c.*b hot")


def slow_replica(site):
    site.flags = "--slow-request-ms 300"
    site.found(*"abc")

    def logged():
        site.processes["c"].send_signal(signal.SIGSTOP)
        wake = threading.Timer(
            0.8, site.processes["c"].send_signal, [signal.SIGCONT])
        wake.start()
        site.attempt("a", f"register write b secret v {bulk.ALL}")
        wake.join()
        return any(int(waited) > int(took) / 2 for took, waited in re.findall(
            r"slow request: a write in bucket b took (\d+) ms: .* (\d+) ms "
            "waiting for replica c", site.log("a")))

    harness.wait_until(logged, "the line of a slow request")
    harness.require("secret" not in site.log("a"), "the log has a key")


if __name__ == "__main__":
    sys.exit(by_hand.main(__doc__, hot_key, slow_replica))
