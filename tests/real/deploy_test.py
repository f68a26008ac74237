#!/usr/bin/env python3
"""The shipped Compose file and StatefulSet create, grow and heal a cluster.

  python3 tests/real/deploy_test.py --bin build/dev/bin

No container engine runs. This script reads the commands, environment, users,
mounts and probes from src/package/container, and runs them in namespaces.
"""

import os
import re
import shlex
import shutil
import socket
import ssl
import sys
from pathlib import Path

import by_hand
import containers
import harness
from containers import SHIPPED, Container, Mount
from probes import http_status

# For python3-yaml, if this interpreter is not Debian's.
sys.path.append("/usr/lib/python3/dist-packages")
import yaml  # noqa: E402


class Deployment(by_hand.Site):
    """Commands run in a node's container, as with `kubectl exec`."""

    def __init__(self, site):
        super().__init__(site.binaries)
        self.engine = containers.Engine(site.binaries, site.processes)
        self.nodes = {}  # the container of each running node

    def words(self, machine, command):
        if machine is None:
            return super().words(None, command)
        return self.engine.words(
            self.nodes[machine],
            ["dovetail", "--timeout", "30s", *shlex.split(command)])

    def wait_until(self, condition, what):
        def holds():
            self.engine.require_running()
            return condition()

        harness.wait_until(holds, what, 120)

    def wait_ready(self):
        for name in self.nodes:
            self.wait_until(lambda: self.ready(name), f"{name} to be ready")

    def stop(self, *names):
        for name in names:
            self.engine.remove_host(name)
            del self.nodes[name]

    def status(self, name):
        return self.ask(name, "cluster status")[0]

    def members(self, name):
        return {it["name"] for it in self.status(name)["members"]
                if it["member"] and it["reachable"]}


class Compose(Deployment):
    def __init__(self, site):
        super().__init__(site)
        self.file = yaml.safe_load((SHIPPED / "compose.yaml").read_text())
        self.services = self.file["services"]
        nodes = [name for name, service in self.services.items()
                 if "entrypoint" not in service]
        self.later = [it for it in nodes if "profiles" in self.services[it]]
        self.initial = [it for it in nodes if it not in self.later]

    def mount(self, text):
        volume, target, *options = text.split(":")
        harness.require(volume in self.file["volumes"], f"no volume {volume}")
        # A new volume takes its owner from the image.
        owner = (self.engine.image.user if target == self.engine.image.volume
                 else (0, 0))
        return Mount(containers.directory(volume, owner, 0o755), target,
                     "ro" in options)

    def container(self, name):
        service, image = self.services[name], self.engine.image
        command = service.get("entrypoint", image.entrypoint)
        harness.require("$" not in " ".join(command).replace("$$", ""),
                        f"Compose would interpolate the command of {name}")
        return Container(
            host=name, hostname=service.get("hostname", "0123456789ab"),
            command=[word.replace("$$", "$") for word in command],
            environment=service.get("environment", {}),
            mounts=[self.mount(it) for it in service["volumes"]] + [
                Mount(containers.directory(f"tmpfs-{name}", (0, 0), 0o1777),
                      target, False) for target in service["tmpfs"]],
            user=(containers.user_of(service["user"]) if "user" in service
                  else image.user))

    def run_job(self, name):
        self.engine.add_host(name, [])
        job = self.container(name)
        harness.require(self.engine.succeeds(job, job.command),
                        f"the service {name} failed")
        self.engine.remove_host(name)

    def up(self, *names):
        for job in {job for name in names
                    for job in self.services[name]["depends_on"]}:
            self.run_job(job)
        for name in names:
            self.engine.add_host(name, [name])
            self.nodes[name] = self.container(name)
            self.engine.start(name, self.nodes[name])

    def ready(self, name):
        form, *command = self.services[name]["healthcheck"]["test"]
        harness.require(form == "CMD", f"unsupported health check: {form}")
        return self.engine.succeeds(self.nodes[name], command)

    def renew(self):
        self.run_job("ca")


