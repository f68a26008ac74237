#!/usr/bin/env python3
"""Makes the manual page of a program from its --help, for man(1).

  python3 src/package/manual.py PROGRAM SECTION VERSION > dovetail.1
"""

import os
import re
import sys

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from help_tree import Command, Entry, read  # noqa: E402

SEE_ALSO = {"dovetail": "dovetaild (8)", "dovetaild": "dovetail (1)",
            "dovetail-bench": "dovetail (1)"}


def roff(text: str) -> str:
    """`text` as it is: nothing in it is a request or an escape."""
    text = text.replace("\\", "\\e").replace("-", "\\-")
    return re.sub(r"^(?=[.'])", r"\\&", text, flags=re.M)


def verbatim(text: str) -> list[str]:
    return [".PP", ".nf", roff(text), ".fi"]


def described(entry: Entry) -> list[str]:
    """One option or argument: "--node, --nodes TEXT", and what it does."""
    names = ", ".join(f"\\fB{roff(name)}\\fR" for name in entry.name.split(","))
    kind = re.match(r"[A-Z]+(?= |:|=|$)", entry.value)
    default = re.search(r"=(\S+)", entry.value)
    variable = re.search(r"\(Env:(\w+)\)", entry.value)
    notes = []
    if default and default.group(1) != "default":
        notes.append(f"default {default.group(1)}")
    notes += [f"or the variable {variable.group(1)}"] if variable else []
    text = entry.text + (f" ({', '.join(notes)})" if notes else "")
    if kind and entry.name.startswith("-"):
        names += f" \\fI{kind.group(0)}\\fR"
    return [".TP", names, roff(text) or "\\&"]


def has_own_text(entry: Entry) -> bool:
    return "--help" not in entry.name and bool(entry.text)


def commands(parent: Command) -> list[str]:
    """A part for each command below it, with its own options."""
    lines = []
    for command in parent.commands:
        usage = command.usage.replace(" [OPTIONS]", "")
        lines += [f'.SS "{roff(usage)}"', roff(command.text)]
        for section in ("Positionals", "Options"):
            for entry in filter(has_own_text, command.entries(section)):
                lines += described(entry)
        lines += commands(command)
        if command.footer not in ("", parent.footer):
            lines += verbatim(command.footer)
    return lines


def page(program: Command, section: str, version: str) -> list[str]:
    name = program.words[0]
    text = program.text.removeprefix(f"{name}: ").rstrip(".")
    lines = [f'.TH {name.upper()} {section} "" "Dovetail {version}"',
             ".SH NAME", f"{name} \\- {roff(text[0].lower() + text[1:])}",
             ".SH SYNOPSIS", f"\\fB{roff(program.usage)}\\fR",
             ".SH OPTIONS"]
    for entry in program.entries("Options"):
        lines += described(entry)
    if program.commands:
        lines += [".SH COMMANDS",
                  "The options above may appear before or after any command.",
                  *commands(program)]
    lines += [".SH NOTES", *verbatim(program.footer)]
    return lines + [".SH SEE ALSO", f".BR {SEE_ALSO[name]}"]


def main() -> int:
    if len(sys.argv) != 4:
        print(__doc__, file=sys.stderr)
        return 2
    program, section, version = sys.argv[1:]
    print("\n".join(page(read(program, [os.path.basename(program)]), section,
                         version)))
    return 0


if __name__ == "__main__":
    sys.exit(main())
