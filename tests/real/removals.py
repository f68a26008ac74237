"""Every kind of removal, for tests in which other writes are refused."""

import bulk
import harness

TYPES = sorted({one["type"] for one in bulk.every_type()} - {"gset"})
COMMANDS = (
    *(f"delete b delete:{kind} {kind}" for kind in TYPES),
    *(f"{kind} clear b clear:{kind}"
      for kind in "set rwset register string zset list mv map".split()),
    *(f"{kind} remove b part:{kind} x" for kind in ("set", "rwset", "zset")),
    "counter reset b part:counter",
    "map b part:map s:set remove x",
    "map remove b part:map in:map",
    "expire b part:register register 1ms",
    "delete b large set",
    "bucket clear b --prefix bucket:s --yes")
# Each removal runs on a key of its own (K), which the first command creates.
REDIS = [(create.replace("K", key).split(), remove.replace("K", key).split())
         for create, removes in (
             ("set K v", "del K, unlink K, getdel K, pexpire K 1"),
             ("sadd K x", "srem K x, spop K"),
             ("hset K f v", "hdel K f"),
             ("rpush K x", "lpop K, rpop K, blpop K 9, lrem K 0 x, "
                           "ltrim K 1 0"),
             ("zadd K 1 x", "zrem K x, zpopmin K, zremrangebyscore K 0 9, "
                            "zremrangebyrank K 0 -1"),
             ("set K v", "flushdb"))
         for remove in removes.split(", ") for key in remove.split()[:1]]
ON_EDGE = ("delete b edge:register register", "set remove b edge:set x",
           "counter reset b edge:counter", "map remove b edge:map s:set")


def prepare(site):
    """Writes the data to remove, through node a. Returns a Redis client."""
    client = bulk.redis(site, "a")
    for create, _ in REDIS:
        client.expect((b"+", b":"), *create)
    for prefix in ("delete:", "clear:", "part:", "bucket:", "edge:"):
        bulk.execute(site, "a", bulk.every_type(prefix))
    bulk.execute(site, "a", (  # its delete takes several deltas
        bulk.on("large", "set", "add", elements=bulk.keys(1000, part))
        for part in "pqr"))
    site.run("a", "edge open till --name till")
    site.run("", "edge subscribe till b edge:")
    site.soon("", "edge sync till")
    return client


def failures(site, client):
    steps = [[("a", f"{command} {bulk.ALL}")] for command in COMMANDS]
    steps += [[("", f"--edge till {command}"), ("", "edge sync till")]
              for command in ON_EDGE]
    after = bulk.contents(site, "a")
    for step in steps:
        done = [site.attempt(*command) for command in step][-1]
        before, after = after, bulk.contents(site, "a")
        if done.returncode != 0 or before == after:
            yield f"{step[0][1]}: {done.stdout.strip()}"
    for create, remove in REDIS:
        said = client.call(*remove)
        if said.startswith(b"-"):
            yield f"{remove}: {said}"
        else:
            harness.wait_until(
                lambda: client.call("exists", create[1]) == b":0\r\n",
                f"the effect of {remove}")


def require_accepted(site, client):
    failed = list(failures(site, client))
    for failure in failed:
        print(failure)
    harness.require(not failed, f"{len(failed)} removals failed")
