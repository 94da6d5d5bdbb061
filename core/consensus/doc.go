// Package consensus is a replicated log. It wraps go.etcd.io/raft/v3 for use in a deterministic state machine:
// messages, proposals and monotonic clock readings go in, and messages, records and committed entries come out. It does
// no IO, and its only randomness is the generator that it is given.
//
// # Durability
//
// Raft allows some messages to be sent before the log is written, and requires others to wait. Here all of them wait:
// no output of a call may leave the node until the records of that call, and of all earlier calls, are durable.
//
// A Log treats its records as written at once, so a leader counts an entry toward the majority before its own disk has
// it. That is safe because everything that reveals the commit (messages, responses, a persisted commit index) comes
// from the same call or a later one, and so waits until the entry is durable here. If the node crashes before that, the
// entry may be lost, but no other node or client has learned that it was committed.
//
// # Determinism
//
// The library takes random election timeouts from crypto/rand and counts them in ticks. Here its ticks never reach that
// timeout. A Log has its own timers, starts elections itself, and checks its quorum itself, so that a leader cut off
// from the majority steps down. It does not use leadership transfer, joint consensus or read indexes. Messages and
// records have their own canonical encoding, which protocol buffers do not guarantee.
//
// # Identity
//
// An ID identifies an incarnation. A node that has lost its data rejoins under a new ID, at first as a learner, and so
// never votes twice in a term.
//
// # When half of the voters lose their data
//
// Admitting a new incarnation takes a majority. There is none when exactly half of the voters have lost their data,
// such as one node in a cluster of two. Once the caller has marked these incarnations as dead with MarkDead, the Log
// counts the dead voters as agreeing to anything that every other voter agrees to, by passing responses to the library
// on their behalf. With these votes it removes the dead voters and promotes the new incarnations, and then ordinary
// majorities apply again. The log cannot recover from the loss of more than half (Status.Lost).
//
// # Why that is safe
//
// Like Raft itself, the argument assumes that disks keep what they have synced. A dead incarnation must then have ended,
// or have been removed by a committed entry of this same log. Let V be the voters, D the dead half, and R the rest. A
// quorum is a set of voters whose agreement elects a leader or commits an entry: any majority of V, and now also R.
//
// Any two quorums share a voter that remembers its votes and entries:
//   - Two majorities do, as usual.
//   - A majority has more than half of V and R has half, so they share a voter. All of R were alive when R agreed, which
//     was after D had died.
//   - Two disjoint halves would each have had to die before the other agreed.
//
// The proofs that a term has one leader, and that each leader has all committed entries (Ongaro and Ousterhout,
// In search of an understandable consensus algorithm, 5.4.3), use no other property of majorities, so they still hold.
//
// That argument assumes a fixed set of voters. Raft changes the voters one at a time, because the majorities before and
// after such a change intersect. R need not intersect them: if the voters 1 and 2 become 1, 2 and 3, then node 1 is a
// half before the change, and nodes 2 and 3 are a majority after it. Three rules close this gap:
//   - Pending: if the log contains a change, all surviving voters after the change must agree too, and at most half of
//     those voters may be marked as dead (splitVotersIfHalfDead, requestVotesOfPendingVoters). The change, and entries after
//     it, may be committed.
//   - Steady: a leader appends nothing after a change that it does not know to be committed, except for the first entry
//     of its term, which it cannot avoid. Otherwise the old voters could commit an entry that the surviving half of the
//     new voters does not have.
//   - Settled: R acts only after an entry has been committed that follows the last change and is not the first of its
//     term (Status.Settled; leaders append one, see finalizeVoterChange). That entry's leader knew of the change, and
//     leaders that do not can no longer be elected or commit. Until then, the log cannot survive the loss of half of
//     the voters.
//
// model_check_test.go visits every state of small logs, and finds no two contradictory decisions. With any one of the
// three rules disabled it finds some, and prints a trace: go test -v -run NeedTheRules. A leader that removes itself
// must also step down, since it belongs to no quorum of the remaining voters.
//
// If an operator restores the disk of a dead incarnation, UnmarkDead revives it as soon as it is heard from. It
// remembers its votes and entries, and has missed R's later decisions. So it is equivalent to a node that was down, as
// long as some member of R still has its data.
//
// An incarnation that the log itself has removed may be marked as dead although it is still running and unaware of
// that. A node that marks it has the entry that removed it, and all of R will have every entry that R commits. A
// majority that includes such incarnations needs a member of R, which votes for no candidate that lacks these entries.
// Only if all of R lose their data too can those incarnations decide as if nothing had happened since.
//
// # Reading order
//
//	consensus.go         Log: Propose, Ready, Compact
//	election_timers.go   election timeouts, heartbeats, stepping down
//	membership.go        adding, promoting and removing voters
//	spread.go            choosing voters from different failure domains
//	dead_voters.go       dead incarnations, and deciding with half of the voters
//	message_encoding.go  the encoding of messages
//	receive.go           Step, and which messages the library may see
//	storage.go           the persisted state
//	restart_check.go     a check for tests that the state survives a restart
//	logger.go            discards the library's log
package consensus
