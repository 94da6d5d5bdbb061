//go:build !js && !wasip1

// Package gotest runs the tests of a package as they are, each run in a simulated machine, and looks for those that fail
// when a goroutine is late.
//
//	suite, err := gotest.Build(ctx, pkg)    // one of gotest.List
//	result := suite.Search(ctx, "TestX", …) // many runs, each under a seed
//
// A run is decided by a seed, and by the goroutines that are held back: whichever comes to a point, for so long. The same
// Run has the same Outcome.
//
// # Reading order
//
//	list.go, suite.go    the packages of a pattern; building one, a run of its tests, and whether two runs fail alike
//	words.go             parses what a test binary prints: which test failed, and its message
//	search.go, least.go  finds the goroutine that must not be late, and the line; the shortest delay that is enough
//	order.go, dates.go   tests that fail after other tests (-shuffle); tests that fail at some date or time of day
//	blame.go             names, in a run that was found, the late goroutine and the place that did not wait
//
// It has a build constraint because it runs WebAssembly, and the go command.
package gotest
