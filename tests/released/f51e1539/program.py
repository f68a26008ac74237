"""A program as users wrote it for f51e1539: examples from its manual, with what
that release added to the Python package. It is never changed.

  program.py HOST:PORT DIRECTORY WEB_URL TOKEN_FILE
"""

import sys

import dovetail


def use_values(shop):
    shop.counter("visits").add()
    shop.register("code").write("1234", ttl=600)
    shop.map("ann").set("tags").add("admin")
    assert shop.map("ann").read()["tags"] == {"admin"}

    order = shop.json("order:1")
    order.write({"customer": "ann", "lines": []})
    draft = order.read()
    draft["lines"].append({"item": "milk", "count": 2})
    order.save(draft)
    assert order.read()["lines"] == [{"item": "milk", "count": 2}]


def use_queries(orders):
    orders.create_index("/due")
    orders.json("a").write({"due": "2027-03-01", "status": "open"})
    orders.json("b").write({"due": "2027-01-15", "status": "open"})
    orders.json("c").write({"due": "2027-02-01", "lines": [{"sku": "tea"}]})
    soon = ("/due", "<", "2027-04"), ("/status", "==", "open")
    page = orders.find(*soon, limit=1)
    assert list(page) == ["b"]
    assert list(orders.find(*soon, limit=1, after=page.cursor)) == ["a"]
    assert list(orders.find(("/lines/~*/sku", "==", "tea"), scan=True,
                            partial=True, deadline=60)) == ["c"]

    page["b"]["total"] = 0.2
    orders.json("b").save(page["b"])
    orders.json("a").set("/total", 0.1)
    assert orders.count(*soon) == 2
    assert orders.sum("/total", *soon) == 0.3
    assert orders.totals(*soon, sum="/total").complete


def use_errors(db):
    item = db.bucket("lists").json("item/py")
    item.write({"title": "Tea", "createdBy": "ann"})
    try:
        item.set("/lines", 7)
    except dovetail.InvalidArgument as error:
        assert (error.pointer, error.keyword) == ("/lines", "type")
    else:
        raise AssertionError("the schema has accepted a number")

    try:
        with db.batch() as batch:
            shop = batch.bucket("py")
            shop.json("{tea}:order").require(absent=True)
            shop.counter("{tea}:stock").require(at_least=2)
            shop.counter("{tea}:stock").add(-2)
    except dovetail.ConditionFailed as error:
        assert error.index == 1
    else:
        raise AssertionError("the condition has held")


def main(node, directory, *_):
    with (dovetail.connect(node, timeout=20) as db,
          dovetail.Edge(f"{directory}/py-edge", nodes=[node]) as till):
        use_values(db.bucket("py", w="quorum"))
        use_queries(db.bucket("py-orders"))
        use_errors(db)
        use_values(till.bucket("py-edge"))
        till.sync()
        assert db.bucket("py-edge").counter("visits").read() == 1


if __name__ == "__main__":
    main(*sys.argv[1:])
