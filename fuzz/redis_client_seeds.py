#!/usr/bin/env python3
"""Writes inputs for fuzz_redis_client: fuzz/redis_client_seeds.py DIRECTORY

Commands are looked up by a hash, so no fuzzer finds their names. These inputs
have each command of the oracle and of the committed corpus, on keys that exist,
and each with extreme numbers in the place of each of its numbers.
"""

import pathlib
import random
import re
import sys
from typing import Iterator

FUZZ = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(FUZZ.parent / "tests" / "redis"))
import random_commands  # noqa: E402

EXTREMES = [b"%d" % number for number in (
    0, -1, 2**31, -2**31, 2**32, 2**62, -2**62, 2**63 - 1, 1 - 2**63, -2**63,
    2**63 // 1000, 2**63 // 8)] + [b"1e308", b"-1e308", b"4e-324", b"nan"]
NUMBER = re.compile(rb"-?[\d.]+")
# What fills a key for the commands that begin with a letter.
FILLS = {b"h": b"hset %s f 1 g 2 m0 x m1 4", b"l": b"rpush %s e0 e1 e2 e0 e3",
         b"z": b"zadd %s 0 m0 1 m1 2 m2 3 m3", b"s": b"sadd %s f g m0 m1"}
OF_STRINGS = (b"set", b"str", b"sub")
KEYS = {"K", "T", "L", "TL", "Z", "TZ"}


def typed(word: bytes) -> bytes:
    """As in an inline command, which has no lengths that mutations spoil."""
    if re.fullmatch(rb"[!#-&(-~]+", word):
        return word
    return b'"%s"' % re.sub(rb"[^ !#-\[\]-~]",
                            lambda it: b"\\x%02x" % it[0][0], word)


def with_extremes(before: list[bytes], line: bytes) -> Iterator[bytes]:
    yield b"\n".join([*before, line, b""])
    words = line.split(b" ")
    for place, word in enumerate(words):
        for extreme in EXTREMES if NUMBER.fullmatch(word) else ():
            bent = b" ".join([*words[:place], extreme, *words[place + 1:]])
            yield b"\n".join([*before, bent, b""])


def of_template(template: list[str], chance: random.Random) -> Iterator[bytes]:
    name = template[0].encode()
    family = re.sub(rb"^b(?=[lrz])", b"", name).replace(b"rp", b"lp")[:1]
    fill = FILLS.get(b"" if name.startswith(OF_STRINGS) else family,
                     b"set %s 12345")
    before, words = [], []
    for place in template:
        place = place.strip("[]")
        among = random_commands.PLACES.get(place, [place.encode()])
        # Mostly what is right, so that an extreme is the first thing wrong.
        words.append(b"1" if b"1" in among else typed(chance.choice(among[:2])))
        if place in KEYS:
            before.append(fill % words[-1])
    yield from with_extremes(before, b" ".join(words))


def inputs() -> Iterator[bytes]:
    chance = random.Random(1)
    for template in random_commands.templates(
            random_commands.LINES + random_commands.ALONE
            + random_commands.IN_TRANSACTIONS):
        if len(template) < 12:  # longer ones only repeat their arguments
            yield from of_template(template, chance)
    for seed in sorted((FUZZ / "corpus" / "redis_client").iterdir()):
        lines = seed.read_bytes().splitlines()
        for place, line in enumerate(lines):
            yield from with_extremes(lines[:place], line)


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    for index, text in enumerate(dict.fromkeys(inputs())):
        pathlib.Path(sys.argv[1], f"generated_{index}").write_bytes(text)
