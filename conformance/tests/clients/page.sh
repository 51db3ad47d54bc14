#!/usr/bin/env bash
# The page of `lookback check --html` in Chromium, as a reader uses it: with 10,000 cases, or PAGE_CASES, of which a third fail.
#
#   conformance/tests/clients/page.sh [FOLDER]     with a FOLDER, pictures of it: narrow and wide, light and dark
#
# It installs Chromium from Debian's packages where there is none, and what package.json names below .peers/.
set -euo pipefail
ROOT="$(cd "$(dirname "$0")/../../.." && pwd)"
. "$ROOT/conformance/tests/clients/lib.sh"

install_chromium() {
  if ! command -v chromium >/dev/null && ! command -v google-chrome >/dev/null && [ -z "${CHROMIUM:-}" ]; then
    local as=""
    [ "$(id -u)" -eq 0 ] || as=sudo
    $as apt-get update -qq
    $as env DEBIAN_FRONTEND=noninteractive apt-get install -qq -y --no-install-recommends chromium fonts-liberation >/dev/null
  fi
}

install_chromium
install_npm_clients
find_lookback

# One case that expects what no service answers: its failure is a real one.
cat >"$WORK/wrong.case.json" <<'CASE'
{
  "title": "A backup is available at once",
  "clauses": ["BACKUP-CREATE-004"],
  "tables": { "music": { "settle": true } },
  "steps": [
    {
      "call": "CreateBackup",
      "in": { "TableName": "${music}", "BackupName": "nightly" },
      "expect": { "body": { "BackupDetails": { "BackupStatus": "AVAILABLE" } } }
    }
  ]
}
CASE
status=0
"$BINARY" check --in-process --case-file "$WORK/wrong.case.json" --json "$WORK/wrong.json" >"$WORK/wrong.out" || status=$?
[ "$status" -eq 1 ] || { cat "$WORK/wrong.out"; die "the wrong case ended with status $status"; }
# Cases with generated data have no file of their own to copy.
"$BINARY" check --in-process --filter "backup-*" --filter "export-*" --filter "pitr-*" --filter "restore*" --filter "table/*" \
  --json "$WORK/right.json" >/dev/null

export NODE_PATH="$NPM_CLIENTS/node_modules"
node "$ROOT/conformance/tests/clients/page-cases.cjs" "$ROOT/corpus" "$WORK" "${PAGE_CASES:-10000}"
status=0
"$BINARY" compare "$WORK/before.json" "$WORK/now.json" --corpus "$WORK/corpus" --html "$WORK/page.html" >/dev/null || status=$?
[ "$status" -eq 1 ] || die "compare ended with status $status though cases moved off a pass"
node "$ROOT/conformance/tests/clients/page.cjs" "$WORK/page.html" "$@"
