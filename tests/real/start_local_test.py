#!/usr/bin/env python3
"""`cluster start-local` turns the autopilot on only with --autopilot."""

import argparse
import os
import sys
import tempfile

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, os.pardir))
import tour_test  # noqa: E402

PAGE = """```sh tour
dovetail cluster start-local {arguments}
dovetail cluster autopilot | grep -Eo '^autopilot: \\w+'  # prints {state}
dovetail set add shop cart:1 milk
dovetail cluster stop-local
dovetail cluster start-local {arguments}
dovetail cluster autopilot | grep -Eo '^autopilot: \\w+'  # prints {state}
dovetail set read shop cart:1  # prints {{milk}}
```"""
CASES = (("3 --autopilot", "autopilot: on"), ("1 --autopilot", "autopilot: on"),
         ("1", "autopilot: off"))


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bin", required=True, type=os.path.abspath)
    binaries = parser.parse_args().bin
    taken: set[int] = set()
    for arguments, state in CASES:
        commands = tour_test.script(
            PAGE.format(arguments=arguments, state=state), taken)
        with tempfile.TemporaryDirectory() as directory:
            failure = tour_test.run(commands, directory, binaries)
        if failure:
            print(f"start-local {arguments}: {failure}")
            return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
