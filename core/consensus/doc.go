// Package consensus is a replicated log: the Raft of go.etcd.io/raft/v3 as a part of a deterministic
// state machine. Messages, proposals and readings of a monotonic clock go in; messages, records and
// committed entries come out; it does no IO and has no randomness but the generator that it is given.
//
// # Durability
//
// Raft lets a node send some messages before it has written its log, and wants others held back. Here all of them
// wait: whoever runs a Log must not let anything that a call produced leave the node before the records of that call,
// and of all calls before it, are durable. A Log counts its records as written at once, and so a leader counts an
// entry towards the majority that its own disk lacks still. That is safe, because whatever reveals the commitment
// (messages, answers, a commit index on record) comes from the same call or a later one and so waits for the entry
// itself to be durable here. Should this node crash before that, the entry may be lost, and nobody ever learned that
// it was committed.
//
// # What was made pure
//
// The library draws election timeouts from crypto/rand and counts them in ticks. Its ticks never reach that timeout
// here: a Log has its own timers, starts elections itself, and checks its quorum itself, so that a leader cut off
// from the majority steps down. Nor are leadership transfer, joint consensus and read indexes used. Messages and
// records have an encoding of their own, canonical, which protocol buffers do not promise to be.
//
// # Identity
//
// The ID of a node is that of a life: a node that lost its memory takes part under a new one, as a
// learner at first, and never votes twice in a term.
//
// # When half of the voters forget
//
// A majority has to let a new life in, and there is none when half of an even number of voters lost their
// memory: in a cluster of two, when one did. A Log that is told for certain that these lives are over
// (Bury) then counts them as agreeing to whatever all other voters agree to, each of them: it steps their
// answers into the library. With their votes the dead are removed and new lives promoted, and majorities
// are usual ones again. More than half is beyond help (Status.Lost).
//
// # Why that is safe
//
// Whoever is buried must be over, or have been removed by a committed entry of this very log. Let V be the
// voters, D the buried half of them, and R the rest. A quorum is a set of voters whose agreement elects a
// leader, or commits an entry: any majority of V, and now R as well.
//
// Any two quorums have a voter in common that remembers what it agreed to:
//   - Two majorities do, as always.
//   - A majority has more than half of V and R has half, so they share somebody; and all of R were alive when
//     R agreed, which was after D had died.
//   - Two halves that share nobody would each have been dead before the other one agreed.
//
// The proofs that a term has one leader, and that each leader has all committed entries (Ongaro and Ousterhout,
// In search of an understandable consensus algorithm, 5.4.3), use nothing else of majorities. So they hold.
//
// That was for voters who stay the same. Raft changes them one at a time, because majorities before and after
// such a change intersect. R need not: of voters 1 and 2 that become 1, 2 and 3, node 1 is a half before, and
// nodes 2 and 3 are a majority after. Three rules make up for it:
//   - Pending: voters after a change that is in the log must agree too, all that are not buried, and at most
//     half of them may be (split, canvass). For the change may be committed, and what followed it as well.
//   - Steady: a leader appends nothing on top of a change that it does not know to be committed, but the
//     first entry of its term, which is beyond its power. Or it could decide by the voters before the change
//     what the rest after it knows nothing of.
//   - Settled: the rest acts only when an entry after the last change is committed that is not the first of its
//     term (Status.Settled; leaders append one, see settle). Its leader knew of the change, and leaders that do
//     not cannot be elected any more, nor commit anything. Until then, half of the voters is too many to lose.
//
// small_test.go finds every state of small logs, and no two decisions in them that contradict each other; without
// any one of the three rules it finds some, and tells how it comes to them: go test -v -run NeedTheRules. A leader
// that removes itself must stop leading, too: it is in no quorum of those who stay.
//
// If somebody brings back the disk of a life that is buried, that one is exhumed as soon as it is heard of. It remembers what it agreed to,
// and lacks what the rest has decided. So it counts as one who was away, as long as somebody of the rest remembers.
//
// A life that the log itself removed may be buried though it still runs and does not know. Whoever buries
// it has the entry that removed it, all of R will have what R decides, and a majority with
// such lives in it needs somebody of R, who votes for nobody that lacks it. Only if all of
// R lose their memory, too, may those lives decide as if nothing had happened since.
//
// # Reading order
//
//	consensus.go, timer.go  Log: Propose, Ready, Compact; election time-outs, heartbeats, a leader that steps down
//	members.go, deaths.go   adding, promoting and removing voters; buried lives, and deciding with half of the voters
//	message.go, judge.go    messages as bytes; which of them the library may see
//	storage.go, again.go    what is on record, and the check of that. logger.go drops the log of the library
package consensus
