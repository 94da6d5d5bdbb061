// Command try runs a Go program in a simulated world and says whether it keeps what it answered.
// "try test" runs the tests of packages there, and says why one is flaky.
//
//	go run github.com/sequitur-kv/sequitur/cmd/try@latest ./cmd/server
//	go run github.com/sequitur-kv/sequitur/cmd/try@latest test ./...
//
// # Reading order
//
//	main.go, trial.go         flags and exit codes; the steps of one trial
//	requests.go               --request, --requests and --login; package pasted reads them
//	look.go                   before the faults: reading the source (packages routes, needs), and the survey (package survey)
//	programs.go, machines.go  finding the main packages; compiling them, and what their machines have
//	servers.go                --real, --with and --schema: the servers that a program gets
//	start.go, scout.go        attempts until the program serves, and its port; the world without faults
//	rehearse.go               a run with one client: rules that do not fit, and answers that do not repeat
//	faults.go, disturb.go     the kinds of faults and their plans; the runs under each, and shrinking a failure
//	verdict.go                holds, fails or undecided, and what was not tested
//	report.go, story.go       --json, a failure in words and the command that repeats it; the lines of its story
//	progress.go, testfile.go  the progress line; --write-test, with testsecrets.go for the secrets that the test needs
//	secrets.go                collecting secrets; package internal/output masks them in the output
//
// The files of "try test":
//
//	tests.go, testsince.go     flags, the search and its exit code; the tests that have changed since a commit
//	testreport.go              what is printed: who was late, and how often the test fails
//	testagain.go, testkept.go  the flag and command that repeat one run; failures that are kept as a test
package main
