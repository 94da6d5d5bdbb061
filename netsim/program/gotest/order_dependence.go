//go:build !js && !wasip1

package gotest

import (
	"context"
	"math/rand" //nolint:depguard // go test -shuffle uses this generator
	"slices"
	"strings"
)

// OrderDependency lists the tests that must run before or alongside a test to make it fail.
type OrderDependency struct {
	After  []string `json:"after"`            // a minimal set of the other tests that cause the failure
	Beside bool     `json:"beside,omitempty"` // those tests start after the failing test and run in parallel with it
	// Shuffle is the value of go test -shuffle that produces the order: 0 for source order, -1 if unknown.
	Shuffle int64 `json:"shuffle"`
}

const (
	ordersPerPackage = 6    // orders tried per package: source order, -shuffle=1 and so on
	maxShuffleSeeds  = 1000 // -shuffle values tried to reproduce a minimal order
)

// FindOrderDependentFailures finds tests that depend on the order of execution. It runs the named tests, each of which
// passes alone, together in several orders, and returns a finding for each test that then fails.
func (s *Suite) FindOrderDependentFailures(ctx context.Context, names []string) (map[string]*Finding, error) {
	all, err := s.TestNames("")
	if err != nil {
		return nil, err
	}
	all = slices.DeleteFunc(all, func(name string) bool { return !strings.HasPrefix(name, "Test") }) // examples and fuzz tests run after the tests
	found := map[string]*Finding{}
	for shuffle := range int64(ordersPerPackage) {
		order := slices.DeleteFunc(shuffledOrder(all, shuffle), func(name string) bool { return !slices.Contains(names, name) })
		for len(order) > 1 && ctx.Err() == nil {
			o, err := s.runInOrder(ctx, order)
			if err != nil {
				return nil, err
			}
			test, _, _ := strings.Cut(o.Test, "/")
			at := slices.Index(order, test)
			if !o.failed() || at < 0 {
				break
			}
			if found[test] == nil {
				f := &Finding{Run: Run{Seed: 1}, Outcome: o, Order: &OrderDependency{After: slices.Clone(order[:at])}}
				if alone, err := s.runInOrder(ctx, order[:at+1]); err != nil {
					return nil, err
				} else if !alone.isSameFailure(&o) { // later tests contribute to the failure
					f.Order.After, f.Order.Beside = slices.Delete(slices.Clone(order), at, at+1), true
				}
				if err := s.minimizeOrder(ctx, test, f); err != nil {
					return nil, err
				}
				f.Order.Shuffle = findShuffleSeed(all, f.Order.testSequence(test, f.Order.After))
				found[test] = f
			}
			order = slices.Delete(order, at, at+1) // others may fail as well
		}
	}
	return found, nil
}

// runInOrder runs the given tests once, in order, in one process.
func (s *Suite) runInOrder(ctx context.Context, tests []string) (Outcome, error) {
	r, err := s.newRunner("", "NETSIM_TESTS="+strings.Join(tests, ","))
	if err != nil {
		return Outcome{}, err
	}
	r.searchDeadline, _ = ctx.Deadline()
	return r.runOnce(Run{Seed: 1}, 0), nil
}

// testSequence returns the names of test and of the tests in others, in the order in which they run.
func (o *OrderDependency) testSequence(test string, others []string) []string {
	if o.Beside {
		return append([]string{test}, others...)
	}
	return append(slices.Clone(others), test)
}

// minimizeOrder shrinks f.Order.After, the tests that run first, to a smaller set after which test still fails. It
// tries to remove groups of tests, starting with half of them and ending with single tests.
func (s *Suite) minimizeOrder(ctx context.Context, test string, f *Finding) error {
	for size := (len(f.Order.After) + 1) / 2; size > 0 && len(f.Order.After) > 1; {
		fewer := false
		for from := 0; from < len(f.Order.After) && !fewer && ctx.Err() == nil; from += size {
			some := slices.Delete(slices.Clone(f.Order.After), from, min(from+size, len(f.Order.After)))
			if len(some) == 0 {
				continue
			}
			o, err := s.runInOrder(ctx, f.Order.testSequence(test, some))
			if err != nil {
				return err
			}
			if fewer = o.isSameFailure(&f.Outcome); fewer {
				f.Order.After, f.Outcome = some, o
			}
		}
		if !fewer || size > len(f.Order.After) {
			size /= 2
		}
	}
	return nil
}

// FindTestsThatNeedOthers finds tests that pass only after other tests have run. failing lists tests that fail on their
// own. The result lists those of them that pass when they run in source order together with the tests listed in
// passing.
func (s *Suite) FindTestsThatNeedOthers(ctx context.Context, passing, failing []string) (pass []string, err error) {
	all, err := s.TestNames("")
	for _, name := range failing {
		if err != nil || ctx.Err() != nil {
			break
		}
		var o Outcome
		o, err = s.runInOrder(ctx, slices.DeleteFunc(slices.Clone(all), func(other string) bool { return other != name && !slices.Contains(passing, other) }))
		if slices.ContainsFunc(o.Tests, func(t TestResult) bool { return t.Name == name && t.Result == "PASS" }) {
			pass = append(pass, name)
		}
	}
	return pass, err
}

// shuffledOrder returns the order of tests under go test -shuffle=seed. Seed 0 means source order.
func shuffledOrder(tests []string, seed int64) []string {
	order := slices.Clone(tests)
	if seed != 0 {
		rand.New(rand.NewSource(seed)).Shuffle(len(order), func(i, j int) { order[i], order[j] = order[j], order[i] })
	}
	return order
}

// findShuffleSeed returns a value for go test -shuffle that produces the given relative order of some tests. all lists
// every test of the package. It returns -1 if it finds no such value.
func findShuffleSeed(all, order []string) int64 {
	for seed := range int64(maxShuffleSeeds) {
		some := slices.DeleteFunc(shuffledOrder(all, seed), func(name string) bool { return !slices.Contains(order, name) })
		if slices.Equal(some, order) {
			return seed
		}
	}
	return -1
}
