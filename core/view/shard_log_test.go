package view_test

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
)

// A modelLog is the committed state of a shard's log. The model assumes a correct Raft: an entry commits in one step.
type modelLog struct {
	slots   shard.Set
	last    uint64               // the last committed entry
	holders []view.IncarnationID // the quorum that accepted it
	seal    hlc.Time             // the time of the seal; zero until it is committed
	counted bool                 // the configuration has recorded the seal
}

// runLogs lets p commit an entry in each log in which it votes and has a quorum. In a closed log that is the seal.
func (w *world) runLogs(p *process) {
	for i := range p.applied.Logs {
		l := &p.applied.Logs[i]
		m := w.logs[l.Replica]
		if l.Dead || !slices.Contains(l.Voters, p.life) {
			continue
		}
		if l.Fixed {
			if slices.Contains(m.holders, p.life) {
				p.applyEntries(l, m.last)
			}
			continue
		}
		var quorum []view.IncarnationID
		if !p.applied.IsQuorum(l, func(i int) bool {
			voter := w.process(l.Voters[i])
			if voter == nil || voter.applied == nil || voter.applied.Epoch != p.applied.Epoch {
				return false
			}
			quorum = append(quorum, voter.life)
			return true
		}) {
			continue
		}
		if l.Stage == view.Serving && m.seal != 0 {
			w.t.Fatalf("a quorum of log %d does not know that it is closed, although it is sealed", l.Replica)
		}
		if m.seal == 0 {
			m.last, m.holders = m.last+1, quorum
		}
		if p.applyEntries(l, m.last); l.Stage == view.Closed {
			if m.seal == 0 {
				m.seal = hlc.Time(1 + below(1000).Draw(w.t, "time"))
			}
			w.flight = append(w.flight, view.Seal{Final: causal.Dot{Replica: l.Replica, Seq: m.last}, Time: m.seal})
		}
	}
}

// applyEntries records that a voter has applied a log up to last. It does so even in slots that it is handing over.
func (p *process) applyEntries(l *view.ShardLog, last uint64) {
	dot := causal.Dot{Replica: l.Replica, Seq: last}
	p.have, _ = p.have.Raise(&l.Slots, 0, dot)
	p.truth, _ = p.truth.Raise(&l.Slots, 0, dot)
}

// upgrade proposes the upgrade in the epoch that p knows, which may be outdated.
func (w *world) upgrade(p *process) {
	w.flight = append(w.flight, view.Upgrade{Release: release.V050, Epoch: p.applied.Epoch, Time: 1})
}

// checkLogs verifies that each shard with owners has one open log, whose voters are these owners.
func (w *world) checkLogs(c *view.Configuration) {
	for i := range c.Shards {
		s := &c.Shards[i]
		var owners []view.IncarnationID
		for _, m := range s.Serving {
			owners = append(owners, c.Members[m].Life)
		}
		slices.Sort(owners)
		logs := slices.DeleteFunc(slices.Clone(c.Logs), func(l view.ShardLog) bool { return !open(&l.Assignment) || !l.Slots.Intersects(&s.Slots) })
		if !c.HasShardLogs() || len(owners) == 0 {
			if len(logs) > 0 {
				w.t.Fatalf("shard %v has a log: %q", s.ID, describe(c))
			}
		} else if len(logs) != 1 || logs[0].Shard != s.ID || logs[0].Slots != s.Slots || !slices.Equal(logs[0].Voters, owners) {
			w.t.Fatalf("shard %v has no log of its owners, or several: %q", s.ID, describe(c))
		}
	}
	for i := range c.Logs {
		w.checkLog(c, &c.Logs[i])
	}
	for id, earlier := range w.logs {
		for i := range c.Logs {
			if l := &c.Logs[i]; earlier.counted && l.Replica > id && l.Slots.Intersects(&earlier.slots) && l.After < earlier.seal {
				w.t.Fatalf("%s, but log %d was sealed at %d", describeLog(l), id, earlier.seal)
			}
		}
	}
}

// checkLog verifies that a log is dead exactly if most of its voters have ended, that its final is otherwise its seal,
// and that its voters keep its slots until it retires.
func (w *world) checkLog(c *view.Configuration, l *view.ShardLog) {
	if _, used := w.owners[l.Replica]; used {
		w.t.Fatalf("%s has the replica id of a node", describeLog(l))
	}
	if w.logs[l.Replica] == nil {
		w.logs[l.Replica] = &modelLog{slots: l.Slots}
	}
	m, ended := w.logs[l.Replica], 0
	for _, voter := range l.Voters {
		if held := slotsOf(c, voter, func(*view.Assignment) bool { return true }); c.HasEnded(voter) {
			ended++
		} else if !held.Contains(&l.Slots) {
			w.t.Fatalf("%s, but %s has dropped its slots", describeLog(l), lifeName(voter))
		}
	}
	if l.Dead != (2*ended > len(l.Voters)) {
		w.t.Fatalf("%s, and %d voters have ended", describeLog(l), ended)
	}
	if l.Fixed && !l.Dead {
		if m.counted = true; m.seal == 0 || len(l.Finals) != 1 || l.Finals[0].Seq != m.last {
			w.t.Fatalf("%s, but its last entry is %d", describeLog(l), m.last)
		}
	}
}

// retiredLog returns the entries of a retiring log that all owners must hold: all committed ones, unless it is dead.
func (w *world) retiredLog(before, c *view.Configuration, l *view.ShardLog) retiredWrites {
	d, m := retiredWrites{replica: l.Replica, slots: l.Slots, finals: l.Finals}, w.logs[l.Replica]
	if c.IsQuorum(l, func(int) bool { return true }) {
		if m.counted = true; m.seal == 0 {
			w.t.Fatalf("%s retires without a seal", describeLog(l))
		}
		d.finals = []view.FinalSeqInSlots{{Slots: l.Slots, Seq: m.last}}
	} else if !l.Dead || len(c.Ended) > len(before.Ended) {
		d.finals = nil // they became known in the entry that retired it
	}
	return d
}

// Any two quorums of a log intersect, even if one of them is counted in a later configuration, where more voters have
// ended. A quorum exists unless more than half of them have.
func TestQuorumsIntersect(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		l := &view.ShardLog{}
		earlier, later := &view.Configuration{}, &view.Configuration{}
		for i := range 1 + below(6).Draw(t, "voters") {
			voter := view.IncarnationID(i + 1)
			l.Voters = append(l.Voters, voter)
			switch oneOf(t, "ends", "never", "never", "earlier", "later") {
			case "earlier":
				earlier.Ended = append(earlier.Ended, voter)
				fallthrough
			case "later":
				later.Ended = append(later.Ended, voter)
			}
		}
		isQuorum := func(c *view.Configuration, set int) bool {
			return c.IsQuorum(l, func(voter int) bool { return set>>voter&1 != 0 })
		}
		all := 1<<len(l.Voters) - 1
		for set := range all + 1 {
			if isQuorum(earlier, set) && isQuorum(later, all&^set) {
				t.Fatalf("voters %b and all others are both quorums; ended: %v, then %v", set, earlier.Ended, later.Ended)
			}
		}
		if want := 2*len(later.Ended) <= len(l.Voters); isQuorum(later, all) != want {
			t.Fatalf("%d of %d voters have ended; want a quorum: %t", len(later.Ended), len(l.Voters), want)
		}
	})
}
