#!/usr/bin/env python3
"""A program outside of this tree gets the client library, builds and runs.

  program_test.py --bin build/dev/bin --work DIRECTORY --installed build/dev
  program_test.py --bin build/dev/bin --work DIRECTORY --fetched

The program and its CMakeLists.txt are those of README.md, "From C++", in an
empty folder. --installed: `cmake --install` of that build, and find_package.
--fetched: FetchContent, from a git repository of the tree as it is now. The
program then writes to a node and reads from it. With --installed the program of
docs/edge.md follows.

It works in a folder of DIRECTORY that it deletes before and after. While the
name stays the same, ccache knows what was compiled there.
"""

import argparse
import os
import re
import shutil
import subprocess
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.dirname(os.path.dirname(HERE))
sys.path.insert(0, os.path.join(ROOT, "tests", "released"))
from node import LoneNode  # noqa: E402

PAGE = os.path.join(ROOT, "README.md")
EDGE_PAGE = os.path.join(ROOT, "docs", "edge.md")
REPOSITORY = "/path/to/dovetail"  # as the page says it
FETCH = re.compile(r"^include\(FetchContent\)\n.*^FetchContent_MakeAvailable"
                   r"\(dovetail\)\n", re.M | re.S)
SECONDS_MAX = 1500  # the library from nothing, on a machine that is busy


class Failed(Exception):
    """A command, with what it printed."""


def run(*command: str, directory: str, lines: str = "") -> str:
    """Its output."""
    done = subprocess.run(
        command, cwd=directory, input=lines, text=True,
        stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False,
        timeout=SECONDS_MAX)
    if done.returncode != 0:
        raise Failed(f"{' '.join(command)}: status {done.returncode}\n"
                     f"{done.stdout}")
    return done.stdout


def block(language: str, page: str = PAGE) -> str:
    """The first block of the page in this language."""
    with open(page, encoding="utf-8") as file:
        found = re.search(rf"^```{language}\n(.*?)^```$", file.read(),
                          re.M | re.S)
    if found is None:
        raise Failed(f"{page} has no block of {language}")
    return found.group(1)


def commit_tree(directory: str) -> str:
    """A git repository with one commit: the tree as it is now."""
    repository = os.path.join(directory, "dovetail.git")
    git = ["git", f"--git-dir={repository}", f"--work-tree={ROOT}",
           "-c", "user.name=test", "-c", "user.email=test@localhost"]
    run("git", "init", "-q", "--bare", "-b", "main", repository,
        directory=directory)
    run(*git, "add", "--all", ROOT, directory=ROOT)
    run(*git, "commit", "-q", "-m", "The tree as it is", directory=ROOT)
    return repository


def write_program(directory: str, cmake: str, address: str) -> None:
    program = re.sub(r"127\.0\.0\.1:710\d", address, block("cpp"))
    for name, text in (("shop.cc", program), ("CMakeLists.txt", cmake)):
        with open(os.path.join(directory, name), "w", encoding="utf-8") as file:
            file.write(text)


def check_edge(build: str, prefix: str, directory: str, node: LoneNode) -> None:
    run("cmake", "--install", build, "--component", "edge", "--prefix", prefix,
        directory=directory)
    run("c++", "-std=c++20", "-fsyntax-only", f"-I{prefix}/include/dovetail",
        f"{build}/tests/released/headers.cc", directory=directory)
    till = os.path.join(directory, "till")
    os.mkdir(till)
    for name, language in (("inventory.cc", "cpp"),
                           ("CMakeLists.txt", "cmake")):
        with open(os.path.join(till, name), "w", encoding="utf-8") as file:
            file.write(re.sub(r"127\.0\.0\.1:710\d", node.address,
                              block(language, EDGE_PAGE)))
    run("cmake", "-G", "Ninja", "-B", "build", f"-DCMAKE_PREFIX_PATH={prefix}",
        directory=till)
    run("cmake", "--build", "build", directory=till)
    node.run("counter", "add", "stock", "{shop17}:apples", "30")
    printed = run("build/inventory", "shop17", directory=till,
                  lines="out apples 2\nnote apples a bit sour\nsync\nshow\n")
    read = node.run("counter", "read", "stock", "{shop17}:apples").stdout
    if (printed, read) != ("apples: 28 (a bit sour)\n0 to send\n", "28\n"):
        raise Failed(f"the till printed {printed!r}, the node has {read!r}")


def check(options: argparse.Namespace, directory: str) -> None:
    cmake, prefix = block("cmake"), os.path.join(directory, "prefix")
    if options.fetched:
        cmake = cmake.replace(REPOSITORY, commit_tree(directory))
    else:
        run("cmake", "--install", os.path.abspath(options.installed),
            "--component", "client", "--prefix", prefix, directory=directory)
        # A program that asks for an earlier release accepts this one.
        cmake = FETCH.sub("find_package(dovetail 0.4 REQUIRED)\n", cmake)
    shop = os.path.join(directory, "shop")
    os.mkdir(shop)
    with LoneNode(options.bin, os.path.join(directory, "data"),
                  os.path.join(directory, "log"),
                  ["--cluster", "shop", "--node", "a"]) as node:
        write_program(shop, cmake, node.address)
        run("cmake", "-G", "Ninja", "-B", "build",
            f"-DCMAKE_PREFIX_PATH={prefix}", directory=shop)
        run("cmake", "--build", "build", directory=shop)
        printed = run("build/shop", directory=shop)
        if printed != "eggs\n":
            raise Failed(f"the program printed {printed!r}")
        read = node.run("set", "read", "shop", "cart:1").stdout
        if read != "{eggs}\n":
            raise Failed(f"the node has {read!r}")
        if options.installed:
            check_edge(os.path.abspath(options.installed), prefix, directory,
                       node)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.split("\n", 1)[0])
    parser.add_argument("--bin", required=True)
    parser.add_argument("--work", required=True, metavar="DIRECTORY")
    source = parser.add_mutually_exclusive_group(required=True)
    source.add_argument("--installed", metavar="BUILD")
    source.add_argument("--fetched", action="store_true")
    options = parser.parse_args()
    directory = os.path.join(os.path.abspath(options.work), "dovetail-outside")
    shutil.rmtree(directory, ignore_errors=True)
    os.makedirs(directory)
    try:
        check(options, directory)
    except Failed as failure:
        print(failure)
        return 1
    finally:
        shutil.rmtree(directory)
    print("the program of README.md builds and runs")
    return 0


if __name__ == "__main__":
    sys.exit(main())
