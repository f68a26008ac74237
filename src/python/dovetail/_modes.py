"""Lets one class serve blocking, asyncio and batched use with exact types.

A class is generic in its mode. @operation does nothing at run time; it tells
type checkers what a method returns in each mode.
"""

from __future__ import annotations

from typing import (Any, Callable, Concatenate, Coroutine, Generic, ParamSpec,
                    Protocol, TypeVar, cast, overload)


class Blocking:
    """The mode in which methods wait for their results."""


class Async:
    """The mode in which methods return coroutines."""


class Batched:
    """The mode in which writes are collected, and reads are not allowed."""


M = TypeVar("M")
P = ParamSpec("P")
T = TypeVar("T")
T_co = TypeVar("T_co", covariant=True)


class HasMode(Generic[M]):
    __slots__ = ()


class Operation(Protocol[P, T_co]):
    @overload
    def __get__(self, it: HasMode[Blocking], owner: Any) -> Callable[P, T_co]:
        ...

    @overload
    def __get__(self, it: HasMode[Async],
                owner: Any) -> Callable[P, Coroutine[Any, Any, T_co]]:
        ...

    @overload
    def __get__(self, it: HasMode[Batched], owner: Any) -> Callable[P, None]:
        ...


def operation(method: Callable[Concatenate[Any, P], T]) -> Operation[P, T]:
    return cast("Operation[P, T]", method)
