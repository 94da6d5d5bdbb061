package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"time"
)

const (
	// programPackage contains the Go benchmarks of simulated programs.
	programPackage = "netsim/program"

	// startFile contains BenchmarkFirstStart. It is copied into earlier trees that lack it.
	startFile = "start_test.go"

	// runTime converts the length of a round to a number of runs, which is the same for all trees.
	runTime = 140 * time.Millisecond
)

// setupPrograms sets up the row that measures program runs per second. Its warm-up fills the caches of compiled code.
func setupPrograms(e *system) (roundFunc, error) {
	return func(length time.Duration) (outcome, error) {
		seconds, err := e.benchmark("BenchmarkRequests", max(1, int(length/runTime)))
		return outcome{values: []float64{1 / seconds}}, err
	}, e.buildBenchmarks()
}

// setupFirstStart sets up the row that measures the first start of a program that is not cached.
func setupFirstStart(e *system) (roundFunc, error) {
	file := filepath.Join(e.tree, programPackage, startFile)
	if _, err := os.Stat(file); errors.Is(err, fs.ErrNotExist) {
		root, err := moduleRoot(e.ctx)
		if err != nil {
			return nil, err
		}
		text, err := os.ReadFile(filepath.Join(root, programPackage, startFile))
		if err != nil {
			return nil, err
		}
		if err := os.WriteFile(file, text, 0o600); err != nil {
			return nil, err
		}
	}
	return func(time.Duration) (outcome, error) {
		seconds, err := e.benchmark("BenchmarkFirstStart", 1)
		return outcome{values: []float64{seconds}}, err
	}, e.buildBenchmarks()
}

func (e *system) benchmarks() string { return filepath.Join(e.scratch, "program.test") }

func (e *system) buildBenchmarks() error {
	return execute(e.ctx, "go", "-C", e.tree, "test", "-vet=off", "-c", "-o", e.benchmarks(), "./"+programPackage)
}

// benchmark runs a Go benchmark for the given number of iterations, and returns the seconds per iteration.
func (e *system) benchmark(name string, times int) (float64, error) {
	c := command(e.ctx, e.benchmarks(), "-test.run", "^$", "-test.bench", "^"+name+"$", "-test.benchtime", fmt.Sprintf("%dx", times))
	c.Dir = filepath.Join(e.tree, programPackage)
	c.Env = append(c.Environ(), "TMPDIR="+e.scratch)
	text, err := output(c)
	if err != nil {
		return 0, err
	}
	found := regexp.MustCompile(`([\d.]+) ns/op`).FindSubmatch(text)
	if found == nil {
		return 0, fmt.Errorf("%s has no result: %.200s", name, text)
	}
	nanoseconds, err := strconv.ParseFloat(string(found[1]), 64)
	return nanoseconds / 1e9, err
}
