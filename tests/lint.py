#!/usr/bin/env python3
"""Do the linters and formatters object to a file that is not exempt?

  ./dev lint
  ./dev lint --since COMMIT    # only the files that differ from it
  ./dev lint FILE...    # these, whatever they are

Exempt are the files in tests/lint_older.txt. They are of the first release and
stand there under the names that they had in it: git tells what they are called
now. Lines may only be removed from that list. mypy checks the Python under src/
that was added after the second release, and ShellCheck the scripts that are
newer than this one.

Most of the time goes into the headers of libraries. So files are looked at
many together, and again only when they have changed: those that passed are
remembered in the folder of the build, by content. What a changed header does to
a file that includes it is found when that file changes.
"""

import argparse
import hashlib
import itertools
import os
import re
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from typing import Iterable, Iterator

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
RELEASE = "5aa9710"
OLDER = "tests/lint_older.txt"
UNTYPED_RELEASE = "666189f"
FIRST_LINT = "ae8f8994"
TOGETHER_MAX = 60        # files in one run of clang-tidy
FLAKE8 = ("flake8", "--isolated", "--max-line-length=80")
MYPY = ("mypy", "--strict", "--follow-imports=silent", "--no-error-summary")
CLANG_TIDY = "clang-tidy-22"
CLANG_FORMAT = "clang-format-22"
PRETTIER = os.path.join(ROOT, "src/js/node_modules/.bin/prettier")
CPP = (".h", ".cc")
JAVASCRIPT = (".js", ".mjs", ".ts")
# Programs as they were written against a release: never changed.
KEPT = re.compile(r"tests/released/[0-9a-f]{7,}/")
WITH_TEST_CLUSTER = re.compile(
    r"tests/replica/(?!node_cluster|stamp_author|transfer_test)|"
    r"tests/edge/(?!library)|"
    r"fuzz/(client_call|command_message|follow_call|lying_peer|redis_client)")
ENTRIES = ("main", "LLVMFuzzerTestOneInput")
UNNAMED = "\nnamespace {\n"
ALL_UNNAMED = re.compile(r"\n}  // namespace\n}  // namespace [\w:]+\s*\Z")
FINDING = re.compile(r"^(.+?):(\d+):\d+: (?:warning|error): (.+)$", re.M)


def git(root: str, *arguments: str) -> str:
    return subprocess.run(["git", "-C", root, *arguments], check=True,
                          capture_output=True, text=True).stdout


# --- Which files ------------------------------------------------------------

def renamed(root: str, release: str) -> dict[str, str]:
    """The files of `release`: what each is called now, and was then."""
    then = {name: name for name in
            git(root, "ls-tree", "-r", "--name-only", release).splitlines()}
    what = ("--name-status", "--diff-filter=R", "-M", "-l0")
    moves = (git(root, "log", "--reverse", "--topo-order", "--format=", *what,
                 f"{release}..HEAD") + git(root, "diff", *what, "HEAD"))
    for move in filter(None, moves.splitlines()):
        _, before, after = move.split("\t")
        if before in then:
            then[after] = then.pop(before)
    return then


def exempt(root: str, then: dict[str, str]) -> tuple[set[str], list[str]]:
    """The exempt files by their present names, and what is wrong with the
    list: every earlier version of it must have had all its lines."""
    with open(os.path.join(root, OLDER), encoding="utf-8") as file:
        older = set(file.read().splitlines())
    versions = [set(then.values())]
    for commit in git(root, "log", "--format=%H", "--", OLDER).split():
        versions.append(set(git(root, "show", f"{commit}:{OLDER}").split("\n")))
    added = {name for version in versions for name in older - version}
    wrong = [f"{OLDER}: {name} was added; lines may only be removed"
             for name in sorted(added)]
    return {now for now, name in then.items() if name in older}, wrong


def files_of(root: str, *suffixes: str) -> list[str]:
    listed = git(root, "ls-files", "--cached", "--others", "--exclude-standard",
                 *(f"*{suffix}" for suffix in suffixes)).splitlines()
    return [name for name in sorted(set(listed)) if not KEPT.match(name)
            and os.path.isfile(os.path.join(root, name))]


def changed_since(root: str, commit: str, names: list[str]) -> list[str]:
    """All of `names` if the checks have changed or the commit is unknown."""
    try:
        changed = git(root, "diff", "--name-only", commit, "--").splitlines()
    except subprocess.CalledProcessError:
        print(f"lint: {commit} is unknown, so all files are checked")
        return names
    changed += git(root, "ls-files", "--others",
                   "--exclude-standard").splitlines()
    if ".clang-tidy" in changed:
        return names
    return sorted(set(names).intersection(changed))


