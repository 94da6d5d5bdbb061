package suite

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
	// programPackage is the directory of the package whose Go benchmarks measure programs running in the simulator.
	programPackage = "netsim/program"

	// firstStartBenchFile contains BenchmarkFirstStart. It is copied into checkouts of earlier commits that lack it.
	firstStartBenchFile = "start_test.go"

	// nominalRunTime is the assumed duration of one simulated run of a program. The duration of a benchmark round is
	// divided by it to get a fixed number of runs, so that all compared versions do the same work.
	nominalRunTime = 140 * time.Millisecond
)

// setupSimulatedPrograms sets up the benchmark that measures how many runs of a Go program the simulator completes per
// second. The warm-up round fills the caches of compiled code.
func setupSimulatedPrograms(sys *systemUnderTest) (roundFunc, error) {
	return func(length time.Duration) (roundResult, error) {
		seconds, err := sys.runGoBenchmark("BenchmarkRequests", max(1, int(length/nominalRunTime)))
		return roundResult{values: []float64{1 / seconds}}, err
	}, sys.buildBenchmarkBinary()
}

// setupColdStartBench sets up the benchmark that measures how long the simulator takes to start a program whose
// compiled code is not cached.
func setupColdStartBench(sys *systemUnderTest) (roundFunc, error) {
	file := filepath.Join(sys.tree, programPackage, firstStartBenchFile)
	if _, err := os.Stat(file); errors.Is(err, fs.ErrNotExist) {
		root, err := moduleRoot(sys.ctx)
		if err != nil {
			return nil, err
		}
		text, err := os.ReadFile(filepath.Join(root, programPackage, firstStartBenchFile))
		if err != nil {
			return nil, err
		}
		if err := os.WriteFile(file, text, 0o600); err != nil {
			return nil, err
		}
	}
	return func(time.Duration) (roundResult, error) {
		seconds, err := sys.runGoBenchmark("BenchmarkFirstStart", 1)
		return roundResult{values: []float64{seconds}}, err
	}, sys.buildBenchmarkBinary()
}

func (sys *systemUnderTest) benchmarkBinaryPath() string {
	return filepath.Join(sys.scratch, "program.test")
}

func (sys *systemUnderTest) buildBenchmarkBinary() error {
	return runProgram(sys.ctx, "go", "-C", sys.tree, "test", "-vet=off", "-c", "-o", sys.benchmarkBinaryPath(), "./"+programPackage)
}

// runGoBenchmark runs a Go benchmark for the given number of iterations, and returns the seconds per iteration.
func (sys *systemUnderTest) runGoBenchmark(name string, iterations int) (float64, error) {
	c := newInterruptibleCommand(sys.ctx, sys.benchmarkBinaryPath(), "-test.run", "^$", "-test.bench", "^"+name+"$", "-test.benchtime", fmt.Sprintf("%dx", iterations))
	c.Dir = filepath.Join(sys.tree, programPackage)
	c.Env = append(c.Environ(), "TMPDIR="+sys.scratch)
	text, err := commandOutput(c)
	if err != nil {
		return 0, err
	}
	found := regexp.MustCompile(`([\d.]+) ns/op`).FindSubmatch(text)
	if found == nil {
		return 0, fmt.Errorf("the Go benchmark %s printed no ns/op result: %.200s", name, text)
	}
	nanoseconds, err := strconv.ParseFloat(string(found[1]), 64)
	return nanoseconds / 1e9, err
}
