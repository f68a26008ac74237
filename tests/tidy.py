#!/usr/bin/env python3
"""Is the source tree tidy? Run by ctest; `python3 tests/tidy.py [ROOT]`.

Checks what a compiler does not: that includes follow the layers
(crdt <- replica <- net <- src), that crdt/ and replica/ call nothing that
differs between two runs, that classes, files and functions stay short, that no
file is dead, that no path of somebody's machine got in, and that the top level
holds what docs/ARCHITECTURE.md says it holds. Prints `file:line: what is wrong`
and exits with 1 if anything is. tests/house_test.py proves that each rule
bites.
"""

import argparse
import ast
import fnmatch
import os
import re
import subprocess
import sys

import class_sizes
import cpp_text
from cpp_text import code_only, line_of

FILE_LINES_MAX = 600
FUNCTION_LINES_MAX = 70
GROUPED = ("replica", "src/client", "src/server")
TOP_HEADERS_MAX = 15

TOP_LEVEL = {
    "CMakeLists.txt", "CMakePresets.json", "crdt", "replica", "net", "src",
    "tests", "fuzz", "docs", "README.md", "LICENSE", "dev", ".ci",
}
PRODUCT = ("crdt", "replica", "net", "src")
FOLDERS = (*PRODUCT, "tests", "fuzz")
EDGE_CORE_SOURCES = "src/edge/core/sources.cmake"
EDGE_CORE_FOLDERS = ("replica", "net", "src/client", "src/c")
RUNNERS = ("dev", ".ci/run")
BENCHMARKS = "docs/benchmarks.md"

# Which of our folders each folder may include.
ARROWS = {
    "crdt": {"crdt"},
    "replica": {"crdt", "replica"},
    "net": {"crdt", "replica", "net"},
    "src": {"crdt", "replica", "net", "src"},
    "tests": set(FOLDERS),
    "fuzz": {"crdt", "replica", "net", "src", "tests", "fuzz"},
}
# Which of its siblings in this table each folder may include; the rest of its
# parent is shared. Requests and repair meet in the shard alone.
ROOMS = {
    "replica/query": set(),
    "replica/store": {"replica/query"},
    "replica/measure": set(),
    "replica/partition": {"replica/store"},
    "replica/requests": {"replica/store", "replica/partition"},
    "replica/commands": {"replica/store", "replica/partition",
                         "replica/requests"},
    "replica/conditions": {"replica/store", "replica/partition",
                           "replica/requests", "replica/commands"},
    "replica/edge": {"replica/store", "replica/partition", "replica/follow",
                     "replica/query"},
    "replica/repair": {"replica/store", "replica/partition",
                       "replica/measure"},
    "replica/cluster": {"replica/measure", "replica/query"},
    "replica/follow": set(),
    "src/cli/admin": set(),
    "src/cli/bulk": set(),
}
# In these, each folder may include only those before it.
for top, order in (("net", "wire tls io host peer access admin metrics rpc"),
                   ("src/redis", "resp commands state multistep")):
    rooms = [f"{top}/{name}" for name in order.split()]
    ROOMS.update({room: set(rooms[:i]) for i, room in enumerate(rooms)})
# Beyond ours, std and these, the two lower layers include nothing.
THIRD_PARTY = {
    "crdt": ("absl/",),
    "replica": ("absl/", "re2/", "xxhash.h"),
}
# The pairs that are the disk itself (dovetail_replica_rocks): they may use
# the operating system's files and lock.
DISK_FILES = ("replica/store/rocks_*", "replica/store/data_directory.*")
ROCKSDB_FILES = (
    *DISK_FILES, "tests/sim/disks/fault_file_system.*",
    "tests/sim/disks/fault_file_handles.*", "tests/sim/disks/fault_disk.*",
    "tests/bench/edge_table.*", "tests/replica/table_ingest.*",
    "tests/replica/rocks_memtable_test.cc",
    "tests/replica/rocks_large_data_test.cc")
DISK_HEADERS = {"fcntl.h", "unistd.h", "sys/file.h", "sys/stat.h"}
C_HEADERS = {"assert.h", "stddef.h", "stdint.h", "string.h", "limits.h"}

# Like the two lower layers, it gets time, randomness and I/O from its host.
EDGE_CORE = "src/edge/core"
OUTSIDE_EDGE_CORE = ("net/io", "replica/store/rocks_*", "src/edge",
                     "src/client/connection/socket_*")
OPEN_TO_EDGE_CORE = (EDGE_CORE, "net/io/endpoint.h", "src/edge/edge.h")

