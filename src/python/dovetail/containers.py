"""Buckets and maps, which hold named values of any type."""

from __future__ import annotations

import abc
from typing import Any, AsyncIterator, Generic, Iterator

from . import _native, values
from ._modes import M, operation
from ._options import TYPES, Data, Verb, choice
from .document import Document
from .handle import Clearable, L, Location, Place, S
from .json_document import Json
from .pages import Pages
from .queries import Queries
from .results import Fields, Name, Written, decode, name_of
from .watch import Watch


class _Container(Location[M], Generic[M, S], abc.ABC):
    def register(self, name: Data) -> values.Register[M, S]:
        """Returns the handle of a last-writer-wins register."""
        return self._child(values.Register, name, "register")

    def mv(self, name: Data) -> values.MultiValue[M, S]:
        """Returns the handle of a multi-value register."""
        return self._child(values.MultiValue, name, "mv")

    def string(self, name: Data) -> values.String[M, S]:
        """Returns the handle of a register that can be incremented."""
        return self._child(values.String, name, "string")

    def set(self, name: Data) -> values.Set[M, S]:
        """Returns the handle of an add-wins set."""
        return self._child(values.Set, name, "set")

    def rwset(self, name: Data) -> values.Set[M, S]:
        """Returns the handle of a remove-wins set."""
        return self._child(values.Set, name, "rwset")

    def gset(self, name: Data) -> values.GrowSet[M, S]:
        """Returns the handle of a grow-only set."""
        return self._child(values.GrowSet, name, "gset")

    def ewflag(self, name: Data) -> values.Flag[M]:
        """Returns the handle of an enable-wins flag, initially False."""
        return self._child(values.Flag, name, "ewflag")

    def dwflag(self, name: Data) -> values.Flag[M]:
        """Returns the handle of a disable-wins flag, initially True."""
        return self._child(values.Flag, name, "dwflag")

    def counter(self, name: Data) -> values.Counter[M]:
        """Returns the handle of a resettable counter."""
        return self._child(values.Counter, name, "counter")

    def map(self, name: Data) -> Map[M, S]:
        """Returns the handle of a map with typed fields."""
        return self._child(Map, name, "map")

    def document(self, name: Data) -> Document[M]:
        """Returns the handle of a map that is used as JSON; prefer json()."""
        return self._child(Document, name, "map")

    def _child(self, handle: type[L], name: Data, kind: str) -> L:
        return handle(self._target, self._below(name, TYPES[kind]),
                      self._options, self._binary)

    @abc.abstractmethod
    def _below(self, name: Data, kind: int) -> Place:
        ...


class Map(Clearable[M, Fields], _Container[M, S]):
    """Typed fields, each of which merges by its own rules."""

    @operation
    def remove(self, name: Data, type: str, *,
               token: bytes | None = None) -> Written:
        """Removes the observed content of a field: `remove("tags", "set")`."""
        return self._mutate(Verb.REMOVE_FIELD, token,
                            field=(name, choice("type", type, TYPES)))

    def items(self) -> Pages[tuple[Name, Any]]:
        """Iterates over the fields and their values."""
        return self._pages(lambda field: (name_of(field), decode(field)))

    def __contains__(self, field: str | tuple[str, str]) -> bool:
        return any(field in (it, it.name) for it in self)

    def __iter__(self) -> Iterator[Name]:
        return iter(self._pages(name_of))

    def __aiter__(self) -> AsyncIterator[Name]:
        return aiter(self._pages(name_of))


class Bucket(_Container[M, S], Queries[M]):
    """A namespace of objects. It does not have to be created."""

    def json(self, name: Data) -> Json[M]:
        """Returns the handle of a JSON document."""
        document: Json[M] = self._child(Json, name, "json")
        document._hooks = self._hooks
        return document

    def zset(self, name: Data) -> values.SortedSet[M, S]:
        """Returns the handle of a set of members with scores."""
        return self._child(values.SortedSet, name, "zset")

    def list(self, name: Data) -> values.List[M, S]:
        """Returns the handle of a list."""
        return self._child(values.List, name, "list")

    def hll(self, name: Data) -> values.HyperLogLog[M]:
        """Returns the handle of a HyperLogLog."""
        return self._child(values.HyperLogLog, name, "hll")

    def binary(self) -> Bucket[M, bytes]:
        """Returns the same bucket, with values read as bytes instead of str."""
        other: Bucket[M, bytes] = Bucket(self._target, self._place,
                                         self._options, True)
        other._hooks = self._hooks
        return other

    def keys(self, prefix: Data = "", *, start: Data = "",
             end: Data = "") -> Pages[Name]:
        """Iterates over the objects with that prefix, from `start` to `end`.

        `end` is exclusive, and an empty one is no bound.
        """
        return Pages(self._target._reader(), _native.scan,
                     ((self._place[0], prefix, start, end, False),),
                     self._options, False, name_of)

    def items(self, prefix: Data = "", *, start: Data = "", end: Data = "",
              partial: bool = False) -> Pages[tuple[Name, Any]]:
        """Like `keys()`, with the whole value of each object.

        With `partial`, an object that cannot be read raises nothing, and is
        named in the `unreadable` of the result.
        """
        return Pages(self._target._reader(),
                     _native.scan_partial if partial else _native.scan,
                     ((self._place[0], prefix, start, end, True),),
                     self._options, self._binary,
                     lambda field: (name_of(field), decode(field)))

    def watch(self, prefix: Data = "", *, cursor: bytes = b"") -> Watch[M]:
        """Reports changes after `cursor`, or first all existing objects."""
        db = self._target._reader()
        return Watch(_native.watch_open(db._opened(), self._place[0], prefix,
                                        cursor), db)

    def _below(self, name: Data, kind: int) -> Place:
        return self._place[0], name, kind, ()
