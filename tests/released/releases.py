"""Which releases have to keep working, and how a test of that ends."""

RELEASES = ("5aa9710", "666189f", "de00d163", "e9ebbaec")
# What users of a release had to run before its operations worked.
SETUP = {"666189f": ("cluster", "enable-redis")}
# Their programs also log in as an end user.
WITH_USERS = ("e9ebbaec",)


def report(found: list[str], looked_at: str) -> int:
    """Prints what was found; the status to exit with."""
    for finding in found:
        print(f"  FINDING {finding}")
    print(f"{looked_at}, {len(found)} findings")
    return 1 if found else 0
