"""The npm package of `./dev package js`, installed outside the repository."""

import json
import os
import re
import shutil
import tempfile
import threading
import unittest
from pathlib import Path

from fixture import BIN, ROOT, ClusterCase, blocks, dovetail, main, unique
from histories import draw_history, plain
from web_cluster import install_package
from web_demo import shopping_site
from web_fixture import WebCase


def copy_tests(folder):
    for file in (ROOT / "tests/js").glob("*.mjs"):
        shutil.copy(file, folder)


class Installed(WebCase):
    @classmethod
    def web_settings(cls):
        return {"user_mb_per_day": "0"}

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        os.environ.update(DOVETAIL_NODES=",".join(cls.nodes),
                          DOVETAIL_WEB=",".join(cls.urls),
                          DOVETAIL_CA=cls.cluster.authority,
                          DOVETAIL_BIN=str(BIN))
        copy_tests(cls.folder)
        install_package(cls.folder)


class Browser(Installed):
    @classmethod
    def web_settings(cls):
        # Nothing on the web port depends on `plain`.
        return {**super().web_settings(), "plain": "anywhere"}

    def test_the_edge(self):
        self.run_program("node", "browser.test.mjs")

    def test_indexeddb_on_sqlite(self):
        """Chromium is moving there from LevelDB."""
        for test in "browser.test.mjs", "damage.test.mjs":
            self.run_program("node", test, env={
                **os.environ, "CHROMIUM_FEATURES": "IdbSqliteBackingStore"})

    def test_failing_leaders(self):
        self.run_program("node", "leaders.test.mjs")

    def test_closing_pages(self):
        self.run_program("node", "closing.test.mjs")

    def test_rejected_tokens(self):
        self.run_program("node", "logins.test.mjs")

    def test_damaged_edges(self):
        self.run_program("node", "damage.test.mjs")

    def test_the_example(self):
        example, = blocks("README.md", "js")
        (self.folder / "example.js").write_text(example)
        print(self.run_program("node", "bundlers.test.mjs"))


class Manual(Installed):
    def follow(self, page):
        """Writes the page's files, and returns its `dovetail` commands."""
        text = (ROOT / page).read_text()
        file = r"^`([\w./]+)`[^\n]*:\n\n```\w+\n(.*?)^```$"
        for name, content in re.findall(file, text, re.M | re.S):
            (self.folder / name).parent.mkdir(exist_ok=True)
            (self.folder / name).write_text(content)
        script = "".join(blocks(page, "sh")).replace("dovetail-local/ca",
                                                     self.cluster.authority)
        return [f"{BIN}/dovetail --node {self.nodes[0]} {words}"
                for words in re.findall(r"^dovetail (.*)", script, re.M)
                if "start-local" not in words]


class Tutorial(Manual):
    def test_the_tutorial(self):
        for command in self.follow("docs/tutorial.md"):
            self.run_program("sh", "-c", command)
        self.everywhere("schema", "show", "lists")
        module = self.folder / "db.js"
        module.write_text(
            module.read_text().replace("ws://127.0.0.1:7301", self.urls[0]))
        self.run_program("node", "tutorial.test.mjs")


class Recipes(Manual):
    def test_the_recipes(self):
        self.set_up_sharing()
        commands = self.follow("docs/recipes.md")
        self.run_program("node", "recipes.test.mjs", *commands)


class Benchmark(Installed):
    def test_beside_pouchdb(self):
        print(self.run_program("node", "bench.mjs"))

    def test_edits_under_a_live_query(self):
        print(self.run_program("node", "live_bench.mjs"))


class Demo(unittest.TestCase):
    run_program = ClusterCase.run_program

    def test_two_users_share_a_list(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        copy_tests(self.folder)
        site = self.enterContext(shopping_site(str(BIN), self.folder))
        threading.Thread(target=site.serve_forever, daemon=True).start()
        self.addCleanup(site.shutdown)
        self.run_program("node", "demo.test.mjs",
                         f"http://localhost:{site.server_port}/")


class Package(Installed):
    def test_the_api(self):
        self.run_program("node", "api.test.mjs")

    def test_the_edge(self):
        self.run_program("node", "edge.test.mjs")

    def test_watches(self):
        self.run_program("node", "watch.test.mjs")

    def test_other_systems(self):
        self.run_program("node", "platforms.test.mjs")

    def test_intermediate_authorities(self):
        self.run_program("node", "identity.test.mjs")

    def test_other_realms(self):
        self.run_program("node", "realms.test.mjs")

    def test_end_users(self):
        self.run_program(ROOT / "src/js/node_modules/.bin/tsc", "--module",
                         "nodenext", "--skipLibCheck", "--strict", shutil.copy(
                             ROOT / "src/js/examples/yjs_provider.ts",
                             self.folder))
        self.run_program("node", "users.test.mjs")

    def test_the_example_of_sharing(self):
        self.set_up_sharing()
        example, = blocks("docs/sharing.md", "js")
        (self.folder / "sharing.mjs").write_text(
            'import { encodeClaim } from "dovetail";\n'
            f"export async function share(ann, bob) {{{example} return list;}}")
        self.run_program("node", "sharing.test.mjs")

    def test_the_manual_runs_and_has_the_right_types(self):
        text = "\n".join(blocks("docs/javascript.md", "ts"))
        (self.folder / "manual.ts").write_text(
            text.replace("127.0.0.1:7101", self.nodes[0]))
        shutil.copy(self.identity, self.folder / "edge-till.pem")
        self.run_program(ROOT / "src/js/node_modules/.bin/tsc", "--strict",
                         "--module", "nodenext", "manual.ts")
        self.assertIn("tea", self.run_program("node", "manual.js"))
        # Such a project gets the browser's types from "dovetail".
        (self.folder / "server.ts").write_text(
            text.replace('from "dovetail"', 'from "dovetail/node"'))
        self.run_program(ROOT / "src/js/node_modules/.bin/tsc", "--strict",
                         "--module", "esnext", "--moduleResolution", "bundler",
                         "--noEmit", "server.ts")


class Histories(Installed):
    maxDiff = None

    def in_python(self, history):
        bucket = self.db.bucket(unique(), w="all")
        refused = []
        for path, verb, arguments in history:
            handle = bucket
            for kind, name in path:
                handle = getattr(handle, kind)(name)
            try:
                getattr(handle, verb)(*arguments)
                refused.append(None)
            except dovetail.NoEffect as error:
                refused.append(error.code)
        return {"refused": refused, "values": plain(dict(bucket.items()))}

    def test_a_client_and_an_edge_agree_with_python(self):
        for seed in range(4):
            history = list(draw_history(seed))
            expected = self.in_python(history)
            self.assertGreater(expected["refused"].count(None), 400)
            for kind in ("client", "edge"):
                with self.subTest(seed=seed, kind=kind):
                    name = unique()
                    got = json.loads(self.run_program(
                        "node", "replay.mjs", kind, name,
                        input=json.dumps(history)))
                    for step, wanted, code in zip(history, expected["refused"],
                                                  got["refused"], strict=True):
                        self.assertEqual(wanted, code, step)
                    self.assertEqual(expected["values"], got["values"])
                    stored = self.db.bucket(name, r="all").items()
                    self.assertEqual(expected["values"], plain(dict(stored)))


main()
