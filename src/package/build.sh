#!/bin/bash
# Makes Debian packages of what is built: src/package/build.sh BUILD OUTPUT [NODE]
#
# BUILD is the folder of a build that has dovetail, dovetaild, dovetail-bench and
# the Python package; the packages go to OUTPUT, which is emptied first. What
# Debian's tools want to find as debian/ is made there, too. The maintainer is
# $DEBFULLNAME <$DEBEMAIL>. NODE is a dovetaild to pack in place of the build's.
set -euo pipefail
(($# == 2 || $# == 3)) || { sed -n 's/^# //; 2p' "$0" >&2; exit 2; }
package=$(dirname "$(readlink -f "$0")")
build=$(readlink -f "$1")
output=$(readlink -m "$2")
export TUNED_NODE=${3:+$(readlink -m "$3")}

version=$(sed -n 's/^CMAKE_PROJECT_VERSION:.*=//p' "$build/CMakeCache.txt")
maintainer="${DEBFULLNAME:-Dovetail} <${DEBEMAIL:-nobody@dovetail.invalid}>"
# The same commit makes the same packages.
SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(
  git -C "$package" log -1 --format=%ct 2>/dev/null || date +%s)}
export SOURCE_DATE_EPOCH
# So that apt can order the builds of one release.
version+=$(date -u -d "@$SOURCE_DATE_EPOCH" ++%Y%m%d.%H%M%S)

rm -rf "$output"
source=$output/dovetail-$version
mkdir -p "$source/manual" "$source/completion"
cd "$source"
cp -r "$package/debian" debian
cp -r "$package/monitoring" "$package/backup_offsite.sh" .
cp -r "$package/../../docs" docs
grep '^[^#]' "$package/embedded_libraries.txt" | while read -r library _; do
  cp "/usr/share/doc/$library/copyright" "copyright.$library"
done
sed -i "s/@MAINTAINER@/$maintainer/" debian/control
glibcxx=$(readelf --version-info "$build"/bin/dovetail{,d,-bench} \
  "$build/lib/libdovetail.so" | grep -o 'GLIBCXX_[0-9.]*' | sort -V | tail -n 1)
for name in dovetail dovetail-server libdovetail1; do
  sed "s/@GLIBCXX@/$glibcxx/" debian/preinst.in >"debian/$name.preinst"
  printf '%s\n' "# It only lists the cache." \
    "$name: maintscript-calls-ldconfig [preinst]" >>"debian/$name.lintian-overrides"
done
cat >debian/changelog <<CHANGELOG
dovetail ($version) unstable; urgency=medium

  * Release $version.

 -- $maintainer  $(LC_ALL=C date -u -R -d "@$SOURCE_DATE_EPOCH")
CHANGELOG
python3 -B "$package/manual.py" "$build/bin/dovetail" 1 "$version" \
  >manual/dovetail.1
python3 -B "$package/manual.py" "$build/bin/dovetail-bench" 1 "$version" \
  >manual/dovetail-bench.1
python3 -B "$package/manual.py" "$build/bin/dovetaild" 8 "$version" \
  >manual/dovetaild.8
python3 -B "$package/completion.py" "$build/bin/dovetail" >completion/dovetail

BUILD=$build dpkg-buildpackage --build=binary --no-sign >"$output/log" 2>&1 || {
  tail -n 20 "$output/log" >&2
  echo "build.sh: package build failed; full log: $output/log" >&2
  exit 1
}
rm -r "$source" "$output"/*.buildinfo "$output"/*.changes
