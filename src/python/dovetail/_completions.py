"""Connects the library's completion queues to asyncio, without threads."""

from __future__ import annotations

import asyncio
import itertools
import weakref

from . import _native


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
