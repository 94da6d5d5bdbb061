package health_test

import (
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core/internal/health"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

const (
	ms        = time.Millisecond
	heartbeat = 500 * ms
	suspect   = 2 * time.Second
)

func lifeOf(member int) view.IncarnationID { return view.IncarnationID(member + 1) }

// newMonitor returns the monitor of one of count members, which are all neighbors and siblings.
func newMonitor(now time.Duration, count, self int, old *health.Monitor) *health.Monitor {
	members := make([]health.Member, count)
	for i := range members {
		members[i] = health.Member{Life: lifeOf(i), Neighbor: true, Sibling: true}
	}
	m := health.New(health.Config{HeartbeatInterval: heartbeat, SuspectAfter: suspect}, now, members, self, old)
	m.Update(now)
	return m
}

// A member that has just come into contact has had no time to hear this node.
func TestDeafnessNeedsTime(t *testing.T) {
	m := newMonitor(0, 2, 0, nil)
	const start = 10 * time.Second
	m.Update(start)
	receive := func(now time.Duration, report *wire.Health) {
		m.Hear(now, 1, nil, true)
		m.SetReport(now, 1, report)
		m.Update(now)
	}
	for now := start; now <= start+2*suspect; now += heartbeat {
		receive(now, &wire.Health{Links: []wire.Link{{Peer: lifeOf(0), In: wire.LinkSilent}}})
		if want := now >= start+suspect; m.IsDeaf(1) != want {
			t.Errorf("%v after the first message: deaf is %t", now-start, !want)
		}
	}
	if receive(start+2*suspect+heartbeat, nil); m.IsDeaf(1) {
		t.Error("the member is deaf although it hears this node")
	}
}

// A message that gets through by luck must not restart the time for which a member has been impaired.
func TestSiblingStaysImpairedUntilItReports(t *testing.T) {
	m := newMonitor(0, 2, 0, nil)
	const lost, back = 10 * time.Second, 20 * time.Second
	m.Update(lost)
	m.Hear(back, 1, nil, true)
	m.Restarted(lost, 1) // forgets the gap, so that the link is good at once
	m.Update(back)
	if impairment, since := m.Impairment(1); !m.HasGoodPath(1) || impairment < health.Margin || since != lost {
		t.Errorf("before its report: good path %t, impairment %d since %v", m.HasGoodPath(1), impairment, since)
	}
	m.SetReport(back, 1, nil)
	m.Update(back)
	if impairment, since := m.Impairment(1); impairment != 0 || since != back {
		t.Errorf("after its report: impairment %d since %v", impairment, since)
	}
}

func TestShortMemoryIsWorseThanLossyLinks(t *testing.T) {
	m := newMonitor(0, 2, 0, nil)
	m.Measure(time.Second, 0, true)
	m.Update(time.Second) // the heartbeat of member 1 is overdue
	own, since := m.Impairment(0)
	if peer, _ := m.Impairment(1); peer < health.Margin || own < peer+health.Margin || since != time.Second {
		t.Errorf("this node has the impairment %d since %v, and its peer %d", own, since, peer)
	}
}

// A new configuration may give a member another index. The state of its incarnation is kept.
func TestNewConfigurationKeepsKnowledge(t *testing.T) {
	const now = 5 * time.Second
	old := newMonitor(0, 4, 0, nil)
	old.Update(now)
	old.Hear(now, 3, nil, true)
	old.SetReport(now, 3, &wire.Health{Impairment: 5})
	members := []health.Member{{Life: lifeOf(3), Neighbor: true}, {Life: lifeOf(0)}, {Life: lifeOf(2), Neighbor: true}, {Life: 99, Neighbor: true}}
	m := health.New(health.Config{HeartbeatInterval: heartbeat, SuspectAfter: suspect}, now, members, 1, old)
	m.Update(now)
	if impairment, _ := m.Impairment(0); impairment != 5 {
		t.Errorf("the member that reported the impairment 5 has %d", impairment)
	}
	if m.IsInContact(2) {
		t.Error("the silent member is in contact")
	}
	if impairment, _ := m.Impairment(3); impairment != 0 || !m.IsInContact(3) {
		t.Errorf("the new member has the impairment %d; in contact: %t", impairment, m.IsInContact(3))
	}
}

// Member 1 sends its messages through member 2, which is not a neighbor of this node.
func TestWayBackIsAsGoodAsItsLinks(t *testing.T) {
	for _, test := range []struct {
		name       string
		relayLinks []wire.Link // in the report of member 2
		peerLinks  []wire.Link // in that of member 1, besides its silent link to this node
		isGood     bool
	}{
		{name: "good", isGood: true},
		{name: "first link lossy", relayLinks: []wire.Link{{Peer: lifeOf(0), In: wire.LinkLossy}}},
		{name: "last link lossy", peerLinks: []wire.Link{{Peer: lifeOf(2), In: wire.LinkLossy}}},
	} {
		members := []health.Member{{Life: lifeOf(0)}, {Life: lifeOf(1), Neighbor: true}, {Life: lifeOf(2)}}
		m := health.New(health.Config{HeartbeatInterval: heartbeat, SuspectAfter: suspect}, 0, members, 0, nil)
		m.Hear(ms, 1, &wire.Route{Via: []view.IncarnationID{lifeOf(2)}}, true)
		m.SetReport(ms, 1, &wire.Health{Links: append(test.peerLinks, wire.Link{Peer: lifeOf(0), In: wire.LinkSilent})})
		m.SetReport(ms, 2, &wire.Health{Links: test.relayLinks})
		m.Update(ms)
		if impairment, _ := m.Impairment(1); m.Route(1) == nil || (impairment == 0) != test.isGood {
			t.Errorf("%s: the route is %v, and the impairment %d", test.name, m.Route(1), impairment)
		}
	}
}
