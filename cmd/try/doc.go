// Command try runs a Go program in a simulated world and says whether it keeps what it answered.
// "try test" runs the tests of packages there, and says why one is flaky.
//
//	go run github.com/sequitur-kv/sequitur/cmd/try@latest ./cmd/server
//	go run github.com/sequitur-kv/sequitur/cmd/try@latest test ./...
//
// # Reading order
//
//	main.go, trial.go         flags and exit codes; the steps of one trial
//	programs.go, machines.go  finding the main packages; compiling them, and naming their machines
//	requests.go               --request and --requests, which package pasted reads
//	source.go                 requests that the routes in the source suggest
//	survey.go, scout.go       which requests write, read and delete; the fault-free world that tries them, and finds the port
//	forms.go, made.go         where a request carries a value; requests about a thing that another one made
//	meaning.go                what each request turned out to be, in words
//	faults.go                 the kinds of faults and their order, the runs under each, shrinking a failure
//	report.go, progress.go    the verdict, --json and the command that repeats a failure; the progress line
//	testfile.go               --write-test
//
// The files of "try test":
//
//	tests.go, testsince.go     flags, the search and its exit code; the tests that have changed since a commit
//	testreport.go              what is printed: who was late, and how often the test fails
//	testagain.go, testkept.go  the flag and command that repeat one run; failures that are kept as a test
package main
