#!/usr/bin/env bash
# AWS Backup with real clients: rehearses runbook/move_orders.py with its minimal client and with boto3, and runs the SDK for
# JavaScript. drill.sh has the AWS CLI.
#
#   conformance/tests/clients/aws-backup.sh
#
# LOOKBACK names a ready binary; without it the release build is made.
set -euo pipefail
ROOT="$(cd "$(dirname "$0")/../../.." && pwd)"
# shellcheck source=conformance/tests/clients/lib.sh
. "$ROOT/conformance/tests/clients/lib.sh"
export AWS_REGION=us-east-1 AWS_EC2_METADATA_DISABLED=true
MOVE=("$CLIENTS/bin/python" -B "$ROOT/conformance/tests/clients/runbook/move_orders.py")

install_clients
install_npm_clients
find_lookback
say "the correct runbook"
"$BINARY" rehearse --jobs 2 --save "$WORK/found.json" --seeds 200 -- "${MOVE[@]}"
say "the correct runbook with boto3"
"$BINARY" rehearse --jobs 2 --save "$WORK/found.json" --seeds 10 -- "${MOVE[@]}" --boto3
say "the SDK for JavaScript"
start_server --clock auto
NODE_PATH="$NPM_CLIENTS/node_modules" node "$ROOT/conformance/tests/clients/aws-backup.cjs" "$ENDPOINT"
stop_server
