// Package tier lets a test state how expensive it is. A test that calls none of its functions is quick, and must need
// nothing but Go. The environment variable TIER selects the tests that run:
//
//	quick  the quick tests; the default
//	slow   also those that call Slow
//	long   also those that call Long
//	full   also those that call Full, and all tests at their full size
//
// Without TIER, the tests that -run selects run as in the tier full. The flag -short limits the tier to slow.
package tier

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"testing"
)

// A level is an index into names. Each level includes the lower ones.
type level int

const (
	quick level = iota
	slow
	long
	full
)

var names = []string{"quick", "slow", "long", "full"}

// Slow marks a test that takes a second or more.
func Slow(t testing.TB) {
	t.Helper()
	skipBelow(t, slow)
}

// Long marks a test that takes many seconds, compiles programs, or needs git or a shell.
func Long(t testing.TB) {
	t.Helper()
	skipBelow(t, long)
}

// Full marks a test that is too expensive for CI. "make test-all" runs it.
func Full(t testing.TB) {
	t.Helper()
	skipBelow(t, full)
}

// IsFull reports whether tests run at their full size.
func IsFull() bool { return selected() == full }

// Size returns the size of a test, such as its number of random cases: fullSize in the tier full, and otherwise usual.
func Size[T any](usual, fullSize T) T {
	if IsFull() {
		return fullSize
	}
	return usual
}

func skipBelow(t testing.TB, l level) {
	t.Helper()
	if selected() < l {
		t.Skipf("runs with TIER=%s", names[l])
	}
}

// selected returns the level of this run. It exits if TIER is invalid.
func selected() level {
	hasPattern := flag.Lookup("test.run").Value.String() != ""
	l, err := choose(os.Getenv("TIER"), hasPattern, testing.Short())
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(2)
	}
	return l
}

// choose returns the level for the value of TIER and the flags -run and -short.
func choose(name string, hasPattern, short bool) (level, error) {
	l := quick
	if name != "" {
		l = level(slices.Index(names, name))
	} else if hasPattern {
		l = full
	}
	if l < quick {
		return 0, fmt.Errorf("TIER must be quick, slow, long or full, got %q", name)
	}
	if short {
		l = min(l, slow)
	}
	return l, nil
}
