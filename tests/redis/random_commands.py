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
    # Mostly keys that keep their type, and so grow beyond one row.
    "L": [b"{t}list", b"{t}list", b"list", b"{t}a", b"k0"],
    "TL": [b"{t}list", b"{t}queue", b"{t}a"],
    "Z": [b"{t}zset", b"{t}zset", b"zset", b"{t}b", b"k1"],
    "TZ": [b"{t}zset", b"{t}made", b"{t}b"],
    # No command on strings gets them: to Redis they are such.
    "H": [b"{t}h", b"{t}hh", b"h0", b"h1", b"h2"],
    "TH": [b"{t}h", b"{t}hh"],
    "E": [b"e%d" % i for i in range(12)] + [b""],
    "M": [b"m%d" % i for i in range(300)] + [b"", b"\x00", b"\xff"] * 9,
    # Sums of these are exact, whatever their order.
    "S": [b"%d" % i for i in range(-9, 40)]
    + [b"0.5", b"-2.25", b"1e3", b"inf", b"-inf", b"0.001953125", b"x", b"nan"],
    "W": [b"1", b"2", b"0.5", b"3", b"inf", b"x"],
    "R": [b"-inf", b"+inf", b"(inf", b"0", b"(0", b"3", b"(3", b"20", b"(20.5",
          b"", b"x"],
    "X": [b"-", b"+", b"[m1", b"(m1", b"[m25", b"(m7", b"[", b"(", b"m", b"++"],
    "C": [b"0", b"1", b"1", b"2", b"3", b"-1", b"x"],
    "NK": [b"0", b"1", b"2", b"2", b"9", b"-1", b"x"],
    "J": [b"0", b"1", b"-1", b"-2", b"17", b"-30", b"70", b"900", b"-900", b"x",
          b"9223372036854775807", b"-9223372036854775808"],
    "ZO": [b"nx", b"xx", b"GT", b"lt", b"ch", b"incr"],
    "LR": [b"left", b"RIGHT", b"left", b"right", b"up"],
    "MM": [b"min", b"MAX", b"min", b"max", b"left"],
    "BA": [b"before", b"AFTER", b"before", b"after", b"at"],
    "AG": [b"sum", b"MIN", b"max", b"avg"],
    "OP": [b"and", b"or", b"XOR", b"not", b"nand"],
    "TO": [b"0", b"0.1", b"-1", b"x"],
    "LUA": [b"return {redis.pcall('lpop', KEYS[1]), ARGV[1], 1.9, true, false}",
            b"redis.pcall('rpush', KEYS[1], ARGV[1], 7, 0.5) "
            b"return redis.pcall('lrange', KEYS[1], -4, -1)",
            b"redis.pcall('zadd', KEYS[1], 2, ARGV[1]) "
            b"return redis.pcall('zpopmax', KEYS[1], 2)",
            b"if redis.pcall('get', KEYS[1]) == ARGV[1] then "
            b"return redis.call('del', KEYS[1]) end return nil",
            b"return redis.call('set', KEYS[1], ARGV[1]:upper())",
            b"return redis.error_reply('NO ' .. #KEYS)"],
}
LINES = """
get K; set K V; set K V [O] [O]; set K V exat AT [O]; set K V pxat PAT
setnx K V; getset K V; getdel K; getex K [persist]; getex K exat AT
getex K pxat PAT [O]; setex K 0 V; psetex K x V; append K V; strlen K
getrange K N N; substr K N N; setrange K N V; incr K; decr K; incrby K I
decrby K I; incrbyfloat K D; mget K [K] [K]; mset K V [K]; mset K V K V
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
sinter T T [T]; sunion T [T] [T]; sdiff T [T] [T]; sintercard N T [T]
sintercard 2 T T limit N; sinterstore T T T; sunionstore T T [T]
sdiffstore T T T; sscan K 0 match P count 100
lpush L E [E] [E]; rpush L E [E] [E]; rpush L E E E E E E E E E E E E; llen L
lpush L E E E E E E E E; lpushx L E; rpushx L E [E]; lpop L [C]; rpop L [C]
lrange L J J; lrange L 0 -1; lindex L J; lset L J E; linsert L BA E E
lrem L C E; ltrim L C -2; ltrim K J J; lpos L E; lpos L E rank N [count] [C]
lpos L E count C maxlen J; lmove TL TL LR LR; rpoplpush TL TL
lmpop NK TL TL LR; lmpop 2 TL TL LR count C
zadd Z S M; zadd Z S M S M S M S M S M S M S M S M; zadd Z [ZO] [ZO] S M [S] [M]
zadd Z ZO S M S M; zincrby Z S M; zincrby Z S F; zrem Z M [M] [F]; zcard Z
zscore Z M; zmscore Z M M F; zrank Z M; zrevrank Z M; zcount Z R R
zrange Z J J [rev] [withscores]; zrange Z 0 -1 withscores; zrevrange Z J J
zrange Z R R byscore [rev] [withscores]; zrange Z R R byscore [rev] limit C J
zrange Z J J [limit] [0] [C]; zrangebyscore Z R R [withscores]
zrevrangebyscore Z R R limit J C; zremrangebyrank Z C C; zremrangebyrank K J J
zremrangebyscore Z S 1; zpopmin Z [C]; zpopmax Z [C]
zmpop 2 TZ TZ MM [count] [C]
zadd names 0 M 0 M 0 M; zrangebylex names X X; zlexcount names X X
zrevrangebylex names X X limit C C; zrange names X X bylex [rev] [withscores]
zremrangebylex names [m1 X; zrandmember Z 0 [withscores]; zrandmember k1 1000
zunion 2 TZ TZ [withscores]; zinter NK TZ TZ [withscores]
zdiff 2 TZ TZ withscores
zinter 2 TZ TZ weights W W aggregate AG withscores; zintercard 2 TZ TZ limit C
zunionstore {t}made 2 TZ TZ aggregate AG; zinterstore {t}b 2 TZ T
zdiffstore {t}made NK TZ TZ; zrangestore {t}made TZ J J [rev]
zrangestore {t}b TZ R R byscore limit C C; bitop OP T T [T] [T]
copy TZ {t}made replace; rename {t}queue {t}a; eval LUA 1 L V; eval LUA NK TZ TZ
publish E V
pfadd H [M] [M] [M]; pfadd H M M M M M M M M; pfcount H; pfcount TH TH
pfmerge TH [TH] [TH]; rename TH TH; copy TH TH replace; del H; type H
expireat H AT; pexpiretime H; sadd H F; pfcount Z
ping [V]; echo V; get; hset K F; nosuch [V] [K]; select B
"""
# With keys of several partitions, or what would else be in the way of a MULTI.
ALONE = """
lmpop 3 L L L LR; zmpop 2 Z Z MM count C; zunion 2 Z Z weights W W withscores
mset K V [K] [V]
zdiff 2 Z K; zinterstore made 2 Z Z; zrangestore made Z J J; zscan k1 0 match m1
blpop L L -1; lmpop 3 L L left; brpoplpush TL TL x
rename K K; renamenx K K; copy K K [replace]; rename L K; rename Z K; rename K Z
smove K K F; lmove L L LR LR; rpoplpush L L; rpoplpush L K; blmove L L LR up 0
pfcount H H [H]; pfmerge H H [H]; rename H H; copy H H
sinter K K [K]; sunion K [K] [K]; sdiff K [K] [K]; sintercard N K [K]
sintercard 2 K K limit N; sinterstore K K K; sunionstore K K [K]
sdiffstore K K K; zinterstore zset 2 Z zset aggregate max
"""
# There they do not wait.
IN_TRANSACTIONS = """
blpop TL [TL] TO; brpop TL TO; blmove TL TL LR LR TO; brpoplpush TL TL TO
blmpop TO 2 TL TL LR count C; bzpopmin TZ [TZ] TO; bzpopmax TZ TO
bzmpop TO 1 TZ MM
"""


