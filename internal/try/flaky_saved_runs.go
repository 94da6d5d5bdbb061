package try

import (
	"bufio"
	"errors"
	"fmt"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/try/output"
	"github.com/sequitur-kv/sequitur/netsim/program/gotest"
)

// The names of the files that "try test -keep" writes: a list of failed runs, and a test that replays them.
const (
	savedRunsFile  = "testdata/late.txt"
	replayTestFile = "late_runs_test.go"

	savedRunsHeader = `# Runs in which tests of this package failed, for "try test -kept" and ` + replayTestFile + `.
# Each line has a test name and a run, in the format of -again.
`
)

// readSavedRuns returns the runs that are saved in a package's directory, by test name.
func readSavedRuns(dir string) (map[string]*gotest.Run, error) {
	text, err := os.ReadFile(filepath.Join(dir, filepath.FromSlash(savedRunsFile)))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	runs := map[string]*gotest.Run{}
	number := 0
	for lines := bufio.NewScanner(strings.NewReader(string(text))); lines.Scan(); {
		number++
		fields := strings.Fields(lines.Text())
		if len(fields) == 0 || fields[0][0] == '#' {
			continue
		}
		var run replayRunFlag
		if len(fields) != 2 {
			err = errors.New("each line of the file of saved test runs must have a test name and a run identifier, separated by a space")
		} else {
			err = run.Set(fields[1])
		}
		if err != nil {
			return nil, fmt.Errorf("%s:%d: %w", savedRunsFile, number, err)
		}
		runs[fields[0]] = run.run
	}
	return runs, err
}

// saveFailingRuns implements -keep. It adds the failing runs in results to the package's file of saved runs, and
// generates a test that replays them.
func (t *flakyTestCommand) saveFailingRuns(p *gotest.Package, results []gotest.Result) error {
	dir := p.Dir
	runs, err := readSavedRuns(dir)
	if err != nil {
		return err
	}
	lines := map[string]string{}
	for test, run := range runs {
		lines[test] = (&replayRunFlag{run}).String()
	}
	for i := range results {
		if f := results[i].Finding; f != nil && f.Order == nil {
			lines[results[i].Test] = (&replayRunFlag{&f.Run}).String()
		}
	}
	if len(lines) == 0 {
		return nil
	}
	var b strings.Builder
	b.WriteString(savedRunsHeader)
	names := make([]string, 0, len(lines))
	for test := range lines {
		names = append(names, test)
	}
	slices.Sort(names)
	for _, test := range names {
		fmt.Fprintf(&b, "%s %s\n", test, lines[test])
	}
	file := filepath.Join(dir, filepath.FromSlash(savedRunsFile))
	if err := output.ReplaceFile(file, b.String(), t.secrets); err != nil {
		return err
	}
	t.printLine("kept", "%s, which go test repeats from now on: %s", savedRunsFile, replayTestFile)
	beside, err := parser.ParseFile(token.NewFileSet(), filepath.Join(dir, p.Files[0]), nil, parser.PackageClauseOnly)
	if err != nil {
		return err
	}
	err = output.CreateFile(filepath.Join(dir, replayTestFile), fmt.Sprintf(replayTestTemplate, beside.Name.Name, moduleVersion()), t.secrets)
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
	output, err := exec.Command("go", "run", "github.com/sequitur-kv/sequitur/cmd/try@%s", "test", "-kept", ".").CombinedOutput()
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
