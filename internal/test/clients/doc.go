// Package clients runs one conformance suite against the clients for Go, Python and TypeScript, using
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
//	bounds_test.go        cases: the limits on calls, health checks and a watch's tokens, at a fake node
//	strict_proxy_test.go  a proxy with nginx's limits, which records tokens
//	go_driver_test.go     the driver for the Go client; go_commands_test.go has its commands
//	faults_test.go        cases: node failures and lost responses
//	discovery_test.go     cases: nodes of other clusters; reusable_address_test.go moves their addresses
//	idempotency_test.go   cases: idempotency keys and retry limits
//	slots_test.go         a case: the streams of idempotency keys follow the cluster's slots
//	shared_stream_test.go a case: a copy of the process continues the client's streams
//	deadlines_test.go     cases: deadlines, and releasing idempotency records
//	lost_writes_test.go   a case: a lost acquisition
//	transactions_test.go  cases: counters, sets, transactions, leases
//	watch_test.go         cases: watches
//	watch_options_test.go cases: watches of named keys, positions, isolated nodes and stalls
//	values_test.go        cases: tags, comparison by value, expiry, large values
//	snapshots_test.go     cases: torn pages, snapshots, read-modify-write transactions
//	lease_queue_test.go   cases: waiting for a lease, and changes together with a lease
//	regions_test.go       cases: the nearest node, and w=local
//	leader_test.go        cases: commands go to the leader, unless there is a reason to avoid it
//	consistency_test.go   cases: the consistency settings
//	isolation_test.go     cases: nodes that are isolated or lag; leases that survive them
//	balancer_test.go      cases: a TCP load balancer; a slow node
//	ranges_test.go        cases: ranges, many keys, Touch and KeepTTL, cookies
//	revisions_test.go     cases: revisions, previous values, bytes, directories
//	examples_test.go      a case that runs the examples while nodes are killed
//	packages_test.go      installing the packages; Python's asyncio client
//	python_test.go        runs the tests of forks and cookies, for what only the Python client has
//	typescript_test.go    runs testdata/*_test.mjs, for what only the TypeScript client has
package clients
