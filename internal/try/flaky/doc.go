// Package flaky implements "try test". It runs each package once with go test, searches its tests for failures with
// package gotest, and combines both results into one status per test.
//
// # Reading order
//
//	command.go, flags.go  Run, the exit codes and the flags
//	select_tests.go       the tests that a package declares, and those that the flags select
//	changed_tests.go      -since: the tests that a change can affect
//	native.go             running go test, and repeating tests natively
//	side_effects.go       deciding whether a test may run natively again
//	test_log.go           reading the events of go test -json, also for -from
//	package_search.go     the stages of testing one package
//	status.go             ok, FAIL, FLAKY or not tested
//	report.go             the text report
//	reproduce.go          -again, and the commands that reproduce a finding
//	ci_reports.go         -jsonfile and -junitfile
//	accepted.go           -accepted and -accept: findings that do not fail the job
//	saved_runs.go         -keep and -kept: saving failures as a regression test
package flaky
