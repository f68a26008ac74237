"""Which releases have to keep working, and how a test of that ends."""

# What these stored and exported must open.
RELEASES = ("5aa9710", "666189f", "de00d163", "e9ebbaec", "f51e1539")
# Its programs, settings and commands must work, too.
PREVIOUS = RELEASES[-1]


def report(found: list[str], looked_at: str) -> int:
    """Prints what was found; the status to exit with."""
    for finding in found:
        print(f"  FINDING {finding}")
    print(f"{looked_at}, {len(found)} findings")
    return 1 if found else 0