# --- What passed before -----------------------------------------------------

class Passed:
    """Files that passed, by a hash of their content and of what looked."""

    def __init__(self, root: str, build: str) -> None:
        self.root = root
        self.path = os.path.join(build, "lint", "passed")
        self.tools = b""
        for name in ("tests/lint.py", ".clang-tidy"):
            with open(os.path.join(root, name), "rb") as file:
                self.tools += file.read()
        self.hashes: set[str] = set()
        if os.path.exists(self.path):
            with open(self.path, encoding="ascii") as lines:
                self.hashes = set(lines.read().split())

    def key(self, name: str) -> str:
        with open(os.path.join(self.root, name), "rb") as file:
            return hashlib.sha256(self.tools + name.encode()
                                  + file.read()).hexdigest()

    def has(self, name: str) -> bool:
        return self.key(name) in self.hashes

    def add(self, names: Iterable[str]) -> None:
        with open(self.path, "a", encoding="ascii") as file:
            file.writelines(self.key(name) + "\n" for name in names)


# --- The linters ------------------------------------------------------------

def part(root: str, folder: str, name: str, number: int) -> str:
    """Lines that include `name` beside others. Several programs have a main(),
    and several tests helpers of one name: those are copied to `folder`, with a
    name for the unnamed namespace that holds all there is in the file."""
    with open(os.path.join(root, name), encoding="utf-8") as file:
        text = file.read()
    if not (name.endswith("_test.cc") and ALL_UNNAMED.search(text)
            and text.count(UNNAMED) == 1):
        return "".join(f"#undef {entry}\n#define {entry} {entry}{number}\n"
                       for entry in ENTRIES) + f'#include "{name}"\n'
    copy = os.path.join(folder, name)
    os.makedirs(os.path.dirname(copy), exist_ok=True)
    with open(copy, "w", encoding="utf-8") as file:
        file.write(text.replace(UNNAMED, f"\nnamespace part{number} {{\n"))
    return f'#include "{copy}"\n'


def include_flags(root: str, build: str) -> list[str]:
    """All that the build names, since files of many targets are one here."""
    folders = [root, build]
    flags: list[str] = []
    commands = os.path.join(build, "compile_commands.json")
    if os.path.exists(commands):
        with open(commands, encoding="utf-8") as file:
            text = file.read()
        folders += re.findall(r"(?:-I|-isystem )(/[^\s\"]+)", text)
        flags = re.findall(r"--gcc-install-dir=\S+|-include/\S+|-DFMT_\S+",
                           text)
    return list(dict.fromkeys([*flags, *(f"-I{it}" for it in folders)]))


def clang_tidy(root: str, build: str, names: list[str]) -> Iterator[str]:
    """Findings in `names`, compiled as one file. If that cannot be, each half
    is tried by itself."""
    folder = os.path.join(build, "lint")
    with tempfile.NamedTemporaryFile("w", dir=folder, suffix=".cc") as file:
        file.writelines(part(root, folder, name, number)
                        for number, name in enumerate(names))
        file.flush()
        done = subprocess.run(
            [CLANG_TIDY, "--quiet", "--header-filter=.*", file.name, "--",
             "-std=c++23", "-w", '-DDOVETAIL_VERSION="lint"',
             '-DDOVETAIL_REFERENCE_MD=""', *include_flags(root, build)],
            cwd=root, capture_output=True, text=True, check=False)
    if done.returncode != 0 and len(names) > 1:
        half = len(names) // 2
        yield from clang_tidy(root, build, names[:half])
        yield from clang_tidy(root, build, names[half:])
        return
    if done.returncode != 0:
        yield (f"{names[0]}: {CLANG_TIDY} cannot compile it: "
               f"{(done.stdout or done.stderr)[:500]}")
        return
    for path, line, what in FINDING.findall(done.stdout):
        inside = folder if path.startswith(folder) else root
        name = os.path.relpath(os.path.join(root, path), inside)
        if name in names:
            yield f"{name}:{line}: {what}"


def flake8(root: str, names: list[str]) -> Iterator[str]:
    done = subprocess.run([*FLAKE8, *names], cwd=root, capture_output=True,
                          text=True, check=False)
    yield from done.stdout.splitlines()
    if done.returncode != 0 and not done.stdout:
        yield from (f"{name}: flake8 failed: {done.stderr[-500:]}"
                    for name in names)


def typed(root: str, release: str) -> list[str]:
    older = renamed(root, release)
    return [name for name in files_of(root, ".py")
            if name not in older and name.startswith("src/")]


