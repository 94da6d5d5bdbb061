// Package volume defines the scenarios in which the store holds much more data than it moves at a time. Clients write
// at a steady rate, links have latency and bandwidth, and a node has to catch up, copy a shard, import a backup or free
// many keys meanwhile. Three rules check that this is fast enough, takes bounded memory, and happens in small steps.
// They measure records, messages and memory, and do not rely on the progress that a node reports. The runs take place in
// package harness, under its node rules and write rules.
//
// # Reading order
//
//	scenario.go     the scenarios, and the faults and operations of a seed
//	scale.go        the amount of data, the links, and the limits of the nodes
//	request.go      operations, and their syntax in capsules
//	keys.go         the keys and values
//	client.go       sending the requests of an operation
//	run.go          running a case
//	cluster.go      its cluster in package harness
//	quorums.go      when the client of package bystander must be served
//	report.go       its statistics
//	node.go         observing a node
//	disk.go         the keys on a node's disk
//	rule_lag.go     lag shrinks while the links have spare capacity
//	rule_memory.go  memory beyond the data stays bounded
//	heap.go         measuring the memory of a machine
//	rule_step.go    the work of one step does not grow with the data
//	safety.go       causal consistency, atomic visibility and convergence
package volume
