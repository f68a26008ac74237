"""Interrupts, forks, exits and bad input never hang or crash Python."""

import contextlib
import gc
import inspect
import os
import pickle
import random
import select
import signal
import socket
import subprocess
import sys
import threading
from unittest import mock

from fixture import ClusterCase, dovetail, harness, main, unique

ODD = [None, True, 0, -1, 1, 9, 2**31, 2**63 - 1, -2**63, 10**30, 0.5, 1e15,
       float("nan"), float("inf"), "", "set", "\0", "\ud800", "x" * 5000,
       b"\xff", b"x" * 2**21, bytearray(3), memoryview(b"abcd")[::2], (), [],
       {"a": {}}, ("a", 9), ("b", "k", 3, ()), ("b", "k", 99, (("", 0),)),
       object()]
KINDS = ("register mv string set rwset gset ewflag dwflag counter map "
         "document json zset list hll").split()
REJECTIONS = (dovetail.Error, TypeError, ValueError, OverflowError)

FORK = """
import dovetail, os, sys
opened = [dovetail.connect(sys.argv[1]), dovetail.Edge("forked")]
counters = [db.bucket("fork").counter("k") for db in opened]
watches = [db.bucket("fork").watch() for db in opened]
once = opened[0].exactly_once().bucket("fork").counter("k")
if os.fork() == 0:
    counters[0].add(100)
    for use in [counters[1].add, once.add, *(it.__next__ for it in watches),
                lambda: dovetail.Edge("another")]:
        try:
            use()
            sys.exit("no exception")
        except dovetail.FailedPrecondition as error:
            assert "fork" in str(error)
    dovetail.connect(sys.argv[1]).bucket("fork").counter("k").add(10)
    sys.exit()
print(os.wait()[1], [it.add() and it.read() for it in counters])
"""
EXIT_WHILE_BUSY = """
import dovetail, sys, threading
def work(db, started):
    while True:
        try:
            db.bucket("exit").counter("k").add()
        except dovetail.Error:
            pass
        started.set()
for db in dovetail.connect(sys.argv[1]), dovetail.Edge("busy"):
    started = threading.Event()
    watch = db.bucket("exit").watch()
    threading.Thread(target=work, args=(db, started), daemon=True).start()
    started.wait()
"""
EXIT_WHILE_WATCHING = """
import dovetail, sys, threading
started = threading.Event()
def follow(watch):
    for _ in watch:
        started.set()
watch = dovetail.connect(sys.argv[1]).bucket("exit").watch()
threading.Thread(target=follow, args=(watch,), daemon=True).start()
started.wait()
"""


