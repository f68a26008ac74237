#!/usr/bin/env python3
"""Installs the Debian packages of a build, uses them, and removes them again.

  sudo python3 tests/package/package_test.py --build build/dev

Everything happens on a copy of this machine that is gone afterwards: an overlay
over its files, with processes and a loopback network of its own. No systemd
runs there. The test starts the node as the unit says, and listens in its place.
"""

import argparse
import glob
import os
import re
import socket
import subprocess
import sys
import tempfile

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.dirname(os.path.dirname(HERE))
sys.path.insert(0, os.path.join(ROOT, "tests"))
import tour_test  # noqa: E402

SKIPPED = 77
UNIT = "/lib/systemd/system/dovetaild.service"
PYTHON_READ = """import dovetail
print(list(dovetail.connect().bucket("shop").set("cart:1")))"""
NOTIFY = "/run/notify"
DATA = "/var/lib/dovetail"
SETTINGS = "/etc/dovetail/dovetail.toml"
DEFAULTS = "/etc/default/dovetaild"
INSTALLER = "installer"
PACKAGES = ("dovetail", "dovetail-server", "libdovetail1", "libdovetail-dev")
SECONDS_MAX = 60
EXPOSURE_MAX = 20  # tenths, of systemd-analyze security: 0 to 100
OWN_MACHINE = ["unshare", "--mount", "--net", "--pid", "--fork", "--kill-child",
               "--mount-proc"]


class Failed(Exception):
    """What does not hold."""


class NoCopy(Exception):
    """Why there can be no copy of this machine."""


def run(*command: str) -> str:
    done = subprocess.run(command, stdin=subprocess.DEVNULL, text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          check=False, timeout=15 * SECONDS_MAX)
    if done.returncode != 0:
        raise Failed(f"{' '.join(command)}: status {done.returncode}\n"
                     f"{done.stdout}")
    return done.stdout


def require(holds: bool, what: str) -> None:
    if not holds:
        raise Failed(what)


class Machine:
    """The copy. `directory`: where it may be mounted."""

    def __init__(self, directory: str) -> None:
        self.root = os.path.join(directory, "root")
        run("ip", "link", "set", "lo", "up")
        run("mount", "-t", "tmpfs", "tmpfs", directory)
        for name in ("root", "upper", "work"):
            os.mkdir(os.path.join(directory, name))
        try:
            run("mount", "-t", "overlay", "overlay", "-o", f"lowerdir=/,"
                f"upperdir={directory}/upper,workdir={directory}/work",
                self.root)
        except Failed as failure:
            raise NoCopy(failure) from failure
        for name in ("proc", "dev"):
            run("mount", "--rbind", f"/{name}", self.path(f"/{name}"))
        for name in ("run", "tmp"):
            run("mount", "-t", "tmpfs", "tmpfs", self.path(f"/{name}"))

    def path(self, name: str) -> str:
        return self.root + name

    def has(self, name: str) -> bool:
        return os.path.exists(self.path(name))

    def run(self, *command: str) -> str:
        return run("chroot", self.root, *command)

    def setting(self, name: str) -> str:
        """Of the unit."""
        with open(self.path(UNIT), encoding="utf-8") as file:
            found = re.search(rf"^{name}=(.*)$", file.read(), re.M)
        require(found is not None, f"{UNIT} has no {name}")
        return found.group(1) if found else ""


def check_unit(machine: Machine) -> None:
    said = machine.run("systemd-analyze", "verify", "--man=no", UNIT)
    require("dovetaild" not in said, said)
    machine.run("systemd-analyze", "security", "--offline=true", "--no-pager",
                f"--threshold={EXPOSURE_MAX}", UNIT)


def check_accounts(machine: Machine, is_open: bool) -> None:
    for user, may in ((INSTALLER, True), ("nobody", is_open)):
        said = machine.run("setpriv", f"--reuid={user}", "--regid=nogroup",
                           "--clear-groups", "sh", "-c",
                           "dovetail set read shop cart:1 || :")
        require(("milk" if may else "local_group") in said, f"{user}: {said}")


