# Builds a DynamoDB-compatible service at two commits, and fails if the change is worse:
#
#   - uses: OWNER/REPOSITORY/.github/actions/check@COMMIT
#     with: { baseline-ref: HEAD^, build-cmd: make, start-cmd: "./emulator --port {port}" }
name: Lookback
description: Checks that a DynamoDB-compatible service gives back the right data from backups, restores and exports
inputs:
  start-cmd:
    description: A shell command that starts the service on port {port} of 127.0.0.1. Lookback moves its clock, and stops it
    default: ""
  baseline-ref:
    description: The commit or branch to compare with; HEAD^ is what a pull request is merged into. It is checked out with its submodules in another folder, where build-cmd and start-cmd run too
    default: ""
  build-cmd:
    description: With baseline-ref, a shell command that builds the service inside its checkout
    default: ""
  gates:
    description: With baseline-ref, the commands that compare the two builds
    default: check explore soak bench
  explore-options:
    description: Options of `lookback explore`
    default: ""
  soak-options:
    description: Options of `lookback soak`
    default: ""
  bench-options:
    description: Options of `lookback bench`
    default: ""
  endpoint:
    description: Instead of start-cmd, where a running service listens
    default: ""
  expectations:
    description: Without baseline-ref, the file with the verdicts that are known and not a pass
    default: lookback.json
  profile:
    description: smoke checks only the data of each recovery path; gate adds all cheap cases, for pull requests; quick adds more generated data; full runs the whole catalogue
    default: quick
  options:
    description: More options of `lookback check`, such as --filter 'restore*'
    default: ""
runs:
  using: composite
  steps:
    - id: program
      shell: bash
      run: '"$GITHUB_ACTION_PATH/key" >>"$GITHUB_OUTPUT"'
    - id: cached
      if: steps.program.outputs.key != ''
      uses: actions/cache/restore@v6
      with:
        path: ${{ runner.temp }}/lookback
        key: ${{ steps.program.outputs.key }}
    - shell: bash
      run: '"$GITHUB_ACTION_PATH/install"'
    # At the end of the job, it would be saved only if the gate passes.
    - if: steps.program.outputs.key != '' && steps.cached.outputs.cache-hit != 'true'
      uses: actions/cache/save@v6
      with:
        path: ${{ runner.temp }}/lookback
        key: ${{ steps.program.outputs.key }}
    - if: inputs.baseline-ref != ''
      shell: bash
      run: '"$GITHUB_ACTION_PATH/baseline"'
      env:
        BASELINE_REF: ${{ inputs.baseline-ref }}
        BUILD_CMD: ${{ inputs.build-cmd }}
        START_CMD: ${{ inputs.start-cmd }}
        GATES: ${{ inputs.gates }}
        PROFILE: ${{ inputs.profile }}
        OPTIONS: ${{ inputs.options }}
        EXPLORE_OPTIONS: ${{ inputs.explore-options }}
        SOAK_OPTIONS: ${{ inputs.soak-options }}
        BENCH_OPTIONS: ${{ inputs.bench-options }}
    - if: inputs.baseline-ref == ''
      shell: bash
      run: '"$GITHUB_ACTION_PATH/check"'
      env:
        START_CMD: ${{ inputs.start-cmd }}
        ENDPOINT: ${{ inputs.endpoint }}
        EXPECTATIONS: ${{ inputs.expectations }}
        PROFILE: ${{ inputs.profile }}
        OPTIONS: ${{ inputs.options }}
