#!/bin/bash
# Generates the API references as HTML: src/api_reference.sh BUILD OUTPUT
#
# BUILD is a build with the Python package, which Sphinx imports. TypeDoc comes
# from `npm ci` in src/js.
set -euo pipefail
(($# == 2)) || { sed -n 's/^# //; 2p' "$0" >&2; exit 2; }
src=$(dirname "$(readlink -f "$0")")
output=$(readlink -m "$2")

(cd "$src/js" && node_modules/.bin/typedoc --out "$output/javascript")
# The system's interpreter has the modules of the system's packages.
PYTHONPATH=$1/python /usr/bin/python3 -B -m sphinx -q -W -E -C \
  -D project=Dovetail -D extensions=sphinx.ext.autodoc,sphinx.ext.napoleon \
  -D default_role=code -D autodoc_member_order=bysource \
  -D html_show_copyright=0 "$src/python/reference" "$output/python"