# Every path that a rule names. After a move, a stale one would silently turn
# its rule off.
RULE_PATHS = {
    *GROUPED, *TOP_LEVEL, *FOLDERS, EDGE_CORE_SOURCES, *EDGE_CORE_FOLDERS,
    *RUNNERS, BENCHMARKS, *ARROWS, *ROOMS, *THIRD_PARTY, *ROCKSDB_FILES,
    *OUTSIDE_EDGE_CORE, *OPEN_TO_EDGE_CORE,
}.union(*ARROWS.values(), *ROOMS.values())

# What makes two runs differ, or waits. The key is how the finding names it.
BANNED = {
    "a clock": r"\babsl::(Now|GetCurrentTimeNanos)\b|\b\w+_clock\b(?=\s*::)|"
               r"(?<![\w.>:])(?:::|std::)?(time|clock|gettimeofday|"
               r"clock_gettime)\s*\(",
    "randomness": r"\brandom_device\b|\babsl::(\w*BitGen|Uniform|Bernoulli)\b|"
                  r"(?<![\w.>:])(?:::|std::)?(s?rand|random|getrandom|"
                  r"getentropy)\s*\(",
    "a thread or lock": r"\bstd::(jthread|thread|mutex|recursive_mutex|"
                        r"shared_mutex|timed_mutex|lock_guard|unique_lock|"
                        r"scoped_lock|condition_variable\w*|async)\b|"
                        r"\babsl::(Mutex\w*|CondVar|Notification)\b",
    "a sleep": r"\b(sleep_for|sleep_until|usleep|nanosleep|SleepFor)\b|"
               r"(?<![\w.>:])(?:::)?sleep\s*\(",
    "the environment": r"\b(secure_)?getenv\b",
    "a socket": r"(?<![\w.>:])(?:::)?(socket|connect|bind|listen|accept|"
                r"recv|sendto|poll|epoll_wait)\s*\(",
    "a hash that differs between runs": r"\babsl::(Hash|HashOf)\b|"
                                        r"\bstd::hash\b",
    "a container in hash order": r"\bstd::unordered_\w+",
}
# A loop over a hash table is fine where order cannot reach an output; the
# line then says so with this comment.
ANY_ORDER = "any order:"

# Split, so that this file does not find itself.
MACHINE_PATHS = ["/" + "work/", "/" + "root/", "." + "library", "/" + "home/"]


class Tree:
    """The files that belong to the repository, as paths relative to `root`."""

    def __init__(self, root):
        self.root = root
        self.files = sorted(self._list())
        self._texts = {}

    def _list(self):
        # What git ignores does not count; a tarball has no git.
        try:
            git = subprocess.run(
                ["git", "-C", self.root, "ls-files", "-z", "--cached",
                 "--others", "--exclude-standard"],
                capture_output=True, check=True)
        except (OSError, subprocess.CalledProcessError):
            return self._walk()
        return [n for n in git.stdout.decode().split("\0")
                if n and os.path.isfile(os.path.join(self.root, n))]

    def _walk(self):
        found = []
        for folder, subfolders, names in os.walk(self.root):
            subfolders[:] = [s for s in subfolders
                             if s not in ("build", ".git", ".cache",
                                          "__pycache__")]
            for name in set(names) - {".git"}:  # a file in a worktree
                path = os.path.join(folder, name)
                found.append(os.path.relpath(path, self.root))
        return found

    def text(self, path):
        if path not in self._texts:
            with open(os.path.join(self.root, path), "rb") as file:
                data = file.read()
            # Fuzz corpora are bytes, not text.
            binary = b"\0" in data
            self._texts[path] = "" if binary else data.decode("utf-8",
                                                              "replace")
        return self._texts[path]

    def matching(self, *suffixes):
        return [f for f in self.files if f.endswith(suffixes)]


def folder_of(path):
    return path.split("/", 1)[0] if "/" in path else ""


def within(path, *patterns):
    """Whether a pattern matches `path` or a folder above it."""
    return any(path.startswith(pattern + "/") or
               fnmatch.fnmatchcase(path, pattern) for pattern in patterns)


def product_sources(tree):
    return {path: tree.text(path) for path in tree.matching(".cc")
            if folder_of(path) in PRODUCT}


# --- Rules: each yields (path, line, what is wrong) -------------------------

INCLUDE = re.compile(r'^[ \t]*#[ \t]*include[ \t]*([<"])([^>"]+)[>"]', re.M)