def templates(lines: str) -> list[list[str]]:
    return [line.split() for line in re.split(r"[;\n]", lines) if line.strip()]


TEMPLATES = templates(LINES + ALONE)
TEMPLATES_IN_TRANSACTIONS = templates(LINES + IN_TRANSACTIONS)

# Whose items come in any order; and of these, where they are pairs.
UNORDERED = {b"keys", b"hgetall", b"hkeys", b"hvals", b"hrandfield", b"hscan",
             b"smembers", b"spop", b"srandmember", b"sinter", b"sunion",
             b"sdiff", b"sscan", b"zrandmember"}
PAIRS = {b"hgetall", b"hscan"}
NOT_IN_TRANSACTIONS = {b"keys", b"hscan", b"sscan"}
NOT_IN_SCRIPTS = {b"echo", b"eval", b"keys", b"nosuch", b"ping", b"publish",
                  b"select", b"hscan", b"sscan"}
TEMPLATES_IN_SCRIPTS = [one for one in templates(LINES)
                        if one[0].encode() not in NOT_IN_SCRIPTS]
KEY_PLACES = ("K", "T", "L", "TL", "Z", "TZ", "H", "TH")
# Every key of a command in a script is one of these.
SCRIPT_KEYS = sorted({key for place in KEY_PLACES for key in PLACES[place]
                      if key.startswith(b"{t}")})
SCRIPT_PLACES = {**PLACES, "names": [b"{t}names"], "k1": [b"{t}b"], **{
    place: [key for key in PLACES[place] if key in SCRIPT_KEYS]
    for place in KEY_PLACES}}


def draw(chance: random.Random, among: list[list[str]] = TEMPLATES,
         places: dict[str, list[bytes]] = PLACES) -> list[bytes]:
    command = []
    for word in chance.choice(among):
        if word.endswith("]"):
            if chance.random() < 0.5:
                continue
            word = word.strip("[]")
        command.append(chance.choice(places.get(word, [word.encode()])))
    return command


def draw_script(chance: random.Random) -> list[bytes]:
    """Any command that scripts can call, in either protocol."""
    command = draw(chance, TEMPLATES_IN_SCRIPTS, SCRIPT_PLACES)
    keys = [*SCRIPT_KEYS, b"{t}names"]
    script = (b"redis.setresp(%d) return redis.pcall(unpack(ARGV))"
              % chance.choice((2, 3)))
    if command[0] in UNORDERED:
        script += b" --unordered"
    return [b"eval", script, b"%d" % len(keys), *keys, *command]


def draw_transaction(chance: random.Random) -> list[list[bytes]]:
    inner = [draw(chance, TEMPLATES_IN_TRANSACTIONS)
             for _ in range(chance.randrange(8))]
    return [[b"multi"],
            *(one for one in inner if one[0] not in NOT_IN_TRANSACTIONS),
            [b"discard" if chance.random() < 0.1 else b"exec"]]
