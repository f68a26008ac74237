"""JSON documents (docs/json.md)."""

from __future__ import annotations

import contextlib
import copy
import operator
from typing import (Any, Awaitable, Callable, Coroutine, Iterator, Protocol,
                    cast, overload)

from . import _native
from ._json_text import Encoded, Hooks, Outline, dumps, loads, outline_of
from ._modes import Async, Blocking, HasMode, M, operation
from ._options import Duration, Verb, milliseconds
from ._resource import Resource, checked
from .errors import FailedPrecondition, InvalidArgument, NoEffect, Unavailable
from .handle import HasHooks, Object, Place
from .results import Reading, Written, reading_with, written_of


class JsonDraft(dict[str, Any]):
    """A dict that remembers what was read, so that `save()` finds the edits."""

    _source: Place
    _state: bytes  # a draft of dovetail.h
    _outline: Outline
    # Set while a save is under way, and if it was interrupted.
    _is_saving = False

    def copy(self) -> JsonDraft:
        """Returns a shallow copy that can be saved too."""
        return copy.copy(self)

    @contextlib.contextmanager
    def _saving(self) -> Iterator[None]:
        if self._is_saving:
            raise FailedPrecondition(
                "an earlier save of this draft is under way or was "
                "interrupted; read the document again")
        self._is_saving = True
        try:
            yield
        except (NoEffect, TypeError, ValueError):
            self._is_saving = False
            raise

    def _on_saved(self, reply: _native.Reply, outline: Outline) -> None:
        self._is_saving = False
        self._state = reply.token or self._state
        checked(reply)
        self._outline = outline


def stored_draft(place: Place, state: bytes, text: str, atomic: list[str],
                 hooks: Hooks) -> JsonDraft:
    """Returns the draft of a document that a read or a query has returned."""
    draft = JsonDraft(loads(text, hooks, atomic))
    draft._source, draft._state = place, state
    draft._outline = outline_of(draft)
    return draft


def _names_in(place: Place) -> list[bytes]:
    return [it.encode(errors="surrogateescape") if isinstance(it, str)
            else bytes(it) for it in place[:2]]


class _BlockingRead(Protocol):
    @overload
    def __call__(self, default: None = None) -> JsonDraft | None:
        ...

    @overload
    def __call__(self, default: dict[str, Any]) -> JsonDraft:
        ...


class _AsyncRead(Protocol):
    @overload
    def __call__(self,
                 default: None = None) -> Coroutine[Any, Any, JsonDraft | None]:
        ...

    @overload
    def __call__(self,
                 default: dict[str, Any]) -> Coroutine[Any, Any, JsonDraft]:
        ...


class _Read(Protocol):
    @overload
    def __get__(self, it: HasMode[Blocking], owner: Any) -> _BlockingRead:
        ...

    @overload
    def __get__(self, it: HasMode[Async], owner: Any) -> _AsyncRead:
        ...


def _read_operation(method: Callable[..., JsonDraft | None]) -> _Read:
    """Like @operation, for a result that is optional only without `default`."""
    return cast(_Read, method)


