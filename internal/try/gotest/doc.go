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
//	list_packages.go, suite.go  listing packages, and building one
//	test_patterns.go            the patterns of -run and -skip
//	runner.go, outcome.go       executing one run, and its verdict
//	failures.go                 the failures of a run, and their identity across runs
//	parse_output.go             the output of a test binary: which test failed, and its message
//	stack_dump.go               parsing goroutine stacks
//	blocked_goroutines.go       deadlocks, leaks and idle workers
//	livelock.go                 distinguishing an endless loop from a long computation
//	source_files.go             the loops and synchronizing statements of the module
//	delay_search.go             the search for one test: its budget and its result
//	baseline.go                 its first run, and the failures that every run has
//	finding_set.go              the best finding for each failure
//	goal.go                     searching for a known failure
//	search_rounds.go            the seeds and delays that each round tries
//	share_time.go               sharing a time limit among the searches of a package
//	delay_candidates.go         choosing where to delay a goroutine
//	several_delays.go           runs with more than one delay
//	same_line.go                holding two goroutines at the same statement
//	library_delays.go           delays in dependencies and net/http
//	subtests.go                 delays in each subtest, and generated names
//	timeouts.go                 long delays, which may outlast sleeps but must spare timeouts
//	pace.go                     tests that compute until a timer stops them
//	clocks.go                   start times, clock ticks and time zones
//	calendar.go                 the ends of months and years, and the changes of daylight saving time
//	causes.go                   confirming the cause of a failure, and finding the shortest delay
//	order_dependence.go         running tests together, in several orders and in parallel
//	shuffle.go                  the orders of go test -shuffle
//	explain_failure.go          the delayed goroutine of a failing run, and the code that did not wait for it
//	randomness.go               the map loops and random numbers of a failing run
//	module_types.go             type-checking the module, to recognize its maps
//	native_overlay.go           reproducing a delay with go test -overlay
//	footprint.go                the effects of a test outside its process, over all of its runs
//	inputs.go                   the inputs of the tests, and their sources of variation
//	native_binary.go            repeating tests outside the simulator
//
// The package has a build constraint because it runs WebAssembly and the go command.
package gotest
