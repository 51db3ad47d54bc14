#!/usr/bin/env bash
# Runs walkthrough.py against a reference server of its own.
#
#   conformance/tests/clients/walkthrough-boto3.sh
#
# LOOKBACK names a ready binary; without it the release build is made.
set -euo pipefail
ROOT="$(cd "$(dirname "$0")/../../.." && pwd)"
# shellcheck source=conformance/tests/clients/lib.sh
. "$ROOT/conformance/tests/clients/lib.sh"

install_clients
find_lookback
# On a real clock, a restore could end before the request that has to meet it.
start_server --clock auto
ENDPOINT="$ENDPOINT" AWS_CONFIG_FILE=/dev/null AWS_SHARED_CREDENTIALS_FILE=/dev/null \
  "$CLIENTS/bin/python" "$ROOT/conformance/tests/clients/walkthrough.py"
stop_server
