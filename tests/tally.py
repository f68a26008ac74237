"""Turns the report of ctest into the verdict of `./dev test`.

Usage: tally.py [--left-out N] {REPORT CTEST_EXIT_STATUS}...

Lists the slowest tests, the known defects, what was skipped (a skipped test has
proved nothing) and what failed, then prints, as its last line,
`N passed, N failed`, with `, N skipped` if any were. Exit status 0 only if
something passed and nothing failed. A test that could not be run at all counts
as failed.
"""

import argparse
import re
import sys
import xml.etree.ElementTree as ElementTree
from pathlib import Path


def tally(report_xml):
    """Returns (passed, failed, skipped): lists of (name, why)."""
    passed, failed, skipped = [], [], []
    for case in ElementTree.fromstring(report_xml).iter("testcase"):
        name, status = case.get("name"), case.get("status")
        reason = case.find("skipped")
        message = reason.get("message", "") if reason is not None else ""
        if status == "run":
            passed.append((name, ""))
        elif status == "disabled" or message.startswith("SKIP_"):
            skipped.append((name, message))
        else:
            failure = case.find("failure")
            why = failure.get("message", "") if failure is not None else message
            failed.append((name, why or status))
    return passed, failed, skipped


def verdict(passed, failed, skipped):
    line = f"{len(passed)} passed, {len(failed)} failed"
    return line + (f", {len(skipped)} skipped" if skipped else "")


def durations(report_xml):
    return [(float(case.get("time", 0)), case.get("name"))
            for case in ElementTree.fromstring(report_xml).iter("testcase")]


def failure_output(report_xml: str) -> list[str]:
    """The end of each failed test's output, for logs that are cut short."""
    return [f"{case.get('name')}:" + "".join(
        f"\n    {line[:200]}" for line in
        case.findtext("system-out", "").strip().splitlines()[-10:])
        for case in ElementTree.fromstring(report_xml).iter("testcase")
        if case.get("status") == "fail"]


def known_defects(report_xml: str) -> list[str]:
    """From tests/known_defect.h, and the simulator's plans that still fail."""
    found = []
    for case in ElementTree.fromstring(report_xml).iter("testcase"):
        name, output = case.get("name", ""), case.findtext("system-out", "")
        found += [f"{name} ({condition})" for condition in
                  re.findall(r"^KNOWN DEFECT: (.*)", output, re.M)]
        if case.get("status") == "run":
            found += re.findall(r"^sim: known defect: (.*)", name)
    return found


def todo_tests(folder: Path) -> list[str]:
    """Node.js's tests with the option `todo`. They are read from the source,
    because one test of ctest runs many of them and hides their output."""
    found = []
    for path in sorted(folder.glob("*.mjs")):
        text = path.read_text("utf-8")
        options = r"\{[^{}]*\btodo\b"
        marks = [options, *re.findall(rf"const (\w+) = {options}", text)]
        tests = re.findall(r"\b(?:test|it)(\.todo)?\(\s*([\"'`])(.*?)\2"
                           rf"(,\s*(?:{'|'.join(marks)})\b)?", text)
        found += [f"{name} (todo in {path.name})"
                  for suffix, _, name, mark in tests if suffix or mark]
    return found


def read(report, ctest_status):
    """Returns (passed, failed, skipped, durations, the output of failed tests,
    known defects) of one run of ctest."""
    try:
        with open(report, encoding="utf-8", errors="replace") as file:
            xml = file.read()
        passed, failed, skipped = tally(xml)
    except (OSError, ElementTree.ParseError) as error:
        print(f"no report of the tests: {error}")
        return [], [("ctest", "no report")], [], [], [], []
    # ctest can fail for reasons that no single test shows.
    if int(ctest_status) != 0 and not failed:
        failed.append(("ctest", f"exit status {ctest_status}"))
    return (passed, failed, skipped, durations(xml), failure_output(xml),
            known_defects(xml))


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("--left-out", type=int, default=0)
    parser.add_argument("runs", nargs="+")
    options = parser.parse_args()
    runs = map(read, options.runs[::2], options.runs[1::2])
    passed, failed, skipped, times, outputs, defects = (
        sum(part, []) for part in zip(*runs))
    if not passed and not failed:
        failed.append(("ctest", "no test was run"))
    print("\nSlowest tests:")
    for seconds, name in sorted(times, reverse=True)[:10]:
        print(f"{seconds:7.1f} s  {name}")
    if options.left_out:
        print(f"{options.left_out} tests were left out; "
              "./dev test --full runs them")
    for defect in sorted({*defects, *todo_tests(Path(__file__).parent / "js")}):
        print(f"KNOWN DEFECT: {defect}")
    for name, why in skipped:
        print(f"SKIPPED: {name} ({why})")
    for output in outputs[:5]:
        print(output)
    for name, why in failed:
        print(f"FAILED: {name} ({why})")
    print(verdict(passed, failed, skipped))
    return 1 if failed or not passed else 0


if __name__ == "__main__":
    sys.exit(main())
