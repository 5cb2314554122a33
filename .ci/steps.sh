# SPDX-License-Identifier: Apache-2.0
# Runs steps of suites, and prints the table of their results. .ci/run, .ci/check and .ci/soak source this file.
# shellcheck shell=bash
set -uo pipefail
cd "$(dirname "$0")/.." || exit
results=$PWD/.ci/results
rm -rf "$results"
mkdir -p "$results"
touch "$results/steps.tsv" "$results/times.tsv"

# step runs one step of a suite, and records its result, its start, its duration and its processor time. It sets result.
step() { # suite, step, and a command if the step is not that of a script in .ci/suites
  local name=$1${PART:+/$PART} start=$SECONDS user system TIMEFORMAT='%0U %0S'
  local command=(".ci/suites/$1" "$2")
  [ $# = 2 ] || command=("${@:3}")
  result=ok
  printf '\n== %s %s (%s)\n' "$name" "$2" "$(date +%T)"
  # The subshell keeps out the time of a background step that ends meanwhile.
  (time "${command[@]}" </dev/null 2>&1) 2>"$results/$1-$2.cpu" || result=FAILED
  # A seed of the suite years takes about half an hour, cannot be divided, and has its own timeout.
  if [[ $2 == long && $1 != years ]] && ((SECONDS - start > 30 * 60)); then
    echo "$name took more than 30 minutes: divide it into more parts"
    result=FAILED
  fi
  # Both forms of a suite repeat these steps, so a download that fails once does not fail the run.
  [[ $result == ok || $2 == short || $2 == long ]] || result=retried
  read -r user system < <(tail -n 1 "$results/$1-$2.cpu")
  rm "$results/$1-$2.cpu"
  printf '%s\t%s\t%s\t%d\t%d\t%d\n' "$name" "$2" "$result" "$start" $((SECONDS - start)) $((user + system)) >>"$results/steps.tsv"
}

# start_background runs a function beside the other steps, until await_background.
background=
start_background() { # niceness, function
  set -m # The job is a process group, so that it can be ended as a whole.
  (
    set +m
    renice -n "$1" -p $BASHPID >/dev/null
    "$2"
  ) >"$results/background.log" 2>&1 &
  background=$!
  set +m
}

await_background() {
  printf '\n== waiting for the steps in the background (%s)\n' "$(date +%T)"
  wait "$background" || printf 'background\t-\tFAILED\t%d\t0\t0\n' $SECONDS >>"$results/steps.tsv"
  background=
  cat "$results/background.log"
}

trap '[ -z "$background" ] || kill -- "-$background" 2>/dev/null' EXIT

slowest() { # kind
  printf '\nThe slowest %ss (all are in .ci/results/times.tsv):\n' "$1"
  awk -F '\t' -v kind="$1" '$2 == kind { printf "%6d s  %-13s %s\n", $4, $1, $3 }' "$results/times.tsv" | sort -rn | sed -n 1,25p
}

# finish prints the table, and exits with status 1 if a step has failed.
finish() {
  slowest package
  slowest test
  printf '\n%-22s %-6s %-7s %7s %7s %7s\n' suite step result start time CPU
  awk -F '\t' '
    function clock(s) { return sprintf("%d:%02d", s / 60, s % 60) }
    $2 == "short" || $2 == "long" || $3 != "ok" || $5 > 0 {
      printf "%-22s %-6s %-7s %7s %7s %7s\n", $1, $2, $3, clock($4), clock($5), clock($6)
    }
    { cpu += $6 }
    END { printf "%-45s %7s %7s\n", "all", clock(total), clock(cpu) }' total=$SECONDS "$results/steps.tsv"
  if [ -s "$results/repeated.tsv" ]; then
    printf '\nThese tests failed in their set-up, and ran once more:\n'
    awk -F '\t' '{ printf "%-29s %-7s %s\n", $1, $3, $2 }' "$results/repeated.tsv"
  fi
  if grep -q FAILED "$results/steps.tsv"; then exit 1; fi
  exit 0
}