def check_service(machine: Machine, is_open: bool = False) -> None:
    """The node says when it is ready, serves, and ends when told to."""
    file = machine.setting("EnvironmentFile").lstrip("-")
    environment = machine.run("sh", "-c", f"grep -sv '^#' {file} || :").split()
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
        manager.bind(machine.path(NOTIFY))
        os.chmod(machine.path(NOTIFY), 0o777)
        manager.settimeout(SECONDS_MAX)
        user = machine.setting("User")
        node = subprocess.Popen(
            ["chroot", machine.root, "setpriv", f"--reuid={user}",
             f"--regid={user}", "--clear-groups", "--no-new-privs", "env",
             f"NOTIFY_SOCKET={NOTIFY}", *environment,
             *machine.setting("ExecStart").split()],
            stdin=subprocess.DEVNULL)
        try:
            told = manager.recv(4096).decode()
            require(told.startswith("READY=1\nSTATUS=ready: "), told)
            # README.md has the same two commands for three nodes.
            said = machine.run("sh", "-c", "dovetail set add shop cart:1 milk "
                               "bread && dovetail set read shop cart:1")
            require(said == "ok, 1 acknowledgement, on disk\n{bread, milk}\n",
                    said)
            check_accounts(machine, is_open)
            said = machine.run("/usr/bin/python3", "-c", PYTHON_READ)
            require(said == "['bread', 'milk']\n", said)
            machine.run("dovetail-bench", "--records=100", "--operations=100")
            said = machine.run("sh", "-c", "dovetail cluster start-local || :")
            require("7101 is in use by node" in said, said)
            node.terminate()
            told = manager.recv(4096).decode()
            require(told.startswith("STOPPING=1\n"), told)
            require(node.wait(SECONDS_MAX) == 0, "the node did not end well")
        finally:
            node.kill()
            os.remove(machine.path(NOTIFY))


def check_upgrade(machine: Machine) -> None:
    """From a release that admitted every account."""
    os.remove(machine.path(DEFAULTS))
    machine.run("sh", "-c", "dpkg --install /tmp/dovetail-server*.deb")
    check_service(machine, is_open=True)


def check_first_screen(machine: Machine) -> None:
    """Of README.md, as a user without rights."""
    with open(os.path.join(ROOT, "README.md"), encoding="utf-8") as file:
        commands = tour_test.script(file.read(), set())
    machine.run("setpriv", "--reuid=nobody", "--regid=nogroup",
                "--clear-groups", "bash", "-c", f"cd $(mktemp -d)\n{commands}")


def check_completion(machine: Machine) -> None:
    said = machine.run("bash", "-c", """
        . /usr/share/bash-completion/completions/dovetail
        COMP_WORDS=(dovetail cluster start) COMP_CWORD=2
        _dovetail && echo "${COMPREPLY[@]}" """)
    require(said == "start-local\n", f"`cluster start` is completed by {said}")


def check_linked_data(machine: Machine) -> None:
    """The data directory is a link, and has backups and a mounted disk."""
    kept = [f"{DATA}/{name}/BACKUP" for name in ("backups", "tape")]
    machine.run("sh", "-ec", f"""
        mkdir -p /srv/disk/backups /srv/disk/tape
        ln -s /srv/disk {DATA}
        mount -t tmpfs tmpfs {DATA}/tape
        touch {" ".join(kept)}
        dpkg --install /tmp/dovetail-server*.deb""")
    machine.run(*machine.setting("ExecStartPre").lstrip("+").split())
    check_service(machine)
    machine.run("dpkg", "--purge", "dovetail-server")
    left = machine.run("find", f"{DATA}/", "-type", "f").split()
    require(sorted(left) == kept, f"purging left {left}, not {kept}")


def check_notices(machine: Machine) -> None:
    with open(os.path.join(ROOT, "src/package/embedded_libraries.txt"),
              encoding="utf-8") as file:
        libraries = re.findall(r"^[^#\s]+", file.read(), re.M)
    for package in PACKAGES:
        for library in libraries:
            notice = f"/usr/share/doc/{package}/copyright.{library}"
            require(machine.has(notice), f"{notice} is missing")


