package core

import (
	"fmt"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/consensus"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// A rolling restart stops a node when the one before is ready. That is safe for what is stored, whatever becomes of the
// disks, if a node is ready only when it holds its share of the copies, and ends only when others hold what it has.

// stop begins to end the process: the others hand this node nothing more, and what waits here, and has not been made, is asked of them.
// They would take the lease at once, so its conditional writes get their votes first.
func (m *Machine) stop() {
	if !m.stopRequested || m.stopping || m.lease.hasUnconfirmed() {
		return
	}
	m.stopping, m.nextHeartbeat, m.releaseBy = true, m.mono, m.mono+m.config.HeartbeatInterval/2
	m.stoppedAt = m.mono
	if m.configuration != nil {
		m.sendNotices() // at once: it may end in this very step
	}
	m.lister.pollWatches()
	for _, c := range m.waiting.all() {
		if c.waits() && c.blocksShutdown() {
			m.rejectStopping(c)
		}
	}
}

// isSinceStop tells whether a time that a member gives back is of this stop. Its word on an earlier
// stop says nothing of what it has handed to this process since.
func (m *Machine) isSinceStop(sent wire.Stamp) bool {
	return m.stopping && m.isSince(sent, m.stoppedAt)
}

// blocksShutdown tells whether a call may wait for long, here or at an owner, and has changed nothing. A
// write that waits at an owner may still run there, so its answer is awaited.
func (c *call) blocksShutdown() bool {
	return !c.fromRestore() && (c.state == callParked || c.state == callDeciding || c.watches() || c.delayed && !c.op.Writes())
}

// rejectStopping has a call that has not run asked of another node.
func (m *Machine) rejectStopping(c *call) {
	switch {
	case !c.fromMember():
		m.answer(c, result{status: wire.StatusForming, reason: reasonStopping})
	case c.op == wire.OpList: // "moved" would be taken for another layout, or an earlier release
		m.answer(c, result{status: wire.StatusRefused, reason: reasonStopping})
	default:
		m.sendBack(c)
	}
}

// delegateStep has another owner decide on the step of an errand, which this node finishes before it ends.
func (m *Machine) delegateStep(c *call) {
	if target, _ := m.owner(c, 0); target >= 0 {
		m.forwardTo(c, target, false)
		return
	}
	m.rejectStopping(c)
}

const reasonStopping = "This node stops; ask another one. Nothing was done"

// declines tells whether a forwarded call is to be asked of another owner, as this node stops. A member of an earlier release would ask
// again here.
func (m *Machine) declines(c *call) bool {
	from := m.configuration.MemberOf(c.life)
	return m.stopping && c.op.OnKey() && from >= 0 && m.peers[from].release >= release.V030
}

// MayEnd tells whether a machine that was asked to stop (InputStop) has nothing left to do for others.
func (m *Machine) MayEnd() bool {
	if !m.stopping || m.configuration == nil {
		return m.stopping
	}
	for i := range m.peers {
		if p := &m.peers[i]; m.available(i) && !p.ackedStop && (p.release >= release.V030 || m.mono < m.releaseBy) {
			return false // what it has handed to this node may be on its way
		}
	}
	slots, taken := m.unreplicatedSlots()
	return m.waiting.len() == 0 && len(m.changer.running) == 0 && m.position <= m.durable && (slots.IsEmpty() || !taken)
}

// stillNeeds tells whether a member that stops is to stay for this node: to answer a call, to vote on what was decided before it said so, or
// to tell what it has after a change of owners.
func (m *Machine) stillNeeds(member int) bool {
	life, since := m.incarnationOf(member), m.peers[member].stopsAt
	waits := func(c *call) bool {
		return c.lastTarget() == life || c.state == callDeciding && c.decided && c.since <= since
	}
	return slices.ContainsFunc(m.waiting.timers.Items(), waits) || m.mono-since < m.config.ForwardTimeout && m.lease.isSyncing()
}

// Alone says what nobody else holds of what this node has, and why, "" if others hold everything.
func (m *Machine) Alone() string {
	if m.configuration == nil {
		return ""
	}
	slots, _ := m.unreplicatedSlots()
	if slots.IsEmpty() {
		return ""
	}
	var away, behind []string
	for i := range m.sources {
		s := &m.sources[i]
		switch address := m.addressOf(s.member); {
		case !s.slots.Intersects(&slots):
		case m.available(s.member):
			behind = append(behind, address)
		default:
			away = append(away, address)
		}
	}
	text := "No other node that is up has all that was written here"
	if len(away) > 0 {
		text += "; not up: " + strings.Join(away, ", ")
	}
	if len(behind) > 0 {
		text += "; not done with copying: " + strings.Join(behind, ", ")
	}
	return text
}

// Needed says why this node could not return to its store without its disk, "" if it could.
func (m *Machine) Needed() string {
	self := consensus.ID(m.identity.Life)
	if m.configuration == nil || m.self < 0 || len(m.configuration.Members) == 1 {
		return ""
	}
	var away []string
	up := func(id consensus.ID) bool {
		i := m.configuration.MemberOf(view.LifeID(id))
		if i >= 0 && !m.available(i) {
			away = append(away, m.addressOf(i))
		}
		return i >= 0 && m.available(i)
	}
	if m.raft.Spares(self, up) {
		return ""
	}
	if len(away) == 0 {
		return "Too few other members vote to let it in again, as one that was deleted has its vote still"
	}
	slices.Sort(away)
	return "Too few other voting members are up to let it in again; not up: " + strings.Join(away, ", ")
}

// unreplicatedSlots finds the slots of which nobody else serves all that this node has, and tells whether a sibling is up that could.
func (m *Machine) unreplicatedSlots() (alone shard.Set, taken bool) {
	for i := range m.store.Have() {
		p := &m.store.Have()[i]
		if left := m.uncoveredSlots(&p.Slots, p.Vector); len(p.Vector) > 0 || m.store.LiveIn(&left) > 0 {
			alone = alone.Union(&left)
		}
	}
	for i := range m.sources {
		taken = taken || m.available(m.sources[i].member) && m.sources[i].slots.Intersects(&alone)
	}
	return alone, taken
}

// checkUnreplicated tells whether this node says that nobody else has what was written here, where nothing was.
func (m *Machine) checkUnreplicated() error {
	written := m.store.Live() > 0
	for _, p := range m.store.Have() {
		written = written || len(p.Vector) > 0
	}
	if alone, _ := m.unreplicatedSlots(); !written && !alone.IsEmpty() {
		return fmt.Errorf("nothing was written here, and nobody else is said to have that in %s", pluralize(alone.Len(), "slot"))
	}
	return nil
}

// uncoveredSlots are those of some slots of which nobody else serves all that a vector covers, as far as they have told.
func (m *Machine) uncoveredSlots(slots *shard.Set, have causal.Vector) shard.Set {
	left := *slots
	for i := range m.sources {
		s := &m.sources[i]
		if !m.available(s.member) {
			continue
		}
		peerHas := m.peers[s.member].coverage()
		for j := range peerHas {
			common := peerHas[j].Slots.Intersect(&left)
			common = common.Intersect(&s.serves)
			if slot, ok := common.First(); ok {
				if _, lacks := m.configuration.Missing(slot, peerHas[j].Vector, have); !lacks {
					left = left.Minus(&common)
				}
			}
		}
	}
	return left
}

// pollLaggingSiblings asks the siblings that may lack something that only this node has what they hold. The heartbeats that go with it have them get the rest.
func (m *Machine) pollLaggingSiblings() {
	alone, _ := m.unreplicatedSlots()
	for i := range m.sources {
		if s := &m.sources[i]; m.available(s.member) && s.slots.Intersects(&alone) {
			m.collector.sendReport(s.member, true)
		}
	}
}
