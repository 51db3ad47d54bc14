# Runs what anyone can run: .ci/run for a change, `.ci/run full` with fresh seeds every night and on request.
name: ci
on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 3 * * *"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  run:
    runs-on: ubuntu-24.04
    # `full` takes several hours on two cores, so its sections are dealt out to parallel jobs.
    strategy:
      fail-fast: false
      matrix:
        shard: ${{ fromJSON((github.event_name == 'schedule' || github.event_name == 'workflow_dispatch') && '[0, 1, 2, 3, 4, 5, 6, 7]' || '[0]') }}
    timeout-minutes: ${{ (github.event_name == 'schedule' || github.event_name == 'workflow_dispatch') && 330 || 120 }}
    env:
      MODE: ${{ (github.event_name == 'schedule' || github.event_name == 'workflow_dispatch') && 'full' || 'gate' }}
    steps:
      - uses: actions/checkout@v7
        # The packages' tests of earlier releases are taken from the history.
        with: { fetch-depth: 0 }
      - id: python
        uses: actions/setup-python@v7
        with: { python-version: "3.11" }
      - uses: actions/setup-node@v7
        with: { node-version: "26" }
      - uses: mamba-org/setup-micromamba@v3
      - run: rustup toolchain install 1.100 --profile minimal --component clippy,rustfmt && rustup default 1.100
      # It keeps only the dependencies. A checkout has new file times, so the workspace's own crates are compiled in any case.
      - uses: Swatinem/rust-cache@v2
        with:
          key: ${{ env.MODE }}
          cache-on-failure: true
      # A virtual environment links to the exact Python that made it. The files that are hashed name what is installed.
      - uses: actions/cache@v6
        with:
          path: .peers
          key: >-
            peers-${{ env.MODE }}-${{ matrix.shard }}-${{ steps.python.outputs.python-version }}-${{ hashFiles('conformance/peers/peer',
            'conformance/packages/test', 'conformance/packages/node/package.json', 'conformance/packages/node/test/package.json',
            'conformance/tests/clients/*.sh', 'conformance/tests/clients/package.json', 'conformance/tests/clients/requirements.txt',
            '.ci/platforms') }}
      - name: Allow the user namespaces of bubblewrap, which AppArmor blocks
        if: env.MODE == 'full'
        run: sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
      # AWS's recordings of DynamoDB, at release 1.0.5. The first shard replays them.
      - if: env.MODE == 'full' && matrix.shard == 0
        run: |
          git clone --quiet --filter=blob:none --no-checkout https://github.com/aws/aws-emulator-evaluation-suite "$RUNNER_TEMP/aws"
          git -C "$RUNNER_TEMP/aws" checkout --quiet 8105249de -- wire/dynamodb
          echo "LOOKBACK_RECORDINGS=$RUNNER_TEMP/aws/wire/dynamodb" >>"$GITHUB_ENV"
      - run: .ci/run "$MODE"
        env:
          SHARD: ${{ matrix.shard }}/${{ strategy.job-total }}
      - uses: actions/upload-artifact@v7
        if: always()
        with:
          name: reports-${{ matrix.shard }}
          path: |
            target/reports/
            !target/reports/*/bin/
  # No clock can be moved here, which the README and the tests have to allow for.
  macos:
    runs-on: macos-15
    timeout-minutes: 150
    steps:
      - uses: actions/checkout@v7
      - run: rustup toolchain install 1.100 --profile minimal && rustup default 1.100
      - uses: Swatinem/rust-cache@v2
        with: { cache-on-failure: true }
      - run: |
          cargo run --locked -- check --profile promises
          export PATH="$PWD/target/debug:$PATH"
          lookback simulate --system reference --seeds 8
      - run: cargo test --locked --features slow --no-fail-fast
  # The README's two commands, and a started service. The simulation does not exist here.
  windows:
    runs-on: windows-2025
    timeout-minutes: 150
    defaults:
      run:
        shell: bash
    steps:
      - uses: actions/checkout@v7
      - run: rustup toolchain install 1.100 --profile minimal && rustup default 1.100
      - uses: Swatinem/rust-cache@v2
        with: { cache-on-failure: true }
      - run: cargo run --locked -- check --profile promises
      - run: target/debug/lookback check --profile promises --start-cmd 'target/debug/lookback serve --port {port}'
      - run: cargo test --locked --no-fail-fast
  # There is no tracer here, so only the library moves a clock.
  arm64:
    runs-on: ubuntu-24.04-arm
    timeout-minutes: 150
    steps:
      - uses: actions/checkout@v7
      - run: rustup toolchain install 1.100 --profile minimal && rustup default 1.100
      - uses: Swatinem/rust-cache@v2
        with: { cache-on-failure: true }
      - run: |
          cargo run --locked -- check --profile promises
          export PATH="$PWD/target/debug:$PATH"
          lookback simulate --system reference --seeds 8
      - run: cargo test --locked --features slow --no-fail-fast
  container:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-24.04
    timeout-minutes: 150
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-python@v7
        with: { python-version: "3.11" }
      - uses: actions/setup-go@v6
        with: { go-version: stable, cache: false }
      - run: conformance/packages/test container
