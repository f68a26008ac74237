"""Finds the functions in C++ source by matching braces, for tests/tidy.py."""

import functools
import re
from typing import NamedTuple

CODE_NOISE = re.compile(
    r'R"(?P<tag>\w*)\(.*?\)(?P=tag)"'      # raw strings
    r'|"(?:\\.|[^"\\\n])*"'                # strings
    r"|(?<![0-9a-fA-F])'(?:\\.|[^'\\\n])+'"  # characters, not 1'000
    r"|//[^\n]*|/\*.*?\*/",                # comments
    re.DOTALL)
# What a head starts with (after labels and template parameters) when its brace
# opens a scope in which functions may stand.
SCOPE = re.compile(r"\s*(?:(?:public|private|protected)\s*:\s*|inline\s+|"
                   r"template\s*<[^{;]*?>\s*(?=[a-z]))*"
                   r"(?P<kind>namespace|class|struct|union|enum|extern)\b"
                   r"\s*(?:\[\[.*?\]\]\s*)?(?P<name>\w+(?:::\w+)*)?")
UNNAMED = "(unnamed)"


class Function(NamedTuple):
    head: int   # the line on which its signature starts
    first: int  # the lines of its braces
    last: int
    owner: str  # the qualified name of its class; empty for a free function


def blank(match: re.Match[str]) -> str:
    """The same number of lines and columns, with nothing in them."""
    return re.sub(r"[^\n]", " ", match.group(0))


def code_only(text: str) -> str:
    """`text` with comments and literals blanked out."""
    return CODE_NOISE.sub(blank, text)


def line_of(text: str, offset: int) -> int:
    return text.count("\n", 0, offset) + 1


def owner_of(heads: list[str]) -> str:
    """The class of a function, given the heads of its scopes and its own."""
    names = [scope["name"] or UNNAMED for scope in map(SCOPE.match, heads[:-1])
             if scope and scope["kind"] != "extern"]
    # Template arguments can hold parentheses, as in std::function<void()>.
    head, removed = re.sub(r"\boperator\b[^(]*", "operator", heads[-1]), 1
    while removed:
        head, removed = re.subn(r"<[^<>]*>", "", head)
    if method := re.match(r"[^(=]*?([\w:]+)::\s*~?\w+\s*\(", head):
        names += method[1].split("::")
    # Classes start with a capital, and namespaces do not.
    is_class = names and names[-1].rpartition("::")[2][:1].isupper()
    return "::".join(names) if is_class else ""


@functools.cache
def functions(text: str) -> list[Function]:
    """The outermost function bodies.

    A `{` opens a function if what stands before it, back to the last `;`, `{`
    or `}`, has a parameter list and is no class or namespace.
    """
    code = code_only(text)
    code = re.sub(r"^[ \t]*#(?:[^\n\\]|\\.|\\\n)*", blank, code, flags=re.M)
    found = []
    start = 0
    # For each open brace: where its head starts, the head, and whether it opens
    # a function.
    stack: list[tuple[int, str, bool]] = []
    inside = False
    for match in re.finditer(r"[{};]", code):
        char, at = match.group(0), match.start()
        if char == "{":
            head = code[start:at]
            opens = not inside and ")" in head and not SCOPE.match(head)
            stack.append((start, head, opens))
            inside |= opens
        elif char == "}" and stack:
            start, head, opened = stack.pop()
            inside &= not opened
            if re.match(r"\s*[,{]", code[at + 1:at + 200]):
                continue  # it was a member's initializer: a_{1}, b_{2}
            if opened:
                brace = start + len(head)
                found.append(Function(
                    line_of(code, brace - len(head.lstrip())),
                    line_of(code, brace), line_of(code, at),
                    owner_of([outer for _, outer, _ in stack] + [head])))
        start = at + 1
    return found
