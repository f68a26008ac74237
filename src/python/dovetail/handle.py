"""What the handles of all types have in common."""

from __future__ import annotations

import copy
from datetime import datetime
from typing import Any, Callable, Generic, NoReturn, Protocol, TypeVar

from . import _native
from ._json_text import Hooks
from ._modes import Batched, HasMode, M, T, operation
from ._options import (Data, Durability, Duration, Level, Options, Quorums,
                       Verb, milliseconds)
from ._resource import Decode, Resource
from .errors import InvalidArgument
from .pages import Pages
from .results import Reading, Written, reading_of, value_of

S = TypeVar("S")  # str or bytes
V = TypeVar("V")
L = TypeVar("L", bound="Location[Any]")
H = TypeVar("H", bound="HasHooks[Any]")
# Bucket, key, type and path.
Place = tuple[Data, Data, int, tuple[tuple[Data, int], ...]]
Mutation = tuple[Any, ...]  # a dovetail_mutation

_UNSET = object()
_NO_FIELD = (b"", 0)


class Target(Protocol):
    """A database or a batch."""

    def _write(self, mutations: tuple[Mutation, ...],
               options: Options) -> Written:
        ...

    def _opened(self) -> object:
        ...

    def _reader(self) -> Resource[Any]:
        ...


class Location(HasMode[M]):
    """A bucket, object or field. It is immutable, and holds no data."""

    def __init__(self, target: Target, place: Place, options: Options,
                 binary: bool) -> None:
        self._target = target
        self._place = place
        self._options = options
        self._binary = binary

    def with_options(self: L, *, r: Level | None = None, w: Level | None = None,
                     quorums: Quorums | None = None,
                     durability: Durability | None = None,
                     timeout: Duration | None = None) -> L:
        """Returns a handle with other request options."""
        other = copy.copy(self)
        other._options = self._options.updated(r, w, quorums, durability,
                                               timeout)
        return other

    def __repr__(self) -> str:
        bucket, key, kind, path = self._place
        names = [bucket, key, *(name for name, _ in path)] if kind else [bucket]
        return f"<{type(self).__name__} {' '.join(map(repr, names))}>"


class Object(Location[M]):
    """A stored value. Deletion and expiry need a whole object, not a field.

    Writes take `ttl`, which sets the object's time to live atomically, and
    `token`, which limits them to what `observe()` saw.
    """

    @operation
    def delete(self, *, token: bytes | None = None) -> Written:
        """Removes the observed content."""
        return self._mutate(Verb.DELETE, token)

    @operation
    def expire(self, when: Duration | datetime, *,
               token: bytes | None = None) -> Written:
        """Makes an existing object expire after a duration or at a time."""
        if isinstance(when, datetime):
            return self._mutate(Verb.EXPIRE_AT, token,
                                amount=round(when.timestamp() * 1000))
        return self._mutate(Verb.EXPIRE, token,
                            amount=milliseconds("the TTL", when))

    @operation
    def persist(self, *, token: bytes | None = None) -> Written:
        """Removes the expiry time."""
        return self._mutate(Verb.PERSIST, token)

    def require(self: Object[Batched], *, absent: bool = False,
                unchanged: object = _UNSET,
                at_least: int | None = None) -> None:
        """Adds conditions on the value as it is before the batch.

        `unchanged` is a token from `observe()`, or a result of a json `read()`.
        `at_least` is for counters, and strings that hold an integer. If one
        does not hold, the batch raises ConditionFailed.
        """
        if isinstance(self._target, Resource):
            raise InvalidArgument("require() works only in a batch")
        if not absent and unchanged is _UNSET and at_least is None:
            raise InvalidArgument(
                "require() needs absent=True, unchanged or at_least")
        if absent:
            self._mutate(Verb.REQUIRE_ABSENT)
        if unchanged is not _UNSET:
            self._mutate(Verb.REQUIRE_UNCHANGED, self._token_of(unchanged))
        if at_least is not None:
            self._mutate(Verb.REQUIRE_AT_LEAST, amount=at_least)

    def _token_of(self, read: object) -> bytes:
        if not isinstance(read, bytes):
            raise TypeError("`unchanged` must be the token of observe()")
        return read

    def __bool__(self) -> NoReturn:
        raise TypeError("a handle has no truth value; use read()")

    def _below(self, name: Data, kind: int) -> Place:
        bucket, key, root, path = self._place
        return bucket, key, root, (*path, (name, kind))

    def _mutate(self, verb: int, token: bytes | None = None,
                ttl: Duration | None = None, *, elements: tuple[Data, ...] = (),
                value: Data = b"", amount: int = 0,
                field: tuple[Data, int] = _NO_FIELD,
                place: Place | None = None) -> Written:
        if token is not None and not token:
            raise InvalidArgument("the token is empty")
        mutations: tuple[Mutation, ...] = ((
            place or self._place, verb, elements, value, amount, field,
            token or b""),)
        if verb in (Verb.ADD, Verb.REMOVE) and not (elements or amount):
            mutations = ()
        if ttl is not None:
            mutations += (((*self._place[:3], ()), Verb.EXPIRE, (), b"",
                           milliseconds("ttl", ttl), _NO_FIELD, b""),)
        return self._target._write(mutations, self._options)


class HasHooks(Location[M]):
    """An object whose value is JSON, or a bucket of such objects."""

    _hooks = Hooks()

    def with_hooks(self: H, *, encode: Callable[[Any], Any] | None = None,
                   decode: Callable[[dict[str, Any]], Any] | None = None) -> H:
        """Returns a handle that converts the application's own types.

        `encode` gets each value that JSON cannot hold, such as a Decimal, and
        returns one that it can. `decode` gets each dict that is read, the
        innermost first, and returns its replacement.
        """
        other = copy.copy(self)
        other._hooks = Hooks(encode, decode)
        return other


class Handle(Object[M], Generic[M, V]):
    """An object or field whose value has the type V."""

    @operation
    def read(self) -> V:
        """Returns the whole value, or the type's empty value if absent."""
        value: V = self._read(value_of, self._place, self._options)
        return value

    @operation
    def observe(self) -> Reading[V]:
        """Returns the whole value with its token, presence and expiry time."""
        return self._read(reading_of, self._place,
                          self._options._replace(want_token=True))

    def _read(self, decode: Decode[T], place: Place, options: Options) -> T:
        return self._target._reader()._run(decode, _native.read, place, None,
                                           options, binary=self._binary)

    def _pages(self, convert: Callable[[_native.Value], T]) -> Pages[T]:
        return Pages(self._target._reader(), _native.read, (self._place,),
                     self._options, self._binary, convert)


class Clearable(Handle[M, V]):
    """A value that can be emptied."""

    @operation
    def clear(self, *, token: bytes | None = None) -> Written:
        """Removes the observed content."""
        return self._mutate(Verb.CLEAR, token)
