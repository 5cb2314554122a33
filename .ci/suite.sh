# SPDX-License-Identifier: Apache-2.0
# What all scripts in .ci/suites share. A suite sources this file, defines what follows, and calls main.
#
#   short, long  the two forms of its checks
#   fetch        installs what it needs, and compiles no Go
#   build        compiles what it needs; it has no deadlines, so .ci/run may call it at a low priority
#   parts        prints the names of the parts of a long form that would take over 30 minutes; each runs with PART set
#   slice_parts  prints the names of the parts that .ci/slice runs, whose tests may take eight minutes; by default the short form is one part
#   slice        runs the part in PART
#   required     for a suite in interop, the tests that .ci/run runs, which sets REQUIRED_ONLY; empty for all
#   paths        an extended regular expression for the files whose changes can affect it
#
# shellcheck shell=bash disable=SC2034
set -euo pipefail
suite=$(basename "$0")
cd "$(dirname "$0")/../.."
results=$PWD/.ci/results
mkdir -p "$results" .ci/failures
# The output of a suite's tests stays in this file if the suite fails. Unlike the results, no later run removes it.
export failure_log
failure_log=$PWD/.ci/failures/$suite-$(date +%Y%m%d-%H%M%S)-$$.log

source .ci/go-flags.sh
PATH=$(go env GOPATH)/bin:$PATH:/usr/sbin

broker_paths='internal/(base|protocol|config|security|balance|broker)/|internal/cli/server|cmd/'
paths=.
required=
fetch() { :; }
build() { :; }
parts() { echo all; }
slice_parts() { echo short; }
slice() { short; }

# keep_log and report are the ends of pipelines. They outlast the SIGTERM that stops a part, to print and keep the failures so far.
keep_log() {
  trap '' TERM
  tee -a "$failure_log"
}

# report turns the output of go test -json into that of go test, and records the times of tests and packages.
report() {
  trap : TERM
  go run ./internal/testing/report tests "$suite" "$results/times.tsv" | keep_log
}

# run_tests reports on a command that takes the flags of go test and has -json. If all its failures are in the set-up
# of tests with real processes (process.SetUp), each of these tests runs once more, alone.
run_tests() { go run ./internal/testing/report run "$suite" "$results/times.tsv" "$results/repeated.tsv" "$@" | keep_log; }

# go_test is go test with both.
go_test() { run_tests go test -json "$@"; }

# covered_packages prints the packages of .ci/covered.txt.
covered_packages() { sed -n 's#^[a-z]#./&#p' .ci/covered.txt; }

# unit_profile is where the suite unit leaves their coverage if SHARED_COVERAGE is set, as in .ci/run all.
unit_profile=$results/unit-coverage.out

# build_program builds the program for the suites of real processes. Go links it only if the file is out of date.
program=$results/gregor
build_program() { go build -ldflags=-s -o "$program" ./cmd/gregor; }

# compile_tests compiles packages with their tests, and links nothing.
compile_tests() { go list -deps -test -export "$@" >/dev/null; }

# selected keeps those lines of its input that begin with a folder in PACKAGES, or all if that is not set.
selected() {
  awk -v all="${PACKAGES-all}" 'BEGIN { n = split(all, list, " "); for (i = 1; i <= n; i++) wanted[list[i]] }
    all == "all" || $1 in wanted'
}

# A part of a slice has this time, after which go test fails it. The rest of the ten minutes is for installing and compiling.
slice_timeout=8m

# shards prints the parts NAME:1/N to NAME:N/N. main sets SHARD for such a part, which in_shard and seeds.Shard read.
shards() { # name, number
  seq -f "$1:%g/$2" "$2"
}

# in_shard keeps the lines of its input that belong to SHARD, or all if that is not set.
in_shard() { awk -v shard="${SHARD:-1/1}" 'BEGIN { split(shard, s, "/") } (NR - 1) % s[2] + 1 == s[1]'; }

