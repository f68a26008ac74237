#!/usr/bin/env python3
"""The CronJob's backups in S3 are encrypted, and enough after a total loss.
An interrupted run does not stop later ones.

  python3 tests/real/offsite_test.py --bin build/dev/bin

It runs the shipped script with the CronJob's settings, against an S3 server on
loopback, which `npm ci` in tests/js installs.
"""

import os
import pathlib
import shutil
import signal
import socket
import subprocess
import sys
import time

import bulk
import by_hand
import harness
import secured

# For python3-yaml, if this interpreter is not Debian's.
sys.path.append("/usr/lib/python3/dist-packages")
import yaml  # noqa: E402

ROOT = pathlib.Path(__file__).resolve().parents[2]
MARK = "a value that must not be readable in the bucket"


def start_s3(site):
    """Returns what the Secret dovetail-restic would hold."""
    port = site.ports["s3", "client"]
    subprocess.run(
        ["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-keyout",
         "s3.key", "-out", "s3.crt", "-subj", "/CN=s3", "-addext",
         "subjectAltName=IP:127.0.0.1"], check=True, capture_output=True)
    site.processes["s3"] = subprocess.Popen(
        ["node", "--openssl-legacy-provider",
         ROOT / "tests/js/node_modules/s3rver/bin/s3rver.js", "--silent",
         "--directory", "s3", "--address", "127.0.0.1", "--port", str(port),
         "--key", "s3.key", "--cert", "s3.crt", "--no-vhost-buckets",
         "--configure-bucket", "backups"], stdout=subprocess.DEVNULL)

    def listens():
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", port)) == 0

    harness.wait_until(listens, "the S3 server")
    return {"RESTIC_REPOSITORY": f"s3:https://127.0.0.1:{port}/backups",
            "RESTIC_PASSWORD": "correct horse", "AWS_ACCESS_KEY_ID": "S3RVER",
            "AWS_SECRET_ACCESS_KEY": "S3RVER",
            "SSL_CERT_FILE": os.path.abspath("s3.crt")}


class Job:
    """The CronJob's container, with its mounts below the directory `pod`."""

    def __init__(self, site, secret):
        _, job = yaml.safe_load_all(
            (ROOT / "src/package/container/backup-cronjob.yaml").read_text())
        pod = job["spec"]["jobTemplate"]["spec"]["template"]["spec"]
        container, = pod["containers"]
        for mount in container["volumeMounts"]:
            os.makedirs(self.mounted(mount["mountPath"]), exist_ok=True)
        script, directory = container["command"]
        self.command = [ROOT / "src/package" / os.path.basename(script),
                        self.mounted(directory)]
        self.environment = {
            **{it["name"]: self.mounted(it["value"])
               for it in container["env"]}, **secret,
            "DOVETAIL_NODES": site.address("a"), "TMPDIR": self.mounted("/tmp"),
            "PATH": f"{site.binaries}:{os.environ['PATH']}"}

    @staticmethod
    def mounted(path):
        return os.path.abspath(f"pod{path}")

    def run(self, *command, succeeds=True):
        done = subprocess.run(command or self.command, env=self.environment,
                              capture_output=True, text=True, check=False)
        harness.require((done.returncode == 0) == succeeds,
                        f"{command}: {done.stdout}{done.stderr}")


def total_loss(site):
    secured.found(site, "abc")
    secured.client(site, "backup", "backup '*'")
    secret = start_s3(site)
    job = Job(site, secret)
    shutil.copy("prod-ca/client-backup.pem", job.mounted("/identity"))
    job.run(succeeds=False)  # it does not create a repository by itself
    job.run("restic", "init")
    bulk.execute(site, "a", bulk.writes(bulk.keys(300), 10_000))
    job.run()
    bulk.execute(site, "a", bulk.every_type())
    bulk.execute(site, "a", bulk.deletes(bulk.keys(100)))
    site.run("a", f"register write b mark '{MARK}' {bulk.ALL}")
    job.run()
    wanted = bulk.contents(site, "a")

    site.kill(*"abc")
    secured.forget_identity()
    for lost in (*"abc", "prod-ca", "pod"):
        shutil.rmtree(lost)
    for path in bulk.files_in("s3"):
        stored = pathlib.Path(path).read_bytes()
        harness.require(
            MARK.encode() not in stored and b"dovetail" not in stored,
            f"{path} is not encrypted")
    job = Job(site, secret)
    job.run("restic", "restore", "latest", "--target", "recovered")
    bulk.require_same(bulk.restored(site, "recovered"), wanted, "restored")


def local_job(site):
    """With a restic repository in the directory `restic`."""
    site.found("a")
    pathlib.Path("password").write_text("secret")
    job = Job(site, {"RESTIC_REPOSITORY": "restic",
                     "RESTIC_PASSWORD_FILE": "password"})
    del job.environment["DOVETAIL_IDENTITY"]
    job.run("restic", "init")
    return job


def relative_paths(site):
    job = local_job(site)
    job.run()
    job.run("restic", "restore", "latest", "--target", "recovered")
    site.run("", "backup verify recovered", ": good")


def pause_with_lock(site, job, *arguments):
    """Returns a stopped restic that holds its lock."""
    process = site.processes["restic"] = subprocess.Popen(
        ["restic", "--quiet", *arguments], env=job.environment,
        stdin=subprocess.PIPE, stdout=subprocess.DEVNULL)
    # It holds a lock for at least 200 ms. A temporary file has a longer name.
    harness.wait_until(
        lambda: any(len(it) == 64 for it in os.listdir("restic/locks")),
        "restic to take its lock")
    process.send_signal(signal.SIGSTOP)
    return process


def interrupted(site):
    job = local_job(site)
    for arguments in (["prune"], ["backup", "--stdin"]):
        killed = pause_with_lock(site, job, *arguments)
        killed.kill()
        killed.wait()
        job.run()

    # For 30 minutes, the lock of an evicted pod looks like this one.
    holder = pause_with_lock(site, job, "prune")
    run = site.processes["job"] = subprocess.Popen(
        job.command, env=job.environment, stdout=subprocess.DEVNULL,
        stderr=subprocess.PIPE, text=True)
    harness.require(any("waiting for the lock" in line for line in run.stderr),
                    "the script did not wait for the lock")
    holder.kill()
    holder.wait()
    _, errors = run.communicate()
    harness.require(run.returncode == 0, errors)


def metrics(site):
    job = local_job(site)
    job.environment["METRICS_FILE"] = "offsite.prom"
    began = int(time.time())
    job.run()
    written = pathlib.Path("offsite.prom").read_text()
    name, seconds = written.split()
    rules = (ROOT / "src/package/monitoring/alerts.yml").read_text()
    harness.require(name in rules and began <= int(seconds) <= time.time(),
                    written)
    # The upload fails after the cluster has counted the backup as made.
    failing = pathlib.Path("failing/restic").absolute()
    failing.parent.mkdir()
    failing.write_text('#!/bin/sh\n[ "$1" != backup ]\n')
    failing.chmod(0o755)
    job.environment["PATH"] = f"{failing.parent}:{job.environment['PATH']}"
    job.run(succeeds=False)
    harness.require(pathlib.Path("offsite.prom").read_text() == written,
                    "a failed run counts as a success")


if __name__ == "__main__":
    sys.exit(by_hand.main(__doc__, total_loss, relative_paths, interrupted,
                          metrics))
