# Runs the profile `yugabyte` on the official image of YugabyteDB. Started by hand. It has not been run yet, and neither has the
# profile: a first failure is more likely one of the profile than of YugabyteDB.
name: yugabyte
on:
  workflow_dispatch:
    inputs:
      tag:
        description: The tag of the image yugabytedb/yugabyte
        default: latest
permissions:
  contents: read
jobs:
  soak:
    runs-on: ubuntu-24.04
    timeout-minutes: 150
    env:
      TAG: ${{ inputs.tag }}
    steps:
      - uses: actions/checkout@v7
      - run: rustup toolchain install 1.100 --profile minimal --target x86_64-unknown-linux-musl && rustup default 1.100
      - uses: Swatinem/rust-cache@v2
        with: { cache-on-failure: true }
      # A static program, since it runs in the image, beside yb-admin and ysqlsh.
      - run: |
          sudo apt-get update && sudo apt-get install -y musl-tools
          cargo build --release --locked --bin lookback --target x86_64-unknown-linux-musl
          install -d -m 777 reports
      - name: Start YugabyteDB
        run: |
          docker run --detach --name yugabyte --volume "$PWD/reports:/reports" \
            --volume "$PWD/target/x86_64-unknown-linux-musl/release/lookback:/usr/local/bin/lookback:ro" \
            "yugabytedb/yugabyte:$TAG" \
            bin/yugabyted start --background=false --advertise_address=127.0.0.1 --master_flags=enable_db_clone=true
          timeout 300 sh -c 'until docker exec yugabyte bin/ysqlsh -h 127.0.0.1 -c "CREATE DATABASE lookback"; do sleep 5; done'
      - name: Run the profile
        run: |
          docker exec --env YB_MASTERS=127.0.0.1:7100 yugabyte sh -c 'PATH="$PWD/bin:$PWD/postgres/bin:$PATH" \
            lookback soak --sql yugabyte --url postgresql://yugabyte@127.0.0.1:5433/lookback \
            --max-wait 1800 --json /reports/yugabyte.json --html /reports/yugabyte.html'
      - if: always()
        run: docker logs yugabyte >reports/server.log 2>&1; docker rm --force yugabyte; sudo chmod -R a+rX reports
      - uses: actions/upload-artifact@v7
        if: always()
        with:
          name: reports
          path: reports/
