// Package seeded chooses the seeds of randomized tests: those of the simulator, and those of rapid in any package that
// imports it. By default they are fixed, so that a result depends on the code and not on luck. Environment variables
// select others:
//
//	FRESH=1           random seeds
//	NETSIM_SEED=7     only this seed; for rapid, the first seed
//	NETSIM_SEEDS=500  this many seeds in each test that calls Seeds or Check
//
// For rapid, the flag -rapid.seed overrides the first two. Pass -count=1, or go test may print a cached result.
package seeded

import (
	"flag"
	"fmt"
	"iter"
	"math/rand/v2"
	"os"
	"regexp"
	"runtime"
	"runtime/debug"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

func init() {
	setFlag("rapid.seed", max(1, firstSeed())) // rapid takes zero for a random seed
}

// firstSeed returns the seed with which a test begins.
func firstSeed() uint64 {
	if seed, ok := number("NETSIM_SEED"); ok {
		return seed
	}
	if os.Getenv("FRESH") != "" {
		return rand.Uint64N(1 << 50)
	}
	return 0
}

// number returns the value of an environment variable, and reports whether it is set. It exits if the value is invalid.
func number(variable string) (uint64, bool) {
	text := os.Getenv(variable)
	n, err := strconv.ParseUint(text, 10, 64)
	if text != "" && err != nil {
		fmt.Fprintf(os.Stderr, "%s must be a whole number, got %q\n", variable, text)
		os.Exit(2)
	}
	return n, text != ""
}

func setFlag(name string, value uint64) {
	if err := flag.Set(name, strconv.FormatUint(value, 10)); err != nil {
		panic(err) // rapid defines the flag
	}
}

// Seeds returns the n seeds that a test should simulate. It stops after a seed for which the test fails, and logs the
// command that repeats it.
func Seeds(t testing.TB, n uint64) iter.Seq[uint64] {
	t.Helper()
	if _, ok := number("NETSIM_SEED"); ok {
		n = 1
	} else if count, ok := number("NETSIM_SEEDS"); ok {
		n = max(1, count)
	}
	if t.Failed() { // the next failure could not be attributed to a seed
		return func(func(uint64) bool) {}
	}
	first := firstSeed()
	t.Logf("seeds %d..%d", first, first+n-1)
	return func(yield func(uint64) bool) {
		seed, finished := first, false
		defer func() { // also after t.Fatal or a panic
			if !finished || t.Failed() {
				t.Logf("to repeat seed %d: NETSIM_SEED=%[1]d %s", seed, command(t))
			}
		}()
		for i := range n {
			if seed = first + i; !yield(seed) || t.Failed() {
				break
			}
		}
		finished = true
	}
}

// Check is like rapid.Check, but logs the command that repeats a failure.
func Check(t *testing.T, property func(*rapid.T)) {
	t.Helper()
	checks := flag.Lookup("rapid.checks")
	if count, ok := number("NETSIM_SEEDS"); ok {
		before, _ := strconv.ParseUint(checks.Value.String(), 10, 64) // the flag has validated it
		setFlag(checks.Name, max(1, count))
		t.Cleanup(func() { setFlag(checks.Name, before) })
	}
	seed := flag.Lookup("rapid.seed").Value
	t.Logf("first seed %v", seed)
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("to repeat: %s -rapid.seed=%v -rapid.checks=%v", command(t), seed, checks.Value)
		}
	})
	rapid.Check(t, property)
}

// command returns the command that runs only the test t on this platform, from the root of the module.
func command(t testing.TB) string {
	dir := "."
	if info, ok := debug.ReadBuildInfo(); ok {
		dir += strings.TrimSuffix(strings.TrimPrefix(info.Path, info.Main.Path), ".test")
	}
	goTest := "go test"
	if runtime.GOOS == "js" {
		goTest = `GOOS=js GOARCH=wasm go test -exec "$PWD/scripts/wasm-exec"`
	}
	name, _, _ := strings.Cut(t.Name(), "/")
	return fmt.Sprintf("%s %s -count=1 -run '^%s$'", goTest, dir, regexp.QuoteMeta(name))
}
