"""Edge replicas, which work offline and sync later (docs/edge.md)."""

from __future__ import annotations

import json
from dataclasses import dataclass
from datetime import datetime
from typing import Any, Iterable

from . import _completions, _native
from ._modes import Async, Blocking, M, T, operation
from ._options import Data, Duration, milliseconds
from ._resource import checked, nothing
from .client import Path, encoded, joined
from .database import Database
from .errors import violation_in
from .results import Fields, time_of, value_of

_MUST_EXIST, _ACCEPT_NEW_CLUSTER = 1, 2


@dataclass(frozen=True)
class Subscription:
    """Keys that the edge mirrors."""

    bucket: str
    prefix: str
    fetched: bool
    refusal: str  #: Empty unless the cluster has refused it.


@dataclass(frozen=True)
class EdgeStatus:
    """The state of an edge's sync."""

    name: str
    connected_to: str  #: Empty while it is offline.
    trouble: str  #: What is wrong with the disk, the link or the cluster.
    pending: int  #: Writes that no majority has on disk yet.
    pending_bytes: int
    refused: int  #: Included in `pending`.
    partitions: int
    partitions_behind: int
    last_sync: datetime | None
    disk_lost_writes: bool
    subscriptions: list[Subscription]
    regional: int = 0  #: Of `pending`, on disk at a majority of one region.
    lost_edits: int = 0  #: See `Edge.lost_edits()`.
    needs_login: bool = False  #: A web port has refused the token.


@dataclass(frozen=True)
class RefusedMutation:
    """One operation of a refused or pending write."""

    bucket: str
    key: str
    type: str
    path: list[str]
    verb: str
    elements: list[str]
    value: str
    amount: int


class _HasReason:
    reason: str

    @property
    def pointer(self) -> str | None:
        """As in `InvalidArgument`."""
        return violation_in(self.reason)[0]

    @property
    def keyword(self) -> str | None:
        """As in `InvalidArgument`."""
        return violation_in(self.reason)[1]


@dataclass(frozen=True)
class RefusedWrite(_HasReason):
    """A local write that the cluster does not accept."""

    reason: str
    written: datetime | None
    mutations: list[RefusedMutation]


@dataclass(frozen=True)
class PendingWrite(_HasReason):
    """A local write that no majority of its owners has on disk yet."""

    state: str  #: "waiting", "taken", "regional" or "refused".
    reason: str  #: Of a refusal.
    written: datetime | None
    mutations: list[RefusedMutation]


@dataclass(frozen=True)
class LostEdit:
    """An edit that reached the cluster after the removal of its target."""

    bucket: str
    key: str
    written: datetime | None
    op: str  #: "set", "insert", "move" or "increment".
    pointer: str
    value: Any  #: None for a move.


def _record(kind: type[T], report: Fields, **converted: Any) -> T:
    return kind(**{name: report[name] for name in kind.__annotations__
                   if name not in converted}, **converted)


def _status_of(reply: _native.Reply) -> EdgeStatus:
    report = value_of(reply)
    return _record(
        EdgeStatus, report, last_sync=time_of(report["last_sync_ms"]),
        subscriptions=[_record(Subscription, it)
                       for it in report["subscriptions"]])


def _writes_of(kind: type[T], reply: _native.Reply) -> list[T]:
    return [_record(kind, write, written=time_of(write["written_ms"]),
                    mutations=[_record(RefusedMutation, it)
                               for it in write["mutations"]])
            for write in value_of(reply)["writes"]]


def _lost_edits_of(reply: _native.Reply) -> list[LostEdit]:
    return [_record(LostEdit, edit, written=time_of(edit["written_ms"]),
                    value=json.loads(edit["value"] or "null"))
            for edit in value_of(reply)["edits"]]


def _count_of(reply: _native.Reply) -> int:
    return reply.value.number


