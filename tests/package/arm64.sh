#!/bin/bash
# Usage: ./dev test --arm64
#
# Cross-compiles for arm64 in build/arm64, and runs the CRDT tests and a node on
# the data of earlier releases under QEMU. The arguments name the libraries.
# They are unpacked into a sysroot, so this system gets no foreign packages.
set -euo pipefail
build=$PWD/build/arm64
sysroot=$build/sysroot
units=(crdt_tests crdt_law_tests)

if [[ ! -d $sysroot ]]; then
  rm -rf "$sysroot.new"
  mkdir -p "$build"
  mmdebstrap --variant=extract --architectures=arm64 \
    --include="$* libstdc++-$(/usr/bin/g++ -dumpversion)-dev" \
    "$(source /etc/os-release && echo "$VERSION_CODENAME")" "$sysroot.new"
  # Absolute links and paths would lead to this system's files.
  find "$sysroot.new/usr" -type f -name '*.cmake' \
    -exec sed -i "s|\([\";]\)/usr|\1$sysroot/usr|g" {} +
  find "$sysroot.new" -type l -lname '/*' -print0 | while read -rd '' link; do
    ln -sfnr "$sysroot.new$(readlink "$link")" "$link"
  done
  mv "$sysroot.new" "$sysroot"
fi

ARM64_SYSROOT=$sysroot cmake --preset demo -B "$build" --log-level=WARNING \
  -DCMAKE_CXX_COMPILER=clang++-22 \
  --toolchain "$PWD/tests/package/arm64.cmake"
ARM64_SYSROOT=$sysroot python3 -B src/build_progress.py \
  cmake --build "$build" -j "$(nproc)" --target dovetaild dovetail "${units[@]}"

mkdir -p "$build/emulated"
for program in dovetaild dovetail "${units[@]}"; do
  wrapper=$build/emulated/$program
  # dovetail runs the dovetaild that is beside it, which must be the wrapper.
  ln -f "$build/bin/$program" "$wrapper.arm64"
  printf '#!/bin/bash\nexec qemu-aarch64 -L %q %q "$@"\n' "$sysroot" \
    "$wrapper.arm64" | install /dev/stdin "$wrapper"
done
# Under emulation, the exhaustive searches and all runs of each property would
# take hours.
printf '%s\n' "${units[@]/#/$build/emulated/}" |
  xargs -P "$(nproc)" -I{} env DOVETAIL_PROPERTY_RUNS=0.1 {} \
    --test-case-exclude='Small scope:*'
python3 -B tests/released/data_test.py --bin "$build/emulated"
echo "arm64: the CRDT tests pass, and a node opens the data of every release"
