package core

import (
	"fmt"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// transferManager runs state transfers (§8): it fetches missing data from other replicas, and responds to their
// pulls.
type transferManager struct {
	*replicaState
	host interface {
		detectDataLoss(causal.Coverage) bool
		installed()
	}
	collector *collector
	logged    string // the last alarm about ownerless slots
	transferState
}

// transferState is the state of this node's incoming transfers. It is discarded when the node leaves the cluster.
type transferState struct {
	lastID uint64    // id of the last transfer; distinct from the ids of earlier boots
	repair *transfer // the incremental transfer in progress, or nil
	full   *transfer // the full transfer of new slots in progress, or nil

	installed Position // position of the last installed transfer, or zero

	// Consecutive repairs that brought nothing; the replica with the write may be down. Each source is tried once
	// without delay, and then the node backs off.
	emptyRepairs int
	backoffUntil time.Duration

	// Progress of the last reshard, in keys.
	copied, toCopy uint64
	abandoned      uint64 // keys in toCopy whose transfers were abandoned and not yet restarted
}

// transfer is a state transfer in progress. It stages the versions and applied vector of one boot of one source until
// they are complete. Mixing two sources, or installing half a transfer, would make the applied vector claim writes
// that were never received.
type transfer struct {
	id         uint64
	full       bool // a full transfer, including writes of retired replica ids; otherwise a repair
	forReshard bool // a full transfer of slots gained through a reshard
	catchingUp bool // only the writes that the source received during the transfer are missing
	source     int
	slots      shard.Set
	complete   shard.Set     // the subset of slots that the source holds completely
	want       causal.Dot    // the write that triggered a repair; zero for a full transfer
	wantSlot   shard.Slot    // the slot of want
	due        time.Duration // when to send the next pull, or repeat the last one
	attempts   int           // number of pulls for the next part
	have       causal.Vector // writes that the source can omit
	after      Position      // position at which have is durable
	boot       uint64
	cursor     uint64
	staged     *store.Copy // nil before the first part
	gotWant    bool        // want itself has arrived

	keys, copied uint64 // if forReshard: keys to transfer, and keys received
	split        bool   // keys includes slots that were left to a later transfer
}

// check verifies the progress counters: the keys left must be the sum of the current transfer's and the abandoned
// ones. It also verifies that a repair includes the slot that triggered it.
func (c *transferState) check() error {
	left := c.abandoned
	if t := c.full; t != nil {
		left += t.keys - t.copied
		if came := t.staged; came != nil && t.forReshard && !t.catchingUp && t.copied != uint64(came.Len()) {
			return fmt.Errorf("state transfer counts %d keys, but %d are staged", t.copied, came.Len())
		}
	}
	if c.toCopy-c.copied != left {
		return fmt.Errorf("reshard progress is %d of %d keys, but %d remain", c.copied, c.toCopy, int64(left))
	}
	if t := c.repair; t != nil && !t.slots.Has(t.wantSlot) {
		return fmt.Errorf("the state transfer for write %s does not include its slot", t.want)
	}
	return nil
}

// find returns the transfer in progress with the given id, or nil.
func (c *transferManager) find(id uint64) *transfer {
	for _, t := range []*transfer{c.repair, c.full} {
		if t != nil && t.id == id {
			return t
		}
	}
	return nil
}

// started reports whether any versions have arrived.
func (t *transfer) started() bool { return t != nil && t.staged != nil && t.staged.Len() > 0 }

// maxPullAttempts is how often a part is requested from one source. A response to any attempt is accepted, so a
// transfer makes progress even on a link that is slower than the retry interval.
const maxPullAttempts = 4

// pull starts a repair to fetch a write that is missing in slot. The source is preferred, unless that is -1.
// Otherwise it is a sibling that has reported the write, the write's author, or any sibling, in that order. Only one
// repair runs at a time; callers that still lack a write afterwards call pull again.
func (c *transferManager) pull(missing causal.Dot, slot shard.Slot, preferred int) {
	if c.readOnly || c.repair != nil || !c.complete.Has(slot) || !c.active.Has(slot) {
		return // a new slot gets a full transfer, and a slot being given up gets nothing
	}
	if preferred < 0 && c.emptyRepairs >= len(c.sources) && c.mono < c.backoffUntil {
		return
	}
	source := c.siblingAt(preferred, slot)
	if source == nil {
		source = c.sourceFor(missing, slot)
	}
	if source == nil {
		return
	}
	t := &transfer{source: source.member, want: missing, wantSlot: slot}
	for i := range c.store.Applied() {
		if p := &c.store.Applied()[i]; p.Slots.Has(slot) {
			t.slots = p.Slots.Intersect(&source.slots)
			t.slots = t.slots.Intersect(&c.complete) // a repair omits writes of retired replica ids, which new slots need
		}
	}
	// The pull states the durable vector, so it can be sent at once. The exception is a transfer that was just
	// installed: waiting for the sync is cheaper than fetching its data again.
	t.have = c.advertised.have.Least(&t.slots)
	if c.installed > c.advertised.at {
		t.have, t.after = c.store.Applied().Least(&t.slots), c.latest()
	}
	c.repair = t
	c.begin(t)
}

// begin requests the first part of a transfer.
func (c *transferManager) begin(t *transfer) {
	c.lastID++
	t.id = c.lastID
	c.pullPart(t)
}

// sourceFor picks a source that is up, or returns nil. The search starts at a different sibling for each transfer, so
// that a bad choice is not repeated.
func (c *transferManager) sourceFor(missing causal.Dot, slot shard.Slot) *sibling {
	var found *sibling
	for i := range c.sources {
		s := &c.sources[(i+int(c.lastID%uint64(len(c.sources))))%len(c.sources)]
		switch {
		case !c.detector.Up(s.member) || !s.slots.Has(slot):
		case c.peers[s.member].have.At(slot).Covers(missing):
			return s
		case found == nil || c.ownsReplica(s.member, missing.Replica):
			found = s
		}
	}
	return found
}

// pullPart requests the next part of a transfer.
func (c *transferManager) pullPart(t *transfer) {
	t.attempts++
	t.due = c.mono + c.config.RetryInterval
	pull := &wire.Pull{Transfer: t.id, Full: t.full && !t.catchingUp, Slots: t.slots, Have: t.have, Boot: t.boot, Cursor: t.cursor}
	if pull.Full && pull.Cursor == 0 {
		pull.Watermark, t.after = max(c.collector.watermark.Clock, 1), c.collector.raised
	}
	c.send(t.source, t.after, pull)
}

// resendPulls repeats first pulls that source may have ignored because its configuration was older.
func (c *transferManager) resendPulls(source int) {
	for _, t := range []*transfer{c.repair, c.full} {
		if t != nil && t.source == source && t.boot == 0 && t.attempts < maxPullAttempts {
			c.pullPart(t)
		}
	}
}

// isOutdated reports whether the watermark has passed the vector of a repair, while this node now has the writes
// below the watermark. No source responds to such a vector, because it looks like data loss.
func (c *transferManager) isOutdated(t *transfer) bool {
	lacks := func(have causal.Vector) bool {
		_, lacks := c.missingIn(&t.slots, have, c.collector.watermark.Vector, true)
		return lacks
	}
	return t.boot == 0 && lacks(t.have) && !lacks(c.advertised.have.Least(&t.slots))
}

// alternativeSource returns another member that has the write wanted by the current repair, if the repair's source
// has announced its shutdown and stopped responding. Otherwise it returns -1. Without the switch, requests would wait
// until that source counts as down.
func (c *transferManager) alternativeSource() int {
	t := c.repair
	if t == nil || !c.peers[t.source].stopping || c.mono < t.due-c.config.RetryInterval*3/4 {
		return -1
	}
	for i := range c.sources {
		if s := &c.sources[i]; c.available(s.member) && s.slots.Has(t.wantSlot) && c.peers[s.member].holds(t.wantSlot, t.want) {
			return s.member
		}
	}
	return -1
}

// retry repeats unanswered pulls, and eventually switches to another source.
func (c *transferManager) retry() {
	if other := c.alternativeSource(); other >= 0 {
		t := c.repair
		c.repair = nil
		c.probe(ProbePullOtherSource)
		c.pull(t.want, t.wantSlot, other)
	}
	if t := c.repair; t != nil && c.mono >= t.due {
		switch {
		case c.isOutdated(t):
			c.repair = nil
			c.pull(t.want, t.wantSlot, -1)
		case c.detector.Up(t.source) && t.attempts < maxPullAttempts:
			c.pullPart(t)
		default:
			c.repair = nil
			if c.store.Applied().At(t.wantSlot).Covers(t.want) {
				break
			}
			if source := c.sourceFor(t.want, t.wantSlot); source != nil && source.member != t.source {
				c.probe(ProbePullOtherSource)
			}
			c.pull(t.want, t.wantSlot, -1)
		}
	}
	if t := c.full; t != nil && c.mono >= t.due {
		if c.detector.Up(t.source) && t.attempts < maxPullAttempts {
			c.pullPart(t)
			return
		}
		c.abortFull()
		c.fetchMissing()
	}
}

// answerPull sends one part of a transfer. The source keeps no state about the requester: the cursor marks where to
// continue, and a cursor from an earlier boot restarts the transfer. Both sides must be in the same epoch, since
// otherwise one may have retired a replica id that the other's vector names.
func (c *transferManager) answerPull(from int, epoch uint64, p *wire.Pull) {
	held := c.store.Applied().Slots()
	if epoch != c.configuration.Epoch || p.Slots.IsEmpty() || !held.Contains(&p.Slots) {
		c.probe(ProbeSlotSet)
		return
	}
	if c.collector.withholds(from, p) {
		return
	}
	request := store.Request{Slots: p.Slots, Have: p.Have}
	if !p.Full {
		request.Gone = c.isRetired
	}
	state := &wire.State{Transfer: p.Transfer, Asked: p.Cursor, Boot: c.boot}
	cursor := p.Cursor
	if p.Boot != c.boot || cursor == 0 {
		state.First = true
		state.To = c.store.Applied().Within(&p.Slots)
		state.Keys = c.store.LiveIn(&p.Slots)
		if p.Full {
			state.Whole = c.complete.Intersect(&p.Slots)
		}
		cursor = 0
		if p.Cursor != 0 {
			c.probe(ProbePullRestarted)
		}
	}
	state.Versions, state.Cursor, state.Last = c.store.Part(cursor, &request, c.config.ChunkBytes)
	c.send(from, c.latest(), state)
}

// progress sums the transfer progress that all members have reported.
func (c *transferManager) progress() Progress {
	p := Progress{Moved: c.copied, ToMove: c.toCopy}
	for i := range c.peers {
		p.Moved += c.peers[i].copied
		p.ToMove += c.peers[i].toCopy
	}
	return p
}

// progressOfReshard returns the phase and progress of the last reshard.
func (c *transferManager) progressOfReshard() Progress {
	p := c.progress()
	switch c.configuration.Reshard.Phase {
	case view.Copying:
		p.Phase = PhaseCopying
	case view.Switched:
		for i := range c.configuration.Assignments {
			if c.configuration.Assignments[i].Stage == view.Closed {
				p.Phase = PhaseSwitched
			}
		}
	case view.NoReshard, view.Aborted:
	}
	p.ToMove = max(p.ToMove, p.Moved)
	return p
}
