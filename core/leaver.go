package core

import (
	"fmt"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/core/view"
)

// A member that is to leave goes when all who serve its slots hold what it held. One of them that is down does not keep
// it, if the others do: it gets the rest from them when it is back.

// leavesNow refuses a write: the answer of its owner might come when this node is no member any more.
const leavesNow = "This node is being deleted from the view; ask another one. Nothing was done"

// finishesWrites tells whether writes would end in doubt if the closed replica ids of this life retired now: conditional ones that wait
// for the votes of former owners, and all that a leaving member has handed on.
func (m *Machine) finishesWrites() bool {
	return m.decider.holder.superseded || m.configuration.Members[m.self].Leaving &&
		slices.ContainsFunc(m.waiting.timers.Items(), func(c *call) bool { return c.op.Writes() && !c.repeats() })
}

// absentees lists those whom a leaving member waits for, if all of them are down and have been for a while. Otherwise
// there is nobody, or one who will report soon.
func (m *Machine) absentees(leaver view.LifeID) (lives []view.LifeID, addresses []string) {
	lives = m.configuration.WaitsFor(leaver)
	for _, life := range lives {
		i := m.configuration.MemberOf(life)
		if m.detector.Up(i) || m.Silent(i) < m.config.ForwardTimeout {
			return nil, nil
		}
		addresses = append(addresses, m.addressOf(i))
	}
	return lives, addresses
}

// dismissLeavers has members go that are to leave and wait for nobody but the absent, if this node leads the log.
func (m *Machine) dismissLeavers() {
	if !m.raft.Leading() {
		return
	}
	for i := range m.configuration.Members {
		leaver := &m.configuration.Members[i]
		if !leaver.Leaving || !leaver.Unseated {
			continue
		}
		lives, addresses := m.absentees(leaver.Life)
		if len(lives) == 0 || !m.configuration.Redundant(leaver.Life, lives) || !m.propose(view.Expel{Life: leaver.Life}) {
			continue
		}
		m.probe(ProbeLeaverRedundant)
		if m.raft.dismissed == leaver.Life {
			continue // that was said, and is not decided yet
		}
		m.raft.dismissed = leaver.Life
		m.log("%s is deleted: others hold all that it held, and %s, which is down, gets it from them", leaver.Address, strings.Join(addresses, ", "))
	}
}

// delayed says what a change waits for that is decided, "" if that is not known.
func (m *Machine) delayed(p *adminRequest) string {
	removal, _ := p.operation.(view.Remove)
	at := m.configuration.MemberAt(removal.Address)
	if at < 0 {
		return ""
	}
	leaver := m.lifeOf(at)
	lives, addresses := m.absentees(leaver)
	if len(addresses) == 0 {
		return ""
	}
	verb, them := "is", "it"
	if len(addresses) > 1 {
		verb, them = "are", "them"
	}
	text := fmt.Sprintf("%s %s down: bring %s back", strings.Join(addresses, ", "), verb, them)
	if m.configuration.ServedWithout(leaver, lives) {
		text += fmt.Sprintf(", or delete %s first", them)
	}
	return text
}
