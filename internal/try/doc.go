// Package try implements the program try: fault injection for services, and "try test" for flaky tests.
//
// A service is tested in phases, each of which reads the results of the earlier ones. The flags and the source yield a
// subject. An attempt starts it in a deployment, and finds a workload. A faultTester runs that workload, and returns
// testResults. Together these are the evidence from which the verdict is computed.
//
// # Reading order
//
//	command.go            Run, the flags and the exit codes
//	options.go            the values of the flags, and the command that reproduces a failure
//	service.go            the phases of testing a service
//	user_requests.go      --request, --login, --scenario and --check; packages pasted and scenario parse them
//	analyze_source.go     source analysis (packages routes, needs), and the names of routes
//	build_programs.go     compiling the programs
//	servers.go            --real, --with and --schema: the servers that a program depends on
//	prepare_commands.go   the commands that migrate or seed before the service starts
//	deployment.go         the programs with their settings and servers, as simulated machines
//	start_program.go      adding servers and settings until the program starts, and finding its port
//	survey_simulation.go  the simulation without faults in which trial requests are sent
//	discover_workload.go  one attempt to start the service and send trial requests (package survey)
//	schema_hints.go       values for request fields, from the enumerations in the database
//	workload.go           the requests of the simulated clients
//	dryrun.go             a run with one client, to detect inapplicable checks and nondeterministic responses
//	start_fallbacks.go    further attempts, such as one with the guesses of package fallback, and choosing the best
//	scenario_runs.go      running a scenario from top to bottom, and "try init"
//	fault_groups.go       the groups of faults that --faults selects, and the simulation plan for each
//	fault_runs.go         running the seeds of a fault group, and shrinking a failure
//	race_search.go        the search for races, which package interleave implements
//	test_results.go       the results of all runs
//	coverage.go           which write routes were checked
//	verdict.go            holds, fails or undecided, and the gaps in coverage
//	report.go             printing failures and the verdict, and --json
//	transcript.go         the lines and warnings of the report
//	failure_trace.go      removing unrelated events from the trace of a failure
//	progress.go           the progress line
//	writetest.go          --write-test, and keeping secrets out of generated files
//	collect_secrets.go    collecting secrets from flags, files, traffic and statements; package output masks them
//	flaky.go              connects "try test", which package flaky implements, to the console and the servers
package try
