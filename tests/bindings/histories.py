"""Random calls on every type, to compare other interfaces with Python."""

import random

WORDS = ["a", "b", "ü", "7", "😀", "x y"]
# The arguments of each method, from a source of randomness.
WORD = (lambda it: it.choice(WORDS),)
NUMBER = (lambda it: it.randint(-9, 9),)
POINTER = (lambda it: it.choice(["/n", "/o", "/o/n", "/l", "/l/0", "/l/-"]),)
VALUE = (lambda it: it.choice([1, 2.5, "ü", None, [], [1, {}], {"n": 1}]),)
OBJECT = (
    lambda it: it.choice([{}, {"l": [1, 2]}, {"o": {"n": 2}, "n": None}]),)
SET = {"add": WORD, "remove": WORD, "clear": ()}
FLAG = {"enable": (), "disable": ()}
FIELDS = {
    "register": {"write": WORD, "clear": ()},
    "mv": {"write": WORD, "clear": ()},
    "string": {"write": WORD, "add": NUMBER},
    "set": SET, "rwset": SET, "gset": {"add": WORD},
    "ewflag": FLAG, "dwflag": FLAG,
    "counter": {"add": NUMBER, "reset": ()}}
OBJECTS = {
    **FIELDS,
    "zset": {"add": WORD + (lambda it: it.uniform(-1e9, 1e9),),
             "increment": WORD + NUMBER, "remove": WORD},
    "list": {"push_back": WORD, "push_front": WORD, "insert": NUMBER + WORD},
    "hll": {"add": WORD},
    "json": {"write": OBJECT, "update": OBJECT, "set": POINTER + VALUE,
             "insert": POINTER + VALUE, "remove": POINTER, "delete": (),
             "increment": POINTER + NUMBER, "move": POINTER + POINTER}}


def draw_history(seed):
    chance = random.Random(seed)
    for _ in range(600):
        path = [("map", "m")] * chance.choice([0, 0, 0, 1, 2])
        kinds = FIELDS if path else OBJECTS
        kind = chance.choice([*kinds, *([] if path else ["json"] * 4)])
        verb, arguments = chance.choice(list(kinds[kind].items()))
        yield ([*path, (kind, f"{kind}{chance.randrange(2)}")], verb,
               [draw(chance) for draw in arguments])


def plain(value):
    if isinstance(value, set):
        return sorted(value)
    if isinstance(value, dict):
        return {getattr(name, "name", name): plain(it)
                for name, it in value.items()}
    return value
