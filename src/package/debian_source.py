"""Fetches a source package of Debian from where this machine gets packages."""

import os
import subprocess


def fetch_source(package: str, folder: str) -> None:
    """Unpacks `package` (NAME or NAME=VERSION), patched, below `folder`.

    Needs dpkg-dev, and no root: apt's own lists are left alone.
    """
    os.makedirs(os.path.join(folder, "lists", "partial"), exist_ok=True)
    targets = subprocess.run(
        ["apt-get", "indextargets", "--format", "$(REPO_URI) $(RELEASE)",
         "Origin: Debian"], capture_output=True, text=True, check=True).stdout
    if not targets:
        raise OSError("apt has no Debian package lists: "
                      "run apt-get update as root")
    with open(os.path.join(folder, "sources.list"), "w",
              encoding="utf-8") as file:
        for target in sorted(set(targets.splitlines())):
            file.write(f"deb-src {target} main\n")
    apt = ["apt-get", "-qq", "-o", f"Dir::Etc::SourceList={file.name}",
           "-o", "Dir::Etc::SourceParts=-", "-o", f"Dir::Cache={folder}",
           "-o", f"Dir::State::Lists={folder}/lists"]
    for step in (["update"], ["source", package]):
        subprocess.run(apt + step, cwd=folder, check=True,
                       stdout=subprocess.DEVNULL)
