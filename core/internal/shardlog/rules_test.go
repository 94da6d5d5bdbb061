package shardlog_test

import (
	"slices"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/internal/shardlog"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	_ "github.com/sequitur-kv/sequitur/internal/test/seeded" // for the flags that the planted bugs pass to every test
)

// These tests cover the clauses of SPEC §22 that a short sweep may miss: they need a rare order of events, or only save
// time.

// plainWriteOf2 is a plain write of incarnation 2 in the first configuration.
var plainWriteOf2 = causal.Coverage{{Slots: logSlots, Vector: causal.Vector{{Replica: 3, Seq: 1}}}}

// Rule 8.
func TestVotesCarryTheClock(t *testing.T) {
	const ahead = hlc.Time(1 << 60)
	v := newVoter(3)
	v.campaign()
	v.receive(2, &wire.LogVote{LogHeader: inTerm(1), Time: ahead, Response: true, Granted: true})
	if !v.log().IsLeader() || v.clock < ahead {
		t.Errorf("leader: %v, with the persisted clock %v; want a leader at %v", v.log().IsLeader(), v.clock, ahead)
	}
	v.receive(3, &wire.LogVote{LogHeader: inTerm(2)})
	if votes := sent[*wire.LogVote](v); len(votes) != 1 || !votes[0].Granted || votes[0].Time < ahead {
		t.Errorf("sent %+v, want a vote with the time %v", votes, ahead)
	}
}

// Rule 7.
func TestSplitVoteIsNotRepeated(t *testing.T) {
	// nextCampaign returns when a voter begins term 2, after it has split the vote of term 1 with a rival.
	nextCampaign := func(self, rival view.IncarnationID) time.Duration {
		v := newVoter(3)
		v.replica = newReplica([]image{blankImage(self, firstConfiguration(3))}, 1)
		v.campaign()
		v.receive(rival, &wire.LogVote{LogHeader: inTerm(1)})
		v.receive(rival, &wire.LogVote{LogHeader: inTerm(1), Response: true})
		for len(sent[*wire.LogVote](v)) == 0 && v.in.Now < 10*retryInterval {
			v.in.Now += retryInterval / 100
			v.advance()
		}
		return v.in.Now
	}
	if first, second := nextCampaign(1, 2), nextCampaign(2, 1); second-first < retryInterval/4 || second > 2*retryInterval {
		t.Errorf("the candidates campaign again at %v and %v; want the second at least %v later, and by %v", first, second, retryInterval/4, 2*retryInterval)
	}
}

// Rule 8.
func TestCandidateFetchesLongerLog(t *testing.T) {
	v := newVoter(3)
	v.campaign()
	if v.receive(2, &wire.LogVote{LogHeader: inTerm(1), Last: entryID(1, 1), Response: true}); !v.hasFetchedFrom(2) {
		t.Error("the candidate starts no state transfer")
	}
}

// Rules 9 and 18.
func TestNewLeaderCommitsEarlierTerms(t *testing.T) {
	v := newLeaderWithOldEntry(t)
	if v.receive(3, &wire.LogAck{LogHeader: inTerm(3), Barrier: 1}); !v.hasSentEntry() {
		t.Fatal("the leader appends no empty entry")
	}
	if _, ok := v.logs.Begin(); ok || v.log().LastApplied() != 0 {
		t.Error("the leader evaluates commands, or applies the old entry, before its own entry is committed")
	}
	v.receive(3, &wire.LogAck{LogHeader: inTerm(3), Match: entryID(3, 1)})
	if _, ok := v.logs.Begin(); !ok || v.log().LastApplied() != entryID(3, 1) {
		t.Error("the leader does not apply both entries, or evaluates no commands")
	}
}

// Rule 11.
func TestBarrierNeedsItsOwnResponses(t *testing.T) {
	v := newLeader(t, 3)
	first := &wire.LogAck{LogHeader: inTerm(1), Barrier: 1}
	v.in.WantsBarrier = v.logs.NextBarrier()
	if !v.receive(2, first) || v.lastBarrierSent() != 2 {
		t.Fatal("a command that arrived during barrier 1 does not get barrier 2")
	}
	if v.receive(3, first) {
		t.Error("a response to barrier 1 completes barrier 2")
	}
	if !v.receive(3, &wire.LogAck{LogHeader: inTerm(1), Barrier: 2}) {
		t.Error("a quorum does not complete barrier 2")
	}
}

