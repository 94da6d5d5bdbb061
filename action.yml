name: Try Go tests, or a Go program
description: Runs tests with late goroutines, and fails if one is flaky; or a program while machines lose their power, and fails if it loses what it answered
inputs:
  test:
    description: What follows "try test" on a command line, as ./... or -since origin/main -race ./...
  try:
    description: What follows "try" on a command line, as --faults power ./cmd/server -listen :3000
    default: .
  folder:
    description: The folder of the module
    default: .
runs:
  using: composite
  steps:
    - shell: bash
      working-directory: ${{ inputs.folder }}
      env:
        SOURCE: ${{ github.action_path }}
        ARGUMENTS: ${{ inputs.try }}
        TESTS: ${{ inputs.test }}
      # macOS has Bash 3.2 and the tools of BSD.
      run: |
        needed=$(sed -n 's/^go \([0-9.]*\).*/\1/p' "$SOURCE/go.mod")
        minor() { sed -n 's/^[^0-9]*1\.\([0-9]*\).*/\1/p' <<<"$1"; }
        found=$(go env GOVERSION) || found=
        if [ -z "$found" ] || [ "$(minor "$found")" -lt 21 ]; then
          echo "try: it needs Go 1.21 or later to get Go $needed, and finds ${found:-none}; put actions/setup-go before this step" >&2
          exit 2
        fi
        if [ "$(minor "$found")" -lt "$(minor "$needed")" ]; then
          echo "try: $found is too old for the simulator, so this step uses go$needed"
          export GOTOOLCHAIN="go$needed+auto" # for try, and for the module that it compiles
        fi
        (
          cd "$SOURCE"
          export GOFLAGS=-mod=readonly GOWORK=off GOOS= GOARCH= # those of the job are meant for its own module
          go build -o "$RUNNER_TEMP/try" ./cmd/try
          go build -o "$RUNNER_TEMP/try-split" cmd/try/pasted/split.go
        )
        [ -z "$TESTS" ] || ARGUMENTS="test $TESTS"
        # try-split handles quotes as a shell does, and expands nothing. The words may be secrets, so no file gets them.
        "$RUNNER_TEMP/try-split" "$ARGUMENTS" >/dev/null # ends the step if the input is malformed
        words=()
        while IFS= read -r -d '' word; do words+=("$word"); done < <("$RUNNER_TEMP/try-split" "$ARGUMENTS")
        code=0
        "$RUNNER_TEMP/try" "${words[@]}" | tee "$RUNNER_TEMP/try.txt" || code=$?
        # An indented code block, because the report could close a fenced one.
        { echo; sed 's/^/    /' "$RUNNER_TEMP/try.txt"; } >>"$GITHUB_STEP_SUMMARY"
        exit "$code"