def check_includes(tree):
    for path in tree.matching(".h", ".cc"):
        folder = folder_of(path)
        if folder not in ARROWS:
            continue
        text = tree.text(path)
        for match in INCLUDE.finditer(text):
            target, line = match.group(2), line_of(text, match.start())
            if ".." in target.split("/"):
                yield path, line, f"includes {target}: root it at the repository"
            elif folder_of(target) in FOLDERS:
                room, other = os.path.dirname(path), os.path.dirname(target)
                if folder_of(target) not in ARROWS[folder]:
                    yield path, line, f"{folder}/ must not include {target}"
                elif (within(path, EDGE_CORE) and
                      within(target, *OUTSIDE_EDGE_CORE) and
                      not within(target, *OPEN_TO_EDGE_CORE)):
                    yield path, line, f"{EDGE_CORE}/ must not include {target}"
                elif room in ROOMS and other in ROOMS and not (
                        other == room or other in ROOMS[room] or
                        os.path.dirname(other) != os.path.dirname(room)):
                    yield path, line, f"{room}/ must not include {target}"
            else:
                yield from check_foreign_include(path, line, folder, target)


def check_foreign_include(path, line, folder, target):
    if target.startswith("rocksdb/"):
        allowed = within(path, *ROCKSDB_FILES)
    elif folder in THIRD_PARTY:
        standard = ("." not in target or target in C_HEADERS or
                    (target in DISK_HEADERS and within(path, *DISK_FILES)))
        allowed = standard or target.startswith(THIRD_PARTY[folder])
    else:
        allowed = True
    if not allowed:
        yield path, line, f"must not include <{target}> here"


def check_imports(tree):
    """Python under src/ neither imports from tests/ nor adds it to its path."""
    modules = {"src": set(), "tests": {"tests"}}
    for path in tree.matching(".py"):
        if folder_of(path) in modules:
            module = path.removesuffix(".py").removesuffix("/__init__")
            modules[folder_of(path)].add(os.path.basename(module))
    banned = modules["tests"] - modules["src"] - sys.stdlib_module_names
    for path in fnmatch.filter(tree.files, "src/*.py"):
        for node in ast.walk(ast.parse(tree.text(path))):
            names = []
            if isinstance(node, ast.Import):
                names = [alias.name for alias in node.names]
            elif isinstance(node, ast.ImportFrom) and node.level == 0:
                names = [node.module]
            elif isinstance(node, ast.stmt) and re.match(
                    r"sys\.path\b.*\btests\b", ast.unparse(node)):
                yield path, node.lineno, "src/ must not add tests/ to sys.path"
            for name in names:
                if name.split(".")[0] in banned:
                    yield (path, node.lineno,
                           f"src/ must not import {name} from tests/")


def check_banned(tree):
    for path in tree.matching(".h", ".cc"):
        is_core = within(path, EDGE_CORE)
        if folder_of(path) not in ("crdt", "replica") and not is_core:
            continue
        code = code_only(tree.text(path))
        for name, pattern in BANNED.items():
            if name == "a thread or lock" and within(path, *DISK_FILES):
                continue
            for match in re.finditer(pattern, code):
                found = match.group(0).strip(" (")
                if is_core and found == "std::unique_lock":  # of its host
                    continue
                yield path, line_of(code, match.start()), f"{name}: {found}"
        yield from check_hash_order(tree, path, code)


HASH_TABLE = re.compile(r"\b(?:flat|node)_hash_(?:map|set)\s*<")


def check_hash_order(tree, path, code):
    """Loops over hash tables declared in this file or in its header."""
    names = set()
    stem = path.rsplit(".", 1)[0]
    for part in (stem + ".h", stem + ".cc"):
        if part in tree.files:
            names |= hash_table_names(code_only(tree.text(part)))
    lines = tree.text(path).splitlines()
    for name in sorted(names):
        loop = (rf"for\s*\([^;()]*:\s*(?:\w+(?:\.|->))*{name}\s*\)"
                rf"|\b{name}\s*(?:\.|->)\s*begin\s*\(")
        for match in re.finditer(loop, code):
            line = line_of(code, match.start())
            if ANY_ORDER not in "\n".join(lines[max(0, line - 3):line]):
                yield (path, line, f"walks {name} in hash order; sort, or say "
                                   f"why it cannot matter: // {ANY_ORDER} ...")


def hash_table_names(code):
    names = set()
    for match in HASH_TABLE.finditer(code):
        depth, at = 1, match.end()
        while at < len(code) and depth > 0:
            depth += {"<": 1, ">": -1}.get(code[at], 0)
            at += 1
        name = re.match(r"\s*&?\s*(\w+)", code[at:])
        if name:
            names.add(name.group(1))
    return names


