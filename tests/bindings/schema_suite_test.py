"""Nodes judge documents as python3-jsonschema and the JSON Schema Test Suite
do, for every schema that they accept."""

import json
import random
import subprocess
from pathlib import Path

from fixture import ClusterCase, dovetail, main, unique

SUITE = Path("/usr/share/json-schema-test-suite/tests/draft7")
# The files of the suite of which at least one schema must be accepted.
KEYWORDS = {"additionalProperties", "allOf", "boolean_schema", "const", "enum",
            "exclusiveMaximum", "exclusiveMinimum", "items", "maxItems",
            "maxLength", "maximum", "minItems", "minLength", "minimum",
            "pattern", "properties", "required", "type"}
# Debian's Python has the package, and may not be the one that runs this.
VALIDATE = """import json, sys, jsonschema
json.dump([[jsonschema.Draft7Validator(schema).is_valid(it) for it in values]
           for schema, values in json.load(sys.stdin)], sys.stdout)"""
SCALARS = [None, True, False, 0, 1, 1.0, -3, 2.5, 1e3, "", "a", "ab", "ü😀", "1"]
MATCH = """const [patterns, texts] = JSON.parse(process.argv[1]);
console.log(JSON.stringify(patterns.map(
  (pattern) => texts.map((it) => new RegExp(pattern, "u").test(it)))));"""
PATTERNS = [
    r"\S", r"^\S+$", r"^.*$", r"^.$", r"^[\w\s]+$", r"^[^\s]+$", r"^[\S ]*$",
    r"^[a-z\u00C0-\u017F]+$", r"\p{Letter}", r"^\P{L}+$", r"\p{Script=Greek}",
    r"^.{1,2000}$", r"^[\p{L}\p{N} ]{1,1000}$", r"^\w{2}$", r"^\S{2,}$",
    r"^(?<year>\d{4})$", r"\ud83d\ude00", r"^\u{1F600}$", r"\bb", r"[\b]",
    r"b$", r"^b", r"^[\w-]+$", r"[[]", r"\cJ", r"\x61\/", r"^\D\W$"]
TEXTS = ["", "ab", "a b", "a\u00a0b", "\u00a0", "a\u3000b", "\ufeff", "\v",
         "\u0085", "a\rb", "a\nb", "ab\n", "a\u2028b", "größe", "λ", "😀",
         "2027", "٢٠٢٧", "a-b", "[", "\b", "a/", "é" * 1000, "a" * 1001,
         "a" * 2001]
TYPES = ["null", "boolean", "integer", "number", "string", "array", "object"]


def draw_value(chance, depth=2):
    kind = chance.randrange(4 if depth else 2)
    if kind < 2:
        return chance.choice(SCALARS)
    names = chance.sample("abc", chance.randrange(4))
    members = {name: draw_value(chance, depth - 1) for name in names}
    return members if kind == 2 else list(members.values())


def draw_schema(chance, depth=2):
    def below():
        return (draw_schema(chance, depth - 1) if depth and chance.random() < .9
                else chance.random() < .7)

    draws = {
        "type": lambda: chance.sample(TYPES, chance.randint(1, 5)),
        "properties": lambda: {name: below() for name in "ab"},
        "additionalProperties": below, "items": below,
        "required": lambda: chance.sample("abc", chance.randrange(3)),
        "minimum": lambda: chance.choice([0, 1, 2.5]),
        "maximum": lambda: chance.choice([-3, 1.0, 1000]),
        "minLength": lambda: chance.randrange(3),
        "maxLength": lambda: chance.randrange(3),
        "pattern": lambda: chance.choice(["a", "^a$", "^.{2}$", "[0-9]"]),
        "enum": lambda: chance.sample(SCALARS[3:], 8)}
    return {it: draws[it]() for it in chance.sample(list(draws), 3)}


class Comparison(ClusterCase):
    def verdicts(self, schema, values, is_atomic):
        """Returns None if the schema is refused. A document is an object, so
        each value is a member of one."""
        bucket, file = unique(), self.folder / "schema.json"
        if is_atomic and isinstance(schema, dict):
            schema = {**schema, "x-atomic": True}
        file.write_text(json.dumps({"properties": {"v": schema}}))
        done = self.cli("schema", "set", bucket, file, check=False)
        if done.returncode != 0:
            self.assertIn("invalid schema", done.stderr)
            return None
        self.addCleanup(self.cli, "schema", "drop", bucket)
        self.everywhere("schema", "show", bucket)

        def is_accepted(value):
            if is_atomic and isinstance(value, (dict, list)):
                value = dovetail.Atomic(value)
            try:
                self.db.bucket(bucket).json(unique()).write({"v": value})
            except dovetail.InvalidArgument as error:
                self.assertTrue(error.keyword, error)
                return False
            return True

        return list(map(is_accepted, values))

    def test_the_test_suite(self):
        compared = set()
        for file in sorted(SUITE.glob("*.json")):
            for group in json.loads(file.read_text()):
                values = [it["data"] for it in group["tests"]]
                for is_atomic in False, True:
                    got = self.verdicts(group["schema"], values, is_atomic)
                    if got is not None:
                        compared.add(file.stem)
                        self.assertEqual(
                            got, [it["valid"] for it in group["tests"]],
                            (group["description"], is_atomic))
        self.assertEqual(KEYWORDS - compared, set())

    def test_patterns_mean_what_they_mean_in_javascript(self):
        expected = json.loads(self.run_program(
            "node", "-e", MATCH, json.dumps([PATTERNS, TEXTS])))
        for pattern, verdicts in zip(PATTERNS, expected, strict=True):
            self.assertEqual(self.verdicts({"pattern": pattern}, TEXTS, False),
                             verdicts, pattern)

    def test_generated_schemas(self):
        chance = random.Random(1)
        cases = [(draw_schema(chance), [draw_value(chance) for _ in range(40)])
                 for _ in range(100)]
        expected = json.loads(subprocess.run(
            ["/usr/bin/python3", "-c", VALIDATE], input=json.dumps(cases),
            stdout=subprocess.PIPE, text=True, check=True).stdout)
        self.assertTrue(1000 < sum(map(sum, expected)) < 3000)
        for number, (schema, values) in enumerate(cases):
            self.assertEqual(self.verdicts(schema, values, number % 2 == 1),
                             expected[number], (schema, values))


main()