def mypy(root: str, build: str, names: list[str]) -> list[str]:
    """It has a cache of its own, which also follows imports."""
    if not names:
        return []
    done = subprocess.run([*MYPY, f"--cache-dir={build}/lint/mypy", *names],
                          env={**os.environ, "MYPYPATH": "src/package"},
                          cwd=root, capture_output=True, text=True, check=False)
    if done.returncode == 0:
        return []
    return done.stdout.splitlines() or [f"mypy failed: {done.stderr[-500:]}"]


def complaints(root: str, names: list[str], *command: str) -> list[str]:
    if not names:
        return []
    done = subprocess.run([*command, *names], cwd=root, capture_output=True,
                          text=True, check=False)
    if done.returncode == 0:
        return []
    return (done.stdout + done.stderr).splitlines() or [f"{command[0]} failed"]


def quick_checks(root: str, names: list[str]) -> Iterator[str]:
    """Formatting and ShellCheck. They take seconds for all files, so they need
    no cache and ignore --since."""
    cpp, javascript, shell = ([name for name in names if name.endswith(kind)]
                              for kind in (CPP, JAVASCRIPT, (".sh",)))
    advice = "not formatted; run ./dev format"
    lines = complaints(root, cpp, CLANG_FORMAT, "--dry-run", "--Werror")
    paths = {path for path, _, _ in FINDING.findall("\n".join(lines))}
    yield from [f"{path}: {advice}" for path in sorted(paths)] or lines
    for line in complaints(root, javascript, PRETTIER, "--list-different"):
        yield f"{line}: {advice}" if line in javascript else line
    # SC1091 only says that a sourced file, such as the system's, was not read.
    yield from complaints(root, shell, "shellcheck", "--format=gcc",
                          "--exclude=SC1091")


def room_of(name: str) -> str:
    """Files of one room can be compiled together, as a rule: tests/replica has
    a Cluster of its own."""
    if WITH_TEST_CLUSTER.match(name):
        return "replica"
    return "tests" if name.startswith("tests/") else "product"


def groups(names: list[str]) -> Iterator[list[str]]:
    """Scripts together; C++ in runs of one clang-tidy, by folder."""
    scripts = [name for name in names if name.endswith(".py")]
    if scripts:
        yield scripts
    code = [name for name in names if not name.endswith(".py")]
    for _, room in itertools.groupby(sorted(code, key=room_of), room_of):
        group = list(room)
        for first in range(0, len(group), TOGETHER_MAX):
            yield group[first:first + TOGETHER_MAX]


def lint(root: str, build: str, names: list[str]) -> Iterator[str]:
    """Findings in `names`; remembers the files that have none."""
    passed = Passed(root, build)
    batches = list(groups(names))

    def check(group: list[str]) -> list[str]:
        return sorted(set(flake8(root, group) if group[0].endswith(".py")
                          else clang_tidy(root, build, group)))

    checked = 0
    with ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        for group, findings in zip(batches, pool.map(check, batches)):
            yield from findings
            found_in = {finding.split(":", 1)[0] for finding in findings}
            passed.add(name for name in group if name not in found_in)
            checked += len(group)
            print(f"lint: {checked} of {len(names)} files", flush=True)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.split("\n", 1)[0])
    parser.add_argument("--build", required=True,
                        help="folder of a build, which has generated headers")
    parser.add_argument("--since", metavar="COMMIT",
                        help="only the files that differ from it")
    parser.add_argument("files", nargs="*")
    options = parser.parse_args()
    build = os.path.abspath(options.build)
    os.makedirs(os.path.join(build, "lint"), exist_ok=True)
    try:
        older, wrong = exempt(ROOT, renamed(ROOT, RELEASE))
        before_lint = renamed(ROOT, FIRST_LINT)
        wrong += mypy(ROOT, build, typed(ROOT, UNTYPED_RELEASE))
    except subprocess.CalledProcessError:
        sys.exit(f"lint: the history back to {RELEASE} tells which files are "
                 "exempt, and git does not have it here. In a shallow clone, "
                 "run: git fetch --unshallow")
    older.update(name for name in before_lint if name.endswith(".sh"))
    names = options.files or [
        name for name in files_of(ROOT, *CPP, *JAVASCRIPT, ".py", ".sh")
        if name not in older]
    wrong += quick_checks(ROOT, names)
    passed = Passed(ROOT, build)
    names = [name for name in names if name.endswith((*CPP, ".py"))
             and (options.files or not passed.has(name))]
    if options.since:
        names = changed_since(ROOT, options.since, names)
    findings = wrong + list(lint(ROOT, build, names))
    print("\n".join(findings + [
        f"{len(names)} files looked at, {len(findings)} findings"]))
    return 1 if findings else 0


if __name__ == "__main__":
    sys.exit(main())
