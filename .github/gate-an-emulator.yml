# A sample for authors of DynamoDB emulators: copy it to .github/workflows/lookback.yml in YOUR repository and
# change the places marked with "yours". docs/ci.md explains it.
name: lookback
on: [push, pull_request]
permissions:
  contents: read
jobs:
  gate:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    env:
      # The commit of Lookback that your expectations were measured with: cases and verdicts change with it.
      LOOKBACK_REF: COMMIT # yours: all 40 digits
      LOOKBACK_REPOSITORY: OWNER/REPOSITORY # yours: where you keep a copy of Lookback
    steps:
      - name: Require a fixed commit
        run: |
          [[ "$LOOKBACK_REF" =~ ^[0-9a-f]{40}$ ]] || { echo "set LOOKBACK_REF to a full commit hash" >&2; exit 1; }
      - uses: actions/checkout@v4

      # The program is cached, and not Cargo's folder: a checkout has new file times, so Cargo would compile it again.
      - id: cached
        uses: actions/cache/restore@v4
        with:
          path: ${{ runner.temp }}/lookback
          key: lookback-ubuntu-24.04-${{ runner.arch }}-${{ env.LOOKBACK_REF }}
      - if: steps.cached.outputs.cache-hit != 'true'
        uses: actions/checkout@v4
        with:
          repository: ${{ env.LOOKBACK_REPOSITORY }}
          ref: ${{ env.LOOKBACK_REF }}
          path: .lookback
      - name: Build Lookback
        if: steps.cached.outputs.cache-hit != 'true'
        working-directory: .lookback
        run: |
          rustup toolchain install 1.95 --profile minimal
          cargo +1.95 install --locked --path conformance --root "$RUNNER_TEMP/lookback"
      # At the end of the job, it would be saved only if the gate passes.
      - if: steps.cached.outputs.cache-hit != 'true'
        uses: actions/cache/save@v4
        with:
          path: ${{ runner.temp }}/lookback
          key: ${{ steps.cached.outputs.cache-primary-key }}
      - run: echo "$RUNNER_TEMP/lookback/bin" >>"$GITHUB_PATH"

      - name: Check
        run: |
          lookback check --profile quick \
            --start-cmd './emulator --port {port}' `# yours: it stays in the foreground` \
            --expectations lookback.json `# yours: see docs/ci.md, "The first run"` \
            --json lookback-report.json --junit lookback.xml

      - uses: actions/upload-artifact@v4
        if: always()
        with:
          name: lookback
          path: |
            lookback-report.json
            lookback.xml
