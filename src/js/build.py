#!/usr/bin/env python3
"""Builds the npm package: build.py OUTPUT_DIRECTORY. Run by `./dev package js`.

The module needs the sources of three libraries. They come from Debian, in the
installed versions, and are kept in $XDG_CACHE_HOME/dovetail.
"""

import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[1]
sys.path.insert(0, str(ROOT / "src/package"))
from debian_source import fetch_source  # noqa: E402

BUILD = ROOT / "build/wasm"
CACHE = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache",
             "dovetail")
# By variable of wasm/CMakeLists.txt.
SOURCES = {"ABSEIL": "libabsl-dev", "CAPNPROTO": "libcapnp-dev",
           "LIBMD": "libmd0"}
LINKED = (*SOURCES.values(), "libxxhash-dev", "wasi-libc",
          "libc++-22-dev-wasm32")
# Cap'n Proto sizes an arena for 32 bits only under Emscripten, and two
# comparisons of version 0.9 call themselves since C++20.
CAPNPROTO_FIXES = (
    ("message.h", "defined(__EMSCRIPTEN__)", "defined(__wasm__)"),
    ("blob.h", "return a == b.asString();", "return b.asString() == a;"),
    ("blob.h", "return a != b.asString();", "return b.asString() != a;"))


def run(*command: str | Path, cwd: Path = ROOT) -> None:
    subprocess.run(command, cwd=cwd, check=True, stdout=sys.stderr)


def source_of(package: str) -> Path:
    name, version = subprocess.run(
        ["dpkg-query", "-W", "-f=${source:Package} ${source:Version}\n",
         package], stdout=subprocess.PIPE, text=True,
        check=True).stdout.split()[:2]
    target = CACHE / f"source-{name}-{version.replace(':', '_')}"
    if target.exists():
        return target
    print(f"fetching the source of {name} {version}", file=sys.stderr)
    CACHE.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=CACHE) as folder:
        fetch_source(f"{name}={version}", folder)
        source, = Path(folder).glob(f"{name}-*/")
        for file, old, new in CAPNPROTO_FIXES if name == "capnproto" else ():
            header = source / "src/capnp" / file
            header.write_text(header.read_text("utf-8").replace(old, new),
                              "utf-8")
        source.rename(target)
    return target


def build_module() -> Path:
    run("cmake", "-S", HERE / "wasm", "-B", BUILD, "-G", "Ninja",
        "--log-level=ERROR", "--toolchain", HERE / "wasm/toolchain.cmake",
        *(f"-D{name}={source_of(it)}" for name, it in SOURCES.items()))
    run("cmake", "--build", BUILD, "-j", str(len(os.sched_getaffinity(0))))
    return BUILD / "small.wasm"


def write_notices(path: Path) -> None:
    texts = [f"=== {name} ===\n\n" + Path(
        "/usr/share/doc", name, "copyright").read_text("utf-8")
        for name in LINKED]
    path.write_text("dist/dovetail.wasm contains parts of these libraries.\n\n"
                    + "\n".join(texts), "utf-8")


def readme() -> str:
    """The manual's other pages are not in the package, so it names them."""
    page = (ROOT / "docs/javascript.md").read_text("utf-8")
    return re.sub(r"\[([^]]+)]\(([\w-]+\.md)(?:#[^)]*)?\)", r"\1 (`docs/\2`)",
                  page)


def pack(module: Path, output: Path) -> None:
    with tempfile.TemporaryDirectory() as temporary:
        folder = Path(temporary)
        run(HERE / "node_modules/.bin/tsc", "--outDir", folder / "dist",
            cwd=HERE)
        shutil.copy(module, folder / "dist/dovetail.wasm")
        shutil.copy(ROOT / "LICENSE", folder)
        (folder / "README.md").write_text(readme(), "utf-8")
        write_notices(folder / "NOTICE")
        manifest = json.loads((HERE / "package.json").read_text("utf-8"))
        del manifest["devDependencies"]
        (folder / "package.json").write_text(json.dumps(manifest, indent=2),
                                             "utf-8")
        output.mkdir(parents=True, exist_ok=True)
        run("npm", "pack", "--silent", "--pack-destination", output, cwd=folder)


def main() -> int:
    try:
        pack(build_module(), Path(sys.argv[1]).resolve())
    except (OSError, subprocess.CalledProcessError) as error:
        print(f"build.py: {error}", file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