class _Edge(Database[M]):
    def __init__(self, directory: Path, nodes: str | Iterable[str] = (), *,
                 identity: Path | None = None, cluster: str = "",
                 name: str = "", auto_sync: bool = True, create: bool = True,
                 pending_bytes_max: int = 256 << 20,
                 accept_new_cluster: bool = False) -> None:
        """Opens or creates the edge in `directory`, without the network.

        The directory remembers `nodes` and `identity`. A device that gets its
        identity later needs the `cluster` and `name` that it will have. With
        `auto_sync=False`, only `sync()` uses the network. `accept_new_cluster`
        lets the next sync replace the data with another cluster's.
        """
        options = (cluster, name, joined(nodes), encoded(identity),
                   not auto_sync, pending_bytes_max)
        flags = ((0 if create else _MUST_EXIST)
                 | (_ACCEPT_NEW_CLUSTER if accept_new_cluster else 0))
        super().__init__(_native.open(encoded(directory), options, flags))

    @operation
    def subscribe(self, bucket: Data, prefix: Data = "") -> None:
        """Mirrors the keys that start with `prefix`, also after a restart."""
        return self._run(nothing, _native.subscribe, bucket, prefix)

    @operation
    def unsubscribe(self, bucket: Data, prefix: Data = "") -> None:
        """Ends a subscription and drops its data. Pending writes stay."""
        return self._run(nothing, _native.unsubscribe, bucket, prefix)

    @operation
    def evict(self, bucket: Data, prefix: Data = "") -> None:
        """Frees local copies that are neither pending nor subscribed."""
        return self._run(nothing, _native.evict, bucket, prefix)

    @operation
    def sync(self, timeout: Duration = 30) -> None:
        """Sends pending writes and fetches changes.

        It fails after `timeout` without progress, and can then be repeated.
        It also fails once after it has found new `lost_edits()`.
        """
        return self._run(nothing, _native.sync,
                         milliseconds("timeout", timeout))

    @operation
    def flush(self) -> None:
        """Fsyncs the local writes that asked for `wal`, without delay."""
        return self._run(nothing, _native.flush)

    @operation
    def status(self) -> EdgeStatus:
        """Returns the state of the sync."""
        return self._run(_status_of, _native.status)

    @operation
    def refused(self, limit: int = 100) -> list[RefusedWrite]:
        """Returns the oldest writes that `discard_all()` would drop."""
        return self._run(lambda reply: _writes_of(RefusedWrite, reply),
                         _native.refused, limit)

    @operation
    def pending(self, limit: int = 100) -> list[PendingWrite]:
        """Returns the oldest writes that the cluster does not have safely."""
        return self._run(lambda reply: _writes_of(PendingWrite, reply),
                         _native.pending, limit)

    @operation
    def discard(self, bucket: Data, key: Data) -> int:
        """Drops the refused writes to a key, and returns their number."""
        return self._run(_count_of, _native.discard, bucket, key)

    @operation
    def discard_all(self) -> int:
        """Drops all refused writes, and returns their number."""
        return self._run(_count_of, _native.discard_all)

    @operation
    def lost_edits(self, limit: int = 100) -> list[LostEdit]:
        """Returns the oldest lost edits. They are kept until dismissed."""
        return self._run(_lost_edits_of, _native.lost_edits, limit)

    @operation
    def dismiss(self, bucket: Data, key: Data) -> int:
        """Forgets the lost edits of a key, and returns their number."""
        return self._run(_count_of, _native.dismiss, bucket, key)

    @operation
    def dismiss_all(self) -> int:
        """Forgets all lost edits, and returns their number."""
        return self._run(_count_of, _native.dismiss_all)

    @staticmethod
    def wipe(directory: Path, *, force: bool = False) -> None:
        """Deletes an edge that is not open. It blocks, also with asyncio.

        Without `force`, it raises FailedPrecondition if the edge has pending
        writes or lost edits.
        """
        call = _native.wipe(encoded(directory), bool(force))
        checked(_completions.block(call, False))

    def _close(self) -> None:
        # An interrupted opening would still lock the directory.
        opening, self._opening = self._opening, None
        if opening is not None:
            try:
                self._handle = _native.finish(opening, False).handle
            except RuntimeError:
                pass  # already finished; dropping its reply has closed the edge
        super()._close()


class Edge(_Edge[Blocking]):
    """A local replica. Its reads and writes never wait for the network."""


class AsyncEdge(_Edge[Async]):
    """An edge for asyncio. Open it with `async with` or `await`."""

    _is_async = True
