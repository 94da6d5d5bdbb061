// Package clienttest holds the clients in client/python and client/typescript to one list of cases,
// against real nodes. "make test-with WHAT=clients" runs it.
//
// A case gives commands to a driver, a small program in the client's language. A new method needs
// a command in each driver, and one case.
//
// # Reading order
//
//	driver_test.go     the list of cases; starting a driver, and giving it commands
//	testdata/driver.*  the commands: a line of JSON comes in, and one goes out
//	front_test.go      a proxy before a node, through which a case disturbs requests
//	keys_test.go       cases: keys, values, conditions, listings, bad input, closed stores
//	sessions_test.go   cases: what a session has seen
//	size_test.go       cases: sessions stay small
//	strict_test.go     a proxy with nginx's limits, which records tokens
//	go_test.go         a driver for the Go client, which runs the cases of size_test.go
//	faults_test.go     cases: nodes that fail, answers that are lost
//	once_test.go       cases: ids, and for how long a write is repeated
//	changes_test.go    cases: counters, sets, several keys, leases
//	watch_test.go      cases: watches
package clienttest
