"""Runs the programs of a build as a container engine would run the image.

A container is process 1 of its own namespaces, without capabilities. Its root
is read-only and holds this machine's /usr, the programs and its volumes. A
shared /etc/hosts replaces DNS. In a user namespace, which has only one user,
users and owners are not applied.
"""

import dataclasses
import itertools
import json
import os
import shlex
import signal
import subprocess
from pathlib import Path

import harness
import namespaces

SHIPPED = Path(harness.HERE).parents[1] / "src/package/container"
UNSHARE = ("unshare", "--mount", "--uts", "--pid", "--kill-child")
HAS_USERS = Path("/proc/self/uid_map").read_text().split()[2] != "1"
ROOT = "/run/container"
PREPARE_ROOT = f"""\
mount -t tmpfs -o mode=755 tmpfs {ROOT}
cd {ROOT}
mkdir dev proc usr
cp -P /bin /lib* .
mount --rbind /dev dev
mount --rbind -o ro /usr usr
mount -t proc proc proc"""
HOST_NUMBERS = itertools.count(1)


def enter():
    """Runs this program again on a network of its own, or skips it."""
    namespaces.enter_network()
    os.umask(0o022)
    os.mkdir(ROOT)
    if not harness.works([*UNSHARE, "--mount-proc", "true"]):
        harness.skip("no PID namespaces can be created here")


def user_of(text):
    return tuple(map(int, text.split(":")))


def directory(path, owner, mode):
    """Creates it unless it exists."""
    path = Path(path).absolute()
    if not path.exists():
        path.mkdir()
        if HAS_USERS:
            os.chown(path, *owner)
        path.chmod(mode)
    return path


class Image:
    """The settings of the Containerfile's last stage."""

    def __init__(self):
        text = (SHIPPED / "Containerfile").read_text().replace("\\\n", " ")
        stage = text.rpartition("\nFROM ")[2].splitlines()
        values = dict(line.split(" ", 1) for line in stage if " " in line)
        self.environment = dict(it.split("=", 1)
                                for it in shlex.split(values["ENV"]))
        self.entrypoint = json.loads(values["ENTRYPOINT"])
        self.user = user_of(values["USER"])
        self.volume = values["WORKDIR"]


@dataclasses.dataclass
class Mount:
    source: Path
    target: str
    read_only: bool


@dataclasses.dataclass
class Container:
    host: str  # the containers of a host share a network namespace
    hostname: str
    command: list
    environment: dict
    mounts: list
    user: tuple

    def source_of(self, path):
        mount, = (it for it in self.mounts
                  if Path(path).is_relative_to(it.target))
        return mount.source / Path(path).relative_to(mount.target)


class Engine:
    """Adds each container to `processes`, which the caller must kill."""

    def __init__(self, binaries, processes):
        self.image = Image()
        self.processes = processes
        self.addresses, self.names, self.networks, self.started = {}, {}, {}, {}
        self.etc = directory("etc", (0, 0), 0o755)
        (self.etc / "nsswitch.conf").write_text("hosts: files\n")
        (self.etc / "host.conf").write_text("multi on\n")
        self.mounts = [Mount(self.etc, "/etc", True),
                       Mount(Path(binaries), "/programs", True)]

    def add_host(self, host, names):
        """The host gets an address that was never used before."""
        number = next(HOST_NUMBERS)
        self.addresses[host] = f"10.78.1.{number}"
        self.networks[host] = namespaces.add_host(f"h{number}",
                                                  self.addresses[host])
        self.names[host], self.started[host] = names, []
        self.publish_names()

    def remove_host(self, host):
        """Requires each container to stop cleanly on SIGTERM."""
        for name in reversed(self.started.pop(host)):
            pid = self.processes[name].pid
            child = Path(f"/proc/{pid}/task/{pid}/children").read_text()
            os.kill(int(child), signal.SIGTERM)
            status = self.processes[name].wait(harness.limit(30))
            harness.require(status == 0, f"{name} stopped with status {status}")
            del self.processes[name]
        subprocess.run([*self.networks.pop(host), "ip", "link", "delete",
                        "eth0"], check=True)
        del self.addresses[host], self.names[host]
        self.publish_names()

    def publish_names(self):
        (self.etc / "hosts.new").write_text("".join(
            f"{self.addresses[host]} {name}\n"
            for host, names in self.names.items() for name in names))
        os.replace(self.etc / "hosts.new", self.etc / "hosts")

    def words(self, container, command):
        """Runs `command` with the container's network, mounts and user."""
        steps = [["hostname", container.hostname]]
        steps += [["mount", "--mkdir", "--bind", "-r" if it.read_only else "-w",
                   str(it.source), ROOT + it.target]
                  for it in self.mounts + container.mounts]
        steps.append(["mount", "-o", "remount,bind,ro", ROOT])
        user = "--reuid={} --regid={} --clear-groups".format(*container.user)
        environment = self.image.environment | container.environment
        steps.append([
            "exec", "unshare", "--root", ROOT, "/usr/bin/env", "-i",
            "PATH=/programs:/usr/bin",
            *(f"{name}={value}" for name, value in environment.items()),
            "setpriv", *(user.split() if HAS_USERS else ()), "--no-new-privs",
            "--bounding-set=-all", "--pdeathsig=keep", *command])
        return [*self.networks[container.host], *UNSHARE, "sh", "-ec",
                "\n".join([PREPARE_ROOT, *map(shlex.join, steps)])]

    def start(self, name, container):
        with open(f"{name}.log", "ab") as log:
            self.processes[name] = subprocess.Popen(
                self.words(container, container.command),
                stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        self.started[container.host].append(name)

    def succeeds(self, container, command):
        with open(f"{container.host}.exec.log", "ab") as log:
            return subprocess.run(
                self.words(container, command), stdin=subprocess.DEVNULL,
                stdout=log, stderr=log, timeout=60, check=False).returncode == 0

    def require_running(self):
        for name, process in self.processes.items():
            if process.poll() is not None:
                log = Path(f"{name}.log").read_text()
                raise harness.Wrong(f"{name} exited: {log[-300:]}")
