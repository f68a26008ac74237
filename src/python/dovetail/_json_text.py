"""Converts between Python values and the JSON text of documents."""

from __future__ import annotations

import json
import math
from typing import Any, Callable, NamedTuple, TypeVar, Union, cast

from .errors import InvalidArgument

T = TypeVar("T")

_DEPTH_MAX = 100
_PLAIN = frozenset({str, int, bool, type(None)})


class Hooks(NamedTuple):
    """Convert the application's own types, as in the json module."""

    encode: Callable[[Any], Any] | None = None
    decode: Callable[[dict[str, Any]], Any] | None = None


class _AtomicDict(dict[str, Any]):
    def __repr__(self) -> str:
        return f"Atomic({super().__repr__()})"


class _AtomicList(list[Any]):
    def __repr__(self) -> str:
        return f"Atomic({super().__repr__()})"


def Atomic(value: T) -> T:
    """Returns a copy of a dict or list that is only ever replaced whole."""
    if isinstance(value, dict):
        return cast(T, _AtomicDict(value))
    if isinstance(value, (list, tuple)):
        return cast(T, _AtomicList(value))
    return value


# The containers in a value, as they were: by name in a dict, and in a list
# each element with its own. It lets a save recognize the elements.
Outline = Union[None, dict[str, "Outline"], list[tuple[object, "Outline"]]]


def _is_flat(value: dict[Any, Any]) -> bool:
    """Much faster than a loop over the members."""
    return _PLAIN.issuperset(map(type, value.values()))


def outline_of(value: object) -> Outline:
    if (isinstance(value, (_AtomicDict, _AtomicList))
            or isinstance(value, dict) and _is_flat(value)):
        return None
    if isinstance(value, dict):
        return {name: outline_of(member) for name, member in value.items()
                if type(member) not in _PLAIN}
    if isinstance(value, (list, tuple)):
        return [(element, outline_of(element)) for element in value]
    return None


def _below(pointer: str, name: str) -> str:
    return f"{pointer}/{name.replace('~', '~0').replace('/', '~1')}"


class Encoded:
    """A value as JSON text, with what the text cannot say."""

    def __init__(self, value: object, hooks: Hooks,
                 before: Outline = None) -> None:
        self.atomic: list[str] = []
        self.origins: list[tuple[str, tuple[int, ...]]] = []
        self._encode = hooks.encode
        self.plain = self._convert(value, "", before, 1)
        self.text = dumps(self.plain)

    def _convert(self, value: Any, pointer: str, before: Outline,
                 depth: int) -> Any:
        if isinstance(value, float) and not math.isfinite(value):
            raise ValueError(f"JSON has no {value}, at {pointer!r}")
        if value is None or isinstance(value, (str, int, float)):
            return value
        if depth > _DEPTH_MAX:
            raise InvalidArgument(
                f"the value is nested deeper than {_DEPTH_MAX} levels, or "
                f"contains itself, at {pointer[:60]!r}")
        if isinstance(value, (_AtomicDict, _AtomicList)):
            self.atomic.append(pointer)
        if isinstance(value, dict):
            return self._convert_dict(
                value, pointer, before if isinstance(before, dict) else {},
                depth + 1)
        if isinstance(value, (list, tuple)):
            return self._convert_list(
                value, pointer, before if isinstance(before, list) else [],
                depth + 1)
        return self._convert(self._encoded(value, pointer), pointer, None,
                             depth)

    def _encoded(self, value: object, pointer: str) -> object:
        message = f"JSON cannot hold the {type(value).__name__} at {pointer!r}"
        if self._encode is None:
            raise TypeError(f"{message}; convert it, or use with_hooks()")
        try:
            encoded = self._encode(value)
        except TypeError as error:
            raise TypeError(f"{message}: {error}") from error
        if encoded is None or type(encoded) is type(value):
            raise TypeError(f"{message}, and the hook has not converted it")
        return encoded

    def _convert_dict(self, value: dict[Any, Any], pointer: str,
                      before: dict[str, Outline], depth: int) -> Any:
        plain = dict(value)
        if _is_flat(plain) and {str}.issuperset(map(type, plain)):
            return plain
        for name, member in value.items():
            if not isinstance(name, str):  # json.dumps would make it one
                raise TypeError(
                    f"JSON keys must be str, not {name!r}, at {pointer!r}")
            if type(member) not in _PLAIN:
                plain[name] = self._convert(member, _below(pointer, name),
                                            before.get(name), depth)
        return plain

    def _convert_list(self, value: Any, pointer: str,
                      before: list[tuple[object, Outline]], depth: int) -> Any:
        indexes = {id(element): index
                   for index, (element, _) in enumerate(before)
                   if isinstance(element, (dict, list))
                   or type(element).__hash__ is None}
        origins = tuple(indexes.pop(id(element), -1) for element in value)
        if max(origins, default=-1) >= 0:
            self.origins.append((pointer, origins))
        return [element if type(element) in _PLAIN else self._convert(
                    element, f"{pointer}/{index}",
                    before[origin][1] if origin >= 0 else None, depth)
                for index, (element, origin) in enumerate(zip(value, origins))]


def dumps(plain: object) -> str:
    return json.dumps(plain, ensure_ascii=False, allow_nan=False,
                      separators=(",", ":"))


def _hooked(value: Any, hook: Callable[[dict[str, Any]], Any]) -> Any:
    if isinstance(value, list):
        return type(value)(_hooked(element, hook) for element in value)
    if not isinstance(value, dict):
        return value
    decoded = hook({name: _hooked(it, hook) for name, it in value.items()})
    return Atomic(decoded) if isinstance(value, _AtomicDict) else decoded


def loads(text: str, hooks: Hooks, atomic: list[str] | None = None) -> Any:
    """`atomic` has the pointers of values below the top."""
    value = json.loads(text)
    for pointer in atomic or ():
        parent: Any = None
        step: str | int = ""
        child = value
        for name in pointer.split("/")[1:]:
            step = (int(name) if isinstance(child, list)
                    else name.replace("~1", "/").replace("~0", "~"))
            parent, child = child, child[step]
        parent[step] = Atomic(child)
    return value if hooks.decode is None else _hooked(value, hooks.decode)