def check_old_runtime(machine: Machine) -> None:
    """Nothing is unpacked where the programs could not start."""
    runtime = "/etc/ld.so.conf.d/0-old.conf"
    said = machine.run("sh", "-ec", f"""
        mkdir /srv/old
        cc -shared -Wl,-soname,libstdc++.so.6 -xc /dev/null \\
            -o /srv/old/libstdc++.so.6
        echo /srv/old >{runtime}
        ldconfig
        ! dpkg --install /tmp/dovetail_*.deb /tmp/dovetail-server_*.deb \\
            /tmp/libdovetail1_*.deb
        rm {runtime}
        ldconfig""")
    require(said.count("needs the C++ runtime of GCC 16") == 3, said)
    require(not machine.has("/usr/bin/dovetaild"), "the node was installed")


def check(packages: str, directory: str) -> None:
    machine = Machine(directory)
    for package in glob.glob(os.path.join(packages, "*.deb")):
        run("cp", package, machine.path("/tmp"))
    check_old_runtime(machine)
    machine.run("useradd", INSTALLER)
    machine.run("sh", "-c", f"SUDO_USER={INSTALLER} dpkg --install /tmp/*.deb")
    check_unit(machine)
    check_service(machine)
    check_upgrade(machine)
    check_first_screen(machine)
    check_completion(machine)
    for name in ("dovetail", "dovetail-bench"):
        require(machine.has(f"/usr/share/man/man1/{name}.1.gz"),
                f"no manual for {name}")
    for name in ("alerts.yml", "dashboard.json"):
        require(machine.has(f"/usr/share/dovetail/monitoring/{name}"), name)
    machine.run("test", "-x", "/usr/share/dovetail/backup_offsite.sh")
    check_notices(machine)
    version = machine.run("dpkg-query", "-Wf=${Version}", "dovetail")
    require(re.search(r"\+\d{8}\.\d{6}$", version) is not None, version)
    machine.run("dpkg", "--remove", "dovetail-server")
    require(not machine.has("/usr/bin/dovetaild"), "the program is still there")
    require(machine.has(f"{DATA}/NODE"), "removing the package took the data")
    require(machine.has(SETTINGS), "removing the package took the settings")
    machine.run("dpkg", "--purge", "dovetail-server")
    for name in (DATA, SETTINGS):
        require(not machine.has(name), f"purging the package left {name}")
    check_linked_data(machine)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.split("\n", 1)[0])
    parser.add_argument("--build", required=True)
    parser.add_argument("--own-machine", action="store_true",
                        help=argparse.SUPPRESS)
    options = parser.parse_args()
    if not options.own_machine:
        if subprocess.run([*OWN_MACHINE, "true"], check=False,
                          stderr=subprocess.DEVNULL).returncode != 0:
            print("SKIPPED: only root can make a machine of its own")
            return SKIPPED
        return subprocess.run([*OWN_MACHINE, sys.executable, "-B", *sys.argv,
                               "--own-machine"], check=False).returncode
    with tempfile.TemporaryDirectory(prefix="dovetail-package-") as directory:
        packages, mount = (os.path.join(directory, name)
                           for name in ("packages", "machine"))
        os.mkdir(mount)
        try:
            run(os.path.join(ROOT, "src", "package", "build.sh"), options.build,
                packages)
            run("lintian", "--fail-on", "error",
                *glob.glob(os.path.join(packages, "*.deb")))
            check(packages, mount)
        except Failed as failure:
            print(failure)
            return 1
        except NoCopy as reason:
            print(f"SKIPPED: no overlay over this machine's files: {reason}")
            return SKIPPED
        finally:
            subprocess.run(["umount", "--recursive", "--lazy", mount],
                           check=False, stderr=subprocess.DEVNULL)
    print("the packages install, work, keep data when removed, and purge it")
    return 0


if __name__ == "__main__":
    sys.exit(main())