def check_lengths(tree):
    product = product_sources(tree)
    for path in tree.files:
        if not path.endswith((".h", ".cc", ".py", ".sh", ".capnp", "dev")):
            continue
        text = tree.text(path)
        count = text.count("\n")
        # The methods of a file's only class are limited by check_classes.
        methods = class_sizes.lines_of_only_class(product.get(path, ""))
        if count - methods > FILE_LINES_MAX:
            yield path, count, f"{count} lines; at most {FILE_LINES_MAX}"
        functions = []
        if path.endswith((".h", ".cc")):
            functions = [(it.first, it.last) for it in cpp_text.functions(text)]
        elif path.endswith(".py"):
            functions = python_functions(text)
        for first, last in functions:
            if last - first + 1 > FUNCTION_LINES_MAX:
                yield (path, first, f"a function of {last - first + 1} lines; "
                                    f"at most {FUNCTION_LINES_MAX}")


def python_functions(text):
    for node in ast.walk(ast.parse(text)):
        if isinstance(node, (ast.FunctionDef, ast.AsyncFunctionDef)):
            yield node.lineno, node.end_lineno


def check_classes(tree):
    record = class_sizes.RECORD
    return class_sizes.check(product_sources(tree),
                             tree.text(record) if record in tree.files else "")


def check_expected_failures(tree):
    """These accept any failure of a test, even one in its setup."""
    excuse = re.compile(r"\b(?:should_fail|may_fail|expected_failures)(?=\()"
                        r"|\bWILL_FAIL\b|@(?:unittest\.)?expectedFailure\b")
    for path in tree.matching(".h", ".cc", ".py", ".cmake", "CMakeLists.txt"):
        text = tree.text(path)
        if not excuse.search(text):
            continue
        for match in excuse.finditer(code_only(text)):
            yield (path, line_of(text, match.start()),
                   f"{match[0]} excuses any failure; see tests/known_defect.h")


def check_rule_paths(tree):
    this = "tests/tidy.py"
    if this not in tree.files:  # a tree of a few planted files
        return
    for pattern in RULE_PATHS:
        if not any(within(path, pattern) for path in tree.files):
            yield this, 1, f"a rule names {pattern}, which matches no file"


def check_guards(tree):
    for path in tree.matching(".h"):
        guard = "DOVETAIL_" + re.sub(r"\W", "_", path).upper() + "_"
        if f"#ifndef {guard}\n#define {guard}\n" not in tree.text(path):
            yield path, 1, f"the include guard is not {guard}"


def check_dead(tree):
    cmake = {os.path.dirname(f): tree.text(f) for f in tree.files
             if os.path.basename(f) == "CMakeLists.txt"}
    if EDGE_CORE_SOURCES in tree.files:
        for folder in EDGE_CORE_FOLDERS & cmake.keys():
            cmake[folder] += tree.text(EDGE_CORE_SOURCES)
    included = set(re.findall(r"-include\$\{\w+\}/([\w/.]+)", cmake.get("", "")))
    for path in tree.matching(".h", ".cc"):
        included |= {m.group(2) for m in INCLUDE.finditer(tree.text(path))
                     if m.group(2) != path}
    scripts = "\n".join(
        [tree.text(f) for f in tree.files
         if f.endswith((".py", ".sh", ".cmake")) or f in RUNNERS]
        + list(cmake.values()))
    docs = "\n".join(tree.text(f) for f in tree.matching(".md"))
    for path in tree.files:
        name = os.path.basename(path)
        if path.endswith((".cc", ".capnp")):
            if not named_in_cmake(path, cmake):
                yield path, 1, "no CMakeLists.txt names it"
        elif (path.endswith(".h") and
              path.rsplit("/include/", 1)[-1] not in included):
            yield path, 1, "nothing includes it"
        elif path.endswith((".py", ".sh")) and name != "__init__.py":
            stem = name.rsplit(".", 1)[0]
            if not re.search(rf"\b{re.escape(name)}\b|import {stem}\b|"
                             rf"from \.?{stem} import", scripts):
                yield path, 1, "nothing runs or imports it"
        elif path.startswith("docs/") and path.endswith(".md"):
            if name not in docs.replace(tree.text(path), ""):
                yield path, 1, "no other page links to it"


