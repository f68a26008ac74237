"""Connections to a cluster."""

from __future__ import annotations

import os
from typing import Iterable, Union

from . import _native
from ._modes import Async, Blocking, M
from ._options import Duration, milliseconds
from .database import Database

Path = Union[str, os.PathLike[str]]


def joined(nodes: str | Iterable[str]) -> str:
    return (nodes if isinstance(nodes, str) else ",".join(nodes)).replace(
        " ", "")


def encoded(path: Path | None) -> bytes | None:
    return None if path is None else os.fsencode(path)


class _Client(Database[M]):
    def __init__(self, nodes: str | Iterable[str] = "127.0.0.1:7101", *,
                 identity: Path | None = None, timeout: Duration = 5,
                 region: str = "", zone: str = "", route: bool = True) -> None:
        """Connects to the first of `nodes` ("HOST:PORT") that responds.

        `identity` is the file for mutual TLS, by default $DOVETAIL_IDENTITY.
        `timeout` applies to operations that set none. Requests go to an owner
        of the key, preferably in `region` and `zone`, or with `route=False` to
        one node.
        """
        super().__init__(_native.connect(joined(nodes), (
            encoded(identity), region, zone, milliseconds("timeout", timeout),
            not route)))


class Client(_Client[Blocking]):
    """A blocking connection to a cluster."""


class AsyncClient(_Client[Async]):
    """A connection for asyncio. Open it with `async with` or `await`."""

    _is_async = True


connect = Client
connect_async = AsyncClient
