// Command try runs a Go program in a simulated world and says whether it keeps what it answered.
// "try test" runs the tests of packages there, and says why one is flaky.
//
//	go run github.com/sequitur-kv/sequitur/cmd/try@latest ./cmd/server
//	go run github.com/sequitur-kv/sequitur/cmd/try@latest test ./...
//
// # Reading order
//
//	main.go, trial.go          flags and exit codes; the steps of one trial
//	programs.go, machines.go   finding and compiling the programs; their machines
//	curl.go, shell.go          requests that the user gives; har.go and openapi.go read them from files
//	source.go                  requests that the routes in the source suggest
//	survey.go, scout.go        what the service answers: each request is tried in a world without faults
//	forms.go, made.go          how a request carries a value; requests about a thing that another one made
//	meaning.go                 what each request turned out to be, in words
//	faults.go                  the kinds of faults, and the runs under each
//	report.go, progress.go     what is printed
//	testfile.go                --write-test
//
// The files of "try test":
//
//	tests.go, testsince.go     flags, and the search; the tests that have changed since a commit
//	testreport.go              what is printed
//	testagain.go, testkept.go  one run again; failures that are kept as a test
package main
