"""Which releases have to keep working, and how a test of that ends."""

import os

HERE = os.path.dirname(os.path.abspath(__file__))
RELEASES = ("5aa9710", "666189f", "de00d163", "e9ebbaec", "f51e1539")
# What users of a release had to run before its operations worked.
SETUP = {"666189f": ("cluster", "enable-redis"),
         "f51e1539": ("schema", "set", "lists", f"{HERE}/f51e1539/schema.json",
                      "--prefix", "item/")}
# Their programs also log in as an end user.
WITH_USERS = ("e9ebbaec", "f51e1539")


def report(found: list[str], looked_at: str) -> int:
    """Prints what was found; the status to exit with."""
    for finding in found:
        print(f"  FINDING {finding}")
    print(f"{looked_at}, {len(found)} findings")
    return 1 if found else 0
