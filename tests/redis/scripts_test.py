#!/usr/bin/env python3
"""Lua patterns, libraries and reply values, compared with redis-server.

  python3 tests/redis/scripts_test.py --bin build/dev/bin [--rounds 100000]
"""

import json
import os
import random
import sys

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from oracle_test import comparable, connect, redis_server  # noqa: E402
from wire import RedisCluster, harness  # noqa: E402

SCRIPTS = r"""
return ('a'):rep(64):match('^[a-zA-Z0-9_-]+$')
return (('a'):rep(16) .. '@' .. ('b'):rep(16)):match('[a-z0-9]+@[a-z0-9]+')
return ('123e4567-e89b-12d3-a456-426614174000'):match(('%x+%-'):rep(4) .. '%x+')
local n = 0 for _ in ('word,'):rep(2e3):gmatch('[^,]+') do n = n+1 end return n
return (('x'):rep(5e3) .. '"id":"7"'):match('"id":"(.-)"')
return {('ab,'):rep(9e3):gsub('(a)(b)', '%2%1')}
return typo
typo = 1
return type(select(2, pcall(redis.call, 'get')))
return {xpcall(function() return 1, 2 end, type)}
return {xpcall(function() error({}) end, type)}
return {{double = 1.5}, {map = {a = {1}}}, {set = {a = 1}}, {big_number = '12'}}
return {verbatim_string = {format = 'txt', string = 'hello'}}
redis.setresp(3) return {true, false}
redis.setresp(4)
redis.set_repl(redis.REPL_ALL) return {redis.LOG_WARNING, redis.REPL_NONE}
return {type(redis.REDIS_VERSION), type(redis.REDIS_VERSION_NUM)}
math.randomseed(7) return {math.random(1e6), math.random(-5, 5e5)}
math.randomseed(-1) return tostring(math.random())
return {bit.band(12, 10), bit.lshift(1, 31), bit.tohex(255, -4), bit.bswap(1)}
return {(pcall(bit.band, {})), bit.tohex(-1)}
return cjson.encode({{}, {[3] = 1}, {[1.5] = 1}, cjson.null, 1e15, 0.1, '\255'})
return cjson.encode({[20] = 1})
return cjson.encode({type})
return cjson.encode(1/0)
return cjson.encode({[true] = 1})
local t = {} t[1] = t return cjson.encode(t)
return {cjson.decode('"\255"'), cjson.decode(' null ') == cjson.null}
return {(pcall(cjson.decode, '')), (pcall(cjson.decode, 'text')), 1}
return {(pcall(cjson.decode, '{"a":1')), (pcall(cjson.decode, '1 2')), 1}
return {(pcall(cjson.decode, '\31\139')), (pcall(cjson.decode, '\0\1')), 1}
return (pcall(cjson.decode, ('['):rep(1001) .. (']'):rep(1001)))
local t = {} t[1] = t return cmsgpack.pack(t, nil, 1/0, {[2] = 1}, type)
return {cmsgpack.unpack_one('\1\2\3', 1)}
return {cmsgpack.unpack_limit('\1\2\3', 5, 1)}
return cmsgpack.unpack('\221\255\255\255\255')
return cmsgpack.unpack('\219\255\255\255\255')
return cmsgpack.unpack('\193')
return {cmsgpack.unpack('\208\1\211\0\0\0\0\0\0\0\7\209\255\255')}
""".strip().splitlines() + [
    f"#!{line}\nreturn redis.pcall('del', KEYS[1])" for line in (
        "lua", "lua flags=", "lua flags=no-writes,allow-oom", "lua flags=x",
        "lua x=y", "python")] + ["#!lua"]

PATTERN_PARTS = (*"aab.*+-?()^$[]%", "%a", "%d", "%S", "%z", "%.", "[^a]",
                 "[a-c1]", "[%d-]", "[]]", "(.)", "(a*)", "()", "%1", "%2",
                 "%b()", "%baa", "%f[%w]", "%f[%z]", "\0", ".-")
