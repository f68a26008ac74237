"""Notifications of changed objects (docs/semantics.md, "Watching")."""

from __future__ import annotations

import asyncio
import contextlib
import threading
from dataclasses import dataclass, field
from typing import Any, Generic, Iterator, TypeVar, cast

from . import _completions, _native
from ._modes import M, T, operation
from ._options import Duration, milliseconds
from ._resource import Decode, Resource, checked
from .errors import FailedPrecondition
from .results import Name, name_of

F = TypeVar("F", bound="Feed[Any, Any]")


@dataclass(frozen=True)
class Changes:
    """Objects that were written or removed. Each is reported at least once."""

    objects: list[Name]
    #: Some removals were not reported; all existing objects follow, until
    #: `caught_up`. The others were removed.
    missed: bool
    #: Everything from before the start of the watch, or the last `missed`, has
    #: been reported.
    caught_up: bool
    #: For `watch()`, to continue after these changes. Empty on an edge.
    cursor: bytes = field(repr=False)
    #: For `session()`, whose reads then reflect these changes.
    session: bytes = field(repr=False)


class Feed(Resource[M], Generic[M, T]):
    """An iterator that ends when it or its client is closed."""

    _close_native = staticmethod(_native.watch_close)
    _binary = False

    def __init__(self, opening: _native.Call, parent: Resource[M],
                 decode: Decode[T]) -> None:
        self._decode = decode
        # Kept after a timeout or an interrupt, so that no change is lost.
        self._next: _native.Call | None = None
        self._consumer = threading.Lock()
        super().__init__(opening, parent)

    @operation
    def poll(self, timeout: Duration) -> T | None:
        """Returns the next item, or None after the timeout."""
        timeout_ms = milliseconds("timeout", timeout or None)
        if self._is_async:
            return cast(None, self._poll_async(timeout_ms))
        return self._poll(timeout_ms)

    @operation
    def trouble(self) -> str:
        """Returns why changes cannot arrive at the moment, or "" if they can.

        It keeps trying. Check this when `poll()` returns None. It takes
        up to 20 seconds to notice a node that falls silent.
        """
        return self._run(lambda reply: str(reply.value.values[0]),
                         _native.watch_trouble)

    def __iter__(self: F) -> F:
        return self

    def __next__(self) -> T:
        self._require_blocking("`async for`")
        with self._unless_closed():
            return cast(T, self._poll(_completions.FOREVER))
        raise StopIteration

    def __aiter__(self: F) -> F:
        return self

    async def __anext__(self) -> T:
        with self._unless_closed():
            return await self._next_async()
        raise StopAsyncIteration

    def _poll(self, timeout_ms: int) -> T | None:
        with self._next_call() as call:
            reply = _completions.wait(call, self._binary, timeout_ms)
            return None if reply is None else self._take(reply)

    async def _poll_async(self, timeout_ms: int) -> T | None:
        await self
        try:
            async with asyncio.timeout(timeout_ms / 1000):
                return await self._next_async()
        except TimeoutError:
            return self._poll(0)

    async def _next_async(self) -> T:
        await self
        with self._next_call() as call:
            return self._take(await _completions.finish(call, self._binary))

    @contextlib.contextmanager
    def _next_call(self) -> Iterator[_native.Call]:
        if not self._consumer.acquire(blocking=False):
            raise RuntimeError("another thread or task is using this watch")
        try:
            if self._next is None:
                self._next = _native.watch_next(self._opened())
            yield self._next
        finally:
            self._consumer.release()

    @contextlib.contextmanager
    def _unless_closed(self) -> Iterator[None]:
        try:
            yield
        except FailedPrecondition:
            if not self._is_closed():
                raise

    def _take(self, reply: _native.Reply) -> T:
        self._next = None
        return self._decode(checked(reply))


def _changes_of(reply: _native.Reply) -> Changes:
    return Changes([name_of(it) for it in reply.value.fields], reply.missed,
                   reply.caught_up, reply.cursor, reply.session)


class Watch(Feed[M, Changes]):
    """An iterator of Changes, which ends when it or its client is closed."""

    def __init__(self, opening: _native.Call, parent: Resource[M]) -> None:
        super().__init__(opening, parent, _changes_of)
