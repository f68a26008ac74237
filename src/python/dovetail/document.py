"""JSON objects stored as maps (docs/semantics.md, "JSON documents")."""

from __future__ import annotations

import copy
import json
from typing import Any

from . import _native
from ._modes import M, operation
from ._options import Duration, milliseconds
from .errors import InvalidArgument
from .handle import Object
from .results import Written, written_of


class Draft(dict[str, Any]):
    """A dict that remembers what was read, so that `save()` finds the edits."""

    _original: str
    _source: object

    def copy(self) -> Draft:
        """Returns a shallow copy that can be saved too."""
        return copy.copy(self)


def _dump(document: dict[str, Any]) -> str:
    text = json.dumps(document, ensure_ascii=False, allow_nan=False,
                      separators=(",", ":"))
    _check_keys(document)
    return text


def _check_keys(value: object) -> None:
    """json.dumps would turn other keys into strings."""
    if isinstance(value, dict):
        for key, member in value.items():
            if not isinstance(key, str):
                raise TypeError(f"JSON keys must be str, not {key!r}")
            _check_keys(member)
    elif isinstance(value, (list, tuple)):
        for member in value:
            _check_keys(member)


class Document(Object[M]):
    """A nested object whose fields merge separately. Arrays are one value."""

    @operation
    def read(self) -> Draft:
        """Returns the document, which is empty if it is absent."""
        def decode(reply: _native.Reply) -> Draft:
            text, = reply.value.values
            draft = Draft(json.loads(text))
            draft._original, draft._source = text, self._place
            return draft

        return self._target._reader()._run(decode, _native.document_read,
                                           self._place, self._options)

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
        if original is not None:
            return self._save(
                self._original_of(original) or _dump(original), edited, ttl)
        if text := self._original_of(edited):
            return self._save(text, edited, ttl)
        raise InvalidArgument("save() needs a result of this document's read(),"
                              " or `original`; to replace it, use write()")

    def _original_of(self, document: object) -> str | None:
        if (isinstance(document, Draft)
                and getattr(document, "_source", None) == self._place):
            return document._original
        return None

    def _save(self, original: str, edited: dict[str, Any],
              ttl: Duration | None) -> Written:
        text = _dump(edited)

        def decode(reply: _native.Reply) -> Written:
            if isinstance(edited, Draft) and self._original_of(edited):
                edited._original = text
            return written_of(reply)

        return self._target._reader()._run(
            decode, _native.document_save, self._place, original, text,
            self._options._replace(ttl_ms=milliseconds("ttl", ttl)))
