"""Exceptions. Each Error is either a NoEffect or an OutcomeUnknown."""

from __future__ import annotations

import json
import re

from . import _native

# See crdt/json/schema_violation.h.
_VIOLATION = re.compile(
    r'schema violation(?: at ("(?:[^"\\]|\\.)*"))?(?: \(([\w-]+)\))?')


def violation_in(message: str) -> tuple[str | None, str | None]:
    """Returns the pointer and the keyword that a schema's refusal names."""
    found = _VIOLATION.match(message)
    if found is None:
        return None, None
    return found[1] and json.loads(found[1]), found[2] or ""


class Error(Exception):
    """An operation has failed. `code` names the cause, as in the manual."""

    code = "INTERNAL"
    may_have_taken_effect = False


class OutcomeUnknown(Error):
    """A write has failed, but may have taken effect or may still do so.

    Repeating an increment or a push can apply it twice. To retry those safely,
    use `exactly_once()`.
    """

    may_have_taken_effect = True


class NoEffect(Error):
    """The operation has changed nothing, so it is safe to repeat."""


class InvalidArgument(NoEffect, ValueError):
    """The request is invalid."""

    code = "INVALID_ARGUMENT"

    @property
    def pointer(self) -> str | None:
        """The value that a schema has refused, if the caller may read it."""
        return violation_in(str(self))[0]

    @property
    def keyword(self) -> str | None:
        """The keyword that has refused it, or None if no schema has."""
        return violation_in(str(self))[1]


class DeadlineExceeded(NoEffect):
    """A read or sync has timed out. Writes raise OutcomeUnknown instead."""

    code = "DEADLINE_EXCEEDED"


class PermissionDenied(NoEffect):
    """The identity lacks a permission."""

    code = "PERMISSION_DENIED"


class ResourceExhausted(NoEffect):
    """A limit was exceeded, or the node is overloaded."""

    code = "RESOURCE_EXHAUSTED"


class FailedPrecondition(NoEffect):
    """Another step is required first, such as reopening after close or fork."""

    code = "FAILED_PRECONDITION"


class ConditionFailed(FailedPrecondition):
    """A `require()` of the batch does not hold.

    `index` counts the batch's conditions from 0.
    """

    index: int | None = None


class Unavailable(NoEffect):
    """Too few nodes are reachable."""

    code = "UNAVAILABLE"


class DataLoss(NoEffect):
    """The replica's copy is corrupt."""

    code = "DATA_LOSS"


class Unauthenticated(NoEffect):
    """An end user's token is missing, invalid or expired."""

    code = "UNAUTHENTICATED"


_BY_CODE: dict[int, type[Error]] = {
    3: InvalidArgument, 4: DeadlineExceeded, 7: PermissionDenied,
    8: ResourceExhausted, 9: FailedPrecondition, 14: Unavailable, 15: DataLoss,
    16: Unauthenticated}


def error_of(reply: _native.Reply) -> Error:
    """Returns the exception for a failed call."""
    if reply.condition_failed:
        failed = ConditionFailed(reply.message)
        if reply.condition_index >= 0:
            failed.index = reply.condition_index
        return failed
    kind = _BY_CODE.get(reply.code, NoEffect)
    if not reply.may_have_taken_effect:
        return kind(reply.message)
    error = OutcomeUnknown(reply.message)
    error.code = kind.code
    return error