PATTERN_SCRIPT = """
local text, pattern, by, n = unpack(ARGV)
local function all()
  local found = {}
  for a, b in text:gmatch(pattern) do found[#found + 1] = {a, b} end
  return found
end
return {{pcall(string.find, text, pattern, n)}, {pcall(all)},
        {pcall(string.find, text, pattern, n, true)},
        {pcall(string.match, text, pattern)},
        {pcall(string.gsub, text, pattern, by)},
        {pcall(string.gsub, text, pattern, {a = 7, b = true}, n)},
        {pcall(string.gsub, text, pattern, function(a, b) return b end)}}
"""
CODEC_SCRIPT = """
local value = cjson.decode(ARGV[1])
local packed = cmsgpack.pack(value)
return {cjson.encode(value), packed, cmsgpack.pack(cmsgpack.unpack(packed)),
        (pcall(cmsgpack.unpack, packed:sub(1, -2)))}
"""


def draw_text(chance, parts, most):
    return "".join(chance.choices(parts, k=chance.randrange(most + 1)))


def draw_value(chance, depth=0):
    size = chance.choice((0, 1, 2, 15, 16) if depth == 0 else (0, 1, 3))
    kinds = [
        lambda: chance.choice((None, True, False, 0.5, -0.0, 1e300)),
        lambda: (chance.choice((1, -1)) << chance.choice(
            (0, 5, 7, 8, 15, 16, 31, 32, 40, 63, 64))) + chance.randint(-1, 1),
        lambda: chance.random() * 10 ** chance.randint(-20, 20),
        lambda: "x" * chance.choice((31, 32, 255, 256)),
        lambda: draw_text(chance, 'a/"\\\n\0\x7f\xe9\U0001f600', 6),
        lambda: [draw_value(chance, depth + 1) for _ in range(size)],
        lambda: {f"k{i}": draw_value(chance, depth + 1) for i in range(size)}]
    return chance.choice(kinds if depth < 3 else kinds[:5])()


def calls(chance, rounds):
    for script in SCRIPTS:
        yield "eval", script, 1, "k"
        yield "eval_ro", script, 1, "k"
    for _ in range(rounds):
        yield ("eval", PATTERN_SCRIPT, 0, draw_text(chance, "aab1 ().]\0", 8),
               draw_text(chance, PATTERN_PARTS, 5),
               draw_text(chance, ("x", "%0", "%1", "%2", "%"), 2),
               chance.randint(-9, 10))
        yield "eval", CODEC_SCRIPT, 0, json.dumps(
            draw_value(chance), ensure_ascii=chance.random() < 0.5)


def play(options, directory):
    chance = random.Random(options.seed)
    with (RedisCluster(options.bin, directory, names=("a",),
                       settings=harness.PATIENT_SETTINGS) as cluster,
          redis_server(cluster) as port):
        cluster.wait_for_redis()
        clients = (cluster.client(cluster.nodes[0]), connect(port))
        for protocol in (2, 3):
            for client in clients:
                client.call("hello", protocol)
            for call in calls(chance, options.rounds // 2):
                got, wanted = (comparable([b""], [one.call(*call)])
                               for one in clients)
                if got != wanted:
                    yield f"{call[1][:70]!r} {call[3:]}: {got}, not {wanted}"
        # Lua hashes all of these alike.
        similar = [f"{i:05}".ljust(200, "x") for i in range(18_000)]
        said = clients[0].call("eval", "return #ARGV", 0, *similar)
        if said != b":18000\r\n" and b"kScriptTimeMax" not in said:
            yield f"18,000 similar arguments: {said!r}"


if __name__ == "__main__":
    parser = harness.parser_of(__doc__)
    harness.add_seed(parser)
    parser.add_argument("--rounds", type=int, default=4000)
    sys.exit(harness.run("scripts", parser, play))
