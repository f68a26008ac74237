"""Two drafts that change different places, in each language."""

import functools
import itertools
import json
import operator
import random
import shutil

from fixture import ROOT, ClusterCase, main, unique
from web_cluster import install_package

PAIRS = 500


class Pair:
    """A document, the splices of two drafts, and their merge.

    A splice is a path, an index, how many to remove there, and what to insert.
    """

    def __init__(self, seed):
        self.chance = random.Random(seed)
        self.serial = itertools.count(100)
        self.splices = [], []
        base, merged = self.array(["l"], 0)
        self.base, self.merged = {"l": base}, {"l": merged}
        for splices in self.splices:  # so that the indexes stay right
            splices.reverse()

    def fresh(self):
        n = next(self.serial)
        return self.chance.choice([n, str(n), [n], {"n": n}])

    def array(self, path, depth):
        draw = self.chance.choice([self.assignments] * 2 + [self.runs])
        return draw(path, depth)

    def assignments(self, path, depth):
        base, merged = [], []
        for index in range(self.chance.randint(1, 7)):
            kind = self.chance.randrange(6 if depth < 2 else 4)
            if kind == 4:
                old, new = self.array([*path, index], depth + 1)
            elif kind == 5:
                old, new = ({"l": it} for it in self.array(
                    [*path, index, "l"], depth + 1))
            else:
                old = new = self.chance.randrange(2)
            if kind < 2:
                new = self.fresh()
                self.splices[kind].append((path, index, 1, [new]))
            base.append(old)
            merged.append(new)
        return base, merged

    def runs(self, path, _):
        base, merged = [], []
        for _ in range(self.chance.randint(1, 3)):
            old, new, kept = (
                [self.fresh() for _ in range(count)] for count in
                (self.chance.randrange(3), self.chance.randrange(3), 1))
            self.chance.choice(self.splices).append(
                (path, len(base), len(old), new))
            base += old + kept
            merged += new + kept
        return base, merged


class InPython(ClusterCase):
    def test_reads_and_results_of_queries(self):
        edge = self.edge()
        for seed in range(PAIRS):
            pair = Pair(seed)
            bucket = (edge if seed % 5 else self.db).bucket(unique())
            document = bucket.json("k")
            document.write(pair.base)
            drafts = document.read(), bucket.find()["k"]
            for draft, splices in zip(drafts, pair.splices):
                for path, index, count, values in splices:
                    array = functools.reduce(operator.getitem, path, draft)
                    array[index:index + count] = values
                document.save(draft)
            self.assertEqual((document.read(), document.conflicts()),
                             (pair.merged, {}), (pair.base, pair.splices))


class InJavaScript(ClusterCase):
    def test_saves_and_results(self):
        for name in "setup.mjs", "results.test.mjs":
            shutil.copy(ROOT / "tests/js" / name, self.folder)
        install_package(self.folder)
        self.cli("bucket", "create", "small", "--value-bytes-max", "100")
        self.everywhere("bucket", "describe", "small", printing="100")
        (self.folder / "pairs.json").write_text(json.dumps(
            [{"base": it.base, "splices": it.splices, "merged": it.merged}
             for it in map(Pair, range(PAIRS))]))
        self.run_program("env", f"DOVETAIL_NODES={','.join(self.nodes)}",
                         "node", "results.test.mjs")


main()
