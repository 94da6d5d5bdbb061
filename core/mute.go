package core

import (
	"fmt"

	"github.com/sequitur-kv/sequitur/core/view"
)

// Whoever wants a conditional write made, and cannot have it now, is told whom it waits for.

// mute says why no mandate can be had, "" if one may.
func (m *Machine) mute() string {
	up := 0
	for _, member := range m.home.Serving {
		if member == m.self || m.takes(member) {
			up++
		}
		if member != m.self && m.detector.Up(member) && !m.peers[member].notices {
			return m.olderAt(member)
		}
	}
	if 2*up <= len(m.home.Serving) {
		return m.whoIsMute()
	}
	return m.whoHoldsUp()
}

// whoHoldsUp names a member that is down and has to tell first what it has, since the owners are others now; "" for none.
func (m *Machine) whoHoldsUp() string {
	for i := range m.configuration.Members {
		life := m.lifeOf(i)
		if life == 0 || m.detector.Up(i) || m.isLevel() {
			continue
		}
		for _, a := range m.configuration.AssignmentsOf(life) {
			if a.Slots.Intersects(&m.home.Slots) && (a.Stage == view.Closed || a.Stage == view.Serving) {
				return fmt.Sprintf("The replicas of the key have changed, and %s, which is down, may have writes that the others lack: bring it back, or delete it",
					m.addressOf(i))
			}
		}
	}
	return ""
}

// olderAt says that a member does not know conditional writes, as far as it has told.
func (m *Machine) olderAt(member int) string {
	return fmt.Sprintf("%s has not said that it knows conditional writes: it does not answer, has just started, or runs an earlier release",
		m.addressOf(member))
}

// whoIsMute names the owners that do not vote.
func (m *Machine) whoIsMute() string {
	if m.home == nil || !m.decider.open || !m.decider.level {
		return "The replicas of the key are changing"
	}
	names := ""
	for i, member := range m.home.Serving {
		if member != m.self && (!m.takes(member) || !m.votesFor(i)) {
			names += ", " + m.addressOf(member)
		}
	}
	if names == "" {
		return "Another replica of the key could decide until a moment ago, and its time is not over yet"
	}
	return fmt.Sprintf("A conditional write takes more than half of the %s of its key; no answer came from %s",
		counted(len(m.home.Serving), "replica"), names[2:])
}

// votesFor tells whether another owner, by its place among those that serve, has voted lately.
func (m *Machine) votesFor(place int) bool {
	life := m.configuration.Members[m.home.Serving[place]].Life
	for i := range m.decider.holder.votes {
		if v := &m.decider.holder.votes[i]; v.life == life {
			return !v.silent
		}
	}
	return false
}
