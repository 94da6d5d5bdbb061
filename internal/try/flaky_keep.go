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

// The files that -keep writes: a list of failed runs, and a test that replays them.
const (
	keptRuns = "testdata/late.txt"
	keptTest = "late_runs_test.go"

	keptHead = `# Runs in which tests of this package failed, for "try test -kept" and ` + keptTest + `.
# Each line has a test name and a run, in the format of -again.
`
)

// readKeptRuns returns the runs that are saved in a package's directory, by test name.
func readKeptRuns(dir string) (map[string]*gotest.Run, error) {
	text, err := os.ReadFile(filepath.Join(dir, filepath.FromSlash(keptRuns)))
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
		var run runFlag
		if len(fields) != 2 {
			err = errors.New("want a test name and a run, separated by a space")
		} else {
			err = run.Set(fields[1])
		}
		if err != nil {
			return nil, fmt.Errorf("%s:%d: %w", keptRuns, number, err)
		}
		runs[fields[0]] = run.run
	}
	return runs, err
}

// keep adds the failures of a package to its saved runs.
func (t *testCommand) keep(p *gotest.Package, results []gotest.Result) error {
	dir := p.Dir
	runs, err := readKeptRuns(dir)
	if err != nil {
		return err
	}
	lines := map[string]string{}
	for test, run := range runs {
		lines[test] = (&runFlag{run}).String()
	}
	for i := range results {
		if f := results[i].Finding; f != nil && f.Order == nil {
			lines[results[i].Test] = (&runFlag{&f.Run}).String()
		}
	}
	if len(lines) == 0 {
		return nil
	}
	var b strings.Builder
	b.WriteString(keptHead)
	names := make([]string, 0, len(lines))
	for test := range lines {
		names = append(names, test)
	}
	slices.Sort(names)
	for _, test := range names {
		fmt.Fprintf(&b, "%s %s\n", test, lines[test])
	}
	file := filepath.Join(dir, filepath.FromSlash(keptRuns))
	if err := output.ReplaceFile(file, b.String(), t.secrets); err != nil {
		return err
	}
	t.printLine("kept", "%s, which go test repeats from now on: %s", keptRuns, keptTest)
	beside, err := parser.ParseFile(token.NewFileSet(), filepath.Join(dir, p.Files[0]), nil, parser.PackageClauseOnly)
	if err != nil {
		return err
	}
	err = output.CreateFile(filepath.Join(dir, keptTest), fmt.Sprintf(keptSource, beside.Name.Name, moduleVersion()), t.secrets)
	if errors.Is(err, fs.ErrExist) {
		return nil
	}
	return err
}

const keptSource = `//go:build !netsim

package %s

import (
	"os/exec"
	"testing"
)

// TestLateRuns replays the runs in ` + keptRuns + `, in which a delayed goroutine made a test fail.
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

// moduleVersion returns the version with which "go run" gets this same command.
func moduleVersion() string {
	if info, ok := debug.ReadBuildInfo(); ok && strings.HasPrefix(info.Main.Version, "v") && !strings.Contains(info.Main.Version, "+") {
		return info.Main.Version
	}
	return "latest"
}
