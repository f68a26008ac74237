"""Which versions of RocksDB the build accepts, warns of and refuses."""
import os
import pathlib
import subprocess
import sys
import tempfile
import unittest

CMAKE = sys.argv.pop(1)
MODULE = (pathlib.Path(__file__).resolve().parents[2]
          / "replica/store/rocksdb_versions.cmake")


def verdict(version, *options, **environment):
    inherited = {name: value for name, value in os.environ.items()
                 if name != "DOVETAIL_UNTESTED_ROCKSDB"}
    with tempfile.NamedTemporaryFile("w", suffix=".cmake") as script:
        script.write("cmake_minimum_required(VERSION 4.4)\n"
                     f'include("{MODULE}")\ncheck_rocksdb_version()\n')
        script.flush()
        result = subprocess.run(
            [CMAKE, "-DRocksDB_FOUND=ON", f"-DRocksDB_VERSION={version}",
             *options, "-P", script.name],
            env=inherited | environment, capture_output=True, text=True)
    if not result.stderr:
        return "accepted"
    assert f"Found RocksDB {version}" in result.stderr, result.stderr
    return "refused" if result.returncode else "warned"


class Versions(unittest.TestCase):
    def test_range(self):
        for version, expected in [
                ("6.11.4", "refused"),
                ("7.7.8", "refused"),
                ("7.8.3", "accepted"),  # Debian 12
                ("7.10.2", "warned"),
                ("8.9.1", "warned"),  # Ubuntu 24.04
                ("9.1.1", "accepted"),
                ("9.10.0", "accepted"),  # Debian 13
                ("10.2.1", "warned"),
                ("11.8.9", "accepted"),
                ("99.0.0", "refused")]:
            with self.subTest(version):
                self.assertEqual(verdict(version), expected)

    def test_an_override_still_warns(self):
        self.assertEqual(
            verdict("99.0.0", "-DDOVETAIL_UNTESTED_ROCKSDB=ON"), "warned")
        self.assertEqual(
            verdict("99.0.0", DOVETAIL_UNTESTED_ROCKSDB="ON"), "warned")


if __name__ == "__main__":
    unittest.main()
