#!/usr/bin/env python3
"""Increments that removed nodes acknowledged count when those nodes return.

  python3 tests/real/former_member_test.py --bin build/dev/bin

To imitate a network partition, the two sides are suspended in turn.
"""

import signal
import sys
import time

import bulk
import by_hand
import harness

# Long enough for an actor retirement round to drop the reset entries.
RETIREMENT_SECONDS = 30


def counters(verb, **rest):
    return [bulk.on(key, "counter", verb, **rest) for key in bulk.keys(20)]


def send(site, machines, number):
    for machine in machines:
        site.processes[machine].send_signal(number)


def remove_and_return(site, kept, removed, commit_flags, write_flags):
    bulk.execute(site, removed[0], counters("add", amount=5))
    bulk.await_empty_logs(site, kept + removed)
    send(site, removed, signal.SIGSTOP)
    for machine in kept:
        bulk.await_unreachable(site, machine, removed)
    for machine in removed:
        site.run("a", f"cluster remove {machine}")
    site.soon("a", f"cluster commit {commit_flags}")
    site.settle("a")
    bulk.execute(site, "a", counters("reset"))
    time.sleep(RETIREMENT_SECONDS)

    send(site, kept, signal.SIGSTOP)
    send(site, removed, signal.SIGCONT)
    site.soon(removed[0], f"set add b linked x {write_flags} --timeout 2s")
    bulk.execute(site, removed[0], counters("add", amount=2), write_flags)
    send(site, kept, signal.SIGCONT)
    site.soon("a", "set read b linked", "x")
    reads = bulk.text_of(counters("read"))
    harness.wait_until(
        lambda: [2] * 20 == [line.get("value") for line in by_hand.json_lines(
            site.attempt("a", "exec", reads).stdout)],
        "every counter to read 2", 30)


def node(site):
    site.found(*"abc")
    remove_and_return(site, "ab", "c", "", "--w 1")


def region(site):
    members = " ".join(f"{site.members(machine)},region=r{i // 3}"
                       for i, machine in enumerate("abcdef"))
    for machine in "abcdef":
        site.start(machine, members)
    site.await_founding(*"abcdef")
    remove_and_return(site, "abc", "def", "--without-vote",
                      "--w local_quorum --quorums strict --durability fsync")


if __name__ == "__main__":
    sys.exit(by_hand.main(__doc__, node, region))
