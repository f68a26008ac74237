#!/usr/bin/env python3
"""Every library that is compiled into the product has a license notice.

  python3 tests/package/notices_test.py
"""

import re
import sys
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "src/python"))
import build_wheel  # noqa: E402

LAYERS = ("crdt", "replica", "net", "src")
OWN = {*LAYERS, "dovetail", "dovetail.h", "dovetail_edge.h"}
SHARED = {"Python.h", "absl", "benchmark", "capnp", "cjose", "csv.h", "curl",
          "kj", "lua.hpp", "mpack.h", "openssl", "prometheus", "re2",
          "spdlog", "zstd.h", "zstd_errors.h"}
SYSTEM = {"arpa", "dirent.h", "fcntl.h", "grp.h", "iconv.h", "ifaddrs.h",
          "linux", "netdb.h", "netinet", "nmmintrin.h", "poll.h", "pthread.h",
          "pwd.h", "sched.h", "semaphore.h", "signal.h", "spawn.h", "stdbool.h",
          "stddef.h", "stdint.h", "sys", "unistd.h"}
NO_NOTICE_REQUIRED = {"boost"}
ONLY_IN_WEBASSEMBLY = {"sha2.h"}  # src/js/build.py writes those notices
# The first component of a path; the C++ library's headers do not match.
INCLUDE = r'^#include [<"]([\w+-]+(?=/)|[\w+-]+\.\w+)'
ARCHIVE_OR_SCRIPT = r"\b(lib[\w.+-]+\.a|[\w-]+\.min\.js)\b"


def mentioned(pattern, *globs):
    return {name for layer in LAYERS for glob in globs
            for path in (ROOT / layer).rglob(glob)
            for name in re.findall(pattern, path.read_text("utf-8"), re.M)}


class Notices(unittest.TestCase):
    def test_the_list_matches_the_sources(self):
        used = (mentioned(INCLUDE, "*.h", "*.cc")
                | mentioned(ARCHIVE_OR_SCRIPT, "CMakeLists.txt", "*.cmake"))
        self.assertEqual(
            used - OWN - SHARED - SYSTEM - NO_NOTICE_REQUIRED
            - ONLY_IN_WEBASSEMBLY,
            {name for _, _, *names in build_wheel.embedded_libraries()
             for name in names},
            "update src/package/embedded_libraries.txt or this test's sets")

    @unittest.skipUnless(Path("/etc/debian_version").exists(), "needs Debian")
    def test_each_library_has_a_notice(self):
        for package, where, *_ in build_wheel.embedded_libraries():
            notice = Path("/usr/share/doc", package, "copyright")
            self.assertTrue(notice.exists(), notice)
            self.assertEqual(notice in build_wheel.embedded_licenses(),
                             where != "programs", package)


if __name__ == "__main__":
    unittest.main()
