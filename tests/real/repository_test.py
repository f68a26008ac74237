#!/usr/bin/env python3
"""Backup repositories are incremental, resumable and safe to interrupt.

  python3 tests/real/repository_test.py --bin build/dev/bin
  python3 tests/real/repository_test.py --bin build/release/bin incremental \\
      --mb 1000
"""

import collections
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import time

import bulk
import by_hand
import harness
import tracing

CHANGES = "open.*O_(CREAT|TRUNC)|mkdir|p?write|ftruncate|rename|(un)?link|rmdir"


def listed(site):
    return [line["backup"] for line in site.ask("", "backup list repo")]


def take(site, *names):
    """Changes the data before each backup. Returns the contents of each."""
    wanted = {}
    for name in names:
        bulk.execute(site, "a", bulk.writes(bulk.keys(40) + [name], 5000))
        wanted[name] = bulk.contents(site, "a")
        site.run("a", f"backup create {name} --to repo")
    return wanted


def require_valid(site, wanted):
    site.run("", "backup verify repo")
    for name in listed(site):
        bulk.require_same(
            bulk.contents(site, "", f"backup export repo b --name {name}"),
            wanted[name], name)


def shared_directory(site):
    os.mkdir("shared")
    os.mkdir("backups")
    for machine in "abcd":
        os.symlink("../shared", f"backups/{machine}")
    site.found(*"abcd")
    site.write_keys("a", "v")
    site.run("a", "backup create x")
    site.run("a", "backup create x", "already", 1)
    site.run("", "backup verify shared/x", "(?s)(: good.*){4}")
    bulk.require_same(bulk.restored(site, "shared/x"),
                      bulk.contents(site, "a"), "the backup")


def directory_of_backups(site):
    site.found(*"ab")
    site.write_keys("a", "v")
    site.run("a", "backup create x")
    site.run("", "backup verify backups", "(?s)(: good.*){2}")
    harness.require("File Deletions" not in site.log("a"), site.log("a"))


