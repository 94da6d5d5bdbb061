//go:build !js && !wasip1

package stack

import (
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/client"
	"github.com/sequitur-kv/sequitur/internal/stack/remote"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

func TestWasLostAtDeafNode(t *testing.T) {
	// No server can reach n1 from 10 s to 20 s, or n3 from 25 s to 35 s. One can always reach n2. Offers pass from 30 s on.
	r := &run{
		Scenario: Scenario{nodes: 3},
		cast:     lab.Cast{Names: []string{"n1", "n2", "n3"}},
		operator: &operator{done: true, endedAt: 30 * second},
		names: &nameCaches{blocksOffers: true, entries: []staleEntry{
			{at: 1, of: 0, from: 10 * second, to: 20 * second},
			{at: 2, of: 0, from: 10 * second, to: 20 * second},
			{at: 0, of: 1, from: 10 * second, to: 20 * second},
			{at: 0, of: 2, from: 25 * second, to: 35 * second},
			{at: 1, of: 2, from: 25 * second, to: 35 * second},
		}},
	}
	probe := func(node string, sent netsim.Time) remote.Attempt {
		return remote.Attempt{Node: node, Sent: time.Unix(0, netsim.DefaultEpoch+int64(sent))}
	}
	lost := func(node string, sent netsim.Time) remote.Attempt {
		a := probe(node, sent)
		a.Code = string(client.Unknown)
		return a
	}
	for name, test := range map[string]struct {
		attempts []remote.Attempt
		want     bool
	}{
		"at a deaf node":               {[]remote.Attempt{lost("n1", 15*second)}, true},
		"before it moves":              {[]remote.Attempt{lost("n1", 9*second)}, false},
		"after the caches expire":      {[]remote.Attempt{lost("n1", 20*second)}, false},
		"while one server reaches it":  {[]remote.Attempt{lost("n2", 15*second)}, false},
		"after offers begin to pass":   {[]remote.Attempt{lost("n3", 31*second)}, false},
		"before a probe of another":    {[]remote.Attempt{lost("n1", 15*second), probe("n2", 16*second)}, true},
		"after a probe of a deaf node": {[]remote.Attempt{probe("n1", 15*second), lost("n2", 16*second)}, false},
		"without an unknown outcome":   {[]remote.Attempt{probe("n1", 15*second)}, false},
	} {
		if got := r.wasLostAtDeafNode(&call{reply: &remote.Reply{Attempts: test.attempts}}); got != test.want {
			t.Errorf("%s: got %t, want %t", name, got, test.want)
		}
	}
}
