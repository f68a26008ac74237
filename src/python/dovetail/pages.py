"""Iterates over collections and listings a page at a time."""

from __future__ import annotations

from typing import Any, AsyncIterator, Callable, Generic, Iterator

from . import _native
from ._modes import T
from ._options import TYPES, Options
from ._resource import Resource, Start
from .errors import Unavailable
from .results import Name, name_of

_PAGE_SIZE = 1000


class Pages(Generic[T]):
    """An iterable for `for` or `async for`. It is not a snapshot."""

    def __init__(self, db: Resource[Any], start: Start,
                 target: tuple[object, ...], options: Options, binary: bool,
                 convert: Callable[[_native.Value], T]) -> None:
        #: With `partial`: the objects left out so far, each with the reason.
        self.unreadable: dict[Name, str] = {}
        self._db = db
        self._convert = convert
        self._fetch: Callable[[object], Any] = lambda after: db._run(
            self._decode, start, *target, (after, _PAGE_SIZE), options,
            binary=binary)

    def _decode(self, reply: _native.Reply) -> tuple[list[T], object]:
        """Returns the items, and where to continue or None."""
        self.unreadable.update((name_of(it), it.values[0])
                               for it in reply.unreadable.fields)
        elements, fields = reply.value.values, reply.value.fields
        items = elements or [self._convert(field) for field in fields]
        if not reply.more:
            return items, None
        if not items:
            raise Unavailable("cannot continue after an empty page; retry")
        return items, ((elements[-1], TYPES["set"]) if elements
                       else (fields[-1].name, fields[-1].type))

    def __iter__(self) -> Iterator[T]:
        self._db._require_blocking("`async for`")
        after = None
        while True:
            items, after = self._fetch(after)
            yield from items
            if after is None:
                return

    async def __aiter__(self) -> AsyncIterator[T]:
        self._db._require_async()
        after = None
        while True:
            items, after = await self._fetch(after)
            for item in items:
                yield item
            if after is None:
                return
