"""What an open page costs the node that serves it: its CPU time with each view
open in Chromium, less that with none. Run it on an otherwise idle machine:

  python3 tests/console/bench.py --bin build/release/bin
"""

import ctypes
import time

from browser import Browser
from console_case import ConsoleCase, console_of, main

SECONDS = 30


def percent_of_a_core(pid):
    clock = ctypes.c_int()
    assert ctypes.CDLL(None).clock_getcpuclockid(pid, ctypes.byref(clock)) == 0
    before = time.clock_gettime(clock.value)
    time.sleep(SECONDS)
    return 100 * (time.clock_gettime(clock.value) - before) / SECONDS


class Cost(ConsoleCase):
    secured = False
    settings = ConsoleCase.settings + "console_data = true"

    def runTest(self):
        node = self.cluster.nodes[0]
        self.db.bucket("b").set("k").add(*map(str, range(1000)))
        page = self.enterContext(Browser())
        time.sleep(10)
        idle = percent_of_a_core(node.process.pid)
        print(f"no page: {idle:.2f}% of a core")
        for view, text in {"overview": "nodes up", "edges": "No edge",
                           "data?bucket=62&path=6b.set": "Element"}.items():
            page.get(f"http://{console_of(node)}/#{view}")
            page.wait_for(text)
            print(f"{view}: {percent_of_a_core(node.process.pid) - idle:+.2f}%")


main()
