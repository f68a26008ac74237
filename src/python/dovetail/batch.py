"""Atomic batches."""

from __future__ import annotations

from typing import Any, NoReturn, cast

from . import _native
from ._modes import Batched
from ._options import DEFAULTS, Data, Options
from ._resource import Resource
from .containers import Bucket
from .errors import FailedPrecondition, InvalidArgument
from .handle import Mutation
from .results import Written, written_of


def _frozen(value: Any) -> Any:
    """The caller may reuse a buffer before the batch is sent."""
    if isinstance(value, tuple):
        return tuple(map(_frozen, value))
    return bytes(value) if isinstance(value, (bytearray, memoryview)) else value


class Batch:
    """Collects writes, and applies them together when its `with` block ends.

    An exception discards them. All keys must be in one partition, for example
    by sharing a {tag}.
    """

    def __init__(self, db: Resource[Any], options: Options) -> None:
        self._db = db
        self._options = options
        self._mutations: list[Mutation] | None = None
        #: Set at the end of the block, unless the batch is empty.
        self.result: Written | None = None

    def bucket(self, name: Data) -> Bucket[Batched, str]:
        """Returns a bucket whose handles write to this batch."""
        return Bucket(self, (name, b"", 0, ()), DEFAULTS, False)

    def __enter__(self) -> Batch:
        self._db._require_blocking("`async with`")
        return self._begin()

    def __exit__(self, error: object, *_: object) -> None:
        self.result = self._end(error)

    async def __aenter__(self) -> Batch:
        self._db._require_async()
        return self._begin()

    async def __aexit__(self, error: object, *_: object) -> None:
        sending = self._end(error)
        self.result = None if sending is None else await sending

    def _begin(self) -> Batch:
        if self._mutations is not None:
            raise FailedPrecondition("the batch is already in use")
        self._mutations, self.result = [], None
        return self

    def _end(self, error: object) -> Any:
        mutations, self._mutations = self._mutations, None
        if error is not None or not mutations:
            return None
        return self._db._run(written_of, _native.write, tuple(mutations),
                             self._options)

    def _write(self, mutations: tuple[Mutation, ...],
               options: Options) -> Written:
        if self._mutations is None:
            raise FailedPrecondition("use a batch inside its `with` block")
        if options != DEFAULTS:
            raise InvalidArgument("pass options to batch(), not to its handles")
        self._mutations += _frozen(mutations)
        return cast(Written, None)  # @operation accounts for it

    def _opened(self) -> object:
        return self._db._opened()

    def _reader(self) -> NoReturn:
        raise InvalidArgument(
            "a batch cannot read, watch, insert into a list or save a "
            "document(); json() works in batches")
