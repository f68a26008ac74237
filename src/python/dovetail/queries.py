"""Queries over the json documents of a bucket, and their indexes."""

from __future__ import annotations

import asyncio
import itertools
import time
from dataclasses import dataclass
from decimal import Decimal
from typing import Any, Iterator, Literal, cast

from . import _native
from ._json_text import Encoded
from ._modes import M, operation
from ._options import TYPES, Data, Duration, milliseconds
from .errors import FailedPrecondition, InvalidArgument, ResourceExhausted
from .handle import HasHooks
from .json_document import stored_draft
from .results import value_of
from .watch import Feed

Comparison = Literal["==", "!=", "<", "<=", ">", ">=", "contains"]
Scalar = str | int | float | bool | None
# The value is a Scalar, or something that the bucket's hook turns into one.
Predicate = tuple[str, Comparison, Any]


class Found(dict[str, Any]):
    """Documents by key, in the order of the query. Each is a JsonDraft."""

    #: The `after` of the next page; None if this is the last.
    cursor: str | None = None
    #: False if a document is unreadable, or if an edge has not subscribed to
    #: the prefix, or not fetched it.
    complete: bool = True
    #: The keys of documents that may match too, each with the reason.
    unreadable: dict[str, str]
    #: How many documents the query has read; 0 for a live query.
    candidates: int = 0


@dataclass(frozen=True)
class Totals:
    """How many documents match, and the sum of a field. The rest is as in
    Found."""

    count: int
    sum: int | float
    exact_sum: Decimal
    complete: bool
    unreadable: dict[str, str]
    candidates: int


class LiveQuery(Feed[M, Found]):
    """Yields the result of a query, and then the latest after each change."""

    _binary = True


class LiveTotals(Feed[M, Totals]):
    """Likewise for totals."""


@dataclass(frozen=True)
class Index:
    """A secondary index of a bucket."""

    field: str
    per_tag: bool
    descending: bool
    built_percent: int  #: The least of all reachable nodes.


def _unreadable_in(reply: _native.Reply) -> dict[str, str]:
    return {it.name: it.values[0] for it in reply.unreadable.fields}


def _is_complete(reply: _native.Reply) -> bool:
    return reply.held == 0 and not reply.unreadable.fields


def _totals_of(reply: _native.Reply) -> Totals:
    text = reply.value.values[0]
    return Totals(reply.value.number, float(text) if "." in text else int(text),
                  Decimal(text), _is_complete(reply), _unreadable_in(reply),
                  reply.candidates)


def _query_options(sum: str | None, partial: bool = False,
                   deadline: Duration | None = None) -> tuple[object, ...]:
    """A dovetail_query_options: for drafts, or with `sum` for totals."""
    return (bool(partial), sum is None, sum is not None, sum or "",
            milliseconds("deadline", deadline))


def _indexes_of(reply: _native.Reply) -> list[Index]:
    return [Index(**{name: value for (name, _), value in it.items()})
            for it in value_of(reply)["indexes"]]


def _pauses() -> Iterator[float]:
    yield from (0.01, 0.02, 0.05, 0.1, 0.2)
    yield from itertools.repeat(0.5)


class Queries(HasHooks[M]):
    """The part of a bucket that finds documents (docs/queries.md)."""

    @operation
    def find(self, *where: Predicate, prefix: Data = "", order_by: str = "",
             descending: bool = False, limit: int | None = None,
             after: str | None = None, scan: bool = False,
             partial: bool = False, deadline: Duration | None = None) -> Found:
        """Returns the documents for which all predicates hold.

        They are ordered by `order_by`, or by the field of the first range, or
        by key. The query needs an index; with `scan`, it reads every document
        instead. With `partial`, it names the documents that it cannot read,
        instead of raising. `deadline` bounds the whole query.
        """
        def decode(reply: _native.Reply) -> Found:
            if limit is None and reply.more:
                raise ResourceExhausted(
                    "the result exceeds 64 MiB; read it in pages, with `limit` "
                    "and `after`")
            return self._found_of(reply)

        return self._target._reader()._run(
            decode, _native.find,
            self._query(where, prefix, scan, order_by, descending, limit,
                        after),
            _query_options(None, partial, deadline), self._options, binary=True)

    def live(self, *where: Predicate, prefix: Data = "", order_by: str = "",
             descending: bool = False, limit: int | None = None,
             after: str | None = None, scan: bool = False) -> LiveQuery[M]:
        """Like `find()`, but keeps the result up to date until it is closed."""
        db = self._target._reader()
        query = self._query(where, prefix, scan, order_by, descending, limit,
                            after)
        return LiveQuery(
            _native.live_open(db._opened(), query, _query_options(None),
                              self._options), db, self._found_of)

    @operation
    def count(self, *where: Predicate, prefix: Data = "", scan: bool = False,
              deadline: Duration | None = None) -> int:
        """Returns how many documents `find()` would return."""
        return self._target._reader()._run(
            lambda reply: reply.value.number, _native.find,
            self._query(where, prefix, scan),
            _query_options("", False, deadline), self._options)

    @operation
    def sum(self, field: str, *where: Predicate, prefix: Data = "",
            scan: bool = False,
            deadline: Duration | None = None) -> int | float:
        """Returns the sum of the numbers at `field` in those documents."""
        if not isinstance(field, str) or not field:
            raise InvalidArgument('sum() takes a field first, such as "/total"')
        return self._target._reader()._run(
            lambda reply: _totals_of(reply).sum, _native.find,
            self._query(where, prefix, scan),
            _query_options(field, False, deadline), self._options)

    @operation
    def totals(self, *where: Predicate, sum: str = "", prefix: Data = "",
               scan: bool = False, partial: bool = False,
               deadline: Duration | None = None) -> Totals:
        """Returns both of those, and whether they are complete."""
        return self._target._reader()._run(
            _totals_of, _native.find, self._query(where, prefix, scan),
            _query_options(sum, partial, deadline), self._options)

    def live_totals(self, *where: Predicate, sum: str = "", prefix: Data = "",
                    scan: bool = False) -> LiveTotals[M]:
        """Like `totals()`, but keeps them up to date until it is closed."""
        db = self._target._reader()
        return LiveTotals(
            _native.live_open(db._opened(), self._query(where, prefix, scan),
                              _query_options(sum), self._options),
            db, _totals_of)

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

    def _found_of(self, reply: _native.Reply) -> Found:
        found = Found()
        for it in reply.value.fields:
            text, state, *atomic = it.values
            found[it.name] = stored_draft(
                (self._place[0], it.name, TYPES["json"], ()), state,
                text.decode(), [each.decode() for each in atomic], self._hooks)
        found.cursor = reply.cursor.decode() or None
        found.complete = _is_complete(reply)
        found.unreadable = _unreadable_in(reply)
        found.candidates = reply.candidates
        return found

    def _encoded(self, predicate: Predicate) -> tuple[str, str, str]:
        if not isinstance(predicate, (tuple, list)) or len(predicate) != 3:
            raise TypeError('a predicate is a tuple such as ("/status", "==", '
                            f'"open"), not {predicate!r}')
        field, comparison, value = predicate
        return field, comparison, Encoded(value, self._hooks).text

    def _query(self, where: tuple[Predicate, ...], prefix: Data, scan: bool,
               order_by: str = "", descending: bool = False,
               limit: int | None = None,
               after: str | None = None) -> tuple[object, ...]:
        if limit is not None and limit < 1:
            raise InvalidArgument("limit must be at least 1")
        return (self._place[0], prefix, tuple(map(self._encoded, where)),
                order_by, descending, limit or 0, after or "", scan)
