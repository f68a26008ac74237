"""Opens and closes native objects, and runs calls on them in either mode."""

from __future__ import annotations

import asyncio
import atexit
import weakref
from typing import Any, Callable, Generator, NoReturn, TypeVar, cast

from . import _completions, _native
from ._modes import HasMode, M, T, operation
from .errors import FailedPrecondition, error_of

R = TypeVar("R", bound="Resource[Any]")
Decode = Callable[["_native.Reply"], T]
Start = Callable[..., "_native.Call"]

_open_resources: weakref.WeakSet[Resource[Any]] = weakref.WeakSet()


@atexit.register
def _close_all() -> None:
    for resource in list(_open_resources):
        resource._close()


def checked(reply: _native.Reply) -> _native.Reply:
    if reply.code:
        raise error_of(reply)
    return reply


def nothing(_: _native.Reply) -> None:
    """Decodes a reply that has no content."""


class Resource(HasMode[M]):
    """With asyncio, `await` or `async with` completes the opening."""

    _is_async = False
    _close_native = staticmethod(_native.close)

    def __init__(self, opening: _native.Call,
                 parent: Resource[M] | None = None) -> None:
        self._opening: _native.Call | None = opening
        self._handle: object = None
        self._closed = False
        self._parent = parent  # collecting it would close this one
        if parent is None:
            _open_resources.add(self)
        else:
            self._is_async = parent._is_async
        if self._is_async:
            self._opening_lock = asyncio.Lock()
            return
        try:
            self._on_opened(_completions.block(opening, False))
        except BaseException:
            self._close()
            raise

    @operation
    def close(self) -> None:
        """Closes it with its sessions and watches. Later operations raise."""
        if self._is_async:
            return cast(None, asyncio.to_thread(self._close))
        return self._close()

    def __enter__(self: R) -> R:
        self._require_blocking("`async with`")
        return self

    def __exit__(self, *_: object) -> None:
        self._close()

    async def __aenter__(self: R) -> R:
        self._require_async()
        async with self._opening_lock:
            if self._opening is not None:
                self._on_opened(await _completions.finish(self._opening, False))
        self._opened()
        return self

    async def __aexit__(self, *_: object) -> None:
        await asyncio.to_thread(self._close)

    def __await__(self: R) -> Generator[Any, None, R]:
        return self.__aenter__().__await__()

    def __reduce__(self) -> NoReturn:
        raise TypeError(f"cannot pickle or copy a {type(self).__name__}; "
                        "open one in each process")

    def _on_opened(self, reply: _native.Reply) -> None:
        if self._opening is not None:  # otherwise it was closed meanwhile
            self._opening = None
            self._handle = checked(reply).handle

    def _is_closed(self) -> bool:
        return self._closed or (self._parent is not None
                                and self._parent._is_closed())

    def _close(self) -> None:
        self._opening, self._closed = None, True
        if self._handle is not None:
            self._close_native(self._handle)

    def _opened(self) -> object:
        if self._handle is None:
            hint = "; use `await` or `async with`" if self._opening else ""
            raise FailedPrecondition(
                f"this {type(self).__name__} is not open{hint}")
        return self._handle

    def _require_blocking(self, alternative: str) -> None:
        if self._is_async:
            raise TypeError(f"with asyncio, use {alternative}")

    def _require_async(self) -> None:
        if not self._is_async:
            raise TypeError("asyncio needs an AsyncClient or an AsyncEdge")

    def _run(self, decode: Decode[T], start: Start, *arguments: object,
             binary: bool = False) -> T:
        """With asyncio, it returns a coroutine; @operation accounts for it."""
        if self._is_async:
            return cast(T, self._run_async(decode, start, arguments, binary))
        call = start(self._opened(), *arguments)
        try:
            reply = _completions.block(call, binary)
        except BaseException:
            _native.abandon(call)  # a query then stops
            raise
        return decode(checked(reply))

    async def _run_async(self, decode: Decode[T], start: Start,
                         arguments: tuple[object, ...], binary: bool) -> T:
        call = start(self._opened(), *arguments)
        try:
            reply = await _completions.finish(call, binary)
        except BaseException:
            _native.abandon(call)
            raise
        return decode(checked(reply))

    def _call(self, start: Start, *arguments: object) -> Any:
        """Returns the reply also after an error; with asyncio, a coroutine."""
        call = start(self._opened(), *arguments)
        finish = _completions.finish if self._is_async else _completions.block
        return finish(call, False)
