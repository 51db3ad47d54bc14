#!/usr/bin/env bash
# Cloud Custodian, unchanged, backs up exactly the tagged tables, while moto serves the other services: the recipe
# "Beside moto" of docs/server.md, for `serve` and for `rehearse`.
#
#   conformance/tests/clients/custodian.sh
#
# LOOKBACK names a ready binary; without it the release build is made.
set -euo pipefail
ROOT="$(cd "$(dirname "$0")/../../.." && pwd)"
# shellcheck source=conformance/tests/clients/lib.sh
. "$ROOT/conformance/tests/clients/lib.sh"

# Custodian pins its own boto3, so it does not share the other clients' folder.
TOOLS="${PEERS_DIR:-$ROOT/.peers}/custodian"
if [ ! -e "$TOOLS/installed" ]; then
  "${PYTHON:-python3}" -m venv --clear "$TOOLS"
  "$TOOLS/bin/python" -m pip install --quiet --disable-pip-version-check c7n==0.9.53 moto flask flask-cors
  touch "$TOOLS/installed"
fi
find_lookback
for name in "${!AWS_@}"; do unset "$name"; done
export AWS_ACCESS_KEY_ID=dummy AWS_SECRET_ACCESS_KEY=dummy AWS_EC2_METADATA_DISABLED=true AWS_DEFAULT_REGION=us-east-1 \
  AWS_CONFIG_FILE=/dev/null AWS_SHARED_CREDENTIALS_FILE=/dev/null NO_PROXY=127.0.0.1 no_proxy=127.0.0.1

MOTO_ACCOUNT_ID=111122223333 "$TOOLS/bin/moto_server" --host 127.0.0.1 --port 0 >"$WORK/moto.log" 2>&1 &
MOTO=$!
trap 'kill "$MOTO"; clean_up' EXIT
for _ in $(seq 6000); do
  MOTO_URL="$(grep -m1 -o 'http://127.0.0.1:[0-9]*' "$WORK/moto.log")" && break
  sleep 0.1
done
[ -n "$MOTO_URL" ] || die "moto did not print its URL"
SCRIPT=("$TOOLS/bin/python" -B "$ROOT/conformance/tests/clients/custodian.py")

say "under rehearse"
echo '{"seed": 1, "choices": [], "faults": []}' >"$WORK/plain.json"
"$BINARY" rehearse --replay "$WORK/plain.json" -- env AWS_ENDPOINT_URL="$MOTO_URL" "${SCRIPT[@]}"

say "on the server"
start_server --account 111122223333
export AWS_ENDPOINT_URL="$MOTO_URL"
for service in DYNAMODB S3 STS RESOURCE_GROUPS_TAGGING_API; do export "AWS_ENDPOINT_URL_$service=$ENDPOINT"; done
"${SCRIPT[@]}"
stop_server
