package netsimtest

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/netsim"
)

// Case is one run to check.
//
// Deprecated: describe the system as a lab.Plan and pass it to Sweep.
type Case[M any] struct {
	Config netsim.Config[M]
	// Check, if not nil, checks the world after a run without a violation, for example for liveness or agreement.
	Check func(w *netsim.World[M]) error
	// Situations lists the probes that a sweep must hit at least once. A sweep that misses one fails.
	Situations []string
}

// Run builds and runs the cases for the seeds from 1 to seeds, and stops the test at the first failure. It runs seed
// 1 twice to detect nondeterminism.
//
// Deprecated: use Sweep, which also shrinks, explains and saves failures.
func Run[M any](t testing.TB, seeds int, build func(seed netsim.Seed) Case[M]) {
	t.Helper()
	if only := netsim.Seed(uintFlagValue(seedFlag)); only != 0 {
		c := build(only)
		if flagValue(traceFlag) == "true" {
			c.Config.Trace = func(line string) { t.Log(line) }
		}
		c.run(t, only)
		return
	}
	last := cmp.Or(uintFlagValue(seedsFlag), uint64(seeds))
	var events uint64
	var faults, effective int
	var promised []string
	reached := map[string]bool{}
	for seed := netsim.Seed(1); seed <= netsim.Seed(last); seed++ {
		c := build(seed)
		w := c.run(t, seed)
		if seed == 1 && build(1).run(t, 1).Digest() != w.Digest() {
			t.Fatal(nondeterminismMessage(1))
		}
		events, faults, effective = events+w.Events(), faults+len(w.Faults()), effective+len(effectiveFaults(w))
		promised = append(promised, c.Situations...)
		for _, probe := range w.Probes() {
			reached[probe.Name] = true
		}
	}
	t.Logf("netsim: %d seeds, %d events, %d of %d faults had an effect", last, events, effective, faults)
	slices.Sort(promised)
	if missed := slices.DeleteFunc(slices.Compact(promised), func(name string) bool { return reached[name] }); len(missed) > 0 {
		t.Fatalf("netsim: %d seeds never reached %s; run more seeds, or use stronger faults", last, strings.Join(missed, ", "))
	}
}

// run runs the world of a case, and stops the test if that fails.
func (c Case[M]) run(t testing.TB, seed netsim.Seed) *netsim.World[M] {
	t.Helper()
	w, err := netsim.New(c.Config)
	more := ""
	if err == nil {
		defer w.Close()
		if err = w.Run(); err == nil && c.Check != nil {
			err = c.Check(w)
		}
		if err == nil {
			return w
		}
		more = "\ntrace:     add -v -" + traceFlag + "\nfaults that had an effect:"
		for line := range strings.Lines(effectiveFaults(w).Format(w.Names())) {
			more += "\n  " + strings.TrimSpace(line)
		}
	}
	if violation := (*netsim.Violation)(nil); errors.As(err, &violation) && violation.Panic {
		more += fmt.Sprintf("\n%s", violation.Stack)
	}
	t.Fatalf("netsim: seed %d: %s\nreproduce: go test -run '%s' -%s=%d%s",
		seed, strings.TrimPrefix(err.Error(), "netsim: "), regexp.QuoteMeta(t.Name()), seedFlag, seed, more)
	return nil
}

// effectiveFaults returns the faults that had an effect on the run.
func effectiveFaults[M any](w *netsim.World[M]) (faults netsim.Schedule) {
	for _, report := range w.Faults() {
		if report.Touched > 0 {
			faults = append(faults, report.Fault)
		}
	}
	return faults
}
