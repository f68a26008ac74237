#!/usr/bin/env python3
"""The log says who deleted data, and a backup identity can do nothing else.

  python3 tests/real/audit_test.py --bin build/dev/bin
"""

import re
import sys
import unittest.mock
import urllib.request

import bulk
import by_hand
import harness
import secured


def audit_lines(site):
    return re.findall(r"audit: (.*) \(from ", "".join(
        site.log(machine) for machine in site.processes))


def await_line(site, pattern, count=1):
    harness.wait_until(
        lambda: count == sum(bool(re.fullmatch(pattern, line))
                             for line in audit_lines(site)),
        f"{count} audit lines like {pattern}")


def bulk_changes(site):
    secured.found(site, "abc")
    web = secured.client(site, "web", "read,write,delete,list '*'")
    reader = secured.client(site, "reader", "read,list b")
    bulk.execute(site, "a", bulk.writes(bulk.keys(557, "secret"), 10))
    site.run("a", "backup create x --to repo")
    site.run("a", f"bucket clear b --yes {reader}", "may not delete", status=1)
    site.run("a", f"bucket clear b --yes {web}")
    await_line(site, "client/web: clear bucket b: begun")
    await_line(site, "client/web: clear bucket b: finished, 557 objects .*")
    site.run("a", f"backup undelete repo b --prefix secret1 {web}")
    await_line(site, "client/web: undelete a prefix of bucket b: finished, "
               "111 objects .*")
    harness.require(not any("secret" in it or "reader: " in it
                            for it in audit_lines(site)), audit_lines(site))


def without_tls(site):
    site.flags = "--redis-flush true"
    site.with_redis = True
    site.found("a")
    site.run("a", "register write b k v")
    site.run("a", "backup create x --to repo")
    site.run("a", "bucket clear b --yes")
    await_line(site, "a plaintext client: clear bucket b: finished, 1 .*")
    site.run("a", "backup restore repo")
    await_line(site, "a plaintext client: .*(begin|start).* restor.*")
    redis = bulk.redis(site, "a")
    redis.call("set", "k", "v")
    redis.expect(b"+OK", "flushdb")
    await_line(site, '.*: clear bucket "?redis:0"?: finished, 1 .*')
    await_line(site, 'a plaintext client: clear bucket "?redis:0"?: begun')


def quiet_log(site):
    # At this level, the node does not say that it is ready.
    with unittest.mock.patch.object(harness, "wait_until"):
        site.start("a", "--log-level error")
    site.soon("a", "bucket create b --audit writes")
    site.run("a", "register write b k v")
    await_line(site, ".*: register write in bucket b, key k")
    site.run("a", "bucket clear b --yes")
    await_line(site, ".*: clear bucket b: begun")
    harness.require("ready: " not in site.log("a"), "the level has no effect")


def audited_buckets(site):
    http = site.address("a", "http")
    site.flags = f"--http-listen {http}"
    site.with_redis = True
    site.found("a")
    redis = bulk.redis(site, "a")
    site.run("a", "bucket create d --audit everything", status=2)
    site.run("a", "bucket create d --audit deletes", "audit=deletes")
    site.run("a", "bucket create b --audit writes")
    site.run("a", "bucket create redis:0 --audit deletes")
    site.kill("a")
    site.start("a")
    for bucket in "dbx":
        for command in (f"set add {bucket} k 1", f"set remove {bucket} k 1",
                        f"set read {bucket} k", f"delete {bucket} k set"):
            site.soon("a", command)
    await_line(site, ".*: set delete in bucket d, key k")
    await_line(site, ".* in bucket d, .*", 1)
    await_line(site, ".*: set (add|remove|delete) in bucket b, key k", 3)

    # Far more than the rate to which other audit lines are held.
    bulk.execute(site, "a", bulk.writes(bulk.keys(500, "many"), 1), "")
    await_line(site, r".*: register write in bucket b, key many\d+", 500)
    bulk.execute(site, "a", bulk.writes(["x\naudit: forged"], 1), "")
    await_line(site, r'.*, key "x\\naudit: forged"')
    site.run("a", "edge open till --cluster prod --name till")
    site.run("", "--edge till counter add b sold 7")
    site.run("", "edge sync till")
    await_line(site, ".*: counter add in bucket b, key sold")
    await_line(site, ".*key sold", 1)
    urllib.request.build_opener(urllib.request.ProxyHandler({})).open(
        urllib.request.Request(f"http://{http}/v1/buckets/d/json/h",
                               method="DELETE")).close()
    await_line(site, ".*: json delete in bucket d, key h")
    redis = bulk.redis(site, "a")
    redis.call("set", "r1", "v")
    redis.call("del", "r1", "r2")
    await_line(site, ".*: Redis del in bucket .*, key r[12]", 2)
    await_line(site, ".*(bucket x|Redis set).*", 0)

    site.run("a", "bucket update b --audit default")
    await_line(site, ".* of bucket b, and stop auditing it")
    site.run("a", "set add b quiet 1")
    site.run("a", "delete d last set")
    await_line(site, ".*key last")
    await_line(site, ".*key quiet", 0)


def backup_permission(site):
    secured.found(site, "abc")
    site.run("a", f"register write b k v {bulk.ALL}")
    for rule in ("client/x backup b", "client/x backup '*' p",
                 "user/ann backup '*'"):
        site.run("a", f"grant {rule}", "only on", status=1)
    everything = secured.client(site, "all", "all '*'")
    backup = secured.client(site, "backup", "backup '*'")
    for flags in ("", "--to repo"):
        site.run("a", f"backup create no {flags} {everything}",
                 "grant client/all backup", status=1)
        site.run("a", f"backup create yes {flags} {backup}")
    site.run("", "backup export repo b", '"v"')
    await_line(site, "client/backup: create backup yes", 3)
    for command in ("register read b k", "register write b k w", "keys b",
                    "delete b k register", "bucket clear b --yes", "status",
                    "digest", "top", "explain b k", "bucket list", "rights",
                    "bucket create b --strict", "index create b /n",
                    "grant client/backup read b", "cluster pause",
                    "cluster compact a", "cluster plan", "watch b",
                    "backup undelete repo b", "backup rollback repo b --yes"):
        site.run("a", f"{command} {backup}", "may not", status=1)
    site.run("a", "revoke client/backup all '*'")
    harness.wait_until(lambda: "may not" in site.attempt(
        "a", f"backup create late --to repo {backup}").stdout, "a refusal")


if __name__ == "__main__":
    sys.exit(by_hand.main(__doc__, bulk_changes, without_tls, quiet_log,
                          audited_buckets, backup_permission))
