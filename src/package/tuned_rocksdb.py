#!/usr/bin/env python3
"""Builds RocksDB for speed, once, and prints the path of the library.

The source is that of the installed librocksdb-dev, whose headers therefore fit.
Unlike Debian's build it has no assertions and no hooks for tests,
and on x86-64 it leaves checksums to the processor. The library is kept in
$XDG_CACHE_HOME/dovetail (by default below ~/.cache).
"""

import glob
import hashlib
import os
import platform
import subprocess
import sys
import tempfile

from debian_source import fetch_source

FLAGS = ("-O2 -DNDEBUG -fstack-protector-strong -fstack-clash-protection "
         "-D_FORTIFY_SOURCE=2 "
         "-include cstdint")  # which some headers of RocksDB 7.8 forget
# The same kinds of compression as Debian's, so that either opens all data.
ON = ("WITH_BZ2", "WITH_LZ4", "WITH_SNAPPY", "WITH_ZLIB", "WITH_ZSTD",
      "PORTABLE", "USE_RTTI", "CMAKE_UNITY_BUILD",
      # A node detects slow reads and tombstones by these counters.
      "WITH_PERF_CONTEXT", "WITH_IOSTATS_CONTEXT")
OFF = ("WITH_GFLAGS", "WITH_LIBURING", "WITH_TOOLS", "WITH_CORE_TOOLS",
       "WITH_BENCHMARK_TOOLS", "WITH_TRACE_TOOLS", "ROCKSDB_BUILD_SHARED",
       "FAIL_ON_WARNINGS")


def settings() -> list[str]:
    x86 = platform.machine() == "x86_64"
    return ["-DCMAKE_BUILD_TYPE=Release", "-DCMAKE_UNITY_BUILD_BATCH_SIZE=24",
            f"-DCMAKE_CXX_FLAGS_RELEASE={FLAGS}",
            *(f"-D{name}=ON" for name in ON),
            *(f"-D{name}=OFF" for name in OFF),
            *(["-DFORCE_SSE42=ON", "-DCMAKE_CXX_FLAGS=-march=x86-64-v2"]
              if x86 else [])]


def build(version: str, library: str) -> None:
    cache = os.path.dirname(library)
    os.makedirs(cache, exist_ok=True)
    print(f"building RocksDB {version} for {cache}; this takes minutes, once",
          file=sys.stderr)
    with tempfile.TemporaryDirectory(dir=cache) as folder:
        fetch_source(f"rocksdb={version}", folder)
        source, = glob.glob("rocksdb-*/", root_dir=folder)
        subprocess.run(
            ["cmake", "-S", source, "-B", "build", "-G", "Ninja", *settings()],
            cwd=folder, check=True, stdout=subprocess.DEVNULL)
        subprocess.run(
            ["cmake", "--build", "build", "--target", "rocksdb",
             "-j", str(len(os.sched_getaffinity(0)))],
            cwd=folder, check=True, stdout=sys.stderr)
        os.replace(os.path.join(folder, "build", "librocksdb.a"), library)


def main() -> int:
    cache = os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache")
    recipe = hashlib.sha256(" ".join(settings()).encode()).hexdigest()[:8]
    try:
        version = subprocess.run(
            ["dpkg-query", "-W", "-f=${source:Version}", "librocksdb-dev"],
            stdout=subprocess.PIPE, text=True, check=True).stdout
        library = os.path.abspath(os.path.join(
            cache, "dovetail", f"librocksdb-{version}-{recipe}.a"))
        if not os.path.exists(library):
            build(version, library)
    except (OSError, subprocess.CalledProcessError) as error:
        print(f"tuned_rocksdb: {error}", file=sys.stderr)
        return 1
    print(library)
    return 0


if __name__ == "__main__":
    sys.exit(main())
