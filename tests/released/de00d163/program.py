"""A program as users wrote it for de00d163: the Python package.

It is never changed.

  program.py HOST:PORT DIRECTORY
"""

import asyncio
import sys
from datetime import timedelta

import dovetail

NAMES = """Async AsyncClient AsyncEdge Batch Batched Blocking Bucket Changes
    Client Counter DataLoss Database DeadlineExceeded Document Draft Edge
    EdgeStatus Error ExactlyOnceSession FailedPrecondition Fields Flag GrowSet
    HyperLogLog InvalidArgument List Map MultiValue Name NoEffect OutcomeUnknown
    Pages PermissionDenied Reading RefusedMutation RefusedWrite Register
    ResourceExhausted Session Set SortedSet String Subscription Unavailable
    Watch Written connect connect_async""".split()


def use_values(bucket):
    code = bucket.register("code")
    code.write("1234", ttl=600)
    seen = code.observe()
    assert seen.value == "1234" and seen.present and seen.expires
    code.persist()
    assert code.observe().expires is None
    code.expire(timedelta(hours=1))
    assert bucket.binary().register("code").read() == b"1234"
    code.clear(token=seen.token)
    assert code.read() is None
    bucket.string("k").write("40")
    bucket.string("k").add(2)
    assert bucket.string("k").read() == "42"
    bucket.mv("k").write("a")
    bucket.mv("k").write_blind("b")
    assert sorted(bucket.mv("k").read()) == ["a", "b"]
    for flag in (bucket.ewflag("k"), bucket.dwflag("k")):
        flag.enable()
        assert flag.read() is True
        flag.disable()
        assert flag.read() is False
    bucket.counter("k").add(5)
    bucket.counter("k").reset()
    bucket.counter("k").add()
    assert bucket.counter("k").read() == 1
    bucket.hll("day").add("a", "b")
    bucket.hll("week").merge(bucket.hll("day").sketch())
    assert bucket.hll("week").read() == 2
    assert list(bucket.keys(prefix="w")) == [("week", "hll")]


def use_collections(bucket):
    for cart in (bucket.set("k"), bucket.rwset("k")):
        cart.add("milk", "bread")
        cart.remove("bread")
        assert "milk" in cart and not cart.contains("bread")
        assert list(cart) == ["milk"]
        cart.delete()
    bucket.gset("k").add("x")
    assert bucket.gset("k").read() == {"x"}
    ranks = bucket.zset("k")
    ranks.add("ann", 1.5)
    ranks.increment("bob", 2)
    assert ranks.read() == {"ann": 1.5, "bob": 2} and ranks.score("bob") == 2
    ranks.remove("bob")
    assert list(ranks.items()) == [("ann", 1.5)] and "ann" in ranks
    queue = bucket.list("k")
    queue.push_back("b")
    queue.push_front("a")
    (first, _), (second, _) = queue.items()
    queue.write(first, "c")
    queue.remove(second)
    assert queue.read() == list(queue) == ["c"]
    user = bucket.map("k")
    user.set("tags").add("admin")
    user.map("more").counter("visits").add()
    assert user.read()["more"]["visits", "counter"] == 1
    user.remove("more", "map")
    assert dict(user.items()) == {("tags", "set"): {"admin"}}


def use_documents(bucket):
    profile = bucket.document("ann")
    profile.write({"address": {"city": "Linz"}, "phones": [1, None]})
    draft = profile.read()
    profile.save({"age": 30}, original={})
    draft["address"]["city"] = "Graz"
    profile.save(draft)
    assert profile.read() == {"address": {"city": "Graz"}, "age": 30,
                              "phones": [1, None]}


def use_database(db, name):
    bucket = db.bucket(name, r=1, w="quorum", quorums="strict", timeout=20)
    use_values(bucket)
    use_collections(bucket)
    use_documents(bucket)
    with db.batch(durability="fsync") as batch:
        batch.bucket(name).set("{ann}:cart").add("tea")
        batch.bucket(name).counter("{ann}:total").add(3)
    with db.exactly_once() as once:
        once.bucket(name).counter("{ann}:total").add(4)
        once.resolve(timeout=20)
    assert bucket.counter("{ann}:total").with_options(r="all").read() == 7
    objects = set()
    with bucket.watch("{ann}", cursor=b"") as watch:
        for changes in watch:
            objects.update(changes.objects)
            if changes.caught_up:
                break
        watch.poll(0.01)
    assert dovetail.Name(name="{ann}:cart", type="set") in objects


def use_sessions(db):
    with db.session() as session:
        changed, replicas, fallback_nodes, fsynced, complete = session.bucket(
            "py", durability="fsync").register("theme").write("dark")
        assert changed and fsynced and complete
        assert (replicas, fallback_nodes) == (1, 0)
        saved = session.save()
    with db.session(saved, timeout=20) as session:
        assert session.bucket("py").register("theme").read() == "dark"
    try:
        session.bucket("py").register("theme").read()
    except dovetail.FailedPrecondition as error:
        assert isinstance(error, dovetail.NoEffect) and error.code
    else:
        raise AssertionError("a closed session worked")


def use_edge(edge):
    edge.subscribe("py", prefix="theme")
    use_database(edge, "py-edge")
    edge.flush()
    assert edge.status().pending > 0 and edge.status().pending_bytes > 0
    edge.sync(timeout=60)
    status = edge.status()
    assert status.pending == status.refused == status.partitions_behind == 0
    assert status.last_sync and not (status.trouble or status.disk_lost_writes)
    assert status.subscriptions[0].fetched
    assert edge.bucket("py").register("theme").read() == "dark"
    assert edge.refused(limit=10) == []
    assert edge.discard("py", "theme") == edge.discard_all() == 0
    edge.unsubscribe("py", prefix="theme")
    edge.evict("py-edge", prefix="")
    assert not edge.bucket("py").register("theme").observe().complete


async def use_asyncio(node, directory):
    async with dovetail.AsyncEdge(directory, create=False) as edge:
        async with edge.batch() as batch:
            batch.bucket("py").set("seen").add("c")
        await edge.sync()
    async with dovetail.connect_async(node) as db:
        seen = db.bucket("py").set("seen")
        await asyncio.gather(seen.add("a"), seen.add("b"))
        assert [element async for element in seen] == ["a", "b", "c"]


def main(node, directory):
    for name in NAMES:
        getattr(dovetail, name)
    with dovetail.connect([node], identity=None, timeout=20, region="r1",
                          zone="z1", route=True) as db:
        use_database(db, "py")
        use_sessions(db)
    with dovetail.Edge(f"{directory}/py-edge", nodes=[node], identity=None,
                       cluster="", name="", auto_sync=False, create=True,
                       pending_bytes_max=1 << 20,
                       accept_new_cluster=False) as edge:
        use_edge(edge)
    asyncio.run(use_asyncio(node, f"{directory}/py-edge"))


if __name__ == "__main__":
    main(*sys.argv[1:])
