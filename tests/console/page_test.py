"""The console's page in headless Chromium."""

import contextlib

from browser import Browser, Keys
from console_case import (BIN, ConsoleCase, console_link, console_of, dovetail,
                          main, running)

MARKUP = "<img src=x onerror=alert(1)></bdi><script>alert(2)</script>"
# Each with how it is shown.
HOSTILE = {MARKUP.encode(): MARKUP, b"javascript:alert(3)": "javascript:alert",
           b"../?a=b&c#d%00\"'": "../?a=b&c#d%00\"'", b"__proto__": "__proto__",
           "abc\u202etxt.exe".encode(): "abcU+202Etxt.exe", b" ": "whitespace",
           b"\xff\xfe": r"\xff\xfebinary", b"a\0b": "aU+0000b",
           "日本 🛒".encode(): "日本 🛒", b"W" * 1000: "W" * 300}


class Page(ConsoleCase):
    secured = False
    settings = ConsoleCase.settings + "console_data = true"

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.page = cls.enterClassContext(Browser())

    def open(self, fragment="", node=0):
        self.page.get("about:blank")
        self.page.get(
            f"http://{console_of(self.cluster.nodes[node])}/#{fragment}")

    def open_value(self, bucket, key, kind):
        self.open(f"data?bucket={bucket.encode().hex()}"
                  f"&path={key.encode().hex()}.{kind}")

    def test_keyboard_leads_to_concurrent_values(self):
        address = self.db.bucket("shop").mv("address:ann")
        for value in ("12 Harbour Road, Leith", "3 Mill Lane, York"):
            address.write_blind(value)
        self.open()
        self.page.wait_for("3 of 3 nodes up")
        for label, then in [("Data", "shop"), ("shop", "address:ann"),
                            ("address:ann", "2 concurrent values")]:
            self.page.tab_to(label)
            self.page.press(Keys.ENTER)
            self.page.wait_for(then, "#contents")
        left, right = self.page.boxes(".values li")
        self.assertEqual(left["top"], right["top"])
        self.page.check_layouts("concurrent")
        self.page.tab_to("shop")
        address.write("resolved", token=address.observe().token)
        self.page.wait_for("resolved")
        self.assertEqual(self.page.each(".values li"), ["resolved"])
        self.page.press(Keys.ENTER)  # the refresh has kept the focus
        self.page.wait_for("address:ann", "#contents")
        self.page.tab_to("Key prefix")
        self.page.press("zz", Keys.ENTER)
        self.page.wait_for("No key matches")

    def test_documents_are_found_by_field(self):
        bucket = self.db.bucket("found")
        for key, status in [("first", MARKUP), ("second", "paid")]:
            bucket.json(key).write({"status": status})
        self.open("data?bucket=" + b"found".hex())
        self.page.wait_for("second", "#contents")
        self.page.tab_to("Find documents by field")
        self.page.press(Keys.ENTER)
        self.page.tab_to("Field, e.g. /status")
        self.page.press("/status", Keys.TAB, Keys.TAB, MARKUP, Keys.ENTER)
        self.page.wait_for("needs the index")
        bucket.create_index("/status")
        self.page.wait_for("onerror", "#contents")
        self.assertNotIn("second", "".join(self.page.each("#contents")))
        self.page.check_layouts("found")

    def test_every_type(self):
        bucket = self.db.bucket("types")
        for kind, method, arguments, shown in [
                ("counter", "add", [2**60 + 1], str(2**60 + 1)),
                ("register", "write", ["x" * 20_000], "3616 more bytes"),
                ("string", "add", [41], "41"), ("ewflag", "enable", [], "true"),
                ("dwflag", "disable", [], "false"),
                ("hll", "add", "abcdefg", "7"),
                ("gset", "add", ["tea"], "tea"),
                ("rwset", "add", ["tea"], "tea"),
                ("zset", "increment", ["ann", 1.5], "ann\t1.5"),
                ("list", "push_back", ["one"], "Item\none")]:
            getattr(getattr(bucket, kind)("k"), method)(*arguments)
            self.open_value("types", "k", kind)
            self.page.wait_for(shown, "#contents")
        bucket.map("k").set("tags").add("admin")
        bucket.map("k").counter("logins").add(12, ttl=600)
        for value in ("dark", "light"):
            bucket.map("k").mv("theme").write_blind(value)
        self.open_value("types", "k", "map")
        self.page.wait_for("Expires")
        self.page.check_layouts("map")
        self.page.find_element("link text", "tags").click()
        self.page.wait_for("admin")

    def test_hostile_text_stays_text(self):
        bucket = self.db.bucket(MARKUP)
        for key in HOSTILE:
            bucket.register(key).write(key)
        self.open("data")
        self.page.wait_for(MARKUP)
        self.page.find_element("link text", MARKUP).click()
        for i, key in enumerate(sorted(HOSTILE)):
            self.page.wait_for(HOSTILE[key], "#contents td:nth-last-child(2)")
            self.page.find_elements("css selector", "#contents a")[i].click()
            self.page.wait_for(HOSTILE[key], ".values")
            self.assertEqual(self.page.each("main img, main script"), [])
            self.page.back()
        self.page.wait_for("__proto__")
        self.page.check_layouts("hostile")
        self.open(f"data?bucket={MARKUP}&path={MARKUP}")
        self.page.wait_for("Cannot load", "#error")
        self.assertEqual(self.page.each("main img, main script"), [])

    def test_a_million_elements(self):
        large = self.db.bucket("large", w="all", timeout=60).set("k")
        for first in range(0, 10**6, 1000):
            large.add(*(f"{n:06}" for n in range(first, first + 1000)))
        self.open_value("large", "k", "set")
        self.page.wait_for("000000")
        rows = len(self.page.each("#contents td"))
        self.assertLessEqual(rows, 100)
        self.page.tab_to("Next page")
        self.page.press(Keys.ENTER)
        self.page.wait_for(f"{rows:06}", "#contents tr:first-child")
        self.page.check_layouts("million")
        self.open_value("large", "k", f"set&after={b'999990'.hex()}.set")
        self.page.wait_for("999999")
        self.assertEqual(self.page.each("#pages a"), ["First page"])

    def test_edges(self):
        self.cli("bucket", "create", "small", "--value-bytes-max", 4)
        self.everywhere("bucket", "list", printing="small")
        for name, value in (("till-1", "fits"), ("till-2", "too long")):
            edge = self.edge(cluster="demo", name=name)
            edge.bucket("small").register(MARKUP).write(value)
            with contextlib.suppress(dovetail.FailedPrecondition):
                edge.sync()
        self.open("edges")
        self.page.wait_for("till-1")
        refused, fine = (row.split("\t")
                         for row in self.page.each("#edge-list tbody tr"))
        self.assertEqual((refused[0], fine[4]), ("edge/till-2", "0"))
        self.assertIn("value_bytes_max", refused[5])
        self.page.check_layouts("edges")

    def test_traffic(self):
        with dovetail.connect(self.cluster.nodes[1].address) as client:
            for _ in range(300):
                client.bucket("busy").register(MARKUP).write("v")
        self.open("traffic")
        self.page.wait_for("requests a second")
        rows = [row.split("\t")[:2]
                for row in self.page.each("#busiest-keys tbody tr")]
        self.assertIn(["busy", MARKUP], rows)
        self.assertIn("a plaintext client",
                      self.page.each("#busiest-identities tbody tr")[0])
        self.page.check_layouts("traffic")

    def test_300_members(self):
        fake = self.enterContext(running(BIN / "simulated_cluster"))
        self.page.get(self.enterContext(
            console_link(fake.stdout.readline().strip())))
        self.page.wait_for("299 of 300 nodes up")
        self.page.wait_for("about 29 min", "#transfers")
        self.assertEqual(len(self.page.each("#topology li")), 300)
        self.assertEqual(self.page.each("#nodes b")[:2], ["n42", "n287"])
        self.assertTrue(self.page.each("#charts canvas"))
        self.page.check_layouts("300")
        self.page.tab_to("Filter nodes")
        self.page.press("n250")
        self.assertEqual(self.page.each("#nodes b"), ["n250"])

    def test_bucket_sizes(self):
        for key in "abc":
            self.db.bucket("sized", w="all").register(key).write("x" * 102_400)
        self.cli("bucket", "create", "sized", "--quota", "100KiB")
        self.open("data")
        self.page.wait_for("sized\t3\t300 KiB\t100 KiB exceeded")
        self.page.wait_for("Figures are approximate")  # no longer measuring
        self.page.check_layouts("buckets")

    def test_schemas(self):
        file = self.folder / "schema.json"
        file.write_text('{"description": "<b>Tea</b>"}')
        self.cli("schema", "set", "checked", file, "--prefix", "item/")
        self.everywhere("schema", "show", "checked")
        self.open("data")
        self.page.wait_for("item/", "summary")
        self.page.each("td summary", "it.click()")
        self.page.wait_for('"description": "<b>Tea</b>"', "details")
        self.page.check_layouts("schemas")

    def test_stalled_transfers_and_quoted_commands(self):
        self.open()
        self.page.wait_for("3 of 3 copies complete", "#totals")
        self.page.execute_script("""
            const text = arguments[0];
            const cluster = await (await fetch("api/overview")).json();
            cluster.autopilot.waiting = text;
            cluster.health.findings = [{kind: "x", nodes: [],
              severity: "critical", summary: text, advice: text}];
            cluster.nodes.forEach((node, i) => Object.assign(node, {
              transfers: 1, transfers_left_ms: 9e3, transfers_stalled: i > 1}));
            window.fetch = async () => Response.json(cluster);
            """, f"{MARKUP} `{MARKUP}` or `odd")
        self.page.wait_for("or `odd", "#autopilot")
        self.assertEqual(self.page.each("[data-view] code"), [MARKUP] * 3)
        self.assertEqual(self.page.each("main img, main script"), [])
        self.assertEqual(self.page.each("#transfers td:last-child"),
                         ["stalled", "about 9 s", "about 9 s"])
        self.page.check_layouts("stalled")

    def test_stale_data_is_marked(self):
        node = self.cluster.nodes[2]
        self.open(node=2)
        self.page.wait_for("3 of 3 nodes up")
        self.cluster.kill(node)
        self.addCleanup(self.cluster.launch, node)
        self.page.wait_for("not responding. Last updated", "#error")
        self.assertEqual(len(self.page.each(".stale")), 1)


main()