// Rule 12.
func TestLeaderCollectsCommands(t *testing.T) {
	v := newLeader(t, 3)
	v.receive(2, &wire.LogAck{LogHeader: inTerm(1), Barrier: 1})
	batch, ok := v.logs.Begin()
	if !ok {
		t.Fatal("the leader cannot add an entry after a barrier")
	}
	batch.AddEmpty(1)
	batch.Append(new(shardlog.Ready))
	v.in.WantsBarrier = v.logs.NextBarrier()
	v.advance()
	if batch, _ := v.logs.Begin(); !batch.IsEarly() {
		t.Error("the leader adds an entry while a small one is in flight")
	}
	v.receive(2, &wire.LogAck{LogHeader: inTerm(1), Match: entryID(1, 1)})
	if batch, _ := v.logs.Begin(); !batch.IsEarly() || v.lastBarrierSent() != 2 {
		t.Error("the next entry does not wait for the barrier that a command needs")
	}
	v.receive(2, &wire.LogAck{LogHeader: inTerm(1), Barrier: 2, Have: plainWriteOf2})
	if batch, _ := v.logs.Begin(); batch.IsEarly() || batch.Confirmed() != 1 {
		t.Error("a barrier that waits for a plain write is complete, or delays the commands that need none")
	}
}

// Rule 12.
func TestBusyLeaderAwaitsGroup(t *testing.T) {
	v, entries := newLeader(t, 3), uint64(0)
	// commit commits an entry of eight commands, and then gives the leader one more.
	commit := func() {
		v.in.Commands = 8
		v.receive(2, &wire.LogAck{LogHeader: inTerm(1), Barrier: v.logs.NextBarrier() - 1})
		batch, _ := v.logs.Begin()
		batch.AddEmpty(hlc.Time(entries + 1))
		batch.Append(new(shardlog.Ready))
		v.advance()
		entries++
		var ready shardlog.Ready
		v.logs.Receive(v.in, 2, v.config.Epoch, &wire.LogAck{LogHeader: inTerm(1), Match: entryID(1, entries)}, &ready)
		for next := v.logs.NextBarrier(); v.logs.Advance(v.in, &ready); {
			v.in.Commands, v.in.WantsBarrier = 1, next
		}
	}
	hasBegunBarrier := func() bool { v.advance(); return v.logs.NextBarrier() > v.in.WantsBarrier }
	if commit(); hasBegunBarrier() {
		t.Fatal("the leader does not wait for more commands")
	}
	if v.in.Commands = 7; !hasBegunBarrier() {
		t.Fatal("the leader keeps waiting although the clients are back")
	}
	commit()
	wake := v.logs.NextWakeTime(time.Hour)
	if wake > v.in.Now+heartbeatInterval/100 || hasBegunBarrier() {
		t.Fatalf("the leader wakes after %v, or does not wait", wake-v.in.Now)
	}
	if v.in.Now = wake; !hasBegunBarrier() {
		t.Fatal("the wait does not end")
	}
	if commit(); !hasBegunBarrier() {
		t.Error("the leader waits again after it has waited in vain")
	}
}

// Rule 17.
func TestFollowerFetchesWhatAnEntryNeeds(t *testing.T) {
	needsWrite, needsEntry := appendOf(1, 0, entryID(1, 1)), appendOf(1, entryID(1, 1), entryID(1, 2))
	needsWrite.Entry.Needs, needsEntry.Commit = plainWriteOf2, entryID(1, 1)
	for m, missing := range map[*wire.LogAppend]causal.Vector{needsWrite: plainWriteOf2.At(0), needsEntry: {{Replica: firstLog, Seq: entryID(1, 1)}}} {
		v := newVoter(5)
		v.receive(2, m)
		if v.wait(); v.holds(firstLog, m.Entry.ID) || !v.hasFetchedFrom(2) {
			t.Errorf("without %v, the follower appends the entry, or starts no state transfer", missing)
		}
		v.install(&contents{Applied: missing})
		if v.advance(); !v.holds(firstLog, m.Entry.ID) {
			t.Errorf("with %v, the follower does not append the entry", missing)
		}
	}
}

// Rule 18.
func TestFollowerCommitsOnAppend(t *testing.T) {
	for voters := 2; voters <= 5; voters++ {
		v := newVoter(voters)
		if v.receive(2, appendOf(2, 0, entryID(1, 1))); v.log().LastApplied() != 0 {
			t.Errorf("%d voters: an entry of an earlier term is committed by itself", voters)
		}
		v.receive(2, appendOf(2, entryID(1, 1), entryID(2, 1)))
		if got, want := v.log().LastApplied() == entryID(2, 1), voters <= 3; got != want {
			t.Errorf("%d voters: the entry of the current term is committed: %v, want %v", voters, got, want)
		}
	}
}

