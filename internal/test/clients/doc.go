// Package clients runs one conformance suite against the clients in client/python and client/typescript, using
// real nodes. Run it with "make test-with WHAT=clients".
//
// A test case sends commands to a driver, a small program in the client's language. A new client method needs a
// command in each driver and a test case.
//
// # Reading order
//
//	driver_test.go        the list of cases; starting a driver and sending it commands
//	testdata/driver.*     the drivers, which read and write one line of JSON per command
//	fault_proxy_test.go   a proxy in front of a node, with which a case injects faults
//	keys_test.go          cases: keys, values, conditions, listings, bad input, secured clusters
//	sessions_test.go      cases: session guarantees
//	session_size_test.go  cases: sessions stay small
//	strict_proxy_test.go  a proxy with nginx's limits, which records tokens
//	go_driver_test.go     a driver for the Go client, which runs the session size cases
//	faults_test.go        cases: node failures and lost responses
//	idempotency_test.go   cases: idempotency keys and retry limits
//	transactions_test.go  cases: counters, sets, transactions, leases
//	watch_test.go         cases: watches
package clients