def named_in_cmake(path, cmake):
    """By its path from that CMakeLists.txt, by a pattern of one, or by its stem
    if a loop adds .cc."""
    for folder, text in cmake.items():
        if folder and not path.startswith(folder + "/"):
            continue
        local = os.path.relpath(path, folder or ".")
        if re.search(rf"(?<![\w/]){re.escape(local)}(?!\w)", text):
            return True
        if any(fnmatch.fnmatch(local, pattern)
               for pattern in re.findall(r"[\w/]*\*\w*\.cc", text)):
            return True
        stem = local.rsplit(".", 1)[0]
        if "}.cc" in text and re.search(rf"(?<![\w/]){re.escape(stem)}(?!\w)",
                                        text):
            return True
    return False


# `crdt/types/set.cc`, `net/peer/peer_link`, `net/*.h`: what a page names must be there.
MENTIONED = re.compile(r"`((?:%s|docs)/[\w./*-]*)`" % "|".join(FOLDERS))


def check_links(tree):
    files = set(tree.files)
    folders = {os.path.dirname(f) for f in tree.files}
    for path in tree.matching(".md"):
        text = tree.text(path)
        for match in re.finditer(r"\]\(([^)#\s]+)(#[^)]*)?\)", text):
            target = match.group(1)
            if "://" in target:
                continue
            full = os.path.normpath(os.path.join(os.path.dirname(path),
                                                 target))
            if full not in files and full not in folders:
                yield path, line_of(text, match.start()), f"no file {target}"
        for match in MENTIONED.finditer(text):
            named = match.group(1).rstrip("/")
            if not (named in folders or fnmatch.filter(files, named)
                    or fnmatch.filter(files, named + ".*")):
                yield path, line_of(text, match.start()), f"no file {named}"


def check_anchors(tree):
    for path in tree.matching(".md"):
        text = tree.text(path)
        for match in re.finditer(r"\]\(([\w./-]+\.md)?#([^)]+)\)", text):
            page = os.path.normpath(os.path.join(
                os.path.dirname(path), match[1] or os.path.basename(path)))
            if page not in tree.files:
                continue  # check_links reports it
            headings = re.findall(r"^#+ (.*)", tree.text(page).lower(), re.M)
            if match[2] not in {re.sub(r"[^\w -]", "", heading).replace(" ", "-")
                                for heading in headings}:
                yield (path, line_of(text, match.start()),
                       f"no heading #{match[2]} in {page}")


FIGURE = re.compile(r"\b\d+(?:[,.]\d+)*")


def check_figures(tree):
    """Each number under "Figures" in the README has been measured."""
    if BENCHMARKS not in tree.files:
        return
    measured = set(FIGURE.findall(tree.text(BENCHMARKS)))
    text = tree.text("README.md")
    section = re.search(r"^## Figures$.*?(?=^## |\Z)", text, re.M | re.S)
    for match in FIGURE.finditer(text, *section.span()):
        if match[0] not in measured:
            yield ("README.md", line_of(text, match.start()),
                   f"the figure {match[0]} is not in {BENCHMARKS}")


def check_grouping(tree):
    for folder in GROUPED:
        headers = [path for path in tree.matching(".h")
                   if os.path.dirname(path) == folder]
        for path in headers[TOP_HEADERS_MAX:]:
            yield path, 1, (f"{folder}/ has over {TOP_HEADERS_MAX} headers; "
                            "move some to the folders of their jobs")


def check_places(tree):
    for path in tree.files:
        top = path.split("/", 1)[0]
        if top not in TOP_LEVEL and not path.startswith("."):
            yield path, 1, f"the top level has no room for {top}"
        text = tree.text(path)
        for needle in MACHINE_PATHS:
            at = text.find(needle)
            if at >= 0:
                yield path, line_of(text, at), f"a path of one machine: {needle}"


RULES = (check_includes, check_imports, check_banned, check_lengths,
         check_classes, check_expected_failures, check_rule_paths, check_guards,
         check_dead, check_links, check_anchors, check_figures, check_grouping,
         check_places)


def findings(root):
    tree = Tree(root)
    return sorted(found for rule in RULES for found in rule(tree))


def main():
    here = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
    parser = argparse.ArgumentParser()
    parser.add_argument("root", nargs="?", default=here)
    parser.add_argument("--large-classes", action="store_true",
                        help=f"print a new {class_sizes.RECORD}")
    options = parser.parse_args()
    root = options.root
    if options.large_classes:
        print(class_sizes.record(product_sources(Tree(root))), end="")
        return 0
    found = findings(root)
    for path, line, what in found:
        print(f"{path}:{line}: {what}")
    print(f"{len(Tree(root).files)} files, {len(found)} findings")
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
