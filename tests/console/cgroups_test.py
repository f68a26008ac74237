"""A node sizes itself by the limits of its cgroups. The node sees mock cgroup
files in a mount namespace, and 16 cores by means of strace."""

from console_case import logged, main
from cluster import Place
from namespaces import enter_network
from scenario import Scenario
import tracing

MIB = 1 << 20
MOUNT = ('mount --bind "$0" /sys/fs/cgroup && '
         'mount --bind "$0/own" /proc/$$/cgroup && exec "$@"')
CORES = ("strace -D -o /dev/null -e trace=sched_getaffinity -e inject="
         "sched_getaffinity:poke_exit=@arg3=ffff").split()
V2 = "0::/pod/node"
# /proc/self/cgroup, and files that limit the memory to 512 MiB.
MEMORY = [
    (V2, {"pod/node/memory.high": 512 * MIB, "pod/node/memory.max": "max"}),
    (V2, {"pod/memory.high": 512 * MIB, "pod/node/memory.max": 1024 * MIB}),
    (V2, {"pod/node/memory.high": 1024 * MIB, "pod/memory.max": 512 * MIB}),
    ("4:memory:/pod", {"memory/pod/memory.limit_in_bytes": 512 * MIB})]


def v1(controllers, quota):
    return f"2:cpuset:/\n1:{controllers}:/pod", {
        f"{controllers}/pod/cpu.cfs_quota_us": quota,
        f"{controllers}/pod/cpu.cfs_period_us": 50_000}


# The same, and the number of shards, which is half the cores.
CPU = [(V2, {"pod/cpu.max": "600000 100000"}, 3), (*v1("cpu", 300_000), 3),
       (*v1("cpu,cpuacct", 300_000), 3), (*v1("cpu", -1), 8)]


class Cgroups(Scenario):
    def start_in(self, own, files):
        self.doCleanups()
        self.setUp()
        mock = self.folder / "cgroup"
        for name, value in {"own": own, **files}.items():
            (mock / name).parent.mkdir(parents=True, exist_ok=True)
            (mock / name).write_text(f"{value}\n")
        inside = ("unshare", "--mount", "sh", "-c", MOUNT, mock, *CORES)
        [node] = self.prepare("a", "", places=[Place(inside=inside)])
        config = self.folder / "a.toml"
        config.write_text(config.read_text().replace("shards = 1\n", ""))
        self.enterContext(self.cluster)
        return node

    def test_memory(self):
        for own, files in MEMORY:
            with self.subTest(files):
                node = self.start_in(own, files)
                self.assertEqual(self.metric(node, "memory_budget_bytes"),
                                 384 * MIB)

    def test_cpu(self):
        for own, files, shards in CPU:
            with self.subTest(files):
                node = self.start_in(own, files)
                self.assertEqual(int(logged(node, r"in (\d+) shards")), shards)


enter_network()
tracing.probe()
main()
