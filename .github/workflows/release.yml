# Makes the binaries and packages of a release. Started by hand; nothing is published until the repository's variable
# PUBLISH is "yes" and the publishing jobs' environments have their rights. It uses no cache, so that what is published comes
# from the commit alone.
#
# npm lets a workflow publish by OIDC only a package that exists. So the first release, and the first one for a new machine, needs
# the secret NPM_TOKEN in the environment `npm`. Then name this workflow as each package's trusted publisher, and delete the
# secret. Where tokens may not publish, publish the artifacts of that run by hand: the job skips versions that exist.
name: release
on: workflow_dispatch
permissions:
  contents: read
jobs:
  build:
    strategy:
      fail-fast: false
      matrix:
        include:
          - { machine: linux-x64, runner: ubuntu-24.04, target: x86_64-unknown-linux-musl, wheel: manylinux_2_17_x86_64.musllinux_1_1_x86_64 }
          - { machine: linux-arm64, runner: ubuntu-24.04-arm, target: aarch64-unknown-linux-musl, wheel: manylinux_2_17_aarch64.musllinux_1_1_aarch64 }
          - { machine: darwin-x64, runner: macos-15-intel, target: x86_64-apple-darwin, wheel: macosx_10_12_x86_64 }
          - { machine: darwin-arm64, runner: macos-15, target: aarch64-apple-darwin, wheel: macosx_11_0_arm64 }
          - { machine: win32-x64, runner: windows-2025, target: x86_64-pc-windows-msvc, wheel: win_amd64 }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 240
    defaults:
      run:
        shell: bash
    env:
      LOOKBACK_PROGRAMS: ${{ github.workspace }}/programs
      EXE: ${{ matrix.machine == 'win32-x64' && '.exe' || '' }}
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-python@v7
        with: { python-version: "3.12" }
      - uses: actions/setup-node@v7
        with: { node-version: "26" }
      - run: rustup toolchain install 1.100 --profile minimal && rustup default 1.100 && rustup target add ${{ matrix.target }}
      - if: endsWith(matrix.target, 'musl')
        run: sudo apt-get update && sudo apt-get install -y musl-tools
      - run: |
          cargo build --profile dist --locked -p lookback-conformance --features sdk --target ${{ matrix.target }}
          mkdir programs dist
          cp "target/${{ matrix.target }}/dist/lookback$EXE" programs/
          programs/lookback check --profile quick
      # The program also builds without its clock library, so only a started service shows that it has one.
      - if: runner.os == 'Linux'
        run: conformance/packages/test clocks
      # madsim replaces functions of the C library through the dynamic linker: no Windows, and on Linux the host's glibc.
      - if: matrix.machine != 'win32-x64'
        run: |
          cargo build --profile dist --locked -p lookback-simulate
          cp target/dist/lookback-simulate programs/
          programs/lookback simulate --meta --seeds 2
      - run: |
          pip install hatchling wheel 'auditwheel>=6.8; sys_platform == "linux"'
          python conformance/packages/wheels.py build programs dist ${{ matrix.wheel }}
      - run: npm install --omit=optional && node pack.mjs "../../../programs/lookback$EXE" ../../../dist ${{ matrix.machine }}
        working-directory: conformance/packages/node
      - run: tar -C programs -czf dist/lookback-${{ matrix.machine }}.tar.gz .
      - uses: actions/upload-artifact@v7
        with:
          name: ${{ matrix.machine }}
          path: dist/
          if-no-files-found: error
  pypi:
    needs: build
    if: vars.PUBLISH == 'yes'
    runs-on: ubuntu-24.04
    environment: pypi
    permissions:
      id-token: write
    steps:
      - uses: actions/download-artifact@v8
      - run: mkdir wheels && mv ./*/*.whl wheels/
      - uses: pypa/gh-action-pypi-publish@release/v1
        with: { packages-dir: wheels }
  npm:
    needs: build
    if: vars.PUBLISH == 'yes'
    runs-on: ubuntu-24.04
    environment: npm
    permissions:
      id-token: write
    steps:
      - uses: actions/download-artifact@v8
      - uses: actions/setup-node@v7
        with: { node-version: "26" }
      # Each machine packs the main package, too; it is the same everywhere.
      - env:
          NPM_TOKEN: ${{ secrets.NPM_TOKEN }}
        run: |
          registry="$(npm config get registry)"
          [ -z "$NPM_TOKEN" ] || npm config set "${registry#*:}:_authToken" "$NPM_TOKEN"
          for package in ./*/lookback-dynamodb-[a-z]*.tgz ./linux-x64/lookback-dynamodb-[0-9]*.tgz; do
            read -r name version < <(tar -xOf "$package" package/package.json | jq -r '"\(.name) \(.version)"')
            [ -z "$(npm view "$name@$version" version 2>/dev/null)" ] || continue
            if [ -z "$NPM_TOKEN" ] && ! npm view "$name" name >/dev/null; then
              echo "::error::$name is not on npm yet, so OIDC cannot publish it: set the secret NPM_TOKEN for this release"
              exit 1
            fi
            npm publish --provenance --access public "$package"
          done
  binaries:
    needs: build
    if: vars.PUBLISH == 'yes'
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v7
      - uses: actions/download-artifact@v8
        with: { path: made }
      - run: gh release create "v$(cargo pkgid -p lookback-conformance | sed 's/.*[@#]//')" --target "$GITHUB_SHA" made/*/*.tar.gz
        env:
          GH_TOKEN: ${{ github.token }}
