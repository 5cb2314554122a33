# SPDX-License-Identifier: Apache-2.0
# What the scripts of all benchmarks share. A script sources this file, and then has these variables:
#
#   root, here  the repository, and the folder of the benchmark
#   cache       the folder for downloads, which is that of interop
#   tmp         an empty folder, which is removed at the end
#   GREGOR      the program to measure; it is a new build unless the caller has set the variable
#
# shellcheck shell=bash disable=SC2034
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
root=$(cd "$here/../.." && pwd)
cache=${INTEROP_CACHE:-$root/interop/.cache}
tmp=$(mktemp -d)
trap 'rm -rf "$tmp"' EXIT
source "$root/.ci/go-flags.sh"

[ -n "${GREGOR:-}" ] || make -s -C "$root" build
GREGOR=$(realpath "${GREGOR:-$root/bin/gregor}")
export GREGOR

# measure builds the Go program of the benchmark, and runs it.
measure() { # its arguments
  local program=$root/bin/bench-${here##*/}
  go build -C "$here" -o "$program" .
  "$program" "$@"
}

# jars downloads the libraries of a pom.xml, unless it has not changed since the last time.
jars() { # folder of the pom.xml, folder of the cache that its libraries come to
  cmp -s "$1/pom.xml" "$2/pom.xml" && return
  rm -rf "$2"
  mvn -q -B -f "$1/pom.xml" dependency:copy-dependencies "-DoutputDirectory=$2/libs" >&2
  cp "$1/pom.xml" "$2/pom.xml"
}

# use_python lets python3 import internal/localgregor.py and the named libraries, in the versions that interop has.
use_python() { # libraries
  local venv=$cache/bench-python library
  export PYTHONPATH=$root/bench/internal PYTHONDONTWRITEBYTECODE=1
  [ $# -gt 0 ] || return 0

  [ -x "$venv/bin/python3" ] || python3 -m venv --clear "$venv"
  for library; do
    "$venv/bin/pip" install -q --disable-pip-version-check \
      "$(grep -h "^$library==" "$root"/interop/{objects,registry,packages/python}/requirements.txt)"
  done
  PATH=$venv/bin:$PATH
}