// Rule 18.
func TestCommitIndexOfAnotherTerm(t *testing.T) {
	v := newVoter(5)
	v.receive(2, appendOf(1, 0, entryID(1, 1)))
	if v.receive(3, &wire.LogAppend{LogHeader: inTerm(2), Commit: entryID(2, 1)}); v.log().LastApplied() != 0 {
		t.Error("the commit of an entry of term 2 applies an entry of term 1, which it may have replaced")
	}
}

// Rule 18.
func TestLeaderAnnouncesCommit(t *testing.T) {
	v := newLeader(t, 5)
	batch, ok := v.logs.Begin()
	if !ok {
		t.Fatal("the leader cannot add an entry")
	}
	batch.AddEmpty(1)
	batch.Append(new(shardlog.Ready))
	ack := &wire.LogAck{LogHeader: inTerm(1), Match: entryID(1, 1)}
	v.in.WantsBarrier = 0
	if v.receive(2, ack); v.log().LastApplied() != 0 {
		t.Error("two of five voters commit an entry")
	}
	v.receive(3, ack)
	if !slices.ContainsFunc(sent[*wire.LogAppend](v), func(m *wire.LogAppend) bool { return m.Commit == ack.Match }) {
		t.Error("the leader does not announce the commit")
	}
}

// Rule 19.
func TestFollowerDropsLaterEpoch(t *testing.T) {
	v, m := newVoter(3), appendOf(1, 0, entryID(1, 1))
	m.Barrier = 1
	if v.receiveInEpoch(2, v.config.Epoch+1, m); v.holds(firstLog, m.Entry.ID) || len(sent[*wire.LogAck](v)) > 0 {
		t.Error("the follower accepts an entry or a barrier from a later epoch")
	}
	if v.receive(2, m); !v.holds(firstLog, m.Entry.ID) || len(sent[*wire.LogAck](v)) != 2 {
		t.Error("the follower does not acknowledge the entry and the barrier in its own epoch")
	}
}

// Rule 19.
func TestLeaderDropsLaterEpoch(t *testing.T) {
	v, m := newLeader(t, 3), &wire.LogAck{LogHeader: inTerm(1), Barrier: 1}
	if v.receiveInEpoch(2, v.config.Epoch+1, m) {
		t.Error("a response from a later epoch completes the barrier")
	}
	if !v.receive(2, m) {
		t.Error("a response from the leader's epoch does not complete the barrier")
	}
}

// Rule 20. The log closes while a new leader runs the barrier for its empty entry.
func TestSealNeedsNewBarrier(t *testing.T) {
	v := newLeaderWithOldEntry(t)
	v.adopt(withVoters(v.config, 2, 3, 4))
	if v.receive(3, &wire.LogAck{LogHeader: inTerm(3), Barrier: 1}); v.hasSentEntry() {
		t.Fatal("the seal rests on a barrier that began before the log was closed")
	}
	if v.receive(3, &wire.LogAck{LogHeader: inTerm(3), Barrier: 2}); !v.hasSentEntry() {
		t.Error("no seal follows the new barrier")
	}
}

// SPEC §18: an entry that is not applied yet may be replaced by one with an earlier time.
func TestPromisedTime(t *testing.T) {
	const latest = hlc.Time(1 << 60)
	first, second := entryID(1, 1), entryID(1, 2)
	v := newVoter(5)
	v.receive(2, appendOf(1, 0, first))
	v.receive(2, appendOf(1, first, second))
	for _, step := range []struct {
		commit uint64
		want   hlc.Time
	}{{0, 0}, {first, hlc.Time(first)}, {second, latest}} {
		if v.receive(2, &wire.LogAppend{LogHeader: inTerm(1), Commit: step.commit}); v.logs.PromisedTime(latest) != step.want {
			t.Errorf("with the commit index %d, the promised time is %v, want %v", step.commit, v.logs.PromisedTime(latest), step.want)
		}
	}
}

// A log that is dead or has retired leaves nothing on the disk.
func TestEndedLogDeletesItsRecords(t *testing.T) {
	for name, end := range map[string]func(*view.Configuration){
		"dead":    func(c *view.Configuration) { c.Logs[0].Dead = true },
		"retired": func(c *view.Configuration) { c.Logs = c.Logs[1:] },
	} {
		v := newVoter(5)
		if v.receive(2, appendOf(1, 0, entryID(1, 1))); len(v.records) != 2 {
			t.Fatalf("%d records, want a term and an entry", len(v.records))
		}
		c := withVoters(v.config, 2, 3, 4)
		end(c)
		if v.adopt(c); v.log() != nil || len(v.records) != 0 {
			t.Errorf("a %s log still runs, or leaves %d records", name, len(v.records))
		}
	}
}
