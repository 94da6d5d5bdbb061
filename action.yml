name: Try Go tests, or a Go program
description: Finds flaky Go tests by delaying goroutines, or checks a Go service for lost writes under simulated faults
inputs:
  test:
    description: Arguments for "try test", such as -from test.log, ./... or -since origin/main -race ./...
  try:
    description: Arguments for "try", such as --faults power ./cmd/server -listen :3000. Ignored if "test" is set
    default: .
  folder:
    description: The directory of the Go module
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
      # macOS has Bash 3.2 and BSD tools.
      run: |
        needed=$(sed -n 's/^go \([0-9.]*\).*/\1/p' "$SOURCE/go.mod")
        minor() { sed -n 's/^[^0-9]*1\.\([0-9]*\).*/\1/p' <<<"$1"; }
        found=$(go env GOVERSION) || found=
        if [ -z "$found" ] || [ "$(minor "$found")" -lt 21 ]; then
          echo "try: Go 1.21 or later is required to download Go $needed, but found ${found:-none}; add actions/setup-go before this step" >&2
          exit 2
        fi
        if [ "$(minor "$found")" -lt "$(minor "$needed")" ]; then
          echo "try: $found is too old for the simulator, so this step uses go$needed"
          export GOTOOLCHAIN="go$needed+auto" # for try, and for the module that it compiles
        fi
        (
          cd "$SOURCE"
          export GOFLAGS=-mod=readonly GOWORK=off GOOS= GOARCH= # the job's settings apply only to its own module
          go build -o "$RUNNER_TEMP/try" ./cmd/try
          go build -o "$RUNNER_TEMP/try-split" internal/try/pasted/split.go
        )
        [ -z "$TESTS" ] || ARGUMENTS="test $TESTS"
        # try-split handles quotes as a shell does, and expands nothing. The arguments may be secrets, so they are never written to a file.
        "$RUNNER_TEMP/try-split" "$ARGUMENTS" >/dev/null # ends the step if the input is malformed
        words=()
        while IFS= read -r -d '' word; do words+=("$word"); done < <("$RUNNER_TEMP/try-split" "$ARGUMENTS")
        code=0
        "$RUNNER_TEMP/try" "${words[@]}" | tee "$RUNNER_TEMP/try.txt" || code=$?
        # An indented code block, because the report could close a fenced one.
        { echo; sed 's/^/    /' "$RUNNER_TEMP/try.txt"; } >>"$GITHUB_STEP_SUMMARY"
        exit "$code"
