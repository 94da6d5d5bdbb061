package shardlog_test

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/internal/shardlog"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/netsim"
)

type termKey struct {
	log  causal.ReplicaID
	term uint64
}

type voteKey struct {
	termKey
	voter view.IncarnationID
}

type committedEntry struct {
	*wire.LogEntry
	in uint64 // the term in which it was committed, which may be later than its own
}

// oracle checks the claims of all nodes against each other, and against their disks.
type oracle struct {
	config    *view.Configuration           // the latest
	disks     map[view.IncarnationID]*image // what is durable; for an ended incarnation, what was
	votes     map[voteKey]view.IncarnationID
	leaders   map[termKey]view.IncarnationID
	committed map[causal.ReplicaID][]committedEntry
	plain     map[causal.ReplicaID]causal.Vector // the plain writes that were acknowledged while a log was open
	seals     map[causal.ReplicaID]uint64        // the lowest reported seal
}

func newOracle() oracle {
	return oracle{
		disks: map[view.IncarnationID]*image{}, votes: map[voteKey]view.IncarnationID{}, leaders: map[termKey]view.IncarnationID{},
		committed: map[causal.ReplicaID][]committedEntry{}, plain: map[causal.ReplicaID]causal.Vector{}, seals: map[causal.ReplicaID]uint64{},
	}
}

// checkClaims runs after each event, and checks the claims that have become durable.
func (c *cluster) checkClaims(w *netsim.World[message]) error {
	s := w.Node(c.service()).(*service)
	o := &s.oracle
	o.config = s.config
	durable := func(id netsim.NodeID) shardlog.Position {
		return max(w.Node(id).(*node).in.Durable, shardlog.Position(w.Durable(id)))
	}
	for id := range c.service() {
		if n := w.Node(id).(*node); w.Up(id) {
			o.disks[n.life] = &n.disk[durable(id)]
		}
	}
	var err error
	for id := range c.service() {
		n := w.Node(id).(*node)
		n.claims = slices.DeleteFunc(n.claims, func(c claim) bool {
			counts := w.Up(id) && c.after <= durable(id)
			if counts && err == nil {
				if err = c.check(o); err != nil {
					err = fmt.Errorf("%s: %w", w.Name(id), err)
				}
			}
			return counts
		})
	}
	return err
}

func (o *oracle) vote(key voteKey, candidate view.IncarnationID) error {
	if other := cmp.Or(o.votes[key], candidate); other != candidate {
		return fmt.Errorf("rule 8: votes for both %d and %d in %+v", other, candidate, key.termKey)
	}
	o.votes[key] = candidate
	return nil
}

func (o *oracle) lead(key termKey, life view.IncarnationID, clock hlc.Time) error {
	if other := cmp.Or(o.leaders[key], life); other != life {
		return fmt.Errorf("rule 8: both %d and %d lead %+v", other, life, key)
	}
	o.leaders[key] = life
	for _, e := range slices.Backward(o.committed[key.log]) {
		if e.in >= key.term {
			continue
		}
		if !o.disks[life].holds(key.log, e.ID) {
			return fmt.Errorf("rule 8: the leader of %+v lacks the committed entry %d", key, e.ID)
		}
		if clock < e.Time {
			return fmt.Errorf("rule 8: the clock of the leader of %+v is at %v, before the committed entry %d at %v", key, clock, e.ID, e.Time)
		}
		break
	}
	return nil
}

// find returns the first committed entry whose id is at least dot.Seq, or nil.
func (o *oracle) find(dot causal.Dot) *wire.LogEntry {
	entries := o.committed[dot.Replica]
	at, _ := slices.BinarySearchFunc(entries, dot.Seq, func(e committedEntry, id uint64) int { return cmp.Compare(e.ID, id) })
	if at == len(entries) {
		return nil
	}
	return entries[at].LogEntry
}

// commit records the entries that a node has applied in the given term.
func (o *oracle) commit(log causal.ReplicaID, term uint64, entries []*wire.LogEntry) error {
	for _, e := range entries {
		if known := o.find(causal.Dot{Replica: log, Seq: e.Prev + 1}); known != nil {
			if !slices.Equal(wire.AppendLogEntry(nil, known), wire.AppendLogEntry(nil, e)) {
				return fmt.Errorf("entries %d and %d of log %d are both applied after %d", known.ID, e.ID, log, e.Prev)
			}
			continue
		}
		if last := entries[len(entries)-1].ID; termOf(last) != term {
			return fmt.Errorf("rule 18: entry %d of log %d is committed in term %d without an entry of that term", last, log, term)
		}
		if err := o.checkNewEntry(o.config.Log(log), e); err != nil {
			return fmt.Errorf("entry %d of log %d is committed, but %w", e.ID, log, err)
		}
		o.committed[log] = append(o.committed[log], committedEntry{e, term})
	}
	return o.checkNothingFollowsSeal(log)
}

