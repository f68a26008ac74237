#!/usr/bin/env python3
"""Runs a Ninja build and shows the time left: build_progress.py COMMAND..."""

import os
import re
import shutil
import signal
import subprocess
import sys
import time
from typing import BinaryIO, Callable, Iterable

NINJA_STATUS = "[%f/%t] "
STATUS = re.compile(rb"\[(\d+)/(\d+)\] (.*)")
ERASE_LINE = b"\r\x1b[K"
# The first steps are mostly quick ones, such as code generation.
WARM_UP_SECONDS = 10


def time_left(done: int, total: int, elapsed: float) -> bytes:
    """Assumes that the remaining steps take as long as those done so far."""
    if not 0 < done < total or elapsed < WARM_UP_SECONDS:
        return b""
    seconds = elapsed / done * (total - done)
    if seconds < 55:
        return b", about %d s left" % max(10, round(seconds, -1))
    return b", about %d min left" % round(seconds / 60)


def relay(lines: Iterable[bytes], out: BinaryIO, terminal: bool,
          clock: Callable[[], float] = time.monotonic) -> None:
    """On a terminal, each status line replaces the previous one."""
    started = clock()
    line_is_open = False
    for line in lines:
        status = STATUS.match(line)
        if status:
            done, total = int(status[1]), int(status[2])
            left = time_left(done, total, clock() - started)
            line = b"[%d/%d%s] %s\n" % (done, total, left, status[3])
            if terminal:
                width = shutil.get_terminal_size().columns - 1
                line = ERASE_LINE + line.rstrip()[:width]
        elif line_is_open:
            line = b"\n" + line
        line_is_open = terminal and status is not None
        out.write(line)
        out.flush()
    if line_is_open:
        out.write(b"\n")


def main(command: list[str]) -> int:
    terminal = sys.stdout.isatty() and os.environ.get("TERM", "dumb") != "dumb"
    # Ctrl-C reaches the build too; wait for it to clean up. Unlike SIG_IGN, a
    # handler is not inherited.
    signal.signal(signal.SIGINT, lambda *_: None)
    with subprocess.Popen(
            command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
            env={**os.environ, "NINJA_STATUS": NINJA_STATUS}) as build:
        assert build.stdout is not None
        relay(build.stdout, sys.stdout.buffer, terminal)
    return build.returncode if build.returncode >= 0 else 128 - build.returncode


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]) if len(sys.argv) > 1 else __doc__)
