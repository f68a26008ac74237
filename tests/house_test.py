"""Tests of the house's own tools: each tidiness rule and the linters find a
planted fault and leave good code alone; the tally counts what ctest reports."""

import contextlib
import io
import os
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path
from unittest import mock

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
import class_sizes  # noqa: E402
import lint  # noqa: E402
import tally  # noqa: E402
import tidy  # noqa: E402

ESLINT = os.path.join(lint.ROOT, "src/js/node_modules/.bin/eslint")


def guarded(path, body):
    guard = "DOVETAIL_" + path.replace("/", "_").replace(".", "_").upper() + "_"
    return f"#ifndef {guard}\n#define {guard}\n{body}\n#endif\n"


def run(*command, **options):
    return subprocess.run(command, capture_output=True, text=True, check=False,
                          **options)


def methods(lines, head="void Big::F() {"):
    """So many lines, in functions of ten."""
    return (f"{head}\n" + "  x();\n" * 8 + "}\n") * (lines // 10)


class TidyTest(unittest.TestCase):
    def findings(self, files):
        """What tidy says of a tree of these files, as "path: what"."""
        with tempfile.TemporaryDirectory() as root:
            for path, text in files.items():
                full = os.path.join(root, path)
                os.makedirs(os.path.dirname(full), exist_ok=True)
                with open(full, "w", encoding="utf-8") as file:
                    file.write(text)
            return [f"{path}: {what}"
                    for path, _, what in tidy.findings(root)]

    def of_code(self, path, code):
        """Findings in one .cc file that is otherwise in order."""
        cmake = f"add_library(x {os.path.basename(path)})\n"
        folder = os.path.dirname(path)
        return self.findings({path: code, f"{folder}/CMakeLists.txt": cmake})

    def assert_found(self, found, part):
        self.assertTrue(any(part in f for f in found), (part, found))

    def test_a_tidy_tree_has_no_findings(self):
        self.assertEqual([], self.findings({
            "crdt/CMakeLists.txt": "add_library(c\n  dot.cc\n)",
            "crdt/dot.h": guarded("crdt/dot.h", "#include <map>"),
            "crdt/dot.cc": '#include "crdt/dot.h"\n#include <cstdint>\n'
                           "// absl::Now() in a comment, \"rand()\" here\n"
                           'int F() { return G("time(0)", 1\'000, x.time(2)); }',
            "README.md": "[layout](crdt/dot.h) and [a site](http://x.org)",
        }))

    def test_an_include_against_the_arrows_is_found(self):
        for path, target in (("crdt/a.cc", "replica/b.h"),
                             ("replica/a.cc", "net/b.h"),
                             ("net/a.cc", "src/client/b.h"),
                             ("src/a.cc", "tests/b.h"),
                             ("crdt/a.cc", "fuzz/b.h"),
                             ("replica/requests/a.cc", "replica/repair/b.h"),
                             ("net/io/a.cc", "net/rpc/b.h"),
                             ("replica/store/a.cc", "replica/partition/b.h")):
            found = self.of_code(path, f'#include "{target}"\n')
            self.assert_found(found, f"must not include {target}")
        for target in ("replica/ids.h", "replica/store/b.h"):
            self.assertEqual([], self.of_code("replica/partition/a.cc",
                                              f'#include "{target}"\n'))

    def test_an_import_from_tests_is_found_in_src(self):
        def of_script(path, code):
            return self.findings({path: code, "tests/redis/wire.py": "",
                                  "dev": "a.py wire.py"})

        for code in ("import os, wire", "from wire import Cluster",
                     "def f():\n    import tests.redis.wire",
                     'sys.path.insert(\n    0, join(ROOT, "tests", "redis"))'):
            self.assert_found(of_script("src/b/a.py", code), "src/ must not")
            self.assertEqual([], of_script("tests/a.py", code))
        self.assertEqual([], of_script("src/a.py", "import os  # not tests/"))

    def test_a_missing_heading_and_an_unmeasured_figure_are_found(self):
        self.assertEqual([
            "README.md: no heading #slow in docs/benchmarks.md",
            "README.md: the figure 10 is not in docs/benchmarks.md",
        ], self.findings({
            "README.md": "[a](docs/benchmarks.md#a-fast-node) "
                         "[b](docs/benchmarks.md#slow)\n"
                         "## Figures\n| 38,000 a second | p99 10 ms |\n",
            "docs/benchmarks.md": "## A `fast` node\n38,000 at 10.5 ms\n",
        }))

    def test_a_foreign_include_in_a_lower_layer_is_found(self):
        for path, target in (("crdt/a.cc", "rocksdb/db.h"),
                             ("crdt/a.cc", "xxhash.h"),
                             ("crdt/a.cc", "sys/socket.h"),
                             ("replica/a.cc", "rocksdb/db.h"),
                             ("replica/a.cc", "boost/asio.hpp"),
                             ("src/a.cc", "rocksdb/db.h")):
            found = self.of_code(path, f"#include <{target}>\n")
            self.assert_found(found, f"must not include <{target}>")
        self.assertEqual([], self.of_code("replica/store/rocks_storage.cc",
                                          "#include <rocksdb/db.h>\n"))

    def test_the_edge_core_includes_no_io(self):
        for target, count in (("net/io/event_loop.h", 1),
                              ("src/edge/directory.h", 1),
                              ("replica/store/rocks_storage.h", 1),
                              ("src/client/connection/socket_platform.h", 1),
                              ("src/client/connection/platform.h", 0),
                              ("src/edge/core/b.h", 0),
                              ("net/io/endpoint.h", 0), ("src/edge/edge.h", 0)):
            found = self.of_code("src/edge/core/a.cc", f'#include "{target}"\n')
            self.assertEqual(count, len(found), (target, found))

    def test_a_rule_that_names_a_moved_file_is_found(self):
        names = tidy.Tree(lint.ROOT).files
        moved = {name.replace("connection/socket_", "socket_"): ""
                 for name in names}
        self.assertEqual(
            ["tests/tidy.py: a rule names src/client/connection/socket_*, "
             "which matches no file"],
            [it for it in self.findings({**moved, "README.md": "## Figures"})
             if "a rule names" in it])

    def test_a_mark_that_excuses_any_failure_is_found(self):
        for mark in ("should_fail()", "may_fail()", "expected_failures(2)"):
            code = f'TEST_CASE("a" * doctest::{mark});'
            self.assert_found(self.of_code("tests/a.cc", code), "excuses any")
        for path, text in (
                ("tests/a.cmake", "set_tests_properties(a WILL_FAIL ON)"),
                ("tests/a.py", "@unittest.expectedFailure\ndef f(): pass")):
            self.assert_found(self.findings({path: text}), "excuses any")

    def test_every_banned_call_is_found(self):
        for call in ("absl::Now()", "std::chrono::steady_clock::now()",
                     "time(nullptr)", "std::time(nullptr)", "rand()",
                     "std::random_device d;", "absl::BitGen gen;",
                     "std::thread t;", "std::mutex m;", "absl::Mutex m;",
                     "std::this_thread::sleep_for(x)", "absl::SleepFor(x)",
                     "std::getenv(x)", "socket(1, 2, 3)", "absl::Hash<int> h;",
                     "std::unordered_map<int, int> m;"):
            for folder in ("crdt", "replica", "src/edge/core"):
                found = self.of_code(f"{folder}/a.cc",
                                     f"void F() {{\n  {call};\n}}\n")
                self.assertEqual(1, len(found), (call, found))
            self.assertEqual([], self.of_code("src/a.cc", f"  {call};\n"))

    def test_a_loop_in_hash_order_is_found_unless_explained(self):
        table = "absl::flat_hash_map<int, std::vector<int>> rows_;\n"
        for loop in ("for (auto& [k, v] : rows_) {}", "auto i = rows_.begin();",
                     "for (auto& x : state->rows_) {}"):
            self.assert_found(self.of_code("replica/a.cc", table + loop),
                              "walks rows_ in hash order")
            self.assertEqual([], self.of_code(
                "replica/a.cc", f"{table}// any order: a sum\n{loop}"))
        self.assert_found(self.findings({
            "replica/CMakeLists.txt": "add_library(r a.cc)",
            "replica/a.h": guarded("replica/a.h", table),
            "replica/a.cc": '#include "replica/a.h"\n'
                            "void F() { for (auto& x : rows_) {} }",
        }), "walks rows_ in hash order")

    def test_long_files_and_functions_are_found(self):
        self.assert_found(self.of_code("src/a.cc", "int x;\n" * 601),
                          "601 lines")
        body = "  x();\n" * 69
        for head in ("void F() {", "void C::F(int a) const {",
                     'TEST_CASE("sentence") {', "auto F() -> int {",
                     "C::C(int a) : a_(a), b_{1} {",
                     "template <class T>\nvoid F(struct S* s) {"):
            self.assert_found(self.of_code("src/a.cc", f"{head}\n{body}}}\n"),
                              "a function of 71 lines")
        # In a class in a namespace; and short functions in a long class.
        self.assert_found(
            self.of_code("src/a.cc", "namespace n {\nclass C {\n void F() {\n"
                         + body + " }\n};\n}\n"), "a function of 71 lines")
        self.assertEqual([], self.of_code(
            "src/a.cc", "class C final : public D<int(int)> {\n"
            + "  void F() { if (x) { y(); } }\n" * 80 + "};\n"))
        self.assert_found(self.findings(
            {"tests/a.py": "def f():\n" + "    x()\n" * 70,
             "tests/b.py": "import a\nimport b\n"}), "a function of 71 lines")

    def of_classes(self, *sources, record=""):
        files = {f"src/{n}.cc": text for n, text in enumerate(sources)}
        return self.findings({**files, "src/CMakeLists.txt": "*.cc",
                              class_sizes.RECORD: record})

    def test_a_class_is_measured_over_all_its_files(self):
        self.assertEqual([], self.of_classes(methods(300), methods(300)))
        for more in (methods(10), methods(10, "Big::Big() : a_{1}, b_(2) {"),
                     methods(10, "std::function<a::B(int)> Big::F() {"),
                     methods(10, "bool Big::operator<(Big b) const {"),
                     "class Big {\n" + methods(10, "void F() {") + "};"):
            self.assertEqual(
                ["src/0.cc: Big has 610 lines of methods in all files; "
                 "at most 600"],
                self.of_classes(methods(400), methods(200), more))
        for scopes in (("a", "b"), ("", "")):
            self.assertEqual([], self.of_classes(*(
                f"namespace {name} {{\n{methods(400)}}}" for name in scopes)))

    def test_a_recorded_class_may_only_shrink(self):
        record = class_sizes.record({"src/0.cc": methods(700)})
        for lines in (700, 610):
            self.assertEqual([], self.of_classes(methods(lines), record=record))
        self.assert_found(self.of_classes(methods(710), record=record),
                          "at most 700")
        for lines in (600, 0):
            self.assert_found(self.of_classes(methods(lines), record=record),
                              "Big is within the limit or gone")

    def test_only_a_file_of_one_class_may_be_long(self):
        self.assertEqual([], self.of_classes(methods(600) + "\n" * 100))
        for text in (methods(400) + methods(300, "void Other::F() {"),
                     methods(50) + methods(650, "void Free() {")):
            self.assert_found(self.of_classes(text), "700 lines; at most 600")
        self.assert_found(self.of_code("tests/a.cc", methods(700)), "700 lines")

    def test_dead_files_are_found(self):
        found = self.findings({
            "crdt/CMakeLists.txt": "add_library(c bold.cc)",
            "crdt/old.cc": "", "crdt/bold.cc": "",
            "crdt/old.h": guarded("crdt/old.h", ""),
            "tests/old.py": "", "docs/old.md": "docs/old.md",
        })
        self.assert_found(found, "crdt/old.cc: no CMakeLists.txt names it")
        self.assert_found(found, "crdt/old.h: nothing includes it")
        self.assert_found(found, "tests/old.py: nothing runs or imports it")
        self.assert_found(found, "docs/old.md: no other page links to it")
        self.assertEqual(4, len(found))
        self.assertEqual([], self.findings({
            "fuzz/CMakeLists.txt": "foreach(n decode)\n add(${n}.cc)",
            "fuzz/decode.cc": ""}))
        found = self.findings({
            "tests/CMakeLists.txt": "file(GLOB t net/*_test.cc)",
            "tests/net/a_test.cc": "", "tests/net/b.cc": ""})
        self.assert_found(found, "tests/net/b.cc: no CMakeLists.txt names it")
        self.assertEqual(1, len(found))

    def test_a_wrong_guard_a_dead_link_and_a_stray_file_are_found(self):
        found = self.findings({
            "crdt/a.h": "#ifndef A_H\n#define A_H\n#endif\n",
            "README.md": "[x](docs/none.md), `crdt/a.h`, `crdt/a`, `crdt/*.h`,"
                         " `crdt/`, `crdt/gone.h`", "scripts/x": "", ".hidden": "",
            "src/a.txt": "see " + tidy.MACHINE_PATHS[0] + "x"})
        self.assert_found(found, "guard is not DOVETAIL_CRDT_A_H_")
        self.assert_found(found, "no file docs/none.md")
        self.assert_found(found, "no file crdt/gone.h")
        self.assertEqual(2, sum("no file" in f for f in found))
        self.assert_found(found, "the top level has no room for scripts")
        self.assert_found(found, "a path of one machine")

    def test_too_many_headers_at_the_top_of_a_folder_are_found(self):
        files = {f"replica/{n}.h": "" for n in range(tidy.TOP_HEADERS_MAX)}
        self.assertFalse(any("headers" in f for f in self.findings(files)))
        self.assert_found(self.findings({**files, "replica/more.h": ""}),
                          "replica/ has over 15 headers")


class LintTest(unittest.TestCase):
    """In a repository of its own."""

    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.root = folder.name
        self.build = os.path.join(self.root, "build")
        os.makedirs(os.path.join(self.build, "lint"))
        for name in (".clang-tidy", "tests/lint.py"):
            with open(os.path.join(lint.ROOT, name), encoding="utf-8") as file:
                self.write(name, file.read())
        lint.git(self.root, "init", "-q")

    def write(self, name, text):
        path = os.path.join(self.root, name)
        os.makedirs(os.path.dirname(path), exist_ok=True)
        with open(path, "w", encoding="utf-8") as file:
            file.write(text)

    def commit(self):
        lint.git(self.root, "add", "-A")
        lint.git(self.root, "-c", "user.name=t", "-c", "user.email=t@t",
                 "commit", "-q", "-m", "t")
        return lint.git(self.root, "rev-parse", "HEAD").strip()

    def test_since_a_commit_only_changed_files_are_checked(self):
        names = ["src/edited.py", "src/kept.py", "src/new.py"]
        for name in names[:2]:
            self.write(name, "")
        base = self.commit()
        self.write("src/edited.py", "a = 1\n")
        self.commit()
        self.write("src/new.py", "")
        self.assertEqual(["src/edited.py", "src/new.py"],
                         lint.changed_since(self.root, base, names))
        self.assertEqual(names, lint.changed_since(self.root, "0" * 40, names))
        self.write(".clang-tidy", "Checks: '*'\n")
        self.assertEqual(names, lint.changed_since(self.root, base, names))

    def test_the_list_follows_files_that_move_and_only_gets_shorter(self):
        self.write("src/a.py", "".join(f"a{n} = {n}\n" for n in range(9)))
        self.write("src/b.py", "".join(f"b{n} = {n}\n" for n in range(9)))
        release = self.commit()

        def exempt():
            return lint.exempt(self.root, lint.renamed(self.root, release))

        self.write(lint.OLDER, "src/a.py\n")
        lint.git(self.root, "mv", "src/a.py", "tests/c.py")
        self.commit()
        self.write("src/new.py", "")
        self.assertEqual(({"tests/c.py"}, []), exempt())
        for added in ("src/b.py", "src/new.py"):
            self.write(lint.OLDER, f"src/a.py\n{added}\n")
            self.assertEqual([f"{lint.OLDER}: {added} was added; lines may "
                              "only be removed"], exempt()[1])

    @unittest.skipIf(shutil.which(lint.CLANG_TIDY) is None
                     or shutil.which("flake8") is None, "no linters here")
    def test_planted_bugs_are_found_and_good_files_remembered(self):
        body = ("#include <string>\n#include <utility>\nnamespace n {{\n"
                "namespace {{\nvoid F(std::string s) {{\n"
                "  std::string t = std::move(s);\n  t += {};\n}}\n"
                "}}  // namespace\n}}  // namespace n\n")
        self.write("src/bad_test.cc", body.format("s"))
        self.write("src/good_test.cc", body.format("t"))
        self.write("src/bad.py", "import os\n")
        names = ["src/bad.py", "src/bad_test.cc", "src/good_test.cc"]
        found = list(lint.lint(self.root, self.build, names))
        self.assertEqual(2, len(found), found)
        self.assertIn("src/bad.py:1:1: F401", found[0])
        self.assertIn("src/bad_test.cc:7: 's' used after it was moved",
                      found[1])
        passed = lint.Passed(self.root, self.build)
        self.assertEqual([False, False, True], [*map(passed.has, names)])

    def test_a_shallow_clone_fails(self):
        self.commit()
        self.write("src/a.py", "")
        self.commit()
        clone = os.path.join(self.build, "clone")
        lint.git(self.root, "clone", "--depth=1", f"file://{self.root}", clone)
        done = run(sys.executable, f"{clone}/tests/lint.py", "--build", clone)
        self.assertEqual(1, done.returncode)
        self.assertIn("git fetch --unshallow", done.stderr)

    def lint_new(self, name, bad, good):
        """The one finding among a bad, a good and an exempt bad file."""
        self.write(f"old_{name}", bad)
        release = self.commit()
        self.write(lint.OLDER, f"old_{name}\n")
        self.write(f"bad_{name}", bad)
        self.write(f"good_{name}", good)
        with (mock.patch.multiple(lint, ROOT=self.root, RELEASE=release,
                                  UNTYPED_RELEASE=release, FIRST_LINT=release),
              mock.patch.object(sys, "argv", ["lint.py", "--build", self.build,
                                              "--since", self.commit()]),
              contextlib.redirect_stdout(io.StringIO()) as output):
            self.assertEqual(1, lint.main())
        finding, _ = output.getvalue().splitlines()
        return finding

    @unittest.skipUnless(shutil.which(lint.CLANG_FORMAT), "no formatter here")
    def test_unformatted_cpp_is_found(self):
        self.assertEqual("bad_a.h: not formatted; run ./dev format",
                         self.lint_new("a.h", "int  a ;\n", "int a;\n"))

    @unittest.skipUnless(shutil.which(lint.PRETTIER), "no Prettier here")
    def test_unformatted_javascript_is_found(self):
        self.assertEqual("bad_a.mjs: not formatted; run ./dev format",
                         self.lint_new("a.mjs", "let  a\n", "let a;\n"))

    @unittest.skipUnless(shutil.which("shellcheck"), "no ShellCheck here")
    def test_a_bug_in_a_script_is_found(self):
        found = self.lint_new("a.sh", "#!/bin/sh\nls $1", '#!/bin/sh\nls "$1"')
        self.assertRegex(found, r"^bad_a.sh:2:.*SC2086")

    @unittest.skipUnless(shutil.which(ESLINT), "no ESLint here")
    def test_the_console_must_not_parse_html(self):
        done = run(ESLINT, "-c", "src/js/eslint.config.js", "--stdin",
                   "--stdin-filename=src/console/page/a.js", cwd=lint.ROOT,
                   input="document.body.innerHTML = location.hash;\n")
        self.assertRegex(done.stdout, r"no-restricted-properties\s+. 1 problem")

    def test_only_new_source_is_type_checked(self):
        untyped = "def f(x):\n    return x\n"
        self.write("src/old.py", untyped)
        release = self.commit()
        self.write("src/new.py", untyped)
        self.write("tests/new.py", untyped)
        names = lint.typed(self.root, release)
        self.assertEqual(["src/new.py"], names)
        self.assertIn("missing a type annotation",
                      lint.mypy(self.root, self.build, names)[0])


CASE = '<testcase name="{}" status="{}">{}</testcase>'


class TallyTest(unittest.TestCase):
    def verdict(self, *cases):
        return tally.verdict(*tally.tally(
            "<testsuite>" + "".join(CASE.format(*c) for c in cases)
            + "</testsuite>"))

    def test_each_outcome_is_counted_as_what_it_is(self):
        self.assertEqual("2 passed, 0 failed", self.verdict(
            ("a", "run", ""), ("b", "run", "")))
        self.assertEqual("1 passed, 2 failed, 1 skipped", self.verdict(
            ("a", "run", ""), ("b", "fail", '<failure message=""/>'),
            ("c", "notrun", '<skipped message="SKIP_RETURN_CODE=77"/>'),
            ("d", "notrun", '<skipped message="Unable to find executable"/>')))

    def test_the_end_of_a_failed_tests_output_is_repeated(self):
        lines = "".join(f"line {n}\n" for n in range(100))
        output, = tally.failure_output("<testsuite>" + "".join(
            CASE.format(name, status, f"<system-out>{lines}</system-out>")
            for name, status in (("a", "run"), ("b", "fail")))
            + "</testsuite>")
        self.assertRegex(output, r"(?s)^b:\s+line 90\n.*line 99$")

    def test_the_todo_tests_of_node_are_listed(self):
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (folder / "a.mjs").write_text(
            'const LATER = { todo: true };\ntest("a", LATER, f);\n'
            'test("b", { timeout: 1 }, f);\ntest(\n  "c",\n  { todo: 1 });\n'
            'test("d", f);\ntest.todo("e");\n')
        self.assertEqual([f"{name} (todo in a.mjs)" for name in "ace"],
                         tally.todo_tests(folder))


DEFECTS = """
#define DOCTEST_CONFIG_IMPLEMENT_WITH_MAIN
#include "tests/known_defect.h"
TEST_CASE("open") { std::printf("%5000s\\n", "noise"); KNOWN_DEFECT(1 > 2); }
TEST_CASE("fixed") { KNOWN_DEFECT(2 > 1); }
TEST_CASE("setup") { REQUIRE(false); KNOWN_DEFECT(1 > 2); }
"""


class KnownDefectTest(unittest.TestCase):
    def test_only_the_named_assertion_may_fail_and_it_is_listed(self):
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        built = run("g++", f"-I{lint.ROOT}", "-xc++", "-", "-o", folder / "a",
                    input=DEFECTS, cwd=folder)
        self.assertEqual(0, built.returncode, built.stderr)
        (folder / "CTestTestfile.cmake").write_text(
            'add_test("sim: known defect: plan" true)\n' + "".join(
                f'add_test({name} "{folder}/a" -tc={name})\n'
                for name in ("open", "fixed", "setup")))
        ctest = run("ctest", "--output-junit", "report.xml", cwd=folder)
        lines = run(sys.executable, tally.__file__, folder / "report.xml",
                    str(ctest.returncode)).stdout.splitlines()
        self.assertIn("KNOWN DEFECT: open (1 > 2)", lines)
        self.assertIn("KNOWN DEFECT: plan", lines)
        self.assertEqual(["fixed", "setup"], [
            line.split()[1] for line in lines if line.startswith("FAILED: ")])
        self.assertEqual("2 passed, 2 failed", lines[-1])


if __name__ == "__main__":
    unittest.main()
