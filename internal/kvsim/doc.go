// Package kvsim lists the scenarios that run the store's core in the netsim simulator. A run is a pure function of its
// scenario and seed.
//
// There are two main harnesses. Package mixed tests the store as a black box: it runs the clients of package workload
// under the faults of package faults, and package oracle checks what they observe. Package invariants also inspects the
// nodes after each step. Package shell has the parts that both use, and both check the shard logs with package
// protocol. Package volume runs the nodes with much data and steady writers, and checks their lag, memory and work per
// step. Package availability measures how soon service resumes when links or nodes fail in part.
//
// # Reading order
//
//	catalog.go            the scenarios, rules and exemptions of all harnesses
//	mixed.go              the table of the mixed scenarios
//	volume.go             the table of the volume scenarios
//	removed_scenarios.go  the names of former scenarios, which now run those
package kvsim
