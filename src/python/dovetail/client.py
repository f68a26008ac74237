"""Connections to a cluster."""

from __future__ import annotations

import os
import threading
from typing import Iterable, Union

from . import _completions, _native
from ._modes import Async, Blocking, M
from ._options import Duration, milliseconds
from ._resource import checked
from .database import Database

Path = Union[str, os.PathLike[str]]


def joined(nodes: str | Iterable[str]) -> str:
    return (nodes if isinstance(nodes, str) else ",".join(nodes)).replace(
        " ", "")


def encoded(path: Path | None) -> bytes | None:
    return None if path is None else os.fsencode(path)


class _Process:
    """Is replaced in a forked child, with its lock."""

    current: _Process

    def __init__(self) -> None:
        self.lock = threading.Lock()
        _Process.current = self


_Process()
os.register_at_fork(after_in_child=_Process)


class _Client(Database[M]):
    def __init__(self, nodes: str | Iterable[str] = "127.0.0.1:7101", *,
                 identity: Path | None = None, timeout: Duration = 5,
                 region: str = "", zone: str = "", route: bool = True) -> None:
        """Connects to the first of `nodes` ("HOST:PORT") that responds.

        `identity` is the file for mutual TLS, by default $DOVETAIL_IDENTITY.
        `timeout` applies to operations that set none. Requests go to an owner
        of the key, preferably in `region` and `zone`, or with `route=False` to
        one node. In a forked child, it reconnects when it is first used.
        """
        self._arguments = joined(nodes), (
            encoded(identity), region, zone, milliseconds("timeout", timeout),
            not route)
        self._process = _Process.current
        super().__init__(_native.connect(*self._arguments))

    def _opened(self) -> object:
        process = _Process.current
        if self._process is not process and not self._closed:
            # Connecting may run other tasks, so it is outside the lock.
            call = _native.connect(*self._arguments)
            handle = checked(_completions.block(call, False)).handle
            with process.lock:
                if self._process is not process:
                    self._handle, self._process = handle, process
        return super()._opened()


class Client(_Client[Blocking]):
    """A blocking connection to a cluster."""


class AsyncClient(_Client[Async]):
    """A connection for asyncio. Open it with `async with` or `await`."""

    _is_async = True


connect = Client
connect_async = AsyncClient
