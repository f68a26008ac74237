"""The time left that `./dev` shows while it builds."""

import io
import os
import subprocess
import sys
import unittest

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, os.pardir, "src"))
import build_progress  # noqa: E402


def relayed(text, terminal, seconds):
    out = io.BytesIO()
    build_progress.relay(io.BytesIO(text), out, terminal,
                         iter([0, *seconds]).__next__)
    return out.getvalue()


class BuildProgressTest(unittest.TestCase):
    def test_a_log_has_estimates_after_the_warm_up(self):
        self.assertEqual(
            b"[1/9] a\n[3/9, about 2 min left] b\n"
            b"[8/9, about 20 s left] c\n[9/9] d\n",
            relayed(b"[1/9] a\n[3/9] b\n[8/9] c\n[9/9] d\n", False,
                    [1, 60, 150, 170]))

    def test_a_terminal_overwrites_only_status_lines(self):
        self.assertEqual(
            b"\r\x1b[K[0/2] a\r\x1b[K[1/2] b\nwarning\n\r\x1b[K[2/2] c\n",
            relayed(b"[0/2] a\n[1/2] b\nwarning\n[2/2] c\n", True, [1, 2, 3]))

    def test_output_and_exit_status_are_kept(self):
        for ending, status in (("exit 0", 0), ("exit 3", 3), ("kill $$", 143)):
            ran = subprocess.run(
                [sys.executable, build_progress.__file__, "sh", "-c",
                 rf"printf 'error: \377'; {ending}"], capture_output=True)
            self.assertEqual((b"error: \xff", status),
                             (ran.stdout, ran.returncode))


if __name__ == "__main__":
    unittest.main()
