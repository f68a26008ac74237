"""A handle for each type of value, except maps (docs/semantics.md)."""

from __future__ import annotations

import math
import operator
from typing import AsyncIterator, Iterator, Optional

from . import _native
from ._modes import M, operation
from ._options import TYPES, Data, Duration, Verb, milliseconds
from .errors import InvalidArgument
from .handle import Clearable, Handle, S, V
from .pages import Pages
from .results import Written, decode, value_of, written_of


class _Writable(Clearable[M, V]):
    @operation
    def write(self, value: Data, *, ttl: Duration | None = None,
              token: bytes | None = None) -> Written:
        """Replaces the observed values."""
        return self._mutate(Verb.WRITE, token, ttl, value=value)


class _Number(Handle[M, V]):
    @operation
    def add(self, amount: int = 1, *, ttl: Duration | None = None) -> Written:
        """Increments by a positive or negative amount."""
        return self._mutate(Verb.ADD, None, ttl, amount=operator.index(amount))


class Register(_Writable[M, Optional[S]]):
    """One value. The last of concurrent writes wins."""


class String(_Writable[M, Optional[S]], _Number[M, Optional[S]]):
    """A register that can be incremented while it holds an integer."""


class MultiValue(_Writable[M, list[S]]):
    """A register that keeps all concurrent values."""

    @operation
    def write_blind(self, value: Data, *,
                    ttl: Duration | None = None) -> Written:
        """Adds a value without replacing any."""
        return self._mutate(Verb.WRITE_BLIND, None, ttl, value=value)


class Counter(_Number[M, int]):
    """An integer to which all concurrent increments contribute."""

    @operation
    def reset(self, *, token: bytes | None = None) -> Written:
        """Cancels the observed increments."""
        return self._mutate(Verb.RESET, token)


class Flag(Handle[M, bool]):
    """An enable-wins or disable-wins boolean."""

    @operation
    def enable(self, *, ttl: Duration | None = None,
               token: bytes | None = None) -> Written:
        """Sets it to True."""
        return self._mutate(Verb.ENABLE, token, ttl)

    @operation
    def disable(self, *, ttl: Duration | None = None,
                token: bytes | None = None) -> Written:
        """Sets it to False."""
        return self._mutate(Verb.DISABLE, token, ttl)


class GrowSet(Handle[M, set[S]]):
    """A set without removal. It iterates in byte order."""

    @operation
    def add(self, *elements: Data, ttl: Duration | None = None,
            token: bytes | None = None) -> Written:
        """Adds up to 1,000 elements atomically."""
        return self._mutate(Verb.ADD, token, ttl, elements=elements)

    @operation
    def contains(self, element: Data) -> bool:
        """Like `in`, which cannot be awaited."""
        return self._contains(element)

    def __contains__(self, element: Data) -> bool:
        self._target._reader()._require_blocking("`await contains()`")
        return self._contains(element)

    def __iter__(self) -> Iterator[S]:
        return iter(self._pages(decode))

    def __aiter__(self) -> AsyncIterator[S]:
        return aiter(self._pages(decode))

    def _contains(self, element: Data) -> bool:
        return self._target._reader()._run(
            lambda reply: reply.value.flag, _native.contains, self._place,
            element, self._options)


class Set(GrowSet[M, S], Clearable[M, set[S]]):
    """An add-wins or remove-wins set."""

    @operation
    def remove(self, *elements: Data, token: bytes | None = None) -> Written:
        """Removes up to 1,000 elements. A missing one is not an error."""
        return self._mutate(Verb.REMOVE, token, elements=elements)


