#!/usr/bin/env python3
"""What could be said to the previous release can be said to this build.

  python3 tests/released/words_test.py --bin build/dev/bin --wire PROGRAM
  ... --record DIRECTORY      # of a new release: writes down its words

The words are the commands, flags and arguments of `dovetail` and `dovetaild`,
read from their --help, and the methods and fields of the schemas (wire_words.cc
prints them). That release has them in commands.txt and wire.txt. There may be
more now, but what was there must be as it was.
"""

import argparse
import os
import re
import subprocess
import sys
from typing import Iterable, Iterator

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, HERE)
from releases import PREVIOUS, report  # noqa: E402

# "  --node,--nodes TEXT=... (Env:...)", "  --sloppy Excludes: --strict".
OPTION = re.compile(r"^  (-[^\s]+)(?: ([A-Z]{2,})\S*)?( REQUIRED)?", re.M)
USAGE = re.compile(r"^Usage: \S+ (?:[a-z][\w-]* )*?\[OPTIONS\](.*)$", re.M)
COMMAND = re.compile(r"^  ([a-z][\w-]*) ", re.M)
# Only `dovetail backup restore` sets these, so the node's --help omits them.
HIDDEN = ("--restore VALUE", "--more-backups", "--ttls-compared", "--failback")
# The previous release still served the clients of 0.1.0 to 0.3.0.
WITHDRAWN = ("clients: protocol 2", "clients: protocol 3")


def output(command: list[str]) -> str:
    return subprocess.run(command, stdin=subprocess.DEVNULL,
                          capture_output=True, text=True, check=True).stdout


def section(help_text: str, name: str) -> str:
    match = re.search(rf"^{name}:\n(.*?)(?:\n\n|\Z)", help_text, re.M | re.S)
    return match.group(1) if match else ""


def commands(binary: str, path: tuple[str, ...]) -> Iterator[str]:
    """A line for what `path` takes, one for each flag, and those of all
    commands below it."""
    help_text = output([binary, *path[1:], "--help"])
    usage = USAGE.search(help_text)
    assert usage is not None, help_text
    name = " ".join(path)
    yield f"{name}:{usage.group(1).rstrip()}"
    for match in OPTION.finditer(section(help_text, "Options")):
        names, value, required = match.groups()
        for flag in names.split(","):
            yield (f"{name} {flag}{' VALUE' if value else ''}"
                   f"{required or ''}")
    for command in COMMAND.findall(section(help_text, "Subcommands")):
        yield from commands(binary, (*path, command))


def all_commands(binaries: str) -> list[str]:
    return [line for name in ("dovetaild", "dovetail")
            for line in commands(os.path.join(binaries, name), (name,))]


def hidden_flags(binaries: str) -> Iterator[str]:
    """Those that the node accepts. The unknown flag keeps it from starting."""
    for flag in HIDDEN:
        done = subprocess.run(
            [os.path.join(binaries, "dovetaild"), *flag.split(), "--unknown"],
            capture_output=True, text=True, check=False)
        if "argument was not expected: --unknown\n" in done.stderr:
            yield f"dovetaild {flag}"


def takes_as_much(then: str, now: str) -> bool:
    """Whether who gave the arguments `then` may go on: none is gone, none more
    is needed, and many may be given where many could."""
    old, new = then.split(), now.split()
    if len(new) < len(old):
        return False
    for before, after in zip(old, new):
        if after.startswith("[") < before.startswith("["):
            return False
        if ("..." in after) < ("..." in before):
            return False
    return all(more.startswith("[") for more in new[len(old):])


def lost_commands(then: Iterable[str], now: Iterable[str]) -> Iterator[str]:
    takes = dict(line.split(":", 1) for line in now if ":" in line)
    have = set(now)
    for line in then:
        command, colon, arguments = line.partition(":")
        if not colon:
            if line not in have:
                yield f"gone, or it takes a value now, or none: {line}"
        elif command not in takes:
            yield f"gone: {command}"
        elif not takes_as_much(arguments, takes[command]):
            yield (f"{command} took \"{arguments.strip()}\", and takes "
                   f"\"{takes[command].strip()}\"")
    known = set(then)
    existed = {line.split(":")[0] for line in known if ":" in line}
    for line in now:
        if (line.endswith(" REQUIRED") and line not in known
                and line.split(" -")[0] in existed):
            yield f"needed now, and was not: {line}"


def lines_of(name: str) -> list[str]:
    with open(os.path.join(HERE, PREVIOUS, name), encoding="utf-8") as file:
        return file.read().splitlines()


def record(directory: str, name: str, lines: list[str]) -> None:
    with open(os.path.join(directory, name), "w", encoding="utf-8") as file:
        file.write("".join(f"{line}\n" for line in lines))


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.split("\n", 1)[0])
    parser.add_argument("--bin", required=True)
    parser.add_argument("--wire", required=True)
    parser.add_argument("--record")
    options = parser.parse_args()
    said = [*all_commands(options.bin), *hidden_flags(options.bin)]
    wire = output([options.wire]).splitlines()
    if options.record:
        record(options.record, "commands.txt", said)
        record(options.record, "wire.txt", wire)
        return 0
    found = list(lost_commands(lines_of("commands.txt"), said))
    found += [f"gone, or of another number or type: {line}"
              for line in lines_of("wire.txt")
              if line not in {*wire, *WITHDRAWN}]
    return report(
        found, f"{len(said)} words of commands, {len(wire)} of the wire")


if __name__ == "__main__":
    sys.exit(main())
