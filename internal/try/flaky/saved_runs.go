package flaky

import (
	"cmp"
	"errors"
	"fmt"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/internal/try/gotest"
	"github.com/sequitur-kv/sequitur/internal/try/output"
)

// The names of the files that "try test -keep" writes: a list of failed runs, and a test that replays them.
const (
	savedRunsFile  = "testdata/late.txt"
	replayTestFile = "late_runs_test.go"
	replayTestName = "TestLateRuns"

	savedRunsHeader = `# Runs in which tests of this package failed, for "try test -kept" and ` + replayTestFile + `.
# Each line has a test name and a run, in the format of -again. Its comment names the failure.
`
)

// savedRun is a line of savedRunsFile.
type savedRun struct {
	test    string
	run     gotest.Run
	failure string // the comment, which names the subtest and the assertion
}

// readSavedRuns returns the runs that are saved in a package's directory.
func readSavedRuns(dir string) (saved []savedRun, err error) {
	_, err = readRecords(filepath.Join(dir, filepath.FromSlash(savedRunsFile)), true, func(fields []string, comment string) error {
		if len(fields) != 2 {
			return errors.New("want a test name and a run identifier")
		}
		run, err := parseRun(fields[1])
		if err == nil {
			saved = append(saved, savedRun{fields[0], *run, comment})
		}
		return err
	})
	return saved, err
}

// withFailingRuns adds the failing runs of tests to the saved ones. A run replaces an older one of the same failure.
func withFailingRuns(saved []savedRun, tests []*testReport) []savedRun {
	for _, t := range tests {
		for _, f := range t.Failures {
			if f.Finding == nil {
				continue
			}
			add := savedRun{t.Test, f.Finding.Run, strings.TrimSpace(f.Test + " " + f.Assertion)}
			add.run.Day = time.Time{} // fixtures that are renewed later would not be valid on that day
			saved = append(slices.DeleteFunc(saved, func(old savedRun) bool {
				return old.test == add.test && (old.failure == add.failure || old.failure == "")
			}), add)
		}
	}
	slices.SortStableFunc(saved, func(a, b savedRun) int { return cmp.Or(cmp.Compare(a.test, b.test), cmp.Compare(a.failure, b.failure)) })
	return saved
}

// saveFailingRuns implements -keep. It adds the failing runs of tests to the package's file of saved runs, and
// generates a test that replays them.
func (c *command) saveFailingRuns(p *gotest.Package, tests []*testReport) error {
	runs, err := readSavedRuns(p.Dir)
	if err != nil {
		return err
	}
	if runs = withFailingRuns(runs, tests); len(runs) == 0 {
		return nil
	}
	text := savedRunsHeader
	for i := range runs {
		text += strings.TrimSuffix(fmt.Sprint(runs[i].test, " ", formatRun(&runs[i].run), " # ", runs[i].failure), " # ") + "\n"
	}
	if err := output.ReplaceFile(filepath.Join(p.Dir, filepath.FromSlash(savedRunsFile)), text, c.Secrets); err != nil {
		return err
	}
	c.printf("saved the failing runs in %s; go test replays them through %s\n", savedRunsFile, replayTestFile)
	beside, err := parser.ParseFile(token.NewFileSet(), filepath.Join(p.Dir, p.Files[0]), nil, parser.PackageClauseOnly)
	if err != nil {
		return err
	}
	args := []string{"run", output.CommandPackage + "@" + moduleVersion(), "test", "-kept"}
	servers := slices.Clone(c.serverFlags)
	for i := 0; i < len(servers); i += 2 {
		if abs, err := filepath.Abs(servers[i+1]); err == nil && servers[i] == "-schema" { // the test runs in p.Dir
			relative, _ := filepath.Rel(p.Dir, abs)
			servers[i+1] = filepath.ToSlash(cmp.Or(relative, abs))
		}
	}
	args = slices.Concat(args, c.testFlags(c.race), c.givenFlags("leaks", "native", "repeat-all"), servers, c.packageAndArgs("."))
	err = output.CreateFile(filepath.Join(p.Dir, replayTestFile), fmt.Sprintf(replayTestTemplate, beside.Name.Name, args), c.Secrets)
	if errors.Is(err, fs.ErrExist) {
		return nil
	}
	return err
}

const replayTestTemplate = `//go:build !netsim

package %s

import (
	"os/exec"
	"testing"
)

// TestLateRuns replays the runs in ` + savedRunsFile + `, in which a delayed goroutine made a test fail.
func TestLateRuns(t *testing.T) {
	if testing.Short() {
		t.Skip("skipped in short mode: compiles the tests for the simulator")
	}
	output, err := exec.Command("go", %#v...).CombinedOutput()
	if err != nil {
		t.Errorf("%%v\n%%s", err, output)
	}
}
`

// moduleVersion returns the version of this program for use in "go run PACKAGE@VERSION", or "latest" if it has none.
func moduleVersion() string {
	if info, ok := debug.ReadBuildInfo(); ok && strings.HasPrefix(info.Main.Version, "v") && !strings.Contains(info.Main.Version, "+") {
		return info.Main.Version
	}
	return "latest"
}
