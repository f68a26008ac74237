"""The largest input that each limit accepts and the smallest that it refuses,
as operations of `dovetail exec` (docs/reference.md, "Limits")."""

import itertools
import json

KIB, MIB = 1 << 10, 1 << 20
ENTRIES = 32_768
LARGE_DOCUMENT = {f"m{i}": 0 for i in range(30_000)}
_numbers = itertools.count()


def new_key():
    return f"new{next(_numbers)}"


def on(kind, verb, key="k", bucket="b", **more):
    return {"type": kind, "verb": verb, "bucket": bucket, "key": key, **more}


def document(value, key="document", **more):
    return on("json", "write", key, value=value, **more)


def patch(*steps):
    return on("json", "patch", "large", value=steps)


def step(number):
    return {"op": "increment", "path": f"/m{number}", "value": 1}


def nested(levels):
    return json.loads('{"a":' * levels + "0" + "}" * levels)


def values(size, count):
    """Of `size` bytes together."""
    return [on("register", "write", f"{{t}}{i}", value="x" * (size // count))
            for i in range(count)]


# A name, the limit, and an operation of a given size.
LIMITS = [
    ("bucket name", 256,
     lambda n: on("counter", "add", bucket="b" * n, amount=1)),
    ("key", 4 * KIB, lambda n: on("counter", "add", "k" * n, amount=1)),
    ("field name", 4 * KIB,
     lambda n: on("map", "add", path=["f" * n + ":counter"], amount=1)),
    ("set element", 64 * KIB, lambda n: on("set", "add", elements=["e" * n])),
    ("register", MIB, lambda n: on("register", "write", value="v" * n)),
    ("map depth", 8, lambda n: on(
        "map", "add", path=["f:map"] * (n - 1) + ["f:counter"], amount=1)),
    ("elements of 2 KB", 1000, lambda n: on(
        "set", "add", "many", elements=[f"{i:2000}" for i in range(n)])),
    ("operations in a batch", 1000, lambda n: {"batch": [
        on("set", "add", f"{{t}}{i}", elements=["e"]) for i in range(n)]}),
    ("conditions in a batch", 1000, lambda n: {"batch": [
        on("set", "require-absent", f"{{c}}{i}") for i in range(n)]}),
    ("KiB in a batch", 3 * KIB - 1, lambda n: {"batch": values(n * KIB, 4)}),
    ("KiB in a conditional batch", 959, lambda n: {"batch": [
        on("set", "require-absent", "{t}none"), *values(n * KIB, 4)]}),
    ("bytes of a document", MIB, lambda n: document({"a": "x" * (n - 19)})),
    ("members", ENTRIES - 1,
     lambda n: document({str(i): 0 for i in range(n)})),
    ("elements of an array", ENTRIES // 2 - 1,
     lambda n: document({"a": [0] * n})),
    ("elements of an atomic array", (MIB - 18) // 2,
     lambda n: document({"a": [0] * n}, atomic=["/a"])),
    ("levels", 100, lambda n: document(nested(n))),
    ("steps of a patch", 1000, lambda n: patch(*map(step, range(n)))),
    ("patches in a batch", 1000,
     lambda n: {"batch": [patch(step(i)) for i in range(n)]}),
    ("bytes of a patch", 2 * MIB, lambda n: patch(
        {"op": "remove", "path": "/" + "x" * (n - 28)})),
    ("concurrent values", 100, lambda n: {"batch": [on(
        "mv", "write-blind", new_key(), value="v" * 20_000)] * n}),
    ("total of a counter", 1 << 62,
     lambda n: on("counter", "add", new_key(), amount=n)),
    ("expiry time", 253_402_300_799_999,
     lambda n: on("set", "expire-at", at_ms=n))]

# On what the inputs above have left.
FOLLOW_UPS = [
    ("read of 2 MB of elements", on("set", "read", "many")),
    ("read of 30,000 members", on("json", "read", "large")),
    ("purge of 30,000 members", patch({"op": "purge"})),
    ("delete of 2 MB of elements", on("set", "delete", "many"))]

# Within the size of a request, but far beyond what its route allows.
ZEROS = [0] * 2_000_000
FLOODS = [
    ("PUT", "/v1/buckets/b/json/large", {"a": ZEROS}),
    ("PATCH", "/v1/buckets/b/json/large", {"a": ZEROS}),
    ("PATCH", "/v1/buckets/b/json/large", {"a": ZEROS[:1_000_000]}),
    ("POST", "/v1/exec", document({"a": ZEROS})),
    ("POST", "/v1/exec", on("set", "add", elements=ZEROS)),
    ("POST", "/v1/buckets/b/query", {"where": ZEROS}),
    ("POST", "/v1/buckets/b/changes", {"cursor": ZEROS})]
