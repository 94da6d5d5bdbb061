package core

import (
	"fmt"
	"math"
	"time"

	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
)

// farAhead is by how much a write may be ahead of the clock of a node before the operator is told.
const farAhead = time.Minute

// clockLead is what the operator has to know of a clock that is far ahead.
type clockLead struct {
	by   view.LifeID // whose write brought the clock far ahead
	told bool
}

// ClockLead is by how much the newest write that this node has seen is ahead of its wall clock, as of the last Step. Every later
// write takes a time above that, so one clock that was ahead once stays in the store for as long.
func (m *Machine) ClockLead() time.Duration {
	const most = int64(math.MaxInt64 / time.Millisecond) // some 292 years
	return time.Duration(min(max(0, m.clock.Highest().Millis()-m.wall), most)) * time.Millisecond
}

// observe takes notice of the time of a write of a sibling, and of who made it if that is far ahead.
func (m *Machine) observe(v *store.Version) {
	before := m.ClockLead()
	m.clock.Observe(v.Known())
	if a := m.configuration.Assignment(v.Dot.Replica); a != nil && before < farAhead && m.ClockLead() >= farAhead {
		m.lead.by = a.Life
	}
}

// watchClock tells the operator, once, that writes have come that are far ahead of the clock here.
func (m *Machine) watchClock() {
	lead := m.ClockLead()
	if told := m.lead.told; lead < farAhead || told {
		m.lead.told = told && lead >= farAhead/2
		return
	}
	m.lead.told = true
	whose := ""
	if i := m.configuration.MemberOf(m.lead.by); i >= 0 {
		whose = " of " + m.addressOf(i)
	}
	m.alarm("The newest write%s is %v ahead of the clock of %s: one of the clocks is wrong, or was. Set it right. All later writes are "+
		"dated after that one; a write that is made where it has not arrived yet loses against it",
		whose, span(lead), m.founder.Address)
}

// span is a duration for people: 1m30s, 10950 days.
func span(d time.Duration) string {
	const day = 24 * time.Hour
	if d >= 2*day {
		return fmt.Sprintf("%d days", d/day)
	}
	return d.Round(time.Second).String()
}
