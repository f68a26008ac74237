"""Two devices edit the same order offline, then sync.

    python3 offline.py 127.0.0.1:7101 [PHONE_IDENTITY LAPTOP_IDENTITY]
"""

import sys
import tempfile

import dovetail

node = sys.argv[1]
phone_id, laptop_id = sys.argv[2:] or ("", "")

with (tempfile.TemporaryDirectory() as disk,
      dovetail.Edge(f"{disk}/phone", node, identity=phone_id,
                    auto_sync=False) as phone,
      dovetail.Edge(f"{disk}/laptop", node, identity=laptop_id,
                    auto_sync=False) as laptop):
    phone.bucket("shop").document("order:7").write(
        {"note": "", "address": {"city": "Graz", "floor": 1}})
    for device in (phone, laptop):
        device.subscribe("shop", "order:")
        device.sync()

    # Neither device uses the network until the next sync().
    order = phone.bucket("shop").document("order:7")
    draft = order.read()
    draft["note"] = "ring twice"
    order.save(draft)
    phone.bucket("shop").set("order:7:items").add("milk")

    order = laptop.bucket("shop").document("order:7")
    draft = order.read()
    draft["address"]["floor"] = 3
    order.save(draft)
    laptop.bucket("shop").set("order:7:items").add("bread")

    for device in (phone, laptop, phone):
        device.sync()
    for device in (phone, laptop):
        shop = device.bucket("shop")
        print(shop.document("order:7").read(), list(shop.set("order:7:items")))
