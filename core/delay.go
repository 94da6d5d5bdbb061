package core

import "github.com/sequitur-kv/sequitur/core/view"

// Delay says for whom tombstones have been kept for a while, and why; nobody: "".
func (m *Machine) Delay() (address, reason string) {
	if m.configuration == nil || m.store.Tombstones() == 0 {
		return "", ""
	}
	members := m.configuration.Members
	if m.config.KeepTombstones {
		return members[m.self].Address, "is to keep them"
	}
	if m.mono-m.collector.moved < 20*m.config.HeartbeatInterval {
		return "", ""
	}
	for i := range members {
		p := &m.peers[i]
		switch {
		case members[i].Life == 0:
		case m.Full(i):
			return members[i].Address, "has no room for writes"
		case i == m.self:
		case !m.detector.Up(i):
			return members[i].Address, "is down"
		case p.earlier:
			return members[i].Address, "runs an earlier release"
		case p.restores:
			return members[i].Address, "restores a backup"
		case p.said != nil && !p.said.Ready:
			return members[i].Address, "is to keep them"
		}
	}
	if m.imports.whole {
		return members[m.self].Address, "restores a backup"
	}
	for i := range m.configuration.Assignments {
		if a := &m.configuration.Assignments[i]; a.Stage != view.Serving {
			if at := m.configuration.MemberOf(a.Life); at >= 0 {
				return members[at].Address, "gets or gives up keys"
			}
		}
	}
	for _, i := range m.others {
		if m.peers[i].said == nil || !m.memberCovers(i, m.collector.next.Vector) {
			return members[i].Address, "lacks writes"
		}
	}
	return "", ""
}
