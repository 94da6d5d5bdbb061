//go:build !js && !wasip1

// Package gotest runs a package's unmodified tests in the simulator, and searches for those that fail when a
// goroutine is delayed.
//
//	suite, err := gotest.Build(ctx, pkg) // pkg comes from gotest.ListPackages
//	search, err := suite.NewDelaySearch("TestX", "", options)
//	for search.Step(ctx) { // many runs, each with a seed
//	}
//	result := search.Result()
//
// A run is determined by a seed and a list of delays, each of which holds back the goroutine that reaches a given
// interruption point. The same Run always has the same Outcome.
//
// # Reading order
//
//	list_packages.go, suite.go  listing packages; building one, running its tests, and comparing failures
//	parse_output.go             parses the output of a test binary: which test failed, and its message
//	delay_search.go             finds the goroutine and the line at which a delay makes a test fail
//	minimize_delay.go           finds the shortest such delay
//	order_dependence.go         tests that fail after other tests (-shuffle)
//	edge_dates.go               tests that fail at some date or time of day
//	explain_failure.go          identifies the delayed goroutine of a failing run, and the code that did not wait for it
//	deprecated.go               former names, kept for compatibility
//
// The package has a build constraint because it runs WebAssembly and the go command.
package gotest
