#!/bin/bash
# Usage, as root: ./dev test --debian SUITE FOLDER
#
# Installs a minimal Debian SUITE in FOLDER, and runs `./dev demo`, `./dev test`
# and `./dev package` on the last commit there. Then it moves data between that
# build and this system's. A second run reuses FOLDER. GCC, CMake and Node.js are
# borrowed from this system's /usr/local and /opt.
set -euo pipefail
(($# == 2 && EUID == 0)) || { sed -n 's/^# //; 2p' "$0" >&2; exit 2; }
# The mounts below disappear with this process.
[[ ${DOVETAIL_OWN_MOUNTS:-} ]] ||
  DOVETAIL_OWN_MOUNTS=1 exec unshare --mount "$0" "$@"
source=$(readlink -f "$(dirname "$0")/../..")
system=$(readlink -m "$2")
checkout=/srv/dovetail

if [[ ! -d $system$checkout ]]; then
  if [[ -d $system && $(ls -A "$system") ]]; then
    echo "$system is not empty; give a new folder" >&2
    exit 2
  fi
  debootstrap --variant=minbase "$1" "$system"
  # Packages must not start their services.
  printf '#!/bin/sh\nexit 101\n' | install /dev/stdin "$system/usr/sbin/policy-rc.d"
  echo "127.0.0.1 localhost" >>"$system/etc/hosts"
  # npm must trust what this system trusts, such as a company's proxy.
  if [[ -d /usr/local/share/ca-certificates ]]; then
    cp -rL /usr/local/share/ca-certificates "$system/usr/local/share/"
  fi
  git init --quiet "$system$checkout"
fi
git -C "$system$checkout" fetch --quiet "$source" HEAD
git -C "$system$checkout" checkout --quiet --detach FETCH_HEAD

mount --bind "$system" "$system"  # some tests need / to be a mount point
for folder in dev proc sys; do mount --rbind "/$folder" "$system/$folder"; done
for folder in usr/local opt; do
  work=$system/var/tmp/overlay/$folder
  mkdir -p "$work"
  mount -t overlay overlay "$system/$folder" \
    -o "lowerdir=/$folder,upperdir=$system/$folder,workdir=$work"
done
dirname "$(readlink -f "$(g++ -print-file-name=libstdc++.so.6)")" \
  >"$system/etc/ld.so.conf.d/00-gcc.conf"
chroot "$system" ldconfig
for command in demo package test; do
  chroot "$system" env -i HOME=/var/tmp LANG=C.UTF-8 \
    PATH=/usr/local/bin:/usr/sbin:/usr/bin "$checkout/dev" "$command" </dev/null
done

shared=$(mktemp -d)
mkdir -p "$system$shared"
mount --bind "$shared" "$system$shared"
for program in dovetail dovetaild; do
  printf '#!/bin/bash\nexec chroot %q %q "$@"\n' "$system" \
    "$checkout/build/release/bin/$program" | install /dev/stdin "$shared/$program"
done
TMPDIR=$shared python3 -B "$source/tests/package/two_builds_test.py" \
  --bin "$source/build/release/bin" --other "$shared"
rm -r "$shared"
echo "Debian $1: demo, test and package pass, and data moves both ways"
