// Package coordinator runs the writes that take several requests: a write of one key with its retries (SPEC §23), a
// transaction, and the recovery of a transaction whose coordinator has failed (SPEC §24). It has no IO, clocks or
// goroutines, and never calls its node. Nothing in it is persisted.
//
// # Driving a task
//
// NewWrite and NewRecovery return a Task. The node calls Start, and acts on the Output: it routes each Request to an
// owner of its key, and starts each Timer. When one of them ends, the node calls Resume with its ID:
//
//	task.Start(input(), &out)
//	// Later, for each request and timer:
//	task.Resume(input(), id, result, &out)
//
// Exactly one Output has the response. A task may continue after that, for example to let a decision expire.
//
// # Reading order
//
//	api.go           Config, Input, Output, Request and Result
//	task.go          requests and timers in flight, and retries
//	write.go         a write of one key, and the response to any write
//	transaction.go   attempts: taking locks, and proposing the decision
//	home_commit.go   an attempt that takes no locks in the home shard
//	dependencies.go  waiting for missing writes without locks
//	outcome.go       the outcome in a decision, and the response to a transaction
//	resolution.go    requesting a decision, and resolving intents
//	recovery.go      intents and decisions that their coordinator has left open
//	release.go       releasing the records of idempotency streams
package coordinator
