# A sample for authors of DynamoDB emulators: copy it to .github/workflows/lookback.yml in YOUR repository and
# change the places marked with "yours". docs/ci.md explains it.
name: lookback
on:
  pull_request:
  push:
    branches: [main] # yours: only a run there fills a cache that every pull request can read
permissions:
  contents: read
jobs:
  gate:
    runs-on: ubuntu-24.04
    timeout-minutes: 150 # without a cache, the action first compiles Lookback, for about 35 CPU minutes
    steps:
      - uses: actions/checkout@v7
        with: { submodules: recursive }
      - uses: OWNER/REPOSITORY/.github/actions/check@COMMIT # yours: where you keep a copy of Lookback
        with:
          baseline-ref: HEAD^ # a pull request is checked out as its merge, whose first parent is main
          profile: gate # the data of smoke and all cheap cases; quick has more generated data
          build-cmd: make # yours: it runs in both checkouts, and must write only there
          start-cmd: ./emulator --port {port} # yours: it starts the build of its folder, and stays in the foreground
      - uses: actions/upload-artifact@v7
        if: always()
        with:
          name: lookback
          path: |
            lookback-*.html
            lookback-*.xml
            lookback-report.json
