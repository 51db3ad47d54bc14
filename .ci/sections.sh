#!/usr/bin/env bash
# Runs, times and remembers the sections of .ci/run, which sets REPORTS and ONLY before it reads this file.
RESULTS="$REPORTS/results" PASSED="$REPORTS/passed" TREE="" SHARD="${SHARD:-0/1}"
if ! [[ $SHARD =~ ^[0-9]+/[1-9][0-9]*$ ]] || [ "${SHARD%/*}" -ge "${SHARD#*/}" ]; then
  echo "SHARD is K/N with K from 0 to N-1, such as 0/4" >&2
  exit 2
fi
mkdir -p "$REPORTS"
rm -f "$REPORTS/matched" "$REPORTS"/{failed,output}-*.log
: >"$RESULTS"

# tree_state: names the commit, with whatever is not committed.
tree_state() {
  { git rev-parse HEAD && git diff --binary HEAD && git ls-files --others --exclude-standard | git hash-object --stdin-paths; } |
    git hash-object --stdin
}

# resume: remembers passed sections, and the fresh seed, until the files change or another seed is given.
resume() {
  local tree="" seed=""
  TREE="$(tree_state)"
  [ ! -e "$PASSED/.run" ] || read -r tree seed <"$PASSED/.run"
  [ "$tree" = "$TREE" ] || seed=""
  export PROPTEST_RNG_SEED="${PROPTEST_RNG_SEED:-${seed:-$(date +%s)}}"
  [ "$seed" = "$PROPTEST_RNG_SEED" ] || rm -rf "$PASSED"
  mkdir -p "$PASSED"
  echo "$TREE $PROPTEST_RNG_SEED" >"$PASSED/.run"
}

# step NAME COMMAND...: runs it under a heading, and notes how it ended and how long it took. Steps overlap, so their
# CPU time says more about their cost than their wall time.
step() {
  local name="$1" status=0 times wall user system result=pass note="" log="$REPORTS/output-${1//\//-}.log"
  shift
  printf '\n=== %s\n    %s\n\n' "$name" "$*"
  { times="$(TIMEFORMAT='%0R %0U %0S' && { time "$@" > >(exec tee "$log" >&3 2>&4) 2>&1 3>&- 4>&-; } 2>&1)" || status=$?; } 3>&1 4>&2
  read -r wall user system <<<"$times"
  if [ "$status" -ne 0 ]; then
    result=FAIL note=" (status $status)"
    printf '%s\n%s\n' "$name" "$log" >"$REPORTS/failed-${name//\//-}.log"
  fi
  printf '%s  %5d s  %5d s of CPU  %s%s\n' "$result" "$wall" $((user + system)) "$name" "$note" >>"$RESULTS"
  STEP_STATUS="$status"
}

# section NAME COMMAND...: a step that runs only if it is selected, and has not passed before. One that is named runs again.
section() {
  [[ $1 =~ ${ONLY:-.} ]] || return 0
  : >"$REPORTS/matched"
  local record="$PASSED/${1//\//-}"
  if [ -z "$ONLY" ] && [ -e "$record" ]; then
    printf 'pass  %-23s  %s\n' "in an earlier run" "$1" >>"$RESULTS"
    return
  fi
  rm -f "$record"
  step "$@"
  # A pass says nothing about files that were edited meanwhile.
  if [ "$STEP_STATUS" -eq 0 ] && [ -n "$TREE" ] && [ "$(tree_state)" = "$TREE" ]; then : >"$record"; fi
}

# is_my_turn: deals out work to the jobs of SHARD=K/N, where K counts from 0.
TURN=0
is_my_turn() { [ $((TURN++ % ${SHARD#*/})) -eq "${SHARD%/*}" ]; }

dealt() { if is_my_turn; then section "$@"; fi; }

stop_if_failed() { ! grep -q '^FAIL' "$RESULTS" || summary; }

# in_background COMMAND...: starts it; `together` waits for all such commands, and prints what each has said.
BESIDE=()
in_background() {
  local log
  log="$(mktemp "$REPORTS/beside-XXXXXX")"
  (BESIDE=() && "$@") >"$log" 2>&1 </dev/null &
  BESIDE+=("$! $log")
}

beside() { in_background section "$@"; }

together() {
  local one
  for one in "${BESIDE[@]}"; do
    wait "${one%% *}" || printf 'FAIL  Sections in the background were cut short\n' >>"$RESULTS"
    cat "${one#* }"
    rm "${one#* }"
  done
  BESIDE=()
}

# ends_of_failures: a reader of a long log looks at its end, and the output of a failed section may lie far before that.
ends_of_failures() {
  local record name log
  for record in "$REPORTS"/failed-*.log; do
    [ -e "$record" ] || continue
    { read -r name && read -r log; } <"$record"
    printf '\n=== The end of the failed section: %s\n\n' "$name"
    tail -n 30 "$log"
  done
}

summary() {
  printf '\n=== Summary\n\n'
  cat "$RESULTS"
  printf '\n%d s in all\n' "$SECONDS"
  if grep -q '^FAIL' "$RESULTS"; then
    ends_of_failures
    exit 1
  fi
  [ -e "$REPORTS/matched" ] || { echo "no section's name matches $ONLY" >&2; exit 2; }
  exit 0
}
