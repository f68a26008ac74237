"""Client and offline replica for the Dovetail key-value store.

    with dovetail.connect("127.0.0.1:7101") as db:  # or dovetail.Edge("till")
        cart = db.bucket("shop").json("cart:1")
        cart.write({"owner": "ann", "items": []})
        cart.insert("/items/-", "milk")

For asyncio, use `connect_async` or `AsyncEdge`. The manual is docs/python.md.
"""

from . import _native
from ._json_text import Atomic
from ._modes import Async, Batched, Blocking
from .batch import Batch
from .client import AsyncClient, Client, connect, connect_async
from .containers import Bucket, Map
from .database import Database, ExactlyOnceSession, Session
from .document import Document, Draft
from .edge import (AsyncEdge, Edge, EdgeStatus, LostEdit, PendingWrite,
                   RefusedMutation, RefusedWrite, Subscription)
from .errors import (ConditionFailed, DataLoss, DeadlineExceeded, Error,
                     FailedPrecondition, InvalidArgument, NoEffect,
                     OutcomeUnknown, PermissionDenied, ResourceExhausted,
                     Unauthenticated, Unavailable)
from .json_document import Json, JsonDraft
from .pages import Pages
from .queries import Found, Index, LiveQuery, LiveTotals, Totals
from .results import Fields, Name, Reading, Written
from .values import (Counter, Flag, GrowSet, HyperLogLog, List, MultiValue,
                     Register, Set, SortedSet, String)
from .watch import Changes, Watch

__version__ = _native.version()
__all__ = [
    "Async", "AsyncClient", "AsyncEdge", "Atomic", "Batch", "Batched",
    "Blocking", "Bucket", "Changes", "Client", "ConditionFailed", "Counter",
    "DataLoss", "Database", "DeadlineExceeded", "Document", "Draft", "Edge",
    "EdgeStatus", "Error", "ExactlyOnceSession", "FailedPrecondition", "Fields",
    "Flag", "Found", "GrowSet", "HyperLogLog", "Index", "InvalidArgument",
    "Json", "JsonDraft", "List", "LiveQuery", "LiveTotals", "LostEdit", "Map",
    "MultiValue", "Name", "NoEffect", "OutcomeUnknown", "Pages", "PendingWrite",
    "PermissionDenied", "Reading", "RefusedMutation", "RefusedWrite",
    "Register", "ResourceExhausted", "Session", "Set", "SortedSet", "String",
    "Subscription", "Totals", "Unauthenticated", "Unavailable", "Watch",
    "Written", "connect", "connect_async",
]
