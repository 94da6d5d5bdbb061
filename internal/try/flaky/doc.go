// Package flaky implements "try test". It runs each package once with go test, searches its tests for failures with
// package gotest, and combines both results. The unit of a result is the failure: a subtest and an assertion.
//
// # Reading order
//
//	command.go, flags.go  Run, the exit codes and the flags
//	select_tests.go       the tests that a package declares, and those that the flags select
//	changed_tests.go      -since: the tests that a change can affect
//	file_names.go         the strings in source code that may name a changed file
//	package_graph.go      the dependencies of a test binary, and their files
//	result_cache.go       caching the result of a package
//	test_inputs.go        the variables and files that its tests have read
//	native.go             running go test, and repeating tests natively
//	side_effects.go       deciding whether a test may run natively again
//	test_log.go           reading the events of go test -json
//	package_search.go     the stages of testing one package
//	failure.go            the results of a test and of its failures
//	status.go             deciding them: ok, FAIL, FLAKY or not tested
//	source.go             the statement at a position, which identifies an assertion across edits
//	report.go             the text report
//	describe.go           the explanation of one failure
//	reproduce.go          -again, and the commands that reproduce a finding
//	ci_reports.go         -jsonfile and -junitfile
//	accepted.go           -accepted and -accept: findings that do not fail the job
//	saved_runs.go         -keep and -kept: saving failures as a regression test
//
// The flag -from searches for the failures in a log, which are called targets:
//
//	text_log.go           reading the text output of go test and gotestsum
//	log_packages.go       reading the file, and finding its packages in the module
//	symptom.go            the assertions, crashes and races in the output of a test
//	locate.go             finding the statement that has printed a message
//	target.go             comparing a failure with a target
//	from.go               directing the search, and its result: reproduced, gone or not reproduced
//	reproduction.go       remembering a reproduction, and following its lines through edits
package flaky
