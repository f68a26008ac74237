"""What clients, edges and their sessions have in common."""

from __future__ import annotations

import asyncio
from typing import Any, cast

from . import _native
from ._modes import M, operation
from ._options import (DEFAULTS, Data, Durability, Duration, Level, Options,
                       Quorums, milliseconds)
from ._resource import Resource, nothing
from .batch import Batch
from .containers import Bucket
from .handle import Mutation
from .results import Written, written_of


class Database(Resource[M]):
    """A client, an edge, or a session of either. It is thread-safe."""

    def bucket(self, name: Data, *, r: Level | None = None,
               w: Level | None = None, quorums: Quorums | None = None,
               durability: Durability | None = None,
               timeout: Duration | None = None) -> Bucket[M, str]:
        """Returns a bucket. The options override the bucket's properties."""
        options = DEFAULTS.updated(r, w, quorums, durability, timeout)
        return Bucket(self, (name, b"", 0, ()), options, False)

    def batch(self, *, r: Level | None = None, w: Level | None = None,
              quorums: Quorums | None = None,
              durability: Durability | None = None,
              timeout: Duration | None = None) -> Batch:
        """Returns an atomic batch, for `with` or `async with`."""
        return Batch(self, DEFAULTS.updated(r, w, quorums, durability, timeout))

    def session(self, saved: bytes = b"", *,
                timeout: Duration | None = None) -> Session[M]:
        """Opens a causal session, or continues a saved one.

        An edge first fetches what `saved` has seen, within `timeout`.
        """
        return Session(_native.session(self._opened(), saved,
                                       milliseconds("timeout", timeout)), self)

    def exactly_once(self) -> ExactlyOnceSession[M]:
        """Opens a session whose writes can be retried. Use one per process."""
        return ExactlyOnceSession(_native.exactly_once(self._opened()), self)

    def _write(self, mutations: tuple[Mutation, ...],
               options: Options) -> Written:
        if mutations:
            return self._run(written_of, _native.write, mutations, options)
        self._opened()
        unchanged = Written(False, 0, 0, False, True)
        if self._is_async:
            return cast(Written, asyncio.sleep(0, unchanged))
        return unchanged

    def _reader(self) -> Resource[Any]:
        return self


class Session(Database[M]):
    """Reads reflect all earlier reads and writes of the session."""

    @operation
    def save(self) -> bytes:
        """Returns its state for `session()`. On an edge, sync first."""
        return self._run(lambda reply: reply.session, _native.session_save)


class ExactlyOnceSession(Database[M]):
    """Retries each write under one ID, so that it takes effect once."""

    @operation
    def resolve(self, timeout: Duration | None = None) -> None:
        """Resends the writes that raised OutcomeUnknown. Do not repeat them."""
        return self._run(nothing, _native.resolve,
                         milliseconds("timeout", timeout))
