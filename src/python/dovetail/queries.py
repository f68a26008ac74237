"""Queries over the json documents of a bucket, and their indexes."""

from __future__ import annotations

import asyncio
import itertools
import json
import time
from dataclasses import dataclass
from typing import Any, Iterator, Literal, cast

from . import _native
from ._json_text import dumps
from ._modes import M, operation
from ._options import Data
from .errors import FailedPrecondition, InvalidArgument, ResourceExhausted
from .handle import Location
from .results import value_of
from .watch import Feed

Comparison = Literal["==", "!=", "<", "<=", ">", ">=", "contains"]
Scalar = str | int | float | bool | None
Predicate = tuple[str, Comparison, Scalar]


class Found(dict[str, Any]):
    """Documents by key, in the order of the query."""

    #: The `after` of the next page; None if this is the last.
    cursor: str | None = None
    #: False if an edge has not subscribed to the prefix, or not fetched it.
    complete: bool = True


class LiveQuery(Feed[M, Found]):
    """Yields the result of a query, and then the latest after each change."""


@dataclass(frozen=True)
class Index:
    """A secondary index of a bucket."""

    field: str
    per_tag: bool
    descending: bool
    built_percent: int  #: The least of all reachable nodes.


def _found_of(reply: _native.Reply) -> Found:
    found = Found((it.name, json.loads(it.values[0]))
                  for it in reply.value.fields)
    found.cursor = reply.cursor.decode() or None
    found.complete = reply.held == 0
    return found


def _all_found_of(reply: _native.Reply) -> Found:
    if reply.more:
        raise ResourceExhausted("the result exceeds 64 MiB; read it in pages, "
                                "with `limit` and `after`")
    return _found_of(reply)


def _indexes_of(reply: _native.Reply) -> list[Index]:
    return [Index(**{name: value for (name, _), value in it.items()})
            for it in value_of(reply)["indexes"]]


def _pauses() -> Iterator[float]:
    yield from (0.01, 0.02, 0.05, 0.1, 0.2)
    yield from itertools.repeat(0.5)


def _encoded(predicate: Predicate) -> tuple[str, str, str]:
    if not isinstance(predicate, (tuple, list)) or len(predicate) != 3:
        raise TypeError('a predicate is a tuple such as ("/status", "==", '
                        f'"open"), not {predicate!r}')
    field, comparison, value = predicate
    return field, comparison, dumps(value)


class Queries(Location[M]):
    """The part of a bucket that finds documents (docs/queries.md)."""

    @operation
    def find(self, *where: Predicate, prefix: Data = "", order_by: str = "",
             descending: bool = False, limit: int | None = None,
             after: str | None = None, scan: bool = False) -> Found:
        """Returns the documents for which all predicates hold.

        They are ordered by `order_by`, or by the field of the first range, or
        by key. The query needs an index; with `scan`, it reads every document
        instead.
        """
        return self._target._reader()._run(
            _all_found_of if limit is None else _found_of, _native.find,
            self._query(where, prefix, order_by, descending, limit, after,
                        scan), self._options)

    def live(self, *where: Predicate, prefix: Data = "", order_by: str = "",
             descending: bool = False, limit: int | None = None,
             after: str | None = None, scan: bool = False) -> LiveQuery[M]:
        """Like `find()`, but keeps the result up to date until it is closed."""
        db = self._target._reader()
        query = self._query(where, prefix, order_by, descending, limit, after,
                            scan)
        return LiveQuery(_native.live_open(db._opened(), query, self._options),
                         db, _found_of)

    @operation
    def create_index(self, field: str, *, per_tag: bool = False,
                     descending: bool = False, wait: bool = True) -> Index:
        """Creates an index unless it exists, and waits until it is built.

        An index `per_tag` serves only prefixes with a whole {tag}.
        """
        db = self._target._reader()

        def own(reply: _native.Reply) -> Index:
            for it in _indexes_of(reply):
                if it == Index(field, per_tag, descending, it.built_percent):
                    return it
            raise FailedPrecondition(f"the index on {field!r} was dropped "
                                     "while it was being built")

        def create() -> Any:
            return db._run(own, _native.index_create,
                           (self._place[0], field, per_tag, descending))

        def poll() -> Any:
            return db._run(own, _native.indexes, self._place[0])

        async def create_async() -> Index:
            index: Index = await create()
            for pause in _pauses():
                if not wait or index.built_percent == 100:
                    break
                await asyncio.sleep(pause)
                index = await poll()
            return index

        if db._is_async:
            return cast(Index, create_async())
        index: Index = create()
        for pause in _pauses():
            if not wait or index.built_percent == 100:
                break
            time.sleep(pause)
            index = poll()
        return index

    @operation
    def drop_index(self, field: str, *, per_tag: bool = False,
                   descending: bool = False) -> list[Index]:
        """Drops an index, and returns the others."""
        return self._target._reader()._run(
            _indexes_of, _native.index_drop,
            (self._place[0], field, per_tag, descending))

    @operation
    def indexes(self) -> list[Index]:
        """Returns the bucket's indexes, with the progress of their builds."""
        return self._target._reader()._run(_indexes_of, _native.indexes,
                                           self._place[0])

    def _query(self, where: tuple[Predicate, ...], prefix: Data, order_by: str,
               descending: bool, limit: int | None, after: str | None,
               scan: bool) -> tuple[object, ...]:
        if limit is not None and limit < 1:
            raise InvalidArgument("limit must be at least 1")
        return (self._place[0], prefix, tuple(map(_encoded, where)), order_by,
                descending, limit or 0, after or "", scan)
