"""A program as users wrote it for e9ebbaec: what that release added to the
Python package. It is never changed.

  program.py HOST:PORT DIRECTORY WEB_URL TOKEN_FILE
"""

import asyncio
import contextlib
import pathlib
import pickle
import sys
from decimal import Decimal

import dovetail

NAMES = """Atomic ConditionFailed Found Index Json JsonDraft LiveQuery LostEdit
    PendingWrite Unauthenticated""".split()


@contextlib.contextmanager
def raises(kind):
    try:
        yield
    except kind:
        return
    raise AssertionError(f"no {kind.__name__}")


def use_documents(bucket):
    trip = bucket.json("trip")
    trip.write({"at": dovetail.Atomic([1, 2]), "old": 1, "stops": ["b"]},
               ttl=3600)
    trip.set("/title", "Alps")
    trip.remove("/old")
    trip.insert("/stops/-", "a")
    trip.move("/stops/1", "/stops/0")
    trip.increment("/likes", 3)
    trip.update({"title": None}, create=False)
    trip.purge()
    draft = pickle.loads(pickle.dumps(trip.read()))
    assert draft == {"at": [1, 2], "likes": 3, "stops": ["a", "b"]}
    draft["stops"] = ["b", "c"]
    trip.save(draft)
    seen = trip.observe()
    assert seen.value == {"at": [1, 2], "likes": 3, "stops": ["b", "c"]}
    assert seen.expires and seen.consistent and trip.conflicts() == {}

    price = bucket.json("price").with_hooks(
        encode=str, decode=lambda it: {**it, "decoded": True})
    assert bucket.json("price").read(default={"net": 0}) == {"net": 0}
    price.write({"net": Decimal("2.50")})
    assert price.read() == {"net": "2.50", "decoded": True}


def use_lists(bucket):
    queue = bucket.list("list")
    queue.push_back("c")
    queue.insert(0, "a")
    (front, _), _ = queue.items()
    queue.insert_after(front, "b")
    assert queue.read() == ["a", "b", "c"]


def use_queries(bucket):
    bucket.json("{q}a").write({"due": 1, "tags": ["gift"]})
    bucket.json("{q}b").write({"due": 2})
    assert list(bucket.keys("{q}", start="{q}b")) == [("{q}b", "json")]
    assert [it["due"] for _, it in bucket.items("{q}", end="{q}b")] == [1]
    assert list(bucket.find(("/tags", "contains", "gift"), scan=True)) == [
        "{q}a"]

    latest = {"per_tag": True, "descending": True}
    index = bucket.create_index("/due", wait=True, **latest)
    assert bucket.indexes() == [index]
    assert (index.field, index.built_percent) == ("/due", 100)
    soon = ("/due", "<", 5)
    query = {"prefix": "{q}", "order_by": "/due", "descending": True,
             "limit": 1}
    page = bucket.find(soon, **query)
    assert page == {"{q}b": {"due": 2}}
    assert list(bucket.find(soon, after=page.cursor, **query)) == ["{q}a"]
    assert bucket.drop_index("/due", **latest) == []
    with raises(dovetail.FailedPrecondition):
        bucket.find(soon, **query)

    with bucket.live(soon, scan=True, **query) as results:
        assert list(next(results)) == ["{q}b"]
        bucket.json("{q}c").write({"due": 3})
        assert list(results.poll(60)) == ["{q}c"]
        assert results.trouble() == ""


def use_conditions(db):
    stock = db.bucket("py").counter("{tea}stock")
    stock.add(3)
    token = stock.observe().token

    def sell():
        with db.batch() as batch:
            shop = batch.bucket("py")
            shop.counter("{tea}stock").require(at_least=2, unchanged=token)
            shop.json("{tea}order").require(absent=True)
            shop.counter("{tea}stock").add(-2)
            shop.json("{tea}order").write({})

    sell()
    with raises(dovetail.ConditionFailed):
        sell()
    assert stock.read() == 1

    order = db.bucket("py").json("{tea}order")
    draft = order.read()
    with db.batch() as batch:
        batch.bucket("py").json("{tea}order").require(unchanged=draft)
        draft["paid"] = True
        batch.bucket("py").json("{tea}order").save(draft)
    assert order.read() == {"paid": True}


def use_lost_edits(edge, db):
    plan = db.bucket("py").json("plan")
    plan.write({"day": {}})
    with raises(dovetail.Unavailable):
        edge.bucket("py").json("plan").read()
    edge.subscribe("py", "plan")
    edge.sync()
    assert edge.bucket("py").find(prefix="plan").complete
    edge.bucket("py").json("plan").set("/day/at", 9)
    write, = edge.pending(limit=10)
    assert (write.state, write.reason) == ("waiting", "") and write.written
    assert write.mutations[0].key == "plan"
    plan.remove("/day")
    with raises(dovetail.FailedPrecondition):
        plan.set("/day/at", 10)
    with raises(dovetail.FailedPrecondition):
        edge.sync()
    status = edge.status()
    assert (status.lost_edits, status.regional) == (1, 0)
    lost, = edge.lost_edits(limit=10)
    assert (lost.bucket, lost.key) == ("py", "plan") and lost.written
    assert (lost.op, lost.pointer, lost.value) == ("set", "/day/at", 9)
    assert edge.dismiss("py", "plan") == 1 and edge.dismiss_all() == 0


def use_login(url, token_file, directory):
    own_file = pathlib.Path(directory, "py.jwt")
    own_file.write_text("no token")
    with dovetail.Edge(f"{directory}/py-user-edge", nodes=[url], name="ann",
                       identity=own_file, auto_sync=False) as edge:
        edge.bucket("notes").json("{u:ann}py").write({})
        with raises(dovetail.Unauthenticated):
            edge.sync()
        assert edge.status().needs_login
        own_file.write_text(pathlib.Path(token_file).read_text())
        edge.sync()
    with dovetail.connect(url, identity=token_file) as db:
        assert db.bucket("notes").json("{u:ann}py").read() == {}
        with raises(dovetail.PermissionDenied):
            db.bucket("notes").json("{u:bob}py").read()


async def use_asyncio(node):
    async with dovetail.connect_async(node) as db:
        bucket = db.bucket("py-async")
        await bucket.create_index("/n")
        draft = await bucket.json("k").read(default={})
        draft["n"] = 1
        await bucket.json("k").save(draft)
        async with bucket.live(("/n", "==", 1)) as results:
            assert await anext(results) == {"k": {"n": 1}}


def main(node, directory, url, token_file):
    for name in NAMES:
        getattr(dovetail, name)
    edge_directory = f"{directory}/py-edge"
    with (dovetail.connect(node, timeout=20) as db,
          dovetail.Edge(edge_directory, nodes=[node], auto_sync=False) as edge):
        use_conditions(db)
        use_lost_edits(edge, db)
        for bucket in (db.bucket("py"), edge.bucket("py-edge")):
            use_documents(bucket)
            use_lists(bucket)
            use_queries(bucket)
    with raises(dovetail.FailedPrecondition):
        dovetail.Edge.wipe(edge_directory)
    dovetail.Edge.wipe(edge_directory, force=True)
    use_login(url, token_file, directory)
    asyncio.run(use_asyncio(node))


if __name__ == "__main__":
    main(*sys.argv[1:])
