//go:build !js && !wasip1

package gotest

import (
	"context"
	"maps"
)

// Options is the former name of SearchOptions.
//
// Deprecated: use SearchOptions.
type Options = SearchOptions

// Search is the former name of DelaySearch.
//
// Deprecated: use DelaySearch.
type Search = DelaySearch

// Late is the former name of DelayedGoroutine.
//
// Deprecated: use DelayedGoroutine.
type Late = DelayedGoroutine

// Wait is the former name of BlockedTestPosition.
//
// Deprecated: use BlockedTestPosition.
type Wait = BlockedTestPosition

// Hold is the former name of GoroutineDelay.
//
// Deprecated: use GoroutineDelay.
type Hold = GoroutineDelay

// Order is the former name of OrderDependency.
//
// Deprecated: use OrderDependency.
type Order = OrderDependency

// Search is the former name of NewDelaySearch.
//
// Deprecated: use NewDelaySearch.
func (s *Suite) Search(test, pattern string, options SearchOptions) (*DelaySearch, error) {
	return s.NewDelaySearch(test, pattern, options)
}

// Orders runs the named tests, each of which passes alone, together in several orders. It returns a finding for each
// test that then fails.
//
// Deprecated: use SearchTogether.
func (s *Suite) Orders(ctx context.Context, names []string) (map[string]*Finding, error) {
	passing := make([]Result, len(names))
	for i, name := range names {
		passing[i].Test = name
	}
	found, err := s.SearchTogether(ctx, passing, "", SearchOptions{Runs: ordersPerPackage})
	maps.DeleteFunc(found.Findings, func(_ string, f *Finding) bool { return f.Order == nil })
	return found.Findings, err
}

// Needs is the former name of FindTestsThatNeedOthers.
//
// Deprecated: use FindTestsThatNeedOthers.
func (s *Suite) Needs(ctx context.Context, passing, failing []string) (pass []string, err error) {
	return s.FindTestsThatNeedOthers(ctx, passing, failing)
}

// Tests is the former name of TestNames.
//
// Deprecated: use TestNames.
func (s *Suite) Tests(pattern string) ([]string, error) {
	return s.TestNames(pattern)
}

// Rel is the former name of PathInModule.
//
// Deprecated: use PathInModule.
func (p *Package) Rel() string {
	return p.PathInModule()
}

// List is the former name of ListPackages.
//
// Deprecated: use ListPackages.
func List(ctx context.Context, tags string, patterns ...string) ([]Package, error) {
	return ListPackages(ctx, tags, patterns...)
}
