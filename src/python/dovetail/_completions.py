"""Connects the library's completion queues to event loops, without threads."""

from __future__ import annotations

import asyncio
import itertools
import select
import types
import weakref
from typing import cast

from . import _native

FOREVER = 2**63 - 1


class _Queue:
    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self.native = _native.queue_new()
        self.waiting: dict[int, asyncio.Future[None]] = {}
        loop.add_reader(_native.queue_fd(self.native), self._wake)

    def _wake(self) -> None:
        for tag in memoryview(_native.queue_take(self.native)).cast("Q"):
            future = self.waiting.get(tag)
            if future is not None and not future.done():
                future.set_result(None)


# Only its loop keeps a queue alive, until the loop is closed.
_queues: weakref.WeakValueDictionary[asyncio.AbstractEventLoop, _Queue] = (
    weakref.WeakValueDictionary())
_tags = itertools.count()


async def finish(call: _native.Call, binary: bool) -> _native.Reply:
    """If it is cancelled, the call can be awaited again."""
    loop = asyncio.get_running_loop()
    queue = _queues.get(loop)
    if queue is None:
        queue = _queues[loop] = _Queue(loop)
    tag = next(_tags)
    future = queue.waiting[tag] = loop.create_future()
    try:
        _native.notify(call, queue.native, tag)
        await future
    finally:
        del queue.waiting[tag]
    return _native.finish(call, binary)


def wait(call: _native.Call, binary: bool,
         timeout_ms: int) -> _native.Reply | None:
    """Returns None after the timeout. Then the call can be waited for again."""
    # gevent and eventlet replace select(), and run other tasks inside it.
    if not isinstance(select.select, types.BuiltinFunctionType):
        queue = _native.queue_new()
        _native.notify(call, queue, 0)
        select.select([_native.queue_fd(queue)], [], [],
                      None if timeout_ms == FOREVER else timeout_ms / 1000)
        if timeout_ms != FOREVER:
            timeout_ms = 0
    return _native.finish_within(call, binary, timeout_ms)


def block(call: _native.Call, binary: bool) -> _native.Reply:
    return cast("_native.Reply", wait(call, binary, FOREVER))
