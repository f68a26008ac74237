"""The limit on the size of the product's classes, a rule of tests/tidy.py.

A class is as large as its methods in all .cc files together, so spreading it
over files gains nothing. A class that is too large gives state to a new one.
"""

import re
from collections import Counter
from typing import Iterator

import cpp_text

CLASS_LINES_MAX = 600
HELPER_LINES_MAX = 70  # of other classes, in a file that holds one class
RECORD = "tests/large_classes.txt"
RECORD_HEAD = f"""\
# Classes with over {CLASS_LINES_MAX} lines of methods. They may only shrink.
# To record that one has: python3 tests/tidy.py --large-classes > {RECORD}
"""


def method_lines(text: str) -> Counter[str]:
    lines: Counter[str] = Counter()
    for function in cpp_text.functions(text):
        if function.owner:
            lines[function.owner] += function.last - function.head + 1
    return lines


def lines_of_only_class(text: str) -> int:
    """The lines of methods in a file that holds one class, and otherwise 0.
    Nested classes belong to the class around them."""
    lines: Counter[str] = Counter()
    for name, count in method_lines(text).items():
        lines[re.sub(r"(\b[A-Z]\w*)::.*", r"\1", name)] += count
    largest = max(lines.values(), default=0)
    return largest if lines.total() - largest <= HELPER_LINES_MAX else 0


def large(sources: dict[str, str]) -> dict[str, tuple[int, str]]:
    """Each class above the limit: its size, and the file with most of it."""
    parts: dict[str, Counter[str]] = {}
    for path, text in sources.items():
        for name, count in method_lines(text).items():
            # Each file has an unnamed namespace of its own.
            name = name.replace(cpp_text.UNNAMED, f"({path})")
            parts.setdefault(name, Counter())[path] = count
    return {name: (files.total(), files.most_common(1)[0][0])
            for name, files in sorted(parts.items())
            if files.total() > CLASS_LINES_MAX}


def record(sources: dict[str, str]) -> str:
    return RECORD_HEAD + "".join(
        f"{name} {size}\n" for name, (size, _) in large(sources).items())


def check(sources: dict[str, str],
          recorded: str) -> Iterator[tuple[str, int, str]]:
    found = large(sources)
    limits = {}
    for entry in re.finditer(r"^([^#\s]\S*) (\d+)$", recorded, re.M):
        limits[entry[1]] = int(entry[2])
        if entry[1] not in found:
            yield (RECORD, cpp_text.line_of(recorded, entry.start()),
                   f"{entry[1]} is within the limit or gone; remove this line")
    for name, (size, path) in found.items():
        limit = limits.get(name, CLASS_LINES_MAX)
        if size > limit:
            yield (path, 1, f"{name} has {size} lines of methods in all files; "
                            f"at most {limit}")
