name: Chancery review
description: Reviews a pull request for wider access, looser rules and new errors, and posts the report as a comment.

inputs:
  paths:
    description: The paths to review, one on each line. The default is the whole repository.
    default: ""
  fail-on:
    description: The checks that fail the job, or none. An approval removes access, rules and gaps.
    default: access,rules,errors,tests,gaps
  args:
    description: Further arguments of chancery review, one on each line, such as --tests=tests.
    default: ""
  archive-url:
    description: The URL of an archive from "make dist". Without it, the action builds Chancery.
    default: ""
  archive-sha256:
    description: The SHA-256 checksum of that archive.
    default: ""
  approvers:
    description: The file of the base branch that lists the logins whose approval counts.
    default: .github/gateway-approvers
  name:
    description: Identifies the comment, if a pull request has several reviews.
    default: review

# An expression in "run" would become shell code, so all values are passed in "env".
runs:
  using: composite
  steps:
    - if: ${{ inputs.archive-url == '' }}
      uses: actions/setup-go@b7ad1dad31e06c5925ef5d2fc7ad053ef454303e # v7.0.0
      with:
        go-version: 1.27.x
        # Its key would come from the reviewed repository's files.
        cache: false
    - name: Keep downloaded charts and compiled Wasm modules
      uses: actions/cache@27d5ce7f107fe9357f9df03efb73ab90386fccae # v5.0.5
      with:
        path: ~/.cache/chancery
        key: chancery-${{ github.run_id }}
        restore-keys: chancery-
    - name: Install Chancery
      shell: bash
      env:
        ARCHIVE_URL: ${{ inputs.archive-url }}
        ARCHIVE_SHA256: ${{ inputs.archive-sha256 }}
      run: bash "$GITHUB_ACTION_PATH/steps.sh" install
    - name: Look for an approval
      shell: bash
      env:
        APPROVERS: ${{ inputs.approvers }}
        TOKEN: ${{ github.token }}
      run: bash "$GITHUB_ACTION_PATH/steps.sh" approval
    - name: Review
      shell: bash
      env:
        PATHS: ${{ inputs.paths }}
        FAIL_ON: ${{ inputs.fail-on }}
        ARGS: ${{ inputs.args }}
      run: bash "$GITHUB_ACTION_PATH/steps.sh" review
    - name: Comment
      if: ${{ !cancelled() }}
      shell: bash
      env:
        NAME: ${{ inputs.name }}
        TOKEN: ${{ github.token }}
      run: bash "$GITHUB_ACTION_PATH/steps.sh" comment
