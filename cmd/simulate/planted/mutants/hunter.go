package main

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

	"github.com/sequitur-kv/sequitur/cmd/simulate/planted/mutants/on"
)

// hunter tries to detect mutants with simulated runs and with tests.
type hunter struct {
	root, dir string // dir has the programs
	overlay   string
	mutants   int
	seconds   float64 // of processor time for the runs
	suites    []suite

	search  *exec.Cmd
	numbers io.WriteCloser
	results *bufio.Scanner
}

const searcher = "cmd/simulate/planted/mutants/search"

// build builds the search program, or the tests of a package, with all mutants compiled in.
func (h *hunter) build(ctx context.Context, pkgDir string) error {
	args := []string{"test", "-c", "-vet=off"}
	if pkgDir == searcher {
		args = []string{"build"}
	}
	command := exec.CommandContext(ctx, "go", append(args, "-overlay="+h.overlay, "-o", h.program(pkgDir), "./"+pkgDir)...)
	command.Dir = h.root
	if output, err := command.CombinedOutput(); err != nil {
		return fmt.Errorf("mutants: %s does not compile with all mutants: %w\n%s", pkgDir, err, output)
	}
	return nil
}

func (h *hunter) program(pkgDir string) string {
	return filepath.Join(h.dir, strings.ReplaceAll(pkgDir, "/", "-")+".exe")
}

// trySimulation has the search process look for a mutant. The process is restarted if a mutant has ended it.
func (h *hunter) trySimulation(ctx context.Context, m mutant) (outcome, error) {
	if h.search == nil {
		if err := h.start(ctx); err != nil {
			return outcome{}, err
		}
	}
	if _, err := fmt.Fprintln(h.numbers, m.number); err != nil {
		return outcome{}, h.stop()
	}
	if !h.results.Scan() {
		if err := h.stop(); err != nil {
			return outcome{}, fmt.Errorf("mutants: the search for %q failed: %w", m.name, err)
		}
		return outcome{by: byRuns, how: "the search process exited"}, nil
	}
	var found struct {
		Met, Changes   bool
		Rule, Scenario string
		Seed           uint64
		Seconds        float64
	}
	if err := json.Unmarshal(h.results.Bytes(), &found); err != nil {
		return outcome{}, err
	}
	switch {
	case found.Rule == "the run hangs or exhausts memory":
		_ = h.stop() // it has ended by itself
		fallthrough
	case found.Rule != "":
		return outcome{by: byRuns, how: fmt.Sprintf("%s, %s seed %d", found.Rule, found.Scenario, found.Seed), seconds: found.Seconds}, nil
	case !found.Met:
		return outcome{how: "not reached by any run"}, nil
	case !found.Changes:
		return outcome{how: "no effect on any run", seconds: found.Seconds}, nil
	}
	return outcome{how: "no rule is violated", seconds: found.Seconds}, nil
}

func (h *hunter) start(ctx context.Context) (err error) {
	h.search = exec.CommandContext(ctx, h.program(searcher),
		fmt.Sprint(h.mutants), fmt.Sprint(h.seconds), filepath.Join(h.dir, "meets.json"))
	h.search.Stderr = os.Stderr
	if h.numbers, err = h.search.StdinPipe(); err != nil {
		return err
	}
	output, err := h.search.StdoutPipe()
	if err != nil {
		return err
	}
	h.results = bufio.NewScanner(output)
	return h.search.Start()
}

func (h *hunter) stop() error {
	if h.search == nil {
		return nil
	}
	_ = h.numbers.Close()
	err := h.search.Wait()
	h.search = nil
	return err
}

// tryTests runs the tests of the mutant's package, then those of the whole core, until one fails.
func (h *hunter) tryTests(ctx context.Context, m mutant) (outcome, error) {
	for i, suite := range h.suites {
		if suite.dir != path.Dir(m.file) && i < len(h.suites)-1 {
			continue
		}
		program := h.program(suite.dir)
		if _, err := os.Stat(program); err != nil {
			if err := h.build(ctx, suite.dir); err != nil {
				return outcome{}, err
			}
		}
		for _, which := range []string{"^TestScripts$", "."} { // the quickest first
			output, err := h.test(ctx, program, suite, which, m)
			if ctx.Err() != nil {
				return outcome{}, ctx.Err()
			}
			if err != nil {
				return outcome{by: byTests, how: suite.dir + " " + firstFailure(output)}, nil
			}
		}
	}
	return outcome{by: survived}, nil
}

// test runs some tests of a package with a mutant, until one fails.
func (h *hunter) test(ctx context.Context, program string, of suite, which string, m mutant) ([]byte, error) {
	command := exec.CommandContext(ctx, program, "-test.failfast", "-test.short", "-test.timeout=3m", "-test.run="+which)
	if of.usesRapid {
		command.Args = append(command.Args, "-rapid.nofailfile")
	}
	command.Dir, command.Env = filepath.Join(h.root, of.dir), append(os.Environ(), fmt.Sprintf("%s=%d", on.Variable, m.number))
	return command.CombinedOutput()
}

func firstFailure(output []byte) string {
	for line := range bytes.Lines(output) {
		if name, ok := bytes.CutPrefix(bytes.TrimSpace(line), []byte("--- FAIL: ")); ok {
			return string(name)
		}
	}
	return "crashed or timed out"
}
