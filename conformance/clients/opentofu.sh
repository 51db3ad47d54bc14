#!/usr/bin/env bash
# OpenTofu with the AWS provider against the reference server: applies opentofu/*.tf in two stages, requires an empty plan
# after each, and destroys everything.
#
#   conformance/clients/opentofu.sh
#
# It installs both programs from conda-forge with micromamba. LOOKBACK names a ready binary; without it the release build is made.
set -euo pipefail
ROOT="$(cd "$(dirname "$0")/../.." && pwd)"
# shellcheck source=conformance/clients/lib.sh
. "$ROOT/conformance/clients/lib.sh"

TOFU="${PEERS_DIR:-$ROOT/.peers}/opentofu"
PACKAGES=(opentofu=1.11.5 terraform-provider-aws=6.46.0)
if [ "$(cat "$TOFU/installed" 2>/dev/null)" != "${PACKAGES[*]}" ]; then
  command -v micromamba >/dev/null || die "install micromamba, which installs OpenTofu and its AWS provider"
  rm -rf "$TOFU"
  micromamba create --quiet --yes --prefix "$TOFU" --override-channels --channel conda-forge "${PACKAGES[@]}"
  echo "${PACKAGES[*]}" >"$TOFU/installed"
fi
find_lookback
start_server --clock auto

# The server is also the proxy, so no request leaves loopback: not even those to S3 Control, whose host name begins with the account.
tofu() {
  env -i HOME="$WORK" HTTP_PROXY="$ENDPOINT" HTTPS_PROXY="$ENDPOINT" TF_VAR_endpoint="$ENDPOINT" TF_INPUT=0 \
    AWS_ACCESS_KEY_ID=111122223333 AWS_SECRET_ACCESS_KEY=dummy AWS_EC2_METADATA_DISABLED=true AWS_ENDPOINT_URL="$ENDPOINT" \
    "$TOFU/bin/tofu" -chdir="$WORK" "$@" -no-color
}

cp "$ROOT"/conformance/clients/opentofu/*.tf "$WORK"
# The package files the provider under Terraform's registry, and OpenTofu looks under its own.
mkdir -p "$WORK/plugins/registry.opentofu.org"
cp -Rs "$TOFU"/plugins/*/hashicorp "$WORK/plugins/registry.opentofu.org/"
tofu init -plugin-dir="$WORK/plugins"

for stage in 1 2; do
  say "Stage $stage"
  tofu apply -auto-approve -var "stage=$stage"
  tofu plan -detailed-exitcode -var "stage=$stage" || die "the plan after stage $stage is not empty"
  # The latest restorable time is five minutes behind.
  curl -sS --fail "$ENDPOINT/_lookback/clock" -d '{"advance_s": 600}' >/dev/null
done
tofu destroy -auto-approve -var stage=2

stop_server
say "OpenTofu applied, planned no change and destroyed"
