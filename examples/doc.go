// Package examples contains five small applications built on package client. None of them needs code for writes with an
// unknown outcome. Their test runs them together on six nodes, injects faults, and checks each application's
// guarantees.
//
// # Reading order
//
//	inventory.go        exact stock levels: bounded counters
//	rate_limiter.go     an exact rate limiter: a bounded counter with a time to live
//	bank.go             transfers between accounts: transactions, snapshots and watches
//	job_queue.go        jobs that finish exactly once: a lease released together with the result
//	leader_election.go  leader election: writes that are conditional on a lease
package examples
