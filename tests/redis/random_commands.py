"""Commands drawn at random, right and wrong, over few keys so that they meet.

Each line is a command with places to fill in; what is in brackets is left out
half of the time. Times are far away or past, so no answer depends on a clock.
DBSIZE is left out: Redis counts what has expired until it comes upon it.
"""

import random
import re

VALUES = [b"", b"a", b"0", b"1", b"-1", b"007", b"10", b"1.5", b"-0", b" 1",
          b"3e2", b"word", b"\x00\xff\r\n", b"9223372036854775807", b"x" * 300,
          b"-9223372036854775808", b"4611686018427387904", b"inf"]
PLACES = {
    "K": [b"k%d" % i for i in range(6)] + [b"{t}a", b"{t}b", b"\x00{}\xff"],
    "T": [b"{t}a", b"{t}b", b"{t}c"],  # in one partition
    "V": VALUES,
    "F": [b"f", b"g", b"", b"\x00", b"1", b"f\x00\x01", b"m0", b"m1", b"m2"],
    "N": [b"0", b"1", b"2", b"-1", b"-3", b"7", b"40", b"-40", b"x", b"1.5"],
    "I": [b"1", b"-1", b"0", b"5", b"-70", b"x", b"9223372036854775807",
          b"-9223372036854775808", b"2305843009213693951", b"+1"],
    "D": [b"0.1", b"-1.5", b"1e3", b"0", b"x", b"inf", b"nan", b"1e-5", b" 1"],
    "B": [b"0", b"1", b"1", b"2"],
    "U": [b"bit", b"BYTE", b"bits"],
    "AT": [b"4000000000", b"4000000500", b"1", b"0", b"-5", b"x",
           b"9223372036854775807"],
    "PAT": [b"4000000000123", b"4000000500999", b"1", b"0", b"x"],
    "IF": [b"nx", b"xx", b"GT", b"lt", b"never"],
    "O": [b"nx", b"XX", b"get", b"keepttl", b"ex"],
    "P": [b"*", b"k*", b"k[0-2]", b"k[^1]", b"?1", b"{t}?", b"\\k*", b"*\xff",
          b"[", b"k[3-1", b"*t*a", b"m*", b"f*"],
}
LINES = """
get K; set K V; set K V [O] [O]; set K V exat AT [O]; set K V pxat PAT
setnx K V; getset K V; getdel K; getex K [persist]; getex K exat AT
getex K pxat PAT [O]; setex K 0 V; psetex K x V; append K V; strlen K
getrange K N N; substr K N N; setrange K N V; incr K; decr K; incrby K I
decrby K I; incrbyfloat K D; mget K [K] [K]; mset K V [K] [V]; mset K V K V
msetnx T V [T] [V]; getbit K N; setbit K N B; bitcount K; bitcount K N [N] [U]
bitpos K B [N] [N] [U]
del K [K]; unlink K; exists K [K] [K]; touch K; type K; expiretime K
pexpiretime K; expireat K AT [IF] [IF]; pexpireat K PAT [IF]; persist K
expire K -1 [IF]; pexpire K 0; rename T T; renamenx T T; copy T T [replace]
keys P
hset K F V [F] [V]; hset K F V F V F V; hmset K F V; hsetnx K F V; hget K F
hmget K F [F]; hdel K F [F] [F]; hexists K F; hlen K; hstrlen K F; hgetall K
hkeys K; hvals K; hincrby K F I; hincrbyfloat K F D; hrandfield K 40
hrandfield K 0 [withvalues]; hscan K 0 match P count 100
sadd K F [F] [F]; sadd T F F F; srem K F [F]; sismember K F; smismember K F F
scard K; smembers K; spop K 40; spop K -1; srandmember K 40; smove T T F
sinter K K [K]; sunion K [K] [K]; sdiff K [K] [K]; sintercard N K [K]
sintercard 2 K K limit N; sinterstore K K K; sunionstore K K [K]
sdiffstore K K K; sscan K 0 match P count 100
ping [V]; echo V; get; hset K F; nosuch [V] [K]; select B
"""
TEMPLATES = [line.split() for line in re.split(r"[;\n]", LINES) if line.strip()]

# Whose items come in any order; and of these, where they are pairs.
UNORDERED = {b"keys", b"hgetall", b"hkeys", b"hvals", b"hrandfield", b"hscan",
             b"smembers", b"spop", b"srandmember", b"sinter", b"sunion",
             b"sdiff", b"sscan"}
PAIRS = {b"hgetall", b"hscan"}
NOT_IN_TRANSACTIONS = re.compile(
    rb"keys|[hs]scan|sinter.*|sunion.*|sdiff.*")


def draw(chance: random.Random) -> list[bytes]:
    command = []
    for word in chance.choice(TEMPLATES):
        if word.startswith("[") and chance.random() < 0.5:
            continue
        word = word.strip("[]")
        command.append(chance.choice(PLACES.get(word, [word.encode()])))
    return command


def draw_transaction(chance: random.Random) -> list[list[bytes]]:
    inner = [draw(chance) for _ in range(chance.randrange(8))]
    return [[b"multi"],
            *(one for one in inner
              if not NOT_IN_TRANSACTIONS.fullmatch(one[0])),
            [b"discard" if chance.random() < 0.1 else b"exec"]]
