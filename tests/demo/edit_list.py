"""A plain list of edits, and what a side has to show that knows some of them.

It shares nothing with the product: a counter is a sum, and an element or a text
is there until an edit that knew of it has removed or replaced it."""

import random
from dataclasses import dataclass
from typing import Any, Iterable, Union

BUCKET = "shop"
GOODS = ("bread", "eggs", "figs", "jam", "oil", "rice", "salt", "soap")


@dataclass(frozen=True)
class Place:
    type: str
    key: str
    field: str = ""

    def __str__(self) -> str:
        return f"{self.key} {self.field}".strip()

    def line(self, verb: str) -> dict[str, Any]:
        """For `dovetail exec`."""
        line = {"type": self.type, "verb": verb, "bucket": BUCKET,
                "key": self.key}
        return {**line, "path": [f"{self.field}:mv"]} if self.field else line


@dataclass(frozen=True)
class Edit:
    place: Place
    verb: str
    what: Union[str, int]

    @staticmethod
    def add(key: str, element: str) -> "Edit":
        return Edit(Place("set", key), "add", element)

    @staticmethod
    def remove(key: str, element: str) -> "Edit":
        return Edit(Place("set", key), "remove", element)

    @staticmethod
    def count(key: str, amount: int) -> "Edit":
        return Edit(Place("counter", key), "add", amount)

    @staticmethod
    def write(key: str, field: str, text: str) -> "Edit":
        return Edit(Place("mv", key, field), "write", text)

    def line(self) -> dict[str, Any]:
        member = {"set": {"elements": [self.what]}, "mv": {"value": self.what},
                  "counter": {"amount": self.what}}[self.place.type]
        return {**self.place.line(self.verb), **member}

    def undoes(self, earlier: "Edit") -> bool:
        return self.place == earlier.place and (
            self.verb == "write" or
            (self.verb == "remove" and self.what == earlier.what))


def random_edit(chance: random.Random, side: str) -> Edit:
    number, good = chance.randrange(10), chance.choice(GOODS)
    return chance.choice((
        Edit.add(f"list/{number}", good), Edit.remove(f"list/{number}", good),
        Edit.count(f"stock/{good}", chance.choice((-5, -2, -1, 1, 12))),
        Edit.write(f"doc/{number}", good, f"{side} {chance.getrandbits(32)}")))


class EditList:
    def __init__(self, sides: Iterable[str]) -> None:
        self.edits: list[Edit] = []
        # By their numbers: what each edit undid, and what each side knows.
        self.undone: list[set[int]] = []
        self.known: dict[str, set[int]] = {side: set() for side in sides}

    def __len__(self) -> int:
        return len(self.edits)

    def note(self, side: str, edit: Edit) -> None:
        self.undone.append(
            {i for i in self.known[side] if edit.undoes(self.edits[i])})
        self.known[side].add(len(self.edits))
        self.edits.append(edit)

    def meet(self, one: str, other: str) -> None:
        self.known[one] |= self.known[other]
        self.copy(one, other)

    def copy(self, side: str, to: str) -> None:
        self.known[to] = set(self.known[side])

    def seen_by(self, side: str) -> dict[Place, Any]:
        """Of all places that anybody has edited."""
        known = self.known[side]
        left: dict[Place, list[Any]] = {edit.place: [] for edit in self.edits}
        for i in known.difference(*(self.undone[i] for i in known)):
            if self.edits[i].verb != "remove":
                left[self.edits[i].place].append(self.edits[i].what)
        return {place: sum(all_) if place.type == "counter"
                else sorted(set(all_)) for place, all_ in left.items()}