func (o *oracle) checkNewEntry(l *view.ShardLog, e *wire.LogEntry) error {
	last := new(wire.LogEntry)
	if entries := o.committed[l.Replica]; len(entries) > 0 {
		last = entries[len(entries)-1].LogEntry
	}
	hasNeeds := func(disk *image) bool {
		_, missing := o.config.Missing(0, disk.store.Applied, e.Needs.At(0))
		return !missing
	}
	switch {
	case e.Prev != last.ID:
		return fmt.Errorf("it follows %d, not the last committed entry %d (rule 17)", e.Prev, last.ID)
	case e.Time <= last.Time:
		return fmt.Errorf("its time %v is not after %v (rule 8)", e.Time, last.Time)
	case !o.isOnQuorum(l, func(disk *image) bool { return disk.holds(l.Replica, e.ID) }):
		return fmt.Errorf("no quorum of %v holds it durably (rule 18)", l.Voters)
	case !o.isOnQuorum(l, hasNeeds):
		return fmt.Errorf("no quorum of %v holds its dependencies %v (rule 17)", l.Voters, e.Needs)
	}
	for i := range o.config.Logs {
		if earlier := &o.config.Logs[i]; earlier.Replica < l.Replica && len(e.Versions) > 0 && (!earlier.Fixed || e.Time <= earlier.After) {
			return fmt.Errorf("it is not later than the seal of log %d (rule 22)", earlier.Replica)
		}
	}
	return nil
}

// isOnQuorum reports whether has is true for the disks of a quorum, which may include disks that were lost since.
func (o *oracle) isOnQuorum(l *view.ShardLog, has func(*image) bool) bool {
	agrees := func(voter int) bool { disk := o.disks[l.Voters[voter]]; return disk != nil && has(disk) }
	return new(view.Configuration).IsQuorum(l, agrees) || o.config.IsQuorum(l, agrees)
}

func (o *oracle) checkOutcome(dot causal.Dot, committed bool) error {
	if e := o.find(dot); e == nil || committed != (termOf(e.ID) == termOf(dot.Seq)) {
		return fmt.Errorf("Ready.Outcome decides %v (committed: %v), which the committed entries contradict", dot, committed)
	}
	return nil
}

// checkDependencies checks that the entry of a committed command depends on all writes that the command saw.
func (o *oracle) checkDependencies(dot causal.Dot, saw causal.Vector) error {
	if e := o.find(dot); !e.Needs.At(0).Clone().Raise(dot).CoversAll(saw) {
		return fmt.Errorf("rule 17: the command %v saw %v, but its entry depends on %v", dot, saw, e.Needs)
	}
	return nil
}

// acknowledge records a plain write that a majority of the voters of a log has acknowledged.
func (o *oracle) acknowledge(log causal.ReplicaID, dot causal.Dot) error {
	o.plain[log] = o.plain[log].Raise(dot)
	return nil
}

func (o *oracle) seal(seal view.Seal) error {
	log, e := seal.Final.Replica, o.find(seal.Final)
	switch {
	case e == nil || e.ID != seal.Final.Seq || e.Time != seal.Time:
		return fmt.Errorf("rule 21: the seal %v is reported, but is not a committed entry", seal.Final)
	case !e.Needs.At(0).CoversAll(o.plain[log]):
		return fmt.Errorf("rule 20: the seal %v depends on %v, but a majority had acknowledged %v", seal.Final, e.Needs, o.plain[log])
	}
	o.seals[log] = min(e.ID, cmp.Or(o.seals[log], e.ID))
	return o.checkNothingFollowsSeal(log)
}

func (o *oracle) checkNothingFollowsSeal(log causal.ReplicaID) error {
	seal, isSealed := o.seals[log]
	for _, e := range o.committed[log] {
		if isSealed && e.ID >= seal && len(e.Versions) > 0 {
			return fmt.Errorf("rule 20: entry %d of log %d has writes, but the seal is %d", e.ID, log, seal)
		}
	}
	return nil
}

// checkEnd checks that, long after the last fault and request, all work is done and no committed entry is lost.
func (c *cluster) checkEnd(w *netsim.World[message]) error {
	o := &w.Node(c.service()).(*service).oracle
	for i := range o.config.Logs {
		l := &o.config.Logs[i]
		if l.Stage == view.Closed && !l.Fixed {
			return fmt.Errorf("log %d is not sealed", l.Replica)
		}
		for _, e := range o.committed[l.Replica] {
			if !o.isOnQuorum(l, func(disk *image) bool { return disk.holds(l.Replica, e.ID) }) {
				return fmt.Errorf("the committed entry %d of log %d is no longer on a quorum", e.ID, l.Replica)
			}
		}
	}
	for id := range c.service() {
		n := w.Node(id).(*node)
		if idle := w.Now().Duration() - n.lastMessage; idle < 2*retryInterval {
			return fmt.Errorf("rule 5: the logs of %s are still sending messages", w.Name(id))
		}
		if len(n.commands) > 0 {
			return fmt.Errorf("%s still has commands", w.Name(id))
		}
		for k := range n.records {
			if k.log == openLog(o.config).Replica && k.entry != 0 {
				return fmt.Errorf("%s still has an unapplied entry", w.Name(id))
			}
		}
	}
	return nil
}
