"""Makes a wheel from a build: build_wheel.py BUILD OUTPUT_DIRECTORY

It is also pip's build backend (PEP 517), and needs no package index. The wheel
bundles libdovetail and its dependencies, except the C and C++ runtimes and
OpenSSL, which get their security updates from the system. Bundled libraries get
private sonames (with patchelf): the loader gives the first library of a name to
the whole process, which would break packages that need another version.
"""

import base64
import hashlib
import os
import platform
import re
import shutil
import subprocess
import sys
import tempfile
import tomllib
import zipfile
from pathlib import Path

HERE = Path(__file__).resolve().parent
ROOT = HERE.parent.parent
SYSTEM_LIBRARY = re.compile(
    r"lib(c|m|dl|rt|pthread|gcc_s|stdc\+\+|ssl|crypto|z)\.so")
TAG = f"cp311-abi3-linux_{platform.machine()}"


def output_of(*command: str | Path) -> str:
    return subprocess.run(command, check=True, text=True,
                          stdout=subprocess.PIPE).stdout


def bundled_libraries(build: Path) -> dict[str, Path]:
    """By soname."""
    listed = output_of("ldd", build / "python/dovetail/_native.abi3.so")
    return {name: Path(path).resolve()
            for name, path in re.findall(r"(\S+) => (/.+) \(", listed)
            if not SYSTEM_LIBRARY.match(name)}


def private_name(soname: str, library: Path) -> str:
    """libzstd.so.1 becomes libzstd-0123abcd.so.1."""
    digest = hashlib.sha256(library.read_bytes()).hexdigest()[:8]
    return soname.replace(".so", f"-{digest}.so", 1)


def bundle_privately(package: Path, libraries: dict[str, Path]) -> None:
    if shutil.which("patchelf") is None:
        sys.exit("building the wheel needs patchelf; run `./dev deps`")
    names = {soname: private_name(soname, library)
             for soname, library in libraries.items()}
    (package / "lib").mkdir()
    for soname, name in names.items():
        shutil.copyfile(libraries[soname], package / "lib" / name)
        output_of("patchelf", "--set-soname", name, package / "lib" / name)
    renames = [word for pair in names.items()
               for word in ("--replace-needed", *pair)]
    for user in [package / "_native.abi3.so", *(package / "lib").iterdir()]:
        output_of("patchelf", *renames, user)


def license_of(library: Path) -> Path | None:
    """The copyright file of the library's Debian package, if there is one."""
    if shutil.which("dpkg-query") is None:
        return None
    owner = subprocess.run(["dpkg-query", "--search", f"*/{library.name}"],
                           capture_output=True, text=True, check=False).stdout
    path = Path("/usr/share/doc", owner.partition(":")[0], "copyright")
    return path if path.exists() else None


def embedded_libraries() -> list[list[str]]:
    """The rows of the list that the Debian packages also use."""
    text = (ROOT / "src/package/embedded_libraries.txt").read_text()
    return [line.split() for line in text.splitlines()
            if line and not line.startswith("#")]


def embedded_licenses() -> list[Path]:
    """The copyright files of code inside libdovetail, which ldd cannot see."""
    return [Path("/usr/share/doc", package, "copyright")
            for package, where, *_ in embedded_libraries()
            if where == "library"]


def metadata(version: str) -> str:
    project = tomllib.loads((HERE / "pyproject.toml").read_text())["project"]
    return (f"Metadata-Version: 2.1\nName: {project['name']}\n"
            f"Version: {version}\nSummary: {project['description']}\n"
            f"License: {project['license']['text']}\n"
            f"Requires-Python: {project['requires-python']}\n")


def record_line(name: str, content: bytes) -> str:
    digest = base64.urlsafe_b64encode(hashlib.sha256(content).digest())
    return f"{name},sha256={digest.decode().rstrip('=')},{len(content)}\n"


def pack(build: Path, output: Path) -> str:
    """Returns the file name of the wheel."""
    version, = re.findall(r"^CMAKE_PROJECT_VERSION:\w+=(.*)",
                          (build / "CMakeCache.txt").read_text(), re.M)
    info = f"dovetail-{version}.dist-info"
    with tempfile.TemporaryDirectory() as staged:
        output_of("cmake", "--install", build, "--component", "python",
                  "--strip", "--prefix", staged)
        libraries = bundled_libraries(build)
        bundle_privately(Path(staged, "dovetail"), libraries)
        files = {str(path.relative_to(staged)): path.read_bytes()
                 for path in sorted(Path(staged).rglob("*")) if path.is_file()}
    for library in libraries.values():
        if notice := license_of(library):
            files[f"{info}/licenses/{notice.parent.name}"] = notice.read_bytes()
    for notice in embedded_licenses():
        if notice.exists():
            files[f"{info}/licenses/{notice.parent.name}"] = notice.read_bytes()
        else:  # pip also builds on systems other than Debian
            print(f"warning: {notice} is missing; add that license notice "
                  "before you distribute the wheel", file=sys.stderr)
    files[f"{info}/licenses/LICENSE"] = (ROOT / "LICENSE").read_bytes()
    files[f"{info}/METADATA"] = metadata(version).encode()
    files[f"{info}/WHEEL"] = ("Wheel-Version: 1.0\nGenerator: dovetail\n"
                              f"Root-Is-Purelib: false\nTag: {TAG}\n").encode()
    record = "".join(record_line(*file) for file in files.items())
    files[f"{info}/RECORD"] = f"{record}{info}/RECORD,,\n".encode()
    wheel = output / f"dovetail-{version}-{TAG}.whl"
    with zipfile.ZipFile(wheel, "w") as archive:
        for name, content in files.items():
            entry = zipfile.ZipInfo(name)  # with a fixed date
            entry.external_attr = 0o100644 << 16
            archive.writestr(entry, content, zipfile.ZIP_DEFLATED)
    return wheel.name


def build_wheel(wheel_directory: str, config_settings: object = None,
                metadata_directory: str | None = None) -> str:
    with tempfile.TemporaryDirectory(prefix="dovetail-wheel-") as build:
        try:
            subprocess.run(["cmake", "--preset", "release", "-B", build,
                            "-DDOVETAIL_LIBRARIES_ONLY=ON",
                            f"-DPython3_EXECUTABLE={sys.executable}"],
                           cwd=ROOT, check=True)
            subprocess.run(["cmake", "--build", build, "--target",
                            "dovetail_python", "--parallel",
                            str(len(os.sched_getaffinity(0)))], check=True)
        except (OSError, subprocess.CalledProcessError) as error:
            sys.exit(f"cannot build libdovetail: {error}\nTo install the "
                     "build dependencies, run `./dev deps` in a checkout.")
        return pack(Path(build), Path(wheel_directory))


class UnsupportedOperation(Exception):
    """Tells the frontend to build the wheel directly."""


def build_sdist(sdist_directory: str, config_settings: object = None) -> str:
    raise UnsupportedOperation("the build needs the whole repository")


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    print(pack(Path(sys.argv[1]).resolve(), Path(sys.argv[2])))
