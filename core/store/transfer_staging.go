package store

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
)

// Copy is a copy under way: what came of it so far, sorted, so that little is left to do when it is
// whole. Nobody sees it before that. Make one with NewCopy.
type Copy struct {
	to     causal.Coverage
	tables slotTables
	last   *slotTable    // of the version that came last
	count  int           // versions that came
	bytes  int           // that they count as
	clock  hlc.Time      // the highest of theirs
	beyond causal.Vector // the last write of each replica among them that to does not cover
	traces Traces
}

// NewCopy begins a copy that will hold everything that to covers.
func NewCopy(to causal.Coverage) *Copy { return &Copy{to: to} }

// To is what the copy covers; not to be modified.
func (c *Copy) To() causal.Coverage { return c.to }

// Len is the number of versions that came.
func (c *Copy) Len() int { return c.count }

// entryBytes is what a version counts as beside its key and its value. It is more than it takes: the figure decides where
// a copy is split, and SPEC.md has it.
const entryBytes = 256

// Bytes is an estimate, on the high side, of the memory that what came takes.
func (c *Copy) Bytes() int { return c.bytes }

// Restrict gives up what is not in some slots, of which nothing has come.
func (c *Copy) Restrict(slots *shard.Set) { c.to = c.to.Within(slots) }

// Clock is the highest hybrid time that came, and that whoever sent it had reached; zero for none.
func (c *Copy) Clock() hlc.Time { return c.clock }

// Overtaken tells whether versions came that the source got while the copy was made, so that they are beyond
// its coverage; gone names replicas that no coverage names any more.
func (c *Copy) Overtaken(gone func(causal.ReplicaID) bool) bool {
	return slices.ContainsFunc(c.beyond, func(dot causal.Dot) bool { return !gone(dot.Replica) })
}

// Follow goes on with a copy: the source covers to by now, and with it all that came so far. What it covers
// more than before is still to come.
func (c *Copy) Follow(to causal.Coverage) { c.to, c.beyond = c.to.RaiseAll(to), nil }

// Add takes a part. A key may come again, as it is at the source by then.
func (c *Copy) Add(versions []Version) {
	for i := range versions {
		v := &versions[i]
		slot := shard.SlotOf(v.Key)
		c.tableFor(slot).stage(v)
		c.clock = max(c.clock, v.Known())
		c.bytes += len(v.Key) + len(v.Value) + len(v.Notes) + entryBytes
		var one [1]causal.Dot
		for _, dot := range v.Writes(one[:0]) {
			if !c.to.At(slot).Covers(dot) {
				c.beyond = c.beyond.Raise(dot)
			}
		}
		if v.IsNoted() {
			c.traces |= tracesOf(v)
		}
	}
	c.count += len(versions)
}

// tableFor is the shelf of a slot. A copy goes from slot to slot, and they hold about as many keys each, so a new shelf gets
// room for as many as the one before.
func (c *Copy) tableFor(slot shard.Slot) *slotTable {
	st := c.tables.getOrCreate(slot)
	if st.order == nil && c.last != nil {
		st.reserve(c.last.entries.count)
	}
	c.last = st
	return st
}
