package core_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/view"
)

// wantHosts checks the hosts in the configuration of each node.
func (c *cluster) wantHosts(want ...string) {
	c.t.Helper()
	for name, n := range c.nodes {
		if n.machine.Configuration() == nil {
			c.t.Fatalf("%s has no cluster", name)
		}
		var got []string
		for _, m := range n.machine.Configuration().Members {
			got = append(got, m.Host)
		}
		if !slices.Equal(got, want) {
			c.t.Errorf("%s knows the hosts %q, want %q", name, got, want)
		}
	}
}

func TestBootstrapSpreadsOverHosts(t *testing.T) {
	for seed := range byte(4) {
		var n byte
		c := newCluster(t, 9, 3, func(config *core.Config) {
			config.PhysicalHost = fmt.Sprint(n / 3)
			config.Entropy[2] = n
			config.Entropy[3] = seed
			n++
		})
		c.advance(time.Second)
		m := c.nodes["n1"].machine
		configuration := m.Configuration()
		places := make(map[string]bool)
		for _, member := range configuration.Members {
			places[fmt.Sprint(member.Host, "/", member.Shard)] = true
		}
		voters := make(map[string]int)
		for _, id := range m.LogStatus().Voters {
			voters[configuration.Members[configuration.MemberOf(view.IncarnationID(id))].Host]++
		}
		if len(places) != 9 || min(voters["0"], voters["1"], voters["2"]) != 2 {
			t.Errorf("the hosts have the shards %v, and the voters %v", places, voters)
		}
	}
}

// A node keeps the host of its bootstrap vote, and reports the new one later.
func TestHostChangesDuringBootstrap(t *testing.T) {
	for _, hosts := range [][2]string{{"old", "new"}, {"", "new"}, {"old", ""}} {
		for _, lost := range []string{"*->* vote", "*->n1 welcome", "n1->n2"} {
			c := newCluster(t, 3, 1, func(config *core.Config) {
				config.PhysicalHost = map[string]string{"n1": hosts[0], "n2": "b", "n3": "c"}[config.Address]
			})
			c.cut[lost] = true
			c.advance(time.Second)
			c.crash("n1")
			c.nodes["n1"].config.PhysicalHost = hosts[1]
			c.restart("n1")
			clear(c.cut)
			c.advance(5 * time.Second)
			c.wantHosts(hosts[1], "b", "c")
		}
	}
}

func TestHostsWaitForUpgrade(t *testing.T) {
	c := newCluster(t, 3, 1, func(config *core.Config) {
		config.PhysicalHost = config.Address
		if config.Address == "n3" {
			config.MaxRelease = release.V060
		}
	})
	c.advance(5 * time.Second)
	c.wantHosts("", "", "")
	c.crash("n3")
	c.nodes["n3"].config.MaxRelease = release.V070
	c.restart("n3")
	c.advance(10 * time.Second)
	c.wantHosts("n1", "n2", "n3")
}
