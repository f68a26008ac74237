"""Converts Python arguments to the numbers of dovetail.h."""

from __future__ import annotations

import math
from datetime import timedelta
from types import SimpleNamespace
from typing import Literal, Mapping, NamedTuple, Union

from . import _native
from .errors import InvalidArgument

Data = Union[str, bytes, bytearray, memoryview]
Duration = Union[float, timedelta]
Level = Union[int, Literal["one", "quorum", "all", "local_one", "local_quorum",
                           "each_quorum"]]
Quorums = Literal["sloppy", "strict"]
Durability = Literal["wal", "fsync"]

TYPE_NAMES = dict(enumerate(_native.TYPE_NAMES.split(), start=1))
TYPES = {name: number for number, name in TYPE_NAMES.items()}
_LEVELS = {"one": 1, "quorum": -1, "all": -2, "local_one": -3,
           "local_quorum": -4, "each_quorum": -5}
Verb = SimpleNamespace(**{
    name.upper().replace("-", "_"): number
    for number, name in enumerate(_native.VERB_NAMES.split(), start=1)})


def milliseconds(name: str, duration: Duration | None) -> int:
    """Rounds up, so that only None gives 0."""
    if duration is None:
        return 0
    if isinstance(duration, timedelta):
        duration = duration.total_seconds()
    if not isinstance(duration, (int, float)):
        raise TypeError(f"{name} must be seconds or a timedelta, "
                        f"not {type(duration).__name__}")
    if not 0 < duration < math.inf:
        raise InvalidArgument(f"{name} must be positive and finite")
    return math.ceil(duration * 1000)


def choice(name: str, given: str | None, choices: Mapping[str, int]) -> int:
    if given is None:
        return 0
    if given not in choices:
        raise InvalidArgument(
            f"{name} must be one of {', '.join(choices)}, not {given!r}")
    return choices[given]


def _level(name: str, given: Level | None) -> int:
    if not isinstance(given, int):
        return choice(name, given, _LEVELS)
    if given < 1:
        raise InvalidArgument(f"{name} must be at least 1")
    return given


class Options(NamedTuple):
    """A dovetail_options."""

    r: int = 0
    w: int = 0
    quorums: int = 0
    durability: int = 0
    timeout_ms: int = 0
    ttl_ms: int = 0
    want_token: bool = False

    def updated(self, r: Level | None, w: Level | None, quorums: Quorums | None,
                durability: Durability | None,
                timeout: Duration | None) -> Options:
        return Options(
            _level("r", r) or self.r,
            _level("w", w) or self.w,
            choice("quorums", quorums, {"sloppy": 1, "strict": 2})
            or self.quorums,
            choice("durability", durability, {"wal": 1, "fsync": 2})
            or self.durability,
            milliseconds("timeout", timeout) or self.timeout_ms)


DEFAULTS = Options()
