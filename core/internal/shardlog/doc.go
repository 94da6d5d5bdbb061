// Package shardlog implements the Raft log that orders the commands of a shard: conditional writes, idempotent writes
// and transactions (SPEC §22). It has no IO, clocks or goroutines, and knows nothing of requests.
//
// A log has fixed voters. An entry holds the versions that some commands write, and is applied to the store only once it
// is committed. The log writes under a replica id of its own, so the store's applied vector records how far it is
// applied. The store is therefore the log's snapshot: an applied entry is dropped, and a voter that has fallen behind
// catches up with an ordinary state transfer. An idle log sends no messages.
//
// # Driving the logs
//
// A node has one Logs. It passes each new configuration to Adopt, and each message to Receive. At the end of each step
// it calls Advance until that returns false:
//
//	for logs.Advance(input(), &ready) {
//		// Respond to the commands that ready.Outcome has decided.
//		// If ready.Evaluate is set, add commands to logs.Begin(), and append that batch.
//	}
//
// Calls run one way: from the node to Logs, and from Logs to the Replica under it.
//
// # Reading order
//
//	api.go       Config, Replica, Input and Ready
//	logs.go      the logs of a node: configurations, messages, and the stages of Advance
//	log.go       the state of one log, and the writes that it waits for
//	election.go  terms, campaigns and votes
//	leader.go    barriers, replicating entries, and the seal
//	transfer.go  which voters are fit to lead, and passing on the leadership
//	batch.go     building an entry from commands
//	group.go     waiting for more commands under load
//	follower.go  accepting entries
//	commit.go    applying entries, and following state transfers
//	records.go   persisting and restoring votes and entries
package shardlog