class SortedSet(Clearable[M, dict[S, float]]):
    """Members with scores. It iterates in the byte order of the members."""

    @operation
    def add(self, member: Data, score: float, *, ttl: Duration | None = None,
            token: bytes | None = None) -> Written:
        """Sets the member's score."""
        return self._mutate(Verb.WRITE, token, ttl, value=repr(float(score)),
                            place=self._below(member, TYPES["score"]))

    @operation
    def increment(self, member: Data, amount: float = 1, *,
                  ttl: Duration | None = None) -> Written:
        """Adds a multiple of 0.000001 to the member's score."""
        millionths = round(amount * 1e6)
        if not math.isclose(millionths, amount * 1e6, rel_tol=1e-15):
            raise InvalidArgument(f"{amount} is not a multiple of 0.000001")
        return self._mutate(Verb.ADD, None, ttl, amount=millionths,
                            place=self._below(member, TYPES["score"]))

    @operation
    def remove(self, member: Data, *, token: bytes | None = None) -> Written:
        """Removes the member."""
        return self._mutate(Verb.REMOVE_FIELD, token,
                            field=(member, TYPES["score"]))

    @operation
    def score(self, member: Data) -> float | None:
        """Returns the score, or None if it is not a member."""
        return self._score(member)

    def items(self) -> Pages[tuple[S, float]]:
        """Iterates over members and their scores."""
        return self._pages(lambda field: (field.name, decode(field)))

    def __contains__(self, member: Data) -> bool:
        self._target._reader()._require_blocking("`await score()`")
        return self._score(member) is not None

    def __iter__(self) -> Iterator[S]:
        return iter(self._pages(operator.attrgetter("name")))

    def __aiter__(self) -> AsyncIterator[S]:
        return aiter(self._pages(operator.attrgetter("name")))

    def _score(self, member: Data) -> float | None:
        score: float | None = self._read(
            value_of, self._below(member, TYPES["score"]), self._options)
        return score


class List(Clearable[M, list[S]]):
    """A sequence in which each value has a stable position."""

    @operation
    def push_back(self, value: Data, *, ttl: Duration | None = None) -> Written:
        """Appends a value."""
        return self._mutate(Verb.PUSH_BACK, None, ttl, value=value)

    @operation
    def push_front(self, value: Data, *,
                   ttl: Duration | None = None) -> Written:
        """Prepends a value."""
        return self._mutate(Verb.PUSH_FRONT, None, ttl, value=value)

    @operation
    def insert(self, index: int, value: Data, *,
               ttl: Duration | None = None) -> Written:
        """Inserts like a Python list. It reads the list as far as `index`."""
        return self._insert("", operator.index(index), value, ttl)

    @operation
    def insert_after(self, position: str, value: Data, *,
                     ttl: Duration | None = None) -> Written:
        """Inserts directly after a position from `items()`."""
        return self._insert(position, 0, value, ttl)

    @operation
    def write(self, position: str, value: Data, *, ttl: Duration | None = None,
              token: bytes | None = None) -> Written:
        """Replaces the value at a position from `items()`."""
        return self._mutate(Verb.WRITE, token, ttl, value=value,
                            place=self._below(position, TYPES["register"]))

    @operation
    def remove(self, position: str, *, token: bytes | None = None) -> Written:
        """Removes the value at a position from `items()`."""
        return self._mutate(Verb.REMOVE_FIELD, token,
                            field=(position, TYPES["register"]))

    def items(self) -> Pages[tuple[str, S]]:
        """Iterates over positions and their values."""
        return self._pages(lambda field: (field.name, decode(field)))

    def __iter__(self) -> Iterator[S]:
        return iter(self._pages(decode))

    def __aiter__(self) -> AsyncIterator[S]:
        return aiter(self._pages(decode))

    def _insert(self, after: str, index: int, value: Data,
                ttl: Duration | None) -> Written:
        options = self._options._replace(ttl_ms=milliseconds("ttl", ttl))
        return self._target._reader()._run(
            written_of, _native.list_insert, self._place, after, index, value,
            options)


class HyperLogLog(Handle[M, int]):
    """An estimate of the number of distinct elements."""

    @operation
    def add(self, *elements: Data, ttl: Duration | None = None) -> Written:
        """Counts up to 1,000 elements."""
        return self._mutate(Verb.ADD, None, ttl, elements=elements)

    @operation
    def sketch(self) -> bytes | None:
        """Returns its state for `merge()`, or None if it is absent."""
        return self._target._reader()._run(
            lambda reply: b"".join(reply.value.values) or None, _native.read,
            self._place, None, self._options, binary=True)

    @operation
    def merge(self, sketch: bytes, *, ttl: Duration | None = None) -> Written:
        """Counts everything that another HyperLogLog has counted."""
        return self._mutate(Verb.WRITE, None, ttl, value=sketch)