class Json(HasHooks[M], Object[M]):
    """A JSON object that is whole or absent, and whose concurrent edits merge.

    `write` and `set` replace; `save` and `update` merge. A `pointer` is a JSON
    Pointer such as "/stops/0/town", and "-" is the end of an array. A change
    whose target is absent raises FailedPrecondition.
    """

    @_read_operation
    def read(self, default: dict[str, Any] | None = None) -> JsonDraft | None:
        """Returns the document. If it is absent: None, or a copy of `default`.

        Without `default`, an edge that cannot tell raises Unavailable.
        """
        def decode(reply: _native.Reply) -> JsonDraft | None:
            if reply.held and not reply.value.present and default is None:
                raise Unavailable(
                    f"this edge has not downloaded {self!r}, so it cannot tell "
                    "whether it exists; subscribe and sync, or pass `default`")
            return self._draft_of(reply, default)

        return self._target._reader()._run(decode, _native.json_read,
                                           self._place, self._options)

    @operation
    def observe(self) -> Reading[JsonDraft | None]:
        """Returns the document with its token, presence and expiry time."""
        return self._target._reader()._run(
            lambda reply: reading_with(self._draft_of(reply, None), reply),
            _native.json_read, self._place, self._options)

    @operation
    def conflicts(self) -> dict[str, list[Any]]:
        """Returns the values that lost against concurrent ones, by pointer."""
        return self._target._reader()._run(
            lambda reply: {
                it.name: [loads(text, self._hooks) for text in it.values]
                for it in reply.value.fields},
            _native.json_conflicts, self._place, self._options)

    @operation
    def write(self, document: dict[str, Any], *, ttl: Duration | None = None,
              token: bytes | None = None) -> Written:
        """Replaces the document. Of concurrent writes, one wins as a whole."""
        encoded = Encoded(document, self._hooks)
        # A read of an atomic member gives a value that can be a document.
        atomic = tuple(pointer for pointer in encoded.atomic if pointer)
        return self._mutate(Verb.WRITE, token, ttl, value=encoded.text,
                            elements=atomic)

    @operation
    def save(self, draft: dict[str, Any], *,
             ttl: Duration | None = None) -> Written:
        """Writes the changes to a result of `read()`, and keeps others'.

        The draft can be edited and saved again, unless this is in a batch.
        """
        if (not isinstance(draft, JsonDraft)
                or _names_in(draft._source) != _names_in(self._place)):
            raise InvalidArgument(
                "save() needs this document as read() or a query has returned "
                "it; to replace the document, use write()")
        encoded = Encoded(draft, self._hooks, draft._outline)
        edited = encoded.text, tuple(encoded.atomic), tuple(encoded.origins)
        if isinstance(self._target, Resource):
            return self._save_to(self._target, draft, edited, ttl)
        return self._save_in_batch(draft, edited, ttl)

    @operation
    def update(self, changes: dict[str, Any], *, create: bool = False,
               ttl: Duration | None = None) -> Written:
        """Applies a JSON Merge Patch, in which None removes a member."""
        return self._patch(ttl, op="update", value=changes, create=bool(create))

    @operation
    def set(self, pointer: str, value: Any, *,
            ttl: Duration | None = None) -> Written:
        """Replaces or adds a member or an element, as a whole."""
        return self._patch(ttl, op="set", path=pointer, value=value)

    @operation
    def remove(self, pointer: str, *, ttl: Duration | None = None) -> Written:
        """Removes a member, which may be missing, or an element."""
        return self._patch(ttl, op="remove", path=pointer)

    @operation
    def insert(self, pointer: str, value: Any, *,
               ttl: Duration | None = None) -> Written:
        """Inserts before that element. At "-" it creates a missing array."""
        return self._patch(ttl, op="insert", path=pointer, value=value)

    @operation
    def move(self, source: str, target: str, *,
             ttl: Duration | None = None) -> Written:
        """Moves an element within its array, with its concurrent edits."""
        return self._patch(ttl, op="move", path=target, **{"from": source})

    @operation
    def increment(self, pointer: str, amount: int = 1, *,
                  ttl: Duration | None = None) -> Written:
        """Adds to an integer. A missing member starts at 0."""
        return self._patch(ttl, op="increment", path=pointer,
                           value=operator.index(amount))

    @operation
    def purge(self) -> Written:
        """Removes all conflicts, and edits whose targets have not arrived."""
        return self._patch(None, op="purge")

    def _patch(self, ttl: Duration | None, **step: Any) -> Written:
        if "value" in step:
            encoded = Encoded(step["value"], self._hooks)
            step["value"] = encoded.plain
            if encoded.atomic:
                step["atomic"] = encoded.atomic
        return self._mutate(Verb.PATCH, None, ttl, value=dumps([step]))

    def _save_to(self, database: Resource[Any], draft: JsonDraft,
                 edited: object, ttl: Duration | None) -> Written:
        outline = outline_of(draft)
        options = self._options._replace(ttl_ms=milliseconds("ttl", ttl))

        def start() -> Any:
            return database._call(_native.json_save, draft._state, edited,
                                  options)

        def end(reply: _native.Reply) -> Written:
            draft._on_saved(reply, outline)
            return written_of(reply)

        async def awaited() -> Written:
            with draft._saving():
                return end(await cast("Awaitable[_native.Reply]", start()))

        if database._is_async:
            return cast(Written, awaited())
        with draft._saving():
            return end(start())

    def _token_of(self, read: object) -> bytes:
        if not isinstance(read, JsonDraft):
            raise TypeError("`unchanged` must be a result of read(); if the "
                            "document may be absent, use read({})")
        return read._state

    def _save_in_batch(self, draft: JsonDraft, edited: object,
                       ttl: Duration | None) -> Written:
        with draft._saving():
            reply = checked(_native.finish(_native.json_prepare(
                self._target._opened(), draft._state, edited), True))
            added = self._mutate(Verb.EDIT, None, ttl,
                                 value=reply.value.values[0])
            draft._on_saved(reply, None)
            return added

    def _draft_of(self, reply: _native.Reply,
                  default: dict[str, Any] | None) -> JsonDraft | None:
        if reply.value.present:
            text, *atomic = reply.value.values
            return stored_draft(self._place, reply.token, text, atomic,
                                self._hooks)
        if default is None:
            return None
        draft = JsonDraft(copy.deepcopy(default))
        draft._source, draft._state = self._place, reply.token
        draft._outline = None
        return draft
