# Starts a DynamoDB-compatible service, and gates it:
#
#   - uses: OWNER/REPOSITORY/.github/actions/check@COMMIT
#     with: { start-cmd: "./emulator --port {port}", expectations: lookback.json }
name: Lookback
description: Checks that a DynamoDB-compatible service gives back the right data from backups, restores and exports
inputs:
  start-cmd:
    description: A shell command that starts the service on port {port} of 127.0.0.1. Lookback moves its clock, and stops it
    default: ""
  endpoint:
    description: Instead of start-cmd, where a running service listens
    default: ""
  expectations:
    description: The file with the verdicts that are known and not a pass
    default: lookback.json
  profile:
    description: smoke checks only the data of each recovery path; quick takes a few minutes; full runs the whole catalogue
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
      uses: actions/cache/restore@v4
      with:
        path: ${{ runner.temp }}/lookback
        key: ${{ steps.program.outputs.key }}
    - shell: bash
      run: '"$GITHUB_ACTION_PATH/install"'
    # At the end of the job, it would be saved only if the gate passes.
    - if: steps.program.outputs.key != '' && steps.cached.outputs.cache-hit != 'true'
      uses: actions/cache/save@v4
      with:
        path: ${{ runner.temp }}/lookback
        key: ${{ steps.program.outputs.key }}
    - shell: bash
      run: '"$GITHUB_ACTION_PATH/check"'
      env:
        START_CMD: ${{ inputs.start-cmd }}
        ENDPOINT: ${{ inputs.endpoint }}
        EXPECTATIONS: ${{ inputs.expectations }}
        PROFILE: ${{ inputs.profile }}
        OPTIONS: ${{ inputs.options }}
