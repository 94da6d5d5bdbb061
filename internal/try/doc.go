// Package try implements the program try: the fault injection for services, and "try test" for flaky tests.
//
// # Reading order
//
//	command.go, trial.go       flags and exit codes; the phases of one trial
//	requests.go                --request, --requests and --login, which package pasted parses
//	discover.go                before the faults: source analysis (packages routes, needs) and the survey (package survey)
//	programs.go, machines.go   finding the main packages; compiling them and setting up their machines
//	servers.go                 --real, --with and --schema: the servers that a program depends on
//	start.go, surveyworld.go   starting the program until it serves, and finding its port; the simulation without faults
//	dryrun.go                  a run with one client, to detect inapplicable rules and nondeterministic responses
//	faults.go, sweep.go        the fault groups and their plans; the runs for each, and shrinking a failure
//	verdict.go                 holds, fails or undecided, and the gaps in coverage
//	report.go, trace.go        --json, printing a failure and the command that reproduces it; trimming its trace
//	progress.go                the progress line
//	writetest.go               --write-test
//	writetest_secrets.go       keeping secrets out of the generated test
//	secrets.go                 collecting secrets; package output masks them in the output
//
// The files of "try test":
//
//	flaky.go          flags, the search and its exit code
//	flaky_since.go    -since: the tests that have changed since a commit
//	flaky_report.go   the report: which goroutine was delayed, and how likely the failure is
//	flaky_replay.go   -again, and the commands that reproduce a run
//	flaky_keep.go     -keep and -kept: saving failures as a regression test
package try