class Robustness(ClusterCase):
    def interrupt(self, call):
        """The timer's thread can run only if the call releases the GIL."""
        signal.signal(signal.SIGINT, signal.default_int_handler)
        with self.assertRaises(KeyboardInterrupt):
            threading.Timer(0.1, os.kill, (os.getpid(), signal.SIGINT)).start()
            call()

    def test_ctrl_c(self):
        silent = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        address = f"127.0.0.1:{silent.getsockname()[1]}"
        self.interrupt(lambda: dovetail.connect(address))
        for _ in range(2):  # closing ends the sync and unlocks the directory
            with dovetail.Edge(self.folder / "stuck", address) as edge:
                edge.bucket("b").counter("k").add()
                self.interrupt(lambda: edge.sync(3600))
        with self.db.bucket("quiet").watch() as watch:
            self.interrupt(lambda: list(watch))
            self.db.bucket("quiet").set("k").add("x")
            self.assertTrue(any(changes.objects for changes in watch))
        handle = self.db.bucket("quiet", timeout=3600).set("k")
        for node in self.cluster.nodes:
            node.process.send_signal(signal.SIGSTOP)
        try:
            self.interrupt(handle.read)
        finally:
            harness.heal(self.cluster)
        self.assertEqual(handle.read(), {"x"})

    def test_an_abandoned_call_ends_a_watch(self):
        for db in (self.db, self.edge()):
            with db.bucket("abandoned").watch() as watch:
                dovetail._native.watch_next(watch._opened())
                with self.assertRaisesRegex(dovetail.FailedPrecondition,
                                            "was abandoned"):
                    watch.poll(1)

    def test_fork(self):
        self.assertEqual(self.run_program(sys.executable, "-Bc", FORK,
                                          self.nodes[0], timeout=120),
                         "0 [111, 1]\n")

    def test_exit_without_closing(self):
        self.run_program(sys.executable, "-Bc", EXIT_WHILE_BUSY, self.nodes[0],
                         timeout=120)

    def test_exit_while_a_thread_watches(self):
        for _ in range(8):
            done = subprocess.run(
                [sys.executable, "-Bc", EXIT_WHILE_WATCHING, self.nodes[0]],
                capture_output=True, text=True, check=True, timeout=120)
            self.assertEqual(done.stderr, "")

    def test_waits_use_a_patched_select(self):
        """gevent replaces it, and runs other greenlets inside."""
        timeouts, real = [], select.select

        def patched(read, write, error, timeout):
            timeouts.append(timeout)
            return real(read, write, error, timeout)

        bucket = self.db.bucket(unique())
        with bucket.watch() as watch:
            while not next(watch).caught_up:
                pass
            with mock.patch.object(select, "select", patched):
                self.assertIsNone(watch.poll(0.05))
                bucket.counter("k").add()
                self.assertTrue(any(changes.objects for changes in watch))
        self.assertEqual(timeouts[:2], [0.05, None])

    def test_a_watch_tells_that_the_cluster_is_down(self):
        with (dovetail.connect(self.nodes) as db,
              db.bucket("b").watch() as watch):
            while not next(watch).caught_up:
                pass
            self.assertEqual(watch.trouble(), "")
            for node in self.cluster.nodes:
                self.cluster.kill(node)
            try:
                # Its request to the node would wait for 17 s.
                while watch.poll(4) is not None:
                    pass
                self.assertIn("no node can be reached", watch.trouble())
            finally:
                harness.heal(self.cluster)
            harness.wait_until(lambda: not watch.trouble(), "its recovery")
        self.everywhere("--w", "all", "counter", "add", "b", "back", "1")

    def test_use_after_close(self):
        for db in (dovetail.connect(self.nodes), self.edge()):
            buckets = [it.bucket("closed")
                       for it in (db, db.session(), db.exactly_once())]
            watch = buckets[1].watch()
            threading.Timer(0.05, db.close).start()
            list(watch)  # ends
            db.close()
            for it in buckets:
                for use in (it.counter("k").add, it.document("k").read,
                            it.watch, lambda: list(it.keys()), db.session):
                    self.assertRaisesRegex(dovetail.NoEffect, "closed", use)
            self.assertRaises(TypeError, pickle.dumps, buckets[0])

    def test_a_handle_keeps_its_edge_open(self):
        path = self.folder / "collected"
        counter = dovetail.Edge(path).session().bucket("b").counter("k")
        gc.collect()
        counter.add()
        self.assertRaises(dovetail.Unavailable, dovetail.Edge, path)
        del counter
        with dovetail.Edge(path, create=False) as edge:
            self.assertEqual(edge.bucket("b").counter("k").read(), 1)

    def test_any_argument(self):
        chance = random.Random(1)
        for db in (self.db, self.edge(), self.db.exactly_once()):
            for kind in KINDS:
                make = getattr(db.bucket("odd"), kind)
                for odd in ODD:
                    with contextlib.suppress(REJECTIONS):
                        make(odd).read()
                for name, method in inspect.getmembers(make("k"),
                                                       inspect.ismethod):
                    if not name.startswith("_"):
                        self.try_arguments(method, chance)
            self.assertTrue(db.bucket("odd").counter("last").add().changed)

    def try_arguments(self, method, chance):
        parameters = inspect.signature(method).parameters.values()
        for odd in ODD:
            with contextlib.suppress(REJECTIONS):
                method(*(chance.choice([odd, odd, "x"]) for it in parameters
                         if it.kind != it.KEYWORD_ONLY),
                       **{it.name: chance.choice([odd, None])
                          for it in parameters if it.kind == it.KEYWORD_ONLY})

    def test_any_argument_of_the_native_module(self):
        chance = random.Random(1)
        native = dovetail._native
        edge = self.enterContext(dovetail.Edge(self.folder / "native"))
        handles = [edge._handle, native.queue_new(), native.flush(edge._handle)]
        functions = [it for name, it in vars(native).items() if callable(it)
                     and name not in ("connect", "open", "close")]
        for _ in range(50_000):
            arguments = chance.choices(ODD + handles, k=chance.randrange(5))
            with contextlib.suppress(*REJECTIONS, RuntimeError):
                chance.choice(functions)(chance.choice(handles), *arguments)
        self.assertTrue(edge.bucket("b").counter("k").add().changed)


main()
