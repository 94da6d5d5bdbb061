package mutants

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/tools/mutants/on"
)

// mutantDetector tries to detect mutants with simulated runs and with tests.
type mutantDetector struct {
	root, dir string // root is the module root; dir holds the built binaries
	overlay   string
	mutants   int
	seconds   float64 // CPU time to spend on the simulated runs of each mutant
	suites    []testSuite

	search  *exec.Cmd
	numbers io.WriteCloser
	results *bufio.Scanner
}

const searchPackage = "internal/tools/mutants/search"

// buildBinary builds the search program, or the tests of a package, with all mutants compiled in.
func (d *mutantDetector) buildBinary(ctx context.Context, pkgDir string) error {
	args := []string{"test", "-c", "-vet=off"}
	if pkgDir == searchPackage {
		args = []string{"build"}
	}
	command := exec.CommandContext(ctx, "go", append(args, "-overlay="+d.overlay, "-o", d.binaryPath(pkgDir), "./"+pkgDir)...)
	command.Dir = d.root
	if output, err := command.CombinedOutput(); err != nil {
		return fmt.Errorf("mutants: package %s does not compile after the mutants were inserted: %w\n%s", pkgDir, err, output)
	}
	return nil
}

func (d *mutantDetector) binaryPath(pkgDir string) string {
	return filepath.Join(d.dir, strings.ReplaceAll(pkgDir, "/", "-")+".exe")
}

// detectBySimulation has the search subprocess run simulations with a mutant enabled. It restarts the subprocess if an
// earlier mutant made it exit.
func (d *mutantDetector) detectBySimulation(ctx context.Context, m mutant) (detectionResult, error) {
	if d.search == nil {
		if err := d.startSearchProcess(ctx); err != nil {
			return detectionResult{}, err
		}
	}
	if _, err := fmt.Fprintln(d.numbers, m.number); err != nil {
		return detectionResult{}, d.stopSearchProcess()
	}
	if !d.results.Scan() {
		if err := d.stopSearchProcess(); err != nil {
			return detectionResult{}, fmt.Errorf("mutants: cannot run the simulations for the mutant %q: %w", m.name, err)
		}
		return detectionResult{by: byRuns, how: "the search process exited"}, nil
	}
	var found struct {
		Met, Changes   bool
		Rule, Scenario string
		Seed           uint64
		Seconds        float64
	}
	if err := json.Unmarshal(d.results.Bytes(), &found); err != nil {
		return detectionResult{}, err
	}
	switch {
	case found.Rule == "the run hangs or exhausts memory":
		_ = d.stopSearchProcess() // the search process has already exited
		fallthrough
	case found.Rule != "":
		return detectionResult{by: byRuns, how: fmt.Sprintf("%s, %s seed %d", found.Rule, found.Scenario, found.Seed), seconds: found.Seconds}, nil
	case !found.Met:
		return detectionResult{how: "not reached by any run"}, nil
	case !found.Changes:
		return detectionResult{how: "no effect on any run", seconds: found.Seconds}, nil
	}
	return detectionResult{how: "no rule is violated", seconds: found.Seconds}, nil
}

func (d *mutantDetector) startSearchProcess(ctx context.Context) (err error) {
	d.search = exec.CommandContext(ctx, d.binaryPath(searchPackage),
		fmt.Sprint(d.mutants), fmt.Sprint(d.seconds), filepath.Join(d.dir, "meets.json"))
	d.search.Stderr = os.Stderr
	if d.numbers, err = d.search.StdinPipe(); err != nil {
		return err
	}
	output, err := d.search.StdoutPipe()
	if err != nil {
		return err
	}
	d.results = bufio.NewScanner(output)
	return d.search.Start()
}

func (d *mutantDetector) stopSearchProcess() error {
	if d.search == nil {
		return nil
	}
	_ = d.numbers.Close()
	err := d.search.Wait()
	d.search = nil
	return err
}

// detectByTests runs the tests of the mutant's package, then those of the whole core, until one fails.
func (d *mutantDetector) detectByTests(ctx context.Context, m mutant) (detectionResult, error) {
	for i, suite := range d.suites {
		if suite.dir != path.Dir(m.file) && i < len(d.suites)-1 {
			continue
		}
		program := d.binaryPath(suite.dir)
		if _, err := os.Stat(program); err != nil {
			if err := d.buildBinary(ctx, suite.dir); err != nil {
				return detectionResult{}, err
			}
		}
		for _, which := range []string{"^TestScripts$", "."} { // run the fastest tests first
			output, err := d.runTests(ctx, program, suite, which, m)
			if ctx.Err() != nil {
				return detectionResult{}, ctx.Err()
			}
			if err != nil {
				return detectionResult{by: byTests, how: suite.dir + " " + firstFailedTestName(output)}, nil
			}
		}
	}
	return detectionResult{by: survived}, nil
}

// runTests runs the tests of a package that match pattern, with a mutant enabled. It stops at the first failure.
func (d *mutantDetector) runTests(ctx context.Context, program string, suite testSuite, pattern string, m mutant) ([]byte, error) {
	command := exec.CommandContext(ctx, program, "-test.failfast", "-test.short", "-test.timeout=3m", "-test.run="+pattern)
	if suite.usesRapid {
		command.Args = append(command.Args, "-rapid.nofailfile")
	}
	command.Dir, command.Env = filepath.Join(d.root, suite.dir), append(os.Environ(), fmt.Sprintf("%s=%d", on.Variable, m.number))
	return command.CombinedOutput()
}

func firstFailedTestName(output []byte) string {
	for line := range bytes.Lines(output) {
		if name, ok := bytes.CutPrefix(bytes.TrimSpace(line), []byte("--- FAIL: ")); ok {
			return string(name)
		}
	}
	return "crashed or timed out"
}
