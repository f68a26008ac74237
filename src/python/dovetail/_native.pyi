"""The functions of dovetail.h. A struct is a tuple of its members."""

from typing import Any, Callable

TYPE_NAMES: str  # separated by spaces, from type 1 on
VERB_NAMES: str  # likewise

class Call: ...
class Queue: ...

class Value:
    name: Any
    type: int
    present: bool
    flag: bool
    number: int
    values: list[Any]
    fields: list[Value]

class Reply:
    code: int
    message: str
    may_have_taken_effect: bool
    handle: object
    value: Value
    more: bool
    held: int
    expires_ms: int
    token: bytes
    changed: bool
    replicas: int
    fallback_nodes: int
    fsynced: bool
    session: bytes
    cursor: bytes
    missed: bool
    caught_up: bool
    inconsistent: bool
    condition_failed: bool
    unreadable: Value
    candidates: int
    condition_index: int

def version() -> str: ...
def finish(call: Call, binary: bool, /) -> Reply: ...
def finish_within(call: Call, binary: bool, ms: int, /) -> Reply | None: ...
def abandon(call: Call, /) -> None: ...
def close(db: object, /) -> None: ...
def watch_close(watch: object, /) -> None: ...
def queue_new() -> Queue: ...
def queue_fd(queue: Queue, /) -> int: ...
def queue_take(queue: Queue, /) -> bytes: ...
def notify(call: Call, queue: Queue, tag: int, /) -> None: ...

connect: Callable[..., Call]
open: Callable[..., Call]
session: Callable[..., Call]
session_save: Callable[..., Call]
exactly_once: Callable[..., Call]
resolve: Callable[..., Call]
write: Callable[..., Call]
read: Callable[..., Call]
contains: Callable[..., Call]
scan: Callable[..., Call]
scan_partial: Callable[..., Call]
find: Callable[..., Call]
live_open: Callable[..., Call]
index_create: Callable[..., Call]
index_drop: Callable[..., Call]
indexes: Callable[..., Call]
document_read: Callable[..., Call]
document_save: Callable[..., Call]
watch_open: Callable[..., Call]
watch_next: Callable[..., Call]
subscribe: Callable[..., Call]
unsubscribe: Callable[..., Call]
evict: Callable[..., Call]
sync: Callable[..., Call]
flush: Callable[..., Call]
status: Callable[..., Call]
refused: Callable[..., Call]
discard: Callable[..., Call]
discard_all: Callable[..., Call]
list_insert: Callable[..., Call]
json_read: Callable[..., Call]
json_save: Callable[..., Call]
json_prepare: Callable[..., Call]
json_conflicts: Callable[..., Call]
watch_trouble: Callable[..., Call]
pending: Callable[..., Call]
lost_edits: Callable[..., Call]
dismiss: Callable[..., Call]
dismiss_all: Callable[..., Call]
wipe: Callable[..., Call]
