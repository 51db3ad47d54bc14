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
    - shell: bash
      run: '"$GITHUB_ACTION_PATH/install"'
    - shell: bash
      run: '"$GITHUB_ACTION_PATH/check"'
      env:
        START_CMD: ${{ inputs.start-cmd }}
        ENDPOINT: ${{ inputs.endpoint }}
        EXPECTATIONS: ${{ inputs.expectations }}
        PROFILE: ${{ inputs.profile }}
        OPTIONS: ${{ inputs.options }}
