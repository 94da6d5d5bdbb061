// Package try implements the program try: fault injection for services, and "try test" for flaky tests.
//
// # Reading order
//
//	command.go            Run, the flags and the exit codes
//	service.go            the phases of testing a service
//	user_requests.go      --request, --login, --scenario, --check and "try init"; packages pasted and scenario parse them
//	discover_workload.go  source analysis (packages routes, needs) and trial requests (package survey)
//	schema_hints.go       values for request fields, from the enumerations in the database
//	build_programs.go     compiling the programs and setting up their simulated machines
//	servers.go            --real, --with and --schema: the servers that a program depends on
//	prepare_commands.go   the commands that migrate or seed before the service starts
//	start_program.go      adding servers and settings until the program starts, and finding its port
//	start_fallbacks.go    a second start with the guesses of package fallback, if the first cannot be tested
//	survey_simulation.go  the simulation without faults in which trial requests are sent
//	dryrun.go             a run with one client, to detect inapplicable checks and nondeterministic responses
//	race_search.go        the search for races, which package interleave implements
//	fault_groups.go       the groups of faults that --faults selects, and the simulation plan for each
//	fault_runs.go         running the seeds of a fault group, and shrinking a failure
//	coverage.go           which write routes were checked
//	verdict.go            holds, fails or undecided, and the gaps in coverage
//	report.go             --json, and printing a failure with the command that reproduces it
//	failure_trace.go      removing unrelated events from the trace of a failure
//	progress.go           the progress line
//	writetest.go          --write-test, and keeping secrets out of generated files
//	collect_secrets.go    collecting secrets from flags, files, traffic and statements; package output masks them
//	flaky.go              connects "try test", which package flaky implements, to the console and the servers
package try
