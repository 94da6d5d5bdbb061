package netsimtest

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// replaySavedFailures runs the replay files (capsules) saved for earlier failures, which must now pass. A file that
// belongs to no existing test is also an error, so that it cannot silently stop being run.
func replaySavedFailures(t testing.TB, system lab.System) {
	t.Helper()
	files, _ := filepath.Glob(filepath.Join(capsuleDir, "*.capsule")) // the pattern is valid
	for _, file := range files {
		replayFile(t, system, file)
	}
}

// replayFile replays a capsule if it belongs to this system.
func replayFile(t testing.TB, system lab.System, file string) {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	file = filepath.ToSlash(file)
	name := ""
	capsule, err := lab.ParseCapsule(string(text), func(of string) (lab.System, error) {
		name = of
		return system, nil
	})
	switch {
	case name != "" && name != system.Name():
		if !isNameInTestSource(name) {
			t.Fatalf("netsim: the saved failure %s belongs to %s, which no longer exists; put the test's new name in its \"scenario\" line, or delete the file", file, name)
		}
	case err != nil:
		t.Fatalf("netsim: %s: %s", file, strings.TrimPrefix(err.Error(), "lab: "))
	default:
		replayCapsule(t, file, &capsule)
	}
}

func replayCapsule(t testing.TB, file string, capsule *lab.Capsule) {
	t.Helper()
	if inspectIfRequested(t, capsule.System, &capsule.Case) {
		return
	}
	result := capsule.Run(nil)
	if result.Verdict == lab.Undecided {
		t.Logf("netsim: WARNING: %s has no verdict: %s", file, failureHeadline(&result))
	}
	isSelected := result.Verdict == lab.Violated || flagValue(capsuleFlag) != ""
	if isSelected && flagValue(traceFlag) == "true" {
		capsule.Run(func(line string) { t.Log(line) })
	}
	if result.Verdict == lab.Violated {
		t.Fatalf("netsim: saved failure %s still fails: %s\n%s%s",
			file, failureHeadline(&result), formatTrace(&result)+failureDetails(&result), writePictureIfRequested(capsule))
	}
	for i := range result.Faults {
		if f := &result.Faults[i]; f.Touched == 0 {
			t.Logf("netsim: %s: this fault no longer has an effect: %s", file, faultText(capsule.System, f.Fault))
		}
	}
	if capsule.Verdict == lab.Violated && result.Digest != capsule.Digest {
		searchNearby(t, file, capsule)
	}
}

// maxNearbyTime limits the search around a capsule of a slow system, such as a program.
const maxNearbyTime = 10 * time.Second

// searchNearby fails the test if the bug of a saved failure that now passes shows in a similar run.
func searchNearby(t testing.TB, file string, capsule *lab.Capsule) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), maxNearbyTime)
	defer cancel()
	found, runs := lab.SearchNearby(ctx, capsule, runtime.GOMAXPROCS(0))
	if found == nil {
		t.Logf("netsim: saved failure %s passes, and so do %s like it", file, words.Counted(runs, "run"))
		return
	}
	shrinkAndReportCapsule(t, fmt.Sprintf("saved failure %s passes, but a similar run fails", file), *found, found.Run(nil))
}

// inspectIfRequested prints the state at the moment given by -netsim.inspect. It returns false if the flag is not set.
func inspectIfRequested(t testing.TB, system lab.System, c *lab.Case) bool {
	t.Helper()
	text := flagValue(inspectFlag)
	if text == "" {
		return false
	}
	moment, err := lab.ParseBreakpoint(text)
	if err != nil {
		t.Fatalf("netsim: -%s: %s", inspectFlag, strings.TrimPrefix(err.Error(), "lab: "))
	}
	result := system.Runner().Replay(c, lab.Options{Look: &moment})
	t.Fatalf("netsim: -%s stops the run to print its state, so the test fails without checking the run\n%s", inspectFlag, result.Inside)
	return true
}

// isNameInTestSource reports whether the Go files in the current directory contain a test or plan with this name.
func isNameInTestSource(name string) bool {
	test, _, _ := strings.Cut(name, ".") // drop the name of the subtest
	files, _ := filepath.Glob("*.go")
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err == nil && (strings.Contains(string(text), "func "+test+"(") || strings.Contains(string(text), `"`+name+`"`)) {
			return true
		}
	}
	return len(files) == 0 // the test binary runs without its source files, so assume that it exists
}
