package core

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/consensus"
	"github.com/sequitur-kv/sequitur/core/view"
)

// A node is ready when the next one may be stopped: it holds its share of the copies, and it has its votes.

// Unready says why others may not count on this node yet, "" if they may.
func (m *Machine) Unready() string {
	if obstacle := m.Obstacle(); obstacle != "" {
		return obstacle
	}
	switch {
	case m.isLearning():
		return "This node copies its shard from others"
	case m.hangs:
		return m.fullAt(m.self)
	case !m.clocks.sure:
		return "This node compares its clock with those of others"
	case m.missed:
		return "This node gets what was written while it was away"
	case !m.votes():
		return "This node has no vote yet in changes of members and shards"
	case !m.backed:
		return "This node takes no part yet in conditional writes"
	}
	return ""
}

// noteBacked finds out whether the shard of this node can decide on conditional writes without one of its other owners: this node may
// vote, and the members know that it is back. It does not wait for members that are down, or run an earlier release.
func (m *Machine) noteBacked() {
	if m.backed || m.configuration == nil || m.missed || !m.clocks.sure || m.isLearning() {
		return
	}
	for _, i := range m.others {
		if m.takes(i) && !m.peers[i].knows && m.mono-m.clocks.doubts < m.config.SuspectAfter {
			return
		}
	}
	m.backed = !m.getsLevel()
}

// getsLevel tells whether this node may not vote on conditional writes yet, and all are there that it needs for that.
func (m *Machine) getsLevel() bool {
	if m.serving == nil || m.noRoom {
		return false
	}
	for i := range m.peers {
		// A replica id may wait for any member before it retires.
		needed := slices.Contains(m.home.Serving, i) || !m.decider.open && m.lifeOf(i) != 0
		if p := &m.peers[i]; needed && (!m.detector.Up(i) || p.earlier || p.full) {
			return false
		}
	}
	return !m.isLevel()
}

// isLearning tells whether this node copies the shard that it is to serve in the layout of now.
func (m *Machine) isLearning() bool {
	return slices.ContainsFunc(m.own, func(a *view.Assignment) bool { return a.Stage == view.Learning && !a.Target })
}

// votes tells whether the majority that decides can do without somebody else as soon as this node is there: it votes, and nobody who is
// gone does. Where enough others vote, it need not. One of two has to know that they are two for good, or it could not decide alone.
func (m *Machine) votes() bool {
	status := m.raft.Status()
	voters := status.Voters
	if len(voters) == 2 && !status.Settled {
		return false
	}
	gone := slices.ContainsFunc(voters, func(id consensus.ID) bool { return m.configuration.MemberOf(view.LifeID(id)) < 0 })
	leaving := m.configuration.Members[m.self].Leaving
	return !gone && (leaving || len(voters) >= consensus.MaxVoters || slices.Contains(voters, consensus.ID(m.founder.Life)))
}
