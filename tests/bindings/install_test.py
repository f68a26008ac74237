"""Programs outside the checkout use what is installed, as the manual shows."""

import json
import os
import re
import sys

from fixture import BIN, ROOT, ClusterCase, blocks, main, unique

sys.path.insert(0, str(ROOT / "tests/outside"))
from program_test import commit_tree  # noqa: E402

HERE = ROOT / "tests/bindings"
STRICT_C = ("cc", "-std=c99", "-Wall", "-Wextra", "-Wpedantic", "-Werror")
TYPED = """
from typing import assert_type
import dovetail

async def use(db: dovetail.Client, edge: dovetail.AsyncEdge) -> None:
    assert_type(db.bucket("b").set("k").read(), set[str])
    assert_type(db.bucket("b").binary().map("k").mv("f").read(), list[bytes])
    assert_type(await edge.bucket("b").counter("k").add(), dovetail.Written)
    assert_type(await edge.session().save(), bytes)
    db.bucket("b").counter("k").add("1")  # type: ignore[arg-type]
    db.bucket("b").gset("k").remove("x")  # type: ignore[attr-defined]
"""
# Another package must get the system's library, not the one in the wheel.
BESIDE_ANOTHER_ZSTD = """
import ctypes, sys
for name in sys.argv[1:]:
    ctypes.CDLL("libzstd.so.1") if name == "zstd" else __import__(name)
loaded = {it.split()[-1] for it in open("/proc/self/maps") if "libzstd" in it}
bundled = sorted(path.startswith(sys.prefix) for path in loaded)
assert bundled == [False, True], loaded
"""


class Native(ClusterCase):
    secured = False

    def setUp(self):
        self.prefix = self.folder / "prefix"
        for component in ("client", "c"):
            self.run_program("cmake", "--install", BIN.parent, "--component",
                             component, "--prefix", self.prefix)
        os.environ["PKG_CONFIG_PATH"] = f"{self.prefix}/lib/pkgconfig"

    def save(self, name, text):
        (self.folder / name).write_text(
            text.replace("127.0.0.1:7101", self.nodes[0]))

    def flags(self, package):
        return [*self.run_program("pkg-config", "--cflags", "--libs",
                                  package).split(),
                f"-Wl,-rpath,{self.prefix}/lib"]

    def test_the_exports_are_those_of_the_headers(self):
        exported = self.run_program("nm", "-Dj", "--defined-only",
                                    self.prefix / "lib/libdovetail.so.1")
        declared = {name for header in self.prefix.glob(
            "include/dovetail/dovetail*.h") for name in re.findall(
                r"(dovetail_\w+)\(", header.read_text())}
        # Only some linkers also export the names of the versions.
        versions = {"DOVETAIL_1", "DOVETAIL_2", "DOVETAIL_3"}
        symbols = [it.partition("@@")
                   for it in set(exported.split()) - versions]
        self.assertEqual({name for name, _, _ in symbols}, declared)
        self.assertEqual({version for _, _, version in symbols}, versions)

    def test_the_c_example_with_cmake(self):
        self.save("shop.c", blocks("docs/c.md", "c")[0])
        self.save("CMakeLists.txt", blocks("docs/c.md", "cmake")[0])
        self.run_program("cmake", "-GNinja", "-Bbuild",
                         f"-DCMAKE_PREFIX_PATH={self.prefix}")
        self.run_program("cmake", "--build", "build")
        self.assertEqual(self.run_program("build/shop"), "milk\n")

    def test_c_programs_with_pkg_config(self):
        self.run_program("cc", ROOT / "tests/edge/c_program.c",
                         *self.flags("dovetail"))
        self.run_program(*STRICT_C, HERE / "c_program.c",
                         *self.flags("dovetail"))
        self.run_program("./a.out", self.nodes[0], "edge")

    def test_generated_code_alone(self):
        schemas = self.prefix / "share/dovetail"
        self.run_program("capnp", "compile", "-oc++:.",
                         f"--src-prefix={schemas}", *schemas.glob("*.capnp"))
        example, = blocks("docs/protocol.md", "cpp")
        self.save("all.cc", "".join(
            f'#include "{name}"\n' for name in self.folder.glob("*.capnp.c++"))
            + example)
        self.run_program("c++", "-std=c++17", "all.cc", "-ostock",
                         *self.flags("capnp-rpc"))
        self.assertEqual(self.run_program("./stock"), "hello\n")

    def test_every_type_needs_only_the_schema(self):
        def execute(*operations):
            return self.run_program(
                BIN / "stock_client", self.nodes[0],
                f"(operations = [{', '.join(operations)}])")

        rows = re.findall(r"^\| `(\w+)` \| `(.+?)` \| `(.+?)` \|$",
                          (ROOT / "docs/protocol.md").read_text(), re.M)
        self.assertEqual(len(rows), 14)
        for kind, mutation, view in rows:
            target = f'object = (bucket = "t", key = "k", type = {kind})'
            self.assertIn("write =",
                          execute(f"(mutation = ({target}, {mutation}))"))
            self.assertRegex(execute(f"(read = ({target}))"),
                             re.escape(view).replace("…", ".*"))
        steps = json.dumps('[{"op":"insert","path":"/l/-","value":1}]')
        execute('(mutation = (object = (bucket = "t", key = "k", type = json), '
                f'action = (patch = (steps = {steps}))))')
        self.assertEqual(self.db.bucket("t").json("k").read(), {"l": [1]})
        push = ('mutation = (object = (bucket = "t", key = "l", type = {}), '
                'action = (push{} = "{}"))').format
        execute(*(f"({push('list', end, n)})" for end, n in [
            ("Back", 2), ("Back", 3), ("Front", 1), ("Front", 0)]))
        self.assertIn("needs a list", execute(f"({push('set', 'Back', 9)})"))
        self.assertIn("operation id",
                      execute(f"({push('list', 'Back', 9)}, id = ())"))
        self.assertEqual(self.db.bucket("t").list("l").read(), list("0123"))


