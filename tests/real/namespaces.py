"""Networks and mounts that exist only for one test."""

import os
import subprocess
import sys

import harness

INSIDE = "DOVETAIL_IN_NETWORK_NAMESPACE"
FORWARD = "/proc/sys/net/ipv4/ip_forward"
PROBE = f"""\
mount -t tmpfs tmpfs /run && ip netns add probe &&
ip link add to-probe type veth peer name wan netns probe &&
ip netns exec probe ip link set lo up && echo 1 > {FORWARD}"""


def enter_namespace():
    """Runs this program again where networks and mounts are its own, and vanish
    with it."""
    if INSIDE in os.environ:
        return
    if not harness.works(["ip", "-V"]):
        harness.skip("there is no `ip` (package iproute2)")
    unshare = ["unshare", "--net", "--mount", "--propagation", "private"]
    if os.geteuid() != 0:
        unshare.append("--map-root-user")
    if not harness.works([*unshare, "sh", "-c", PROBE]):
        harness.skip("no network namespaces can be made and joined here")
    os.environ[INSIDE] = "1"
    os.execvp("unshare", [*unshare, sys.executable, *sys.argv])


def ip(*words):
    subprocess.run(["ip", *words], check=True, stdin=subprocess.DEVNULL)


def enter_network():
    """Runs this program on a bridge of its own, as 10.78.0.1/16."""
    enter_namespace()
    subprocess.run(["mount", "-t", "tmpfs", "tmpfs", "/run"], check=True)
    ip("link", "set", "lo", "up")
    # Without a MAC address of its own, it takes those of its ports in turn.
    ip("link", "add", "lan", "up", "address", "02:00:00:00:00:01", "type",
       "bridge")
    ip("address", "add", "10.78.0.1/16", "dev", "lan")


def add_host(name, address):
    """A namespace behind the bridge's port to-NAME. Returns the words that run
    a command in it."""
    ip("netns", "add", name)
    ip("link", "add", f"to-{name}", "up", "master", "lan", "type", "veth",
       "peer", "name", "eth0", "netns", name)
    ip("-n", name, "address", "add", f"{address}/16", "dev", "eth0")
    for device in ("lo", "eth0"):
        ip("-n", name, "link", "set", device, "up")
    return ("ip", "netns", "exec", name)
