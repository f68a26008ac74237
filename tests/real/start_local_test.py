#!/usr/bin/env python3
"""`cluster start-local` and `dovetail-bench`, as a new user runs them."""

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
MISTAKES = r"""```sh tour
says() {  # STATUS TEXT COMMAND...
  local status=0
  "${@:3}" > said 2>&1 || status=$?
  [[ $status == "$1" ]] && grep -qe "$2" said && return
  echo "$*"; cat said; exit 1
}
soon() {  # COMMAND...
  local deadline=$((SECONDS + 30))
  until "$@"; do
    ((SECONDS < deadline)) || { echo "timed out: $*"; exit 1; }
    sleep 0.2
  done
}
start="dovetail cluster start-local"
$start 2
says 1 "already running" $start 2
kill -9 "$(cat dovetail-local/n2.pid)"
soon $start 2
dovetail set add shop cart:1 milk --w all
dovetail cluster stop-local
says 1 "new --dir" $start 3 --zones 2
test ! -e dovetail-local/n3
rm -r dovetail-local
$start 2 --autopilot
soon grep -q "epoch 2" dovetail-local/n1.log
dovetail cluster stop-local
says 0 "has 2 members" $start 1
dovetail cluster stop-local
rm -r dovetail-local
eval "$($start 1 --dir "a b'c" | grep -e export -e stop-local)"
test -f "$DOVETAIL_IDENTITY"
unset DOVETAIL_IDENTITY
mv "a b'c" dovetail-local
says 0 "autopilot on" $start 1 --autopilot

bench="dovetail-bench --records 10 --in-flight 1"
says 0 "5 reads found no" $bench --skip-load --workload c --operations 5
says 0 " [12] a second" $bench --skip-load --rate 0.1 --seconds 0.6
says 0 "without" $bench --skip-run --nodes $DOVETAIL_NODES,127.0.0.1:7109
says 1 "first error: .*9" $bench --w 9
says 1 "cannot write" sh -c "$bench --skip-run > /dev/full"
says 2 "operations" $bench --operations -1
says 2 "rate" $bench --rate nan
says 2 "seconds" $bench --seconds 1e-12
says 2 "skip" $bench --skip-load --skip-run
says 2 "process id" $bench --server-pids x
```"""


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bin", required=True, type=os.path.abspath)
    binaries = parser.parse_args().bin
    taken: set[int] = set()
    pages = {arguments: PAGE.format(arguments=arguments, state=state)
             for arguments, state in CASES}
    for arguments, page in (pages | {"with mistakes": MISTAKES}).items():
        commands = tour_test.script(page, taken)
        with tempfile.TemporaryDirectory() as directory:
            failure = tour_test.run(commands, directory, binaries)
        if failure:
            print(f"start-local {arguments}: {failure}")
            return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
