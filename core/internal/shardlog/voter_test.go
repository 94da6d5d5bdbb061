package shardlog_test

import (
	"slices"
	"testing"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/internal/shardlog"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// firstLog is the replica id of the log in firstConfiguration.
const firstLog causal.ReplicaID = 1

// voter drives incarnation 1 without a simulator. The test plays the other voters.
type voter struct {
	*replica
	in shardlog.Input
}

func newVoter(voters int) *voter {
	return &voter{replica: newReplica([]image{blankImage(1, firstConfiguration(voters))}, 1), in: shardlog.Input{Now: retryInterval}}
}

// newLeader returns the leader of term 1, which has begun barrier 1 for a command.
func newLeader(t *testing.T, voters int) *voter {
	t.Helper()
	v := newVoter(voters)
	v.campaign()
	for id := 2; id <= voters; id++ {
		if !v.log().IsLeader() {
			v.receive(view.IncarnationID(id), &wire.LogVote{LogHeader: inTerm(1), Response: true, Granted: true})
		}
	}
	if !v.log().IsLeader() || v.lastBarrierSent() != 1 {
		t.Fatal("the voter does not lead, or has not begun a barrier")
	}
	return v
}

// newLeaderWithOldEntry returns the leader of three voters in term 3. It holds an uncommitted entry of term 1, and has
// begun barrier 1 for its empty entry.
func newLeaderWithOldEntry(t *testing.T) *voter {
	t.Helper()
	v := newVoter(3)
	v.receive(2, appendOf(2, 0, entryID(1, 1)))
	v.receive(2, &wire.LogAck{LogHeader: inTerm(2)}) // 2 no longer leads
	if v.receive(3, &wire.LogVote{LogHeader: inTerm(3), Response: true, Granted: true}); v.lastBarrierSent() != 1 {
		t.Fatal("the voter does not lead, or has not begun a barrier")
	}
	return v
}

func inTerm(term uint64) wire.LogHeader { return wire.LogHeader{Log: firstLog, Term: term} }

// entryID returns the id of an entry that ends with the nth sequence number of a term.
func entryID(term, n uint64) uint64 { return term*wire.IDsPerTerm + n }

// appendOf returns a message with an empty entry, from the leader of a term.
func appendOf(term, prev, id uint64) *wire.LogAppend {
	return &wire.LogAppend{LogHeader: inTerm(term), Entry: &wire.LogEntry{Prev: prev, ID: id, Time: hlc.Time(id)}}
}

func (v *voter) log() *shardlog.Log { return v.logs.Find(firstLog) }

// campaign gives the voter a command while it knows no leader.
func (v *voter) campaign() {
	v.in.Waiting, v.in.Unevaluated, v.in.WantsBarrier = true, true, v.logs.NextBarrier()
	v.advance()
}

// advance ends a step, and reports whether a barrier was completed.
func (v *voter) advance() (confirmed bool) {
	var ready shardlog.Ready
	for v.logs.Advance(v.in, &ready) {
		confirmed = confirmed || ready.Unblocked
	}
	v.endStep()
	v.in.Durable = v.Latest()
	return confirmed
}

// receive handles a message of this voter's epoch, and reports whether a barrier was completed.
func (v *voter) receive(from view.IncarnationID, m shardlog.Message) (confirmed bool) {
	return v.receiveInEpoch(from, v.config.Epoch, m)
}

func (v *voter) receiveInEpoch(from view.IncarnationID, epoch uint64, m shardlog.Message) (confirmed bool) {
	v.outbox = nil
	v.logs.Receive(v.in, from, epoch, m, new(shardlog.Ready))
	return v.advance()
}

// sent returns the messages of type T that v has sent since it last received one.
func sent[T shardlog.Message](v *voter) (messages []T) {
	for i := range v.outbox {
		if m, ok := v.outbox[i].Body.(T); ok && m.Header().Log == firstLog {
			messages = append(messages, m)
		}
	}
	return messages
}

func (v *voter) lastBarrierSent() (barrier uint64) {
	for _, m := range sent[*wire.LogAppend](v) {
		barrier = max(barrier, m.Barrier)
	}
	return barrier
}

func (v *voter) hasSentEntry() bool {
	return slices.ContainsFunc(sent[*wire.LogAppend](v), func(m *wire.LogAppend) bool { return m.Entry != nil })
}

func (v *voter) hasFetchedFrom(source view.IncarnationID) bool {
	return slices.ContainsFunc(v.outbox, func(o outgoing) bool { return o.Kind == kindFetch && o.to == source })
}

// wait lets the time pass after which a log fetches the writes that it is waiting for.
func (v *voter) wait() {
	v.in.Now += heartbeatInterval / 4
	v.advance()
}
