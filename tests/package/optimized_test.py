#!/usr/bin/env python3
"""Is the node that BOLT has rewritten as safe and as debuggable as before?

  python3 tests/package/optimized_test.py build/release/bin

`./dev package` and `./dev test --full` optimize the node in that directory.
"""

import os
import re
import subprocess
import sys
import tempfile
import unittest

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, os.pardir, "demo"))
from cluster import free_port  # noqa: E402

BIN = os.path.abspath(sys.argv[1])
NODE = os.path.join(BIN, "dovetaild")


def output(*command):
    return subprocess.run(command, stdin=subprocess.DEVNULL, text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          check=True, timeout=240).stdout


def hardening(program):
    text = output("readelf", "--wide", "--file-header", "--segments",
                  "--dynamic", program)
    return {"position independent": bool(re.search(r"Type: +DYN", text)),
            "read-only relocations": "GNU_RELRO" in text,
            "bound at the start": bool(re.search(r"\bNOW\b|BIND_NOW", text)),
            "stack not executable": bool(re.search(r"GNU_STACK.* RW ", text)),
            "no writable code": not re.search(r"LOAD.* RWE ", text)}


class Optimized(unittest.TestCase):
    def test_it_was_rewritten(self):
        self.assertIn(".note.bolt_info", output("readelf", "-SW", NODE))

    def test_it_is_hardened_like_the_other_programs(self):
        found = hardening(NODE)
        self.assertEqual(found, hardening(os.path.join(BIN, "dovetail")))
        self.assertTrue(all(found.values()), found)

    def test_a_stack_trace_names_every_frame_down_to_main(self):
        taken = set()
        with tempfile.TemporaryDirectory() as folder:
            trace = output(
                "gdb", "--batch", "--nx", "-ex", "set breakpoint pending on",
                "-ex", "break listen", "-ex", "run", "-ex", "backtrace",
                "--args", NODE, "--cluster", "test", "--node", "a",
                "--data-dir", f"{folder}/a",
                "--listen", f"127.0.0.1:{free_port(taken)}",
                "--peer-listen", f"127.0.0.1:{free_port(taken)}")
        frames = re.findall(r"^#\d+ +(.*)$", trace, re.M)
        self.assertGreater(len(frames), 3, trace)
        self.assertTrue(any("dovetail::" in it for it in frames), trace)
        self.assertNotIn("??", "".join(frames), trace)
        # main has no frame if it ends with a tail call.
        self.assertIn("::Main(int, char**)", "".join(frames), trace)


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
