// Package oracle checks a history of requests and responses against the guarantees of the store. It sees what clients
// see, and knows nothing about the protocol. Its only other inputs are facts about the injected faults: how wrong the
// clocks were, whether a quorum was reachable, and which writes were on destroyed disks only.
//
// A command is a write that a quorum decides. A write is plain instead if its client asks for that, its changes need no
// quorum, and none of its keys is guarded. A reset is a PUT, a DELETE or the acquisition of a lease. An update is an
// addition to a counter or an insertion into a set. The guarantees are:
//
//  1. A session never reads older data than it has seen, directly or through the writes that it has read.
//  2. A committed or confirmed write is not lost. Of concurrent writes the later one wins, but counters and sets merge.
//  3. Commands are strictly serializable, and the fencing tokens of a lease increase.
//  4. A command becomes visible only once it is committed.
//  5. A command sees every plain write that its session has seen or that a majority has confirmed.
//  6. A write with an idempotency key takes effect once.
//  7. A reader sees all of a transaction or none of it.
//  8. A rejected request or a failed condition changes no key.
//  9. A read with a quorum is strictly serializable with all commands.
//  10. Each command raises the revision of its key, and all responses agree on the revision of a write.
//  11. Once a command has changed a key based on its state, all writes of the key are commands, until it is deleted or
//     expires. Only a replica that does not have that command yet can accept a plain write.
//
// A reset of a set removes the earlier insertions and keeps the later ones. A reset of a counter also discards later
// plain additions that did not see it. An addition by a command can override a plain reset that it did not see. The
// response to a command must report that it was committed. docs/store/guarantees.md lists all limits, and Exemptions
// those that the checks have to allow for.
//
// A strong read, one with a quorum, is checked like any read, and must also see what a command would (guarantee 5). If
// all calls are strong, the whole history must be strictly serializable. A strong page, and a snapshot that is not
// marked as stale, must see every earlier command, and every plain write that a majority has acknowledged.
//
// Values must identify the writes that produced them; value.go explains how.
//
// # Reading order
//
//	history.go     the input
//	value.go       decoding a value into its writes
//	check.go       Check, the rules and the exemptions
//	event.go       grouping the attempts of a write; the order of timestamps
//	response.go    checks of single responses, and of responses with the same idempotency key
//	visibility.go  the causal past of each request, and the writes that it must see
//	explain.go     whether a value is consistent with those writes
//	guard.go       the keys that only commands may write
//	expiry.go      when values expire, and updates of counters and sets that do
//	loss.go        commands that are retried after they were lost with their disks
//	page.go        pages and directory listings
//	revision.go    revisions
//	serial.go      strict serializability of commands and strong reads, with package linearize
//	exact.go       its model of a key that only commands write
//	causal.go      one order of resets for all sessions, with package checker
//	written.go     whether a value was ever written, for runs beyond the guarantees
//	bitset.go      sets of small integers
package oracle
