// Package kvsim lists the scenarios that run the store's core in the netsim simulator. A run is a pure function of its
// scenario and seed.
//
// Package harness runs a cluster under faults, and checks the rules of packages noderules, writerules and protocol
// after each step. It has two main workloads. Package invariants sends plain requests, and has its own rules for them.
// Package mixed runs the clients of package workload under the faults of package faults, and package oracle checks what
// they observe. Package volume is a third workload, with much data and steady writers, and checks the lag, memory and
// work per step of the nodes. Package scripted runs the harness for tests with their own clients, such as those of
// package availability, which measure how soon service resumes when links or nodes fail in part. Package disaster
// recovers a cluster that a run has lost. Package bystander adds a client with its own keys to service and volume runs.
// Package scaling has the operators and the rules for clusters with a replica count.
// Package shell has the IO of nodes and clients.
//
// # Reading order
//
//	catalog.go            the scenarios, rules and exemptions of all packages
//	mixed.go              the table of the mixed scenarios
//	volume.go             the table of the volume scenarios
//	swarm.go              the choice of these for the seeds of the swarm
//	removed_scenarios.go  the names of former scenarios, which now run those
package kvsim
