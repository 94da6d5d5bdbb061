// Package writerules is the second layer of checks in package harness: the rules that compare the nodes with the record
// of all writes. They apply under every workload. Package invariants has the tests that violate each rule deliberately.
//
// # Reading order
//
//	rules.go          the list of the rules
//	replication.go    dots, and the writes behind applied vectors
//	durability.go     lost writes; outputs that must wait for the disk
//	write_ahead.go    the records that each kind of output must wait for
//	known_content.go  the values that a node may write again while it is low on space
//	sessions.go       timestamps, write concerns
//	requests.go       a forwarded write executes once
//	expiry.go         the collection of tombstones
//	stops.go          rolling restarts
//	backups.go        imports
package writerules
