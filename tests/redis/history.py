"""A linearizability check for the commands on one key, against a model of
one Redis server. After Wing and Gong (1993),
with Lowe's memoization (2017)."""

import functools
import math
from typing import NamedTuple, Optional

# It takes one from a stock that is not empty, and otherwise answers -1.
SELL = ("if tonumber(redis.call('get', KEYS[1]) or 0) < 1 then return -1 end "
        "return redis.call('decr', KEYS[1])")
OK, NIL = b"+OK\r\n", b"$-1\r\n"


class Call(NamedTuple):
    """("cas", key, reply, value) stands for a transaction that has set `value`,
    after a GET of the watched key gave `reply`."""
    words: tuple
    reply: Optional[bytes]  # None: it may take effect at any later time
    began: float
    ended: float = math.inf


class Key(NamedTuple):
    number: Optional[int] = None
    items: tuple = ()
    expires_at: Optional[int] = None  # far ahead


def integer(number):
    return b":%d\r\n" % number


def bulk(number):
    if number is None:
        return NIL
    return b"$%d\r\n%d\r\n" % (len(str(number)), number)


def run(key, words):
    """Returns the key afterwards, and the reply."""
    exists = key.number is not None or bool(key.items)
    number = key.number or 0
    match words:
        case ("get", _):
            return key, bulk(key.number)
        case ("set", _, _, "nx") if exists:
            return key, NIL
        case ("cas", _, seen, _) if seen != bulk(key.number):
            return key, NIL
        case ("set", _, value, *_) | ("cas", _, _, value):
            return Key(value), OK
        case ("del", _):
            return Key(), integer(exists)
        case ("incr", _):
            return key._replace(number=number + 1), integer(number + 1)
        case ("eval", *_) if number < 1:
            return key, integer(-1)
        case ("eval", *_):
            return key._replace(number=number - 1), integer(number - 1)
        case ("expireat", _, time):
            return (key._replace(expires_at=time) if exists else key,
                    integer(exists))
        case ("expiretime", _):
            return key, integer(key.expires_at or -1 if exists else -2)
        case ("rpush", _, item):
            return (key._replace(items=(*key.items, item)),
                    integer(len(key.items) + 1))
        case ("lpop", _):
            rest = key._replace(items=key.items[1:]) if key.items[1:] else Key()
            return rest, bulk(key.items[0] if key.items else None)
        case ("lrange", *_):
            items = b"".join(map(bulk, key.items))
            return key, b"*%d\r\n" % len(key.items) + items
    raise ValueError(words)


def is_linearizable(calls):
    @functools.cache
    def search(left, key):
        first_end = min((calls[i].ended for i in left), default=math.inf)
        if first_end == math.inf:
            return True
        for i in sorted(left, key=lambda i: calls[i].ended):
            call = calls[i]
            after, reply = run(key, call.words)
            fits = after != key if call.reply is None else reply == call.reply
            if fits and call.began <= first_end and search(left - {i}, after):
                return True
        return False

    return search(frozenset(range(len(calls))), Key())
