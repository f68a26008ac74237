"""JSON objects stored as maps (docs/semantics.md, "Documents in maps")."""

from __future__ import annotations

import contextlib
import copy
from typing import Any, Awaitable, Iterator, cast

from . import _native
from ._json_text import Encoded, loads
from ._modes import M, operation
from ._options import Duration, milliseconds
from .errors import FailedPrecondition, InvalidArgument, NoEffect
from .handle import HasHooks, Object
from .results import Reading, Written, reading_with, written_of


class Draft(dict[str, Any]):
    """A dict that remembers what was read, so that `save()` finds the edits."""

    _original: str
    _source: object
    _unconfirmed: str | None = None  # a save that may have taken effect

    def copy(self) -> Draft:
        """Returns a shallow copy that can be saved too."""
        return copy.copy(self)

    def _baseline(self, text: str) -> str:
        """Raises if it is unknown what `text` changes: an undo may be lost."""
        if self._unconfirmed not in (None, text):
            raise FailedPrecondition(
                "an earlier save of this document may have taken effect; "
                "complete it unchanged, or read the document again")
        return self._original

    @contextlib.contextmanager
    def _saving(self, text: str) -> Iterator[None]:
        before, self._unconfirmed = self._unconfirmed, text
        try:
            yield
        except (NoEffect, TypeError, ValueError):
            self._unconfirmed = before
            raise
        self._original, self._unconfirmed = text, None


class Document(HasHooks[M], Object[M]):
    """A nested object whose fields merge separately. Arrays are one value."""

    @operation
    def read(self) -> Draft:
        """Returns the document, which is empty if it is absent."""
        return self._target._reader()._run(
            self._draft_of, _native.document_read, self._place, self._options)

    @operation
    def observe(self) -> Reading[Draft]:
        """Returns the document with its token, presence and expiry time."""
        return self._target._reader()._run(
            lambda reply: reading_with(self._draft_of(reply), reply),
            _native.document_read, self._place,
            self._options._replace(want_token=True))

    @operation
    def write(self, document: dict[str, Any], *,
              ttl: Duration | None = None) -> Written:
        """Replaces the whole document."""
        return self._save("", document, ttl)

    @operation
    def save(self, edited: dict[str, Any], *,
             original: dict[str, Any] | None = None,
             ttl: Duration | None = None) -> Written:
        """Writes only the changed fields, and keeps other writers' changes.

        `edited` is a result of `read()`, which can be edited and saved
        repeatedly. Any other dict needs `original`, a deep copy from before
        the edit.
        """
        if original is edited:
            raise InvalidArgument("`original` is the edited object itself")
        if original is None and self._is_draft(edited):
            return self._save(None, edited, ttl)
        if original is None:
            raise InvalidArgument(
                "save() needs a result of this document's read(), or "
                "`original`; to replace it, use write()")
        text = self._dump(original)
        if (isinstance(original, Draft) and self._is_draft(original)
                and text != self._dump(
                    loads(original._original, self._hooks))):
            raise InvalidArgument(
                "`original` has changed since it was read; edit a deep copy, "
                "or edit and save the result of read() itself")
        return self._save(text, edited, ttl)

    def _draft_of(self, reply: _native.Reply) -> Draft:
        text, = reply.value.values
        draft = Draft(loads(text, self._hooks))
        draft._original, draft._source = text, self._place
        return draft

    def _dump(self, document: dict[str, Any]) -> str:
        return Encoded(document, self._hooks).text

    def _is_draft(self, document: object) -> bool:
        return getattr(document, "_source", None) == self._place

    def _save(self, original: str | None, edited: dict[str, Any],
              ttl: Duration | None) -> Written:
        text = self._dump(edited)
        draft = cast(Draft, edited) if self._is_draft(edited) else Draft()
        database = self._target._reader()
        options = self._options._replace(ttl_ms=milliseconds("ttl", ttl))

        @contextlib.contextmanager
        def started() -> Iterator[Written]:
            baseline = draft._baseline(text) if original is None else original
            with draft._saving(text):
                yield database._run(written_of, _native.document_save,
                                    self._place, baseline, text, options)

        async def awaited() -> Written:
            with started() as call:
                return await cast(Awaitable[Written], call)

        if database._is_async:
            return cast(Written, awaited())
        with started() as written:
            return written