# tests_of prints the part FOLDER:TEST for each test of a folder, so a new test needs no entry in a list. A table that is too
# long for one part calls seeds.Shard, and the suite names it in `sharded`, such as "TestProduction=8".
sharded=
tests_of() { # folder
  local name
  sed -n 's/^func \(Test[A-Za-z0-9_]*\)(t \*testing\.T).*/\1/p' "$1"/*_test.go | while read -r name; do
    if [[ " $sharded" =~ \ $name=([0-9]+) ]]; then shards "$1:$name" "${BASH_REMATCH[1]}"; else echo "$1:$name"; fi
  done
}

# run_part_test runs the test of such a part with a command that takes the flags of go test, and fails if the test is skipped.
# A test that the suite names in `shortened` is too long for a slice, and runs with -short.
shortened=
run_part_test() { # command
  local name=${PART#*:} flags=()
  name=${name%%:*}
  [[ " $shortened " != *" $name "* ]] || flags=(-short)
  MUST_PASS=$name run_tests "$@" -json -timeout "$slice_timeout" -run "^$name\$" "${flags[@]}"
}

# required_tests prints the pattern for the required tests. It fails if one no longer exists, since go test would then pass.
required_tests() {
  local name
  for name in $required; do
    grep -qs "^func $name(" "interop/$suite"/*_test.go || { echo "interop/$suite has no $name" >&2; return 1; }
  done
  if [ -n "$required" ]; then echo "^(${required// /|})\$"; else echo .; fi
}

# interop_suite defines a suite that is the package of its name in interop.
interop_suite() { # how many tests run at a time, paths beside those of the suite itself
  parallel=$1
  paths="interop/($suite/|fixture/|setup/|java/|goclients/|install|run)|internal/testing/(localgregor|process|await|everynode|freeport)/|$2"
  fetch() { interop/install "$suite"; }
  short() {
    local tests=.
    [ -z "${REQUIRED_ONLY:-}" ] || tests=$(required_tests)
    run_tests interop/run "$suite" -json -short -parallel "$parallel" -timeout 15m -run "$tests"
  }
  parts() { echo one-node three-nodes; }
  long() {
    # The tests on one node record which of them can use three. The list outlasts an interrupted soak.
    local scalable=${INTEROP_CACHE:-$PWD/interop/.cache}/$suite-scalable.txt
    if [[ $PART == one-node || ! -e $scalable ]]; then
      : >"$scalable"
      INTEROP_SCALABLE=$scalable run_tests interop/run "$suite" -json -parallel "$parallel"
    fi
    [[ $PART == three-nodes && -s $scalable ]] || return 0
    INTEROP_NODES=3 INTEROP_ROUNDS=${INTEROP_ROUNDS:-3} run_tests interop/run "$suite" -json \
      -run "^($(sort -u "$scalable" | paste -sd'|'))\$"
  }
  slice_parts() { tests_of "interop/$suite"; }
  slice() {
    local scalable=$results/$suite-scalable.txt
    : >"$scalable"
    INTEROP_SCALABLE=$scalable run_part_test interop/run "$suite" -parallel "$parallel"
    [[ -s $scalable && $(parts) == *three-nodes* ]] || return 0
    INTEROP_NODES=3 run_part_test interop/run "$suite" -parallel "$parallel"
  }
}

# end_suite prints the last lines of a suite. After a failure they name the failed tests, because a long log may get lost.
end_suite() { # status
  echo "suite $suite ($form) ended with status $1 after $((SECONDS / 60)) min $((SECONDS % 60)) s"
  if [[ $1 == 0 || ! -s $failure_log ]]; then
    rm -f "$failure_log"
    return
  fi
  echo "Its log is ${failure_log#"$PWD/"}. A seed is the number after SEED=, or the number that ends the name of a test."
  grep -aE '^ *--- FAIL: |: SEED=[0-9]+$|^FAIL[[:space:]]+[a-z]|^panic: ' "$failure_log" | sed -n 1,40p | cut -c1-200 || true
}

# stop_part ends a part whose time is over. It fails if a test has already failed. The failures before the first repetition
# do not count, because run_tests repeats tests only if all failures are in set-ups.
stop_part() {
  awk '/in its set-up, and runs once more/ && !repeated++ { failed = 0 } /^( *--- FAIL|panic|fatal error): / { failed = 1 }
    END { exit !failed }' "$failure_log" 2>/dev/null && exit 1
  rm -f "$failure_log"
  exit 130
}

run_slice_part() {
  local known
  known=$(slice_parts)
  [[ " ${known//$'\n'/ } " == *" ${PART:-?} "* ]] || { echo "set PART to one of the names that $0 slice_parts prints" >&2; return 2; }
  if [[ $PART =~ :([0-9]+/[0-9]+)$ ]]; then export SHARD=${BASH_REMATCH[1]}; fi
  # A suite whose tests need their usual series of seeds unsets SEED. FRESH_SEED then fixes the seeds that would be random.
  export SEED=${SEED:-1}
  export FRESH_SEED=$SEED
  trap stop_part TERM
  slice
}

main() {
  form=${1:-short}
  case $form in
  fetch | build | parts | slice_parts) "$form" ;;
  affected) grep -qE "^(go\.(mod|sum)$|\.ci/(suite|go-flags)\.sh$|\.ci/suites/$suite$|$paths)" ;; # by the files on standard input
  short | long | slice)
    trap 'end_suite $?' EXIT
    trap 'exit 130' INT TERM
    fetch
    build
    [ "$form" = short ] || export EXHAUSTIVE=1 # The tests that sample their cases try all of them.
    case $form in
    short) short ;;
    long) for PART in ${PART:-$(parts)}; do long; done ;;
    slice) run_slice_part ;;
    esac
    ;;
  *)
    echo "usage: $0 [short|long|slice|fetch|build|parts|slice_parts|affected]" >&2
    exit 2
    ;;
  esac
}
