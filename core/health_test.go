package core_test

import (
	"cmp"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// healthActivity records how a cluster reacts to a fault.
type healthActivity struct{ relayed, reported, transferred bool }

// activityDuring runs commands on a shard that n1 leads, during a fault.
func activityDuring(t *testing.T, fault func(*cluster)) (a healthActivity) {
	c := newCluster(t, 3, 1, func(config *core.Config) {
		if config.Location.Region, config.LeaderRegion = "west", "east"; config.Address == "n3" {
			config.Location.Region = "east"
		}
	})
	c.relays = true
	c.hooks.sent = func(m *wire.Message) {
		heartbeat, _ := m.Body.(*wire.Heartbeat)
		if change, ok := m.Body.(*wire.HealthChange); ok {
			heartbeat = &wire.Heartbeat{Health: cmp.Or(change.Health, new(wire.Health))}
		}
		a.relayed, a.reported = a.relayed || m.Route != nil, a.reported || heartbeat != nil && heartbeat.Health != nil
	}
	command := func(name string) {
		c.do(name, core.Request{Op: wire.OpPut, Key: "k", Value: []byte("1"), If: wire.Condition{Asked: true, Not: true}})
	}
	c.advance(3 * time.Second)
	c.crash("n3")
	c.advance(3 * time.Second)
	command("n1")
	c.advance(time.Second)
	c.restart("n3")
	if log, _ := c.nodes["n1"].machine.LeadsLog(); log == 0 {
		t.Fatal("n1 is not the leader")
	}
	fault(c)
	for i := range 15 {
		command(c.names[i%3])
		c.advance(time.Second)
	}
	a.transferred = c.probes[core.ProbeLeadershipTransferred] > 0
	return a
}

func TestReactionsToFaults(t *testing.T) {
	relayed, transferred := healthActivity{relayed: true}, healthActivity{transferred: true}
	for _, test := range []struct {
		name  string
		fault func(*cluster)
		least healthActivity // besides the report of the fault
	}{
		{"leader outside the preferred region", func(*cluster) {}, transferred},
		{"broken link", func(c *cluster) { c.cut["n1->n2"], c.cut["n2->n1"] = true, true }, relayed},
		{"one-way link", func(c *cluster) { c.cut["n1->n2"] = true }, relayed},
		{"deaf leader", func(c *cluster) { c.cut["*->n1"] = true }, healthActivity{}},
		{"mute leader", func(c *cluster) { c.cut["n1->*"] = true }, healthActivity{}},
		{"slow disk", func(c *cluster) { c.nodes["n1"].syncTime = 300 * time.Millisecond }, transferred},
		{"short memory", func(c *cluster) { c.nodes["n1"].memory = core.MemoryShort }, transferred},
	} {
		t.Run(test.name, func(t *testing.T) {
			if a := activityDuring(t, test.fault); !a.reported || test.least.relayed && !a.relayed || test.least.transferred && !a.transferred {
				t.Errorf("got %+v, want reports and %+v", a, test.least)
			}
		})
	}
}