class Kubernetes(Deployment):
    NAMESPACE = "shop"
    SECRET = "dovetail-nodes"
    ZONE = "metadata.labels['topology.kubernetes.io/zone']"

    def __init__(self, site):
        super().__init__(site)
        self.objects = list(yaml.safe_load_all(
            (SHIPPED / "statefulset.yaml").read_text()))
        (name, self.spec), = self.specs("StatefulSet").items()
        self.pod = self.spec["template"]["spec"]
        self.main, = self.pod["containers"]
        self.security = self.pod["securityContext"]
        # Enough pods are added to create a second cluster.
        count = self.spec["replicas"]
        self.zones = {f"{name}-{i}": f"zone-{i % 3}" for i in range(2 * count)}
        self.initial = list(self.zones)[:count]
        self.later = list(self.zones)[count:]
        self.run(None, "ca init dovetail")

    def specs(self, kind):
        return {it["metadata"]["name"]: it["spec"] for it in self.objects
                if it["kind"] == kind}

    def port(self, name):
        return {it["name"]: it["containerPort"]
                for it in self.main["ports"]}[name]

    def update_secret(self):
        """As the kubelet does, this exposes each key as a symbolic link."""
        secret, = (it["secret"] for it in self.pod["volumes"] if "secret" in it)
        owner = (0, self.security["fsGroup"])
        folder = containers.directory(self.SECRET, owner, 0o2755)
        for file in Path("dovetail-ca").glob("dovetail-*.pem"):
            shutil.copyfile(file, folder / "..new")
            os.chmod(folder / "..new", secret["defaultMode"] | 0o440)
            os.replace(folder / "..new", folder / f"..{file.name}")
            if not (folder / file.name).exists():
                (folder / file.name).symlink_to(f"..{file.name}")

    def volumes(self, name):
        owner = (0, self.security["fsGroup"])
        volumes = {}
        for claim in self.spec["volumeClaimTemplates"]:
            volume = claim["metadata"]["name"]
            volumes[volume] = containers.directory(f"{volume}-{name}", owner,
                                                   0o2775)
            containers.directory(volumes[volume] / "lost+found", owner, 0o770)
        for it in self.pod["volumes"]:
            if "emptyDir" in it:
                path = f"{it['name']}-{name}"
                shutil.rmtree(path, ignore_errors=True)
            else:
                path = it["secret"]["secretName"]
            volumes[it["name"]] = containers.directory(path, owner, 0o3777)
        return volumes

    def container(self, name, spec, volumes):
        fields = {"metadata.name": name, "metadata.namespace": self.NAMESPACE,
                  self.ZONE: self.zones[name]}
        environment = {}

        def expand(text):
            return re.sub(r"\$\((\w+)\)", lambda it: environment[it[1]], text)

        for it in spec["env"]:
            environment[it["name"]] = (
                expand(it["value"]) if "value" in it
                else fields[it["valueFrom"]["fieldRef"]["fieldPath"]])
        command = spec.get("command", self.engine.image.entrypoint)
        return Container(
            host=name, hostname=name, environment=environment,
            command=[expand(it) for it in command + spec.get("args", [])],
            mounts=[Mount(volumes[it["name"]], it["mountPath"],
                          it.get("readOnly", False))
                    for it in spec["volumeMounts"]],
            user=(self.security["runAsUser"], self.security["runAsGroup"]))

    def passes(self, container, probe):
        if "exec" in probe:
            return self.engine.succeeds(container, probe["exec"]["command"])
        request = probe["httpGet"]
        host = self.engine.addresses[container.host]
        return http_status(f"{host}:{self.port(request['port'])}",
                           request["path"]) == 200

    def up(self, *names):
        for name in names:
            if not os.path.exists(f"dovetail-ca/{name}.pem"):
                self.run(None, f"ca issue node {name}")
        self.update_secret()
        domain = (f"{self.spec['serviceName']}.{self.NAMESPACE}"
                  ".svc.cluster.local")
        volumes = {name: self.volumes(name) for name in names}
        for name in names:
            self.engine.add_host(name, [f"{name}.{domain}", domain])
        for spec in (*self.pod["initContainers"], self.main):
            started = {name: self.container(name, spec, volumes[name])
                       for name in names}
            for name, it in started.items():
                self.engine.start(f"{name}.{spec['name']}", it)
            for name, it in started.items():
                self.wait_until(lambda: self.passes(it, spec["startupProbe"]),
                                f"{spec['name']} to start in {name}")
        self.nodes.update(started)

    def ready(self, name):
        return all(self.passes(self.nodes[name], self.main[probe])
                   for probe in ("livenessProbe", "readinessProbe"))

    def renew(self):
        self.run(None, "ca renew")
        self.update_secret()


def require_cluster(site, origin):
    site.wait_ready()
    for name in site.nodes:
        site.wait_until(lambda: site.members(name) == set(site.nodes),
                        f"{name} to reach all members")
        harness.require(site.status(name)["origin"] == origin,
                        f"{name} is in another cluster")
        site.require_keys(name, "v")


