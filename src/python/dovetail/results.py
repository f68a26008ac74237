"""What reads and writes return."""

from __future__ import annotations

import json
from dataclasses import dataclass
from datetime import datetime, timedelta, timezone
from typing import Any, Callable, Generic, NamedTuple

from . import _native
from ._modes import T
from ._options import TYPE_NAMES, TYPES


class Name(NamedTuple):
    """A key or a map field. The type is part of its identity."""

    name: str
    type: str


class Written(NamedTuple):
    """An acknowledged write."""

    changed: bool  #: False if nothing that it would remove was observed.
    replicas: int  #: How many have acknowledged it; 0 on an edge.
    fallback_nodes: int  #: How many of those do not own the key.
    fsynced: bool
    complete: bool  #: False if an edge removed from a key that it lacks.


@dataclass(frozen=True)
class Reading(Generic[T]):
    """A value with its metadata."""

    value: T
    present: bool  #: Tells an absent object from an empty value, such as 0.
    token: bytes  #: Limits a later write to what this read has observed.
    expires: datetime | None
    complete: bool  #: False if an edge has not subscribed to or fetched it.
    #: False if a large `document()` kept changing while its pages were read.
    consistent: bool = True


class Fields(dict[Any, Any]):
    """The fields of a map by (name, type). A unique name also works alone."""

    def _keys_named(self, name: object) -> list[Name]:
        return [key for kind in TYPES if isinstance(name, str)
                and dict.__contains__(self, key := Name(name, kind))]

    def __missing__(self, name: object) -> Any:
        keys = self._keys_named(name)
        if len(keys) != 1:
            raise KeyError(f"{name!r} is ambiguous: {keys}" if keys else name)
        return self[keys[0]]

    def __contains__(self, key: object) -> bool:
        return super().__contains__(key) or bool(self._keys_named(key))

    def get(self, key: object, default: Any = None) -> Any:
        """Returns the field's value, or `default` if there is none."""
        return self[key] if key in self else default


def _single(value: _native.Value) -> Any:
    return value.values[0] if value.values else None


_BY_TYPE: dict[str, Callable[[_native.Value], Any]] = {
    "register string": _single,
    "mv": lambda it: it.values,
    "set rwset gset": lambda it: set(it.values),
    "ewflag dwflag": lambda it: it.flag,
    "counter hll": lambda it: it.number,
    "score": lambda it: float(it.values[0]) if it.values else None,
    "map": lambda it: Fields((name_of(f), decode(f)) for f in it.fields),
    "zset": lambda it: {field.name: decode(field) for field in it.fields},
    "list": lambda it: [decode(field) for field in it.fields],
    "json": lambda it: json.loads(it.values[0]),
}
_DECODERS = {TYPES[name]: decoder for names, decoder in _BY_TYPE.items()
             for name in names.split()}


def decode(value: _native.Value) -> Any:
    return _DECODERS[value.type](value)


def name_of(field: _native.Value) -> Name:
    return Name(field.name, TYPE_NAMES[field.type])


def time_of(unix_ms: int) -> datetime | None:
    epoch = datetime.fromtimestamp(0, timezone.utc)
    return epoch + timedelta(milliseconds=unix_ms) if unix_ms else None


def value_of(reply: _native.Reply) -> Any:
    return decode(reply.value)


def reading_of(reply: _native.Reply) -> Reading[Any]:
    return reading_with(decode(reply.value), reply)


def reading_with(value: T, reply: _native.Reply) -> Reading[T]:
    return Reading(value, reply.value.present, reply.token,
                   time_of(reply.expires_ms), reply.held == 0,
                   not reply.inconsistent)


def written_of(reply: _native.Reply) -> Written:
    return Written(reply.changed, reply.replicas, reply.fallback_nodes,
                   reply.fsynced, reply.held == 0)