def commands(site):
    site.found(*"abcd")
    wanted = take(site, "wed", "thu", "fri")
    harness.wait_until(
        lambda: not any(bulk.files_in(f"{one}/snapshots.tmp")
                        for one in "abcd"),
        "the checkpoints to be released")
    for command, says, status in (
            ("create fri --to repo", "already", 1),
            ("create ../x --to repo", "valid", 1),
            ("create x --to a", "repository", 1),
            ("list a", "repository", 1),
            ("prune a --keep 1", "repository", 1),
            ("prune repo --name sun", "sun", 1),
            ("verify repo --name sun", "sun", 1),
            ("restore repo --name sun", "sun", 1),
            ("prune repo", "", 0)):
        site.run("a", f"backup {command}", says, status)
    site.kill(*"abcd")
    harness.require(listed(site) == list(wanted), listed(site))
    for name, flags in (("fri", ""), ("wed", "--name wed")):
        bulk.require_same(bulk.restored(site, f"repo {flags}"), wanted[name],
                          name)
    for flags, left in (("--name thu", ["wed", "fri"]), ("--keep 1", ["fri"])):
        before = bulk.bytes_in("repo/files")
        freed = site.ask("", f"backup prune repo {flags}")[0]["freed_bytes"]
        harness.require(listed(site) == left
                        and 0 < freed == before - bulk.bytes_in("repo/files"),
                        f"prune {flags}: {listed(site)}, freed {freed}")
        require_valid(site, wanted)

    site.found("x")
    # The values in older files are overwritten, so nothing reads them.
    file = pathlib.Path(max(
        bulk.files_in("repo/files"),
        key=lambda it: (os.path.getsize(it) > 100_000, os.path.getmtime(it))))
    flipped = bytearray(file.read_bytes())
    flipped[len(flipped) // 2] ^= 1
    for damage in (lambda: file.write_bytes(flipped), file.unlink):
        damage()
        site.run("", "backup verify repo", status=1)
        site.run("x", "backup restore repo", status=1)
        site.run("x", "keys b", "^$")


def admin_only(site):
    site.run("", "ca init prod a --dir ca")
    site.run("", "ca issue client web --dir ca")
    site.start("a", "--identity ca/a.pem")
    admin, web = "--identity ca/admin.pem", "--identity ca/client-web.pem"
    site.soon("a", f"{admin} grant client/web read,list,write,delete b")
    site.soon("a", f"{web} set add b k x")
    for command in ("backup create x --to repo", "cluster compact"):
        site.run("a", f"{web} {command}", "PERMISSION_DENIED|admin", 1)
    harness.require(not bulk.files_in("repo/files")
                    and not bulk.files_in("a/snapshots.tmp"), "it copied files")
    site.run("a", f"{admin} backup create x --to repo")
    site.run("", "backup export repo b", '"x"')


def resumed(site):
    site.found("a")
    for part in "pqr":  # each local backup flushes a file
        bulk.execute(site, "a", bulk.writes(bulk.keys(20, part), 100_000))
        bulk.await_empty_logs(site, "a")
        site.run("a", f"backup create {part}")
    create = "backup create x --to repo --mb-per-second 1"

    def half_done():
        return bulk.bytes_in("repo/files") > 3 * bulk.MB and all(
            site.run("a", f"backup {other}", "in use|lock|another", 1)
            for other in ("prune repo", "create y --to repo"))

    site.interrupt("a", create, half_done)
    harness.require(not listed(site), "an unfinished backup is listed")
    began = time.monotonic()
    made, = site.ask("a", create)
    seconds = time.monotonic() - began
    harness.require(made["copied_bytes"] < made["bytes"] - bulk.MB, made)
    harness.require(made["copied_bytes"] < (seconds + 1) * 2**20,
                    f"not throttled: {made} in {seconds} s")
    require_valid(site, {"x": bulk.contents(site, "a")})
    site.kill("a")
    site.start("a")
    harness.require(not bulk.files_in("a/snapshots.tmp"), "checkpoint is left")


def incremental(site):
    site.found(*"abc")
    names = bulk.keys(site.options.mb * 100)
    bulk.execute(site, "a", bulk.writes(names, 10_000))
    bulk.await_empty_logs(site, "abc")
    site.run("a", "cluster compact")  # so that none is due between the backups
    first, = site.ask("a", "backup create first --to repo --mb-per-second 0")
    before = bulk.bytes_in("repo")
    bulk.execute(site, "a", bulk.writes(names[::100], 10_000))
    second, = site.ask("b", "backup create second --to repo")
    copied = max(second["copied_bytes"], bulk.bytes_in("repo") - before)
    share = copied / min(first["bytes"], site.options.mb * bulk.MB)
    print(f"{site.options.mb} MB: the first backup copied "
          f"{first['copied_bytes'] / bulk.MB:.1f} MB; after 1% changed, the "
          f"second copied {copied / bulk.MB:.1f} MB ({share:.1%})")
    harness.require(share < 0.1, "the second backup copied too much")
    site.run("", "backup prune repo --keep 1")
    site.run("", "backup verify repo")
    bulk.require_same(
        bulk.contents(site, "", "backup export repo b --prefix k10"),
        bulk.contents(site, "a", "export b --prefix k10"), "the second backup")


def traced(site, command, *expressions):
    """Runs the command on a new copy of the original repository."""
    shutil.rmtree("repo")
    shutil.copytree("original", "repo")
    done = subprocess.run(
        ["strace", "-f", "-y", "-s", "0", "-o", "strace.log", *expressions,
         *site.words("a", command)],
        capture_output=True, text=True, check=False, timeout=120)
    harness.require(done.returncode in (0, -signal.SIGKILL),
                    f"{command}, {expressions}: {done.stderr[-300:]}")
    return done.returncode


def kills(site, command, kills_max=None):
    """Kills the command before each system call that changes the repository,
    in turn, and yields after each kill."""
    shutil.rmtree("original", ignore_errors=True)
    shutil.copytree("repo", "original")
    traced(site, command, "--trace=%file,%desc")
    counts, points = collections.Counter(), []
    for line in pathlib.Path("strace.log").read_text().splitlines():
        found = re.match(r'\d+ +((\w+)\(.*?["/](repo\b[^">]*).*)', line)
        if found:
            text, call, path = found.groups()
            counts[call, path] += 1
            if re.match(CHANGES, text):
                points.append((call, path, counts[call, path]))
    count, points = 0, points[:kills_max]
    for call, path, nth in points:
        # A run may differ from the first, and end without making that call.
        if traced(site, command, "-P", path, "-P", os.path.abspath(path),
                  f"--trace={call}", f"--inject={call}:signal=KILL:when={nth}"):
            count += 1
            yield
    print(f"{command}: killed at {count} of {len(points)} calls", flush=True)
    harness.require(2 * count > len(points), "too few kills")


def killed(site):
    tracing.probe()
    site.found("a")
    os.mkdir("repo")
    wanted = {}
    # Only its first calls differ when `create` also makes the repository.
    for name, kills_max in (("first", 6), ("second", None)):
        bulk.execute(site, "a", bulk.writes(bulk.keys(40), 5000))
        bulk.await_empty_logs(site, "a")
        wanted[name] = bulk.contents(site, "a")
        create = f"backup create {name} --to repo"
        for _ in kills(site, create, kills_max):
            if name == "second":
                site.run("", "backup verify repo")
            if not os.path.exists(f"repo/backups/{name}"):
                site.run("a", create)
            harness.require(listed(site) == list(wanted), listed(site))
            require_valid(site, wanted)
    site.run("a", "cluster compact")
    wanted.update(take(site, "third"))
    prune, sizes = "backup prune repo --keep 1", set()
    for _ in kills(site, prune):
        require_valid(site, wanted)
        site.run("", prune)
        harness.require(listed(site) == ["third"], listed(site))
        sizes.add(bulk.bytes_in("repo"))
    harness.require(len(sizes) == 1, f"prune leaves garbage: {sizes}")
    bulk.require_same(bulk.restored(site, "repo"), wanted["third"], "third")


if __name__ == "__main__":
    sys.exit(by_hand.main(__doc__, shared_directory, directory_of_backups,
                          commands, admin_only, resumed, incremental, killed,
                          mb=30))