def require_only_own_key(site):
    for name, node in site.nodes.items():
        keys = [file for mount in node.mounts for file in mount.source.iterdir()
                if file.is_file() and b"PRIVATE KEY" in file.read_bytes()]
        harness.require(len(keys) == 1, f"{name} can see the keys {keys}")


def require_renewal(site):
    def certificate(name):
        identity = site.nodes[name].environment["DOVETAILD_IDENTITY"]
        return served_certificate(site.engine.addresses[name],
                                  site.nodes[name].source_of(identity))

    before = {name: certificate(name) for name in site.nodes}
    site.renew()
    for name in site.nodes:
        site.wait_until(lambda: certificate(name) != before[name],
                        f"{name} to present its new certificate")


def served_certificate(host, identity):
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.load_verify_locations(identity)
    # A copy, because the file is opened twice and may be replaced in between.
    context.load_cert_chain(shutil.copyfile(identity, "client.pem"))
    with socket.create_connection((host, 9464), harness.limit(10)) as plain:
        with context.wrap_socket(plain) as connection:
            return connection.getpeercert(binary_form=True)


def life_cycle(site):
    first, *others = site.initial
    site.up(first)
    harness.require(not site.ready(first), "a single node is ready")
    site.up(*others)
    site.wait_ready()
    origin = site.status(first)["origin"]
    site.write_keys(first, "v")
    require_cluster(site, origin)
    require_only_own_key(site)
    require_renewal(site)
    repository = f"{site.engine.image.volume}/repo"
    site.run(first, f"backup create x --to {repository}")
    site.run(first, f"backup verify {repository}", ": good")

    print("a lost volume", flush=True)
    volume = site.nodes[first].source_of(site.engine.image.volume)
    site.stop(first)
    shutil.rmtree(volume)
    site.up(first)
    require_cluster(site, origin)
    site.stop(*others)
    site.require_keys(first, "v")

    print("a restart of all nodes at new addresses", flush=True)
    site.stop(first)
    site.up(*site.initial)
    require_cluster(site, origin)

    print("scaling up", flush=True)
    site.soon(first, "cluster autopilot on --steady 1s")
    site.up(*site.later)
    require_cluster(site, origin)

    print("scaling down", flush=True)
    site.run(first, f"cluster drain {site.later[-1]} --wait")
    site.stop(site.later[-1])
    require_cluster(site, origin)


def require_consistent_manifest(site):
    """Checks the fields that only a control plane would act on."""
    services = site.specs("Service")
    peers = services[site.spec["serviceName"]]
    harness.require(
        peers["clusterIP"] == "None" and peers["publishNotReadyAddresses"]
        and site.spec["podManagementPolicy"] == "Parallel",
        "pods must start and resolve before any is ready")
    harness.require(site.spec["updateStrategy"]["type"] == "OnDelete",
                    "a rolling update would ignore an unready pod")
    budget, = site.specs("PodDisruptionBudget").values()
    harness.require(budget["maxUnavailable"] == 1, "evictions break quorums")
    labels = site.spec["template"]["metadata"]["labels"]
    for selector in (site.spec["selector"]["matchLabels"],
                     budget["selector"]["matchLabels"],
                     *(it["selector"] for it in services.values()),
                     *(it["labelSelector"]["matchLabels"]
                       for it in site.pod["topologySpreadConstraints"])):
        harness.require(selector == labels, f"wrong selector {selector}")


def compose(site):
    life_cycle(Compose(site))


def statefulset(site):
    site = Kubernetes(site)
    require_consistent_manifest(site)
    life_cycle(site)
    first = site.initial[0]
    for it in site.status(first)["members"]:
        harness.require(it["zone"] == site.zones[it["name"]],
                        f"wrong zone: {it}")
    harness.require("reloaded" not in site.log(f"{site.later[0]}.dovetail"),
                    "the sidecar touched an identity that had not changed")
    port, = site.specs("Service")["dovetail"]["ports"]
    endpoint = f"{site.engine.addresses[first]}:{site.port(port['targetPort'])}"
    site.run(None, f"status --node {endpoint} --identity dovetail-ca/admin.pem")
    harness.require(site.attempt(None, f"status --node {endpoint}").returncode,
                    "a client without an identity was served")


if __name__ == "__main__":
    containers.enter()
    sys.exit(by_hand.main(__doc__, compose, statefulset))
