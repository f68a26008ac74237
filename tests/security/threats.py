#!/usr/bin/env python3
"""Each test that README.md names for a threat exists; --run runs them."""

import argparse
import pathlib
import re
import subprocess
import sys
import tempfile


def beginnings() -> list[str]:
    page = pathlib.Path(__file__).with_name("README.md").read_text("utf-8")
    return sorted({name for row in page.splitlines() if row.startswith("|")
                   for name in re.findall(r"`([^`]+)`", row.split("|")[-2])})


def tests_of(build: pathlib.Path) -> list[str]:
    # From a folder of its own: a ctest that runs this one keeps its logs there.
    with tempfile.TemporaryDirectory() as folder:
        pathlib.Path(folder, "CTestTestfile.cmake").write_text(
            f'subdirs("{build.resolve()}")\n', "utf-8")
        listed = subprocess.run(["ctest", "--test-dir", folder, "--show-only"],
                                capture_output=True, text=True, check=True)
    return re.findall(r"Test +#\d+: (.*)", listed.stdout)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--build", required=True, type=pathlib.Path)
    parser.add_argument("--run", action="store_true")
    options = parser.parse_args()
    named, tests = beginnings(), tests_of(options.build)
    missing = [name for name in named
               if not any(test.startswith(name) for test in tests)]
    if missing or not named:
        print(f"of {len(named)} names, no test begins with: {missing}")
        return 1
    if not options.run:
        return 0
    return subprocess.call(["ctest", "--test-dir", options.build, "-j", "2",
                            "--output-on-failure", "-R",
                            f"^({'|'.join(named)})"])


if __name__ == "__main__":
    sys.exit(main())