class Python(ClusterCase):
    def check(self, requirement):
        os.environ.pop("PYTHONPATH", None)
        venv = self.folder / unique("venv")
        python = venv / "bin/python"
        self.run_program(sys.executable, "-m", "venv", venv)
        self.run_program(python, "-m", "pip", "install", "--no-index",
                         requirement)
        self.assertLessEqual(
            {"LICENSE", "libxxhash-dev", "nlohmann-json3-dev"},
            {path.name for path in venv.glob(
                "lib/*/site-packages/dovetail-*.dist-info/licenses/*")})
        example, = blocks("README.md", "python")
        loaded = self.run_program(python, "-c", example.replace(
            "127.0.0.1:7101", self.nodes[0])
            + "print(open('/proc/self/maps').read())")
        self.assertEqual(self.db.bucket("shop").json("order:1").read()["lines"],
                         [{"item": "milk", "count": 2}])
        for order in (("dovetail", "zstd"), ("zstd", "dovetail")):
            self.run_program(python, "-c", BESIDE_ANOTHER_ZSTD, *order)
        self.assertEqual(
            {path.startswith(str(venv)) for path in re.findall(
                r"/\S+/lib(?:dovetail|rocksdb|absl|capnp|kj|gflags)", loaded)},
            {True})

        self.cli("grant", "edge/*", "read,write,list", "shop")
        self.everywhere("rights", printing="edge/*")
        devices = [unique("device") for _ in range(2)]
        for name in devices:
            self.cluster.ca("issue", "edge", name)
        self.assertEqual(
            self.run_program(python, ROOT / "src/python/examples/offline.py",
                             self.nodes[0],
                             *(f"ca/edge-{name}.pem" for name in devices)),
            2 * "{'address': {'city': 'Graz', 'floor': 3}, "
                "'note': 'ring twice'} ['bread', 'milk']\n")
        self.run_program(
            "mypy", "--strict", "--python-executable", python, "-c",
            "\n".join([TYPED, *blocks("docs/python.md", "python"),
                       *blocks("docs/json.md", "python")]))

    def test_wheel(self):
        self.check(self.run_program(
            sys.executable, "-B", ROOT / "src/python/build_wheel.py",
            BIN.parent, self.folder).strip())

    def test_git(self):
        self.check(f"git+file://{commit_tree(str(self.folder))}"
                   "#subdirectory=src/python")


main()
