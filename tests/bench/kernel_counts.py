"""What the kernel counts of some processes while a benchmark runs."""

import contextlib
import functools
import re
import shutil
import subprocess
from collections.abc import Iterator, Sequence
from pathlib import Path

TRACEPOINT = "raw_syscalls:sys_enter"
# Keys of a benchmark's report, per operation, and their labels.
LABELS = {"system_calls": "system calls",
          "context_switches": "context switches",
          "file_reads": "file reads"}


@functools.cache
def can_count_system_calls() -> bool:
    """It takes perf, a mounted tracefs and, on most systems, root."""
    return shutil.which("perf") is not None and subprocess.run(
        ["perf", "stat", "-e", TRACEPOINT, "true"], capture_output=True,
        check=False).returncode == 0


def text_of(path: Path) -> str:
    try:
        return path.read_text("utf-8")
    except (FileNotFoundError, ProcessLookupError):  # its thread has ended
        return ""


def total(paths: Sequence[Path], pattern: str) -> int:
    return sum(int(number) for path in paths
               for number in re.findall(pattern, text_of(path)))


def threads_of(pids: Sequence[int]) -> list[Path]:
    return [path for pid in pids
            for path in Path(f"/proc/{pid}").glob("task/*/status")]


def of_compactions(threads: Sequence[Path], file: str) -> list[Path]:
    """That file of each thread that flushes or compacts."""
    return [path.with_name(file) for path in threads
            if text_of(path).startswith("Name:\trocksdb:")]


def compaction_nanoseconds(pids: Sequence[int]) -> int:
    return total(of_compactions(threads_of(pids), "schedstat"), r"^(\d+)")


def compaction_waits_for_disk(pids: Sequence[int]) -> bool:
    return any("\nState:\tD" in text_of(path)
               for path in of_compactions(threads_of(pids), "status"))


def read_counts(pids: Sequence[int]) -> dict[str, int]:
    processes = [Path(f"/proc/{pid}") for pid in pids]
    threads = threads_of(pids)
    # A process's count includes its ended threads.
    background = of_compactions(threads, "io")
    reads = r"syscr: (\d+)"
    return {"context_switches": total(threads, r"ctxt_switches:\s+(\d+)"),
            "file_reads": total([process / "io" for process in processes],
                                reads) - total(background, reads)}


@contextlib.contextmanager
def counting(pids: Sequence[int],
             with_calls: bool = True) -> Iterator[dict[str, int]]:
    """Yields a dictionary that, after the block, has the counts by LABELS.
    Counting system calls slows them down a little."""
    counts: dict[str, int] = {}
    # perf counts for as long as `cat` runs, whose echo shows that it has begun.
    perf = ["perf", "stat", "-x,", "-e", TRACEPOINT, "-p",
            ",".join(map(str, pids)), "--"] * (
                with_calls and can_count_system_calls())
    with subprocess.Popen([*perf, "cat"], stdin=subprocess.PIPE, text=True,
                          stdout=subprocess.PIPE,
                          stderr=subprocess.PIPE) as tracer:
        assert tracer.stdin is not None and tracer.stdout is not None
        print(file=tracer.stdin, flush=True)
        tracer.stdout.readline()
        before = read_counts(pids)
        yield counts
        for name, count in read_counts(pids).items():
            counts[name] = count - before[name]
        if calls := re.search(r"^(\d+),", tracer.communicate()[1], re.M):
            counts["system_calls"] = int(calls[1])
