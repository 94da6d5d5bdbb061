//go:build !js && !wasip1

package shell

import (
	"slices"
	"testing"

	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
	"github.com/sequitur-kv/sequitur/netsim/netsimtest"
	"github.com/sequitur-kv/sequitur/netsim/program"
	"github.com/sequitur-kv/sequitur/netsim/program/programtest"
)

// withPrograms replaces the plan's clients with programs that use package client and check their own results.
func withPrograms(p lab.Plan[program.Message], programs []lab.Machines[program.Message]) lab.Plan[program.Message] {
	p.Clients, p.History, p.Ends = lab.Clients[program.Message]{}, nil, healTime+5*netsim.Second
	p.Nodes = slices.Concat(p.Nodes, programs)
	return p
}

// TestClient runs two sessions that each increment their own key while nodes fail. Neither may read an older value or
// lose a write.
func TestClient(t *testing.T) {
	p := plan(t)
	session := programtest.Build(t, "./testdata/session")
	p = withPrograms(p, lab.Nodes("c", 2, session.With("counter").Boot))
	p.Faults = faults()
	p.Sometimes = []string{"client.unknown", "client.written"}
	netsimtest.Sweep(t, 10, p)
}

// TestServices tests a session that is propagated between two services without their code handling it.
func TestServices(t *testing.T) {
	store := plan(t)
	session := programtest.Build(t, "./testdata/session")
	with := func(front ...string) lab.Plan[program.Message] {
		return withPrograms(store, slices.Concat(lab.Nodes("b", 1, session.With("back").Boot), lab.Nodes("f", 1, session.With(front...).Boot)))
	}
	p := with("front")
	p.Faults = faults()
	p.Sometimes = []string{"client.shared"}
	netsimtest.Sweep(t, 10, p)

	p = with("front", "plain")
	p.Faults = faults()
	wantViolation(t, p, 40, "stale")
}

// TestClientsMoveOn checks that watching and writing clients fail over when one node hangs, and later when another is
// partitioned from the rest.
func TestClientsMoveOn(t *testing.T) {
	store := plan(t)
	session := programtest.Build(t, "./testdata/session")
	for role, met := range map[string]string{"watcher": "watch.old", "writer": "write.late"} {
		t.Run(role, func(t *testing.T) {
			p := withPrograms(store, lab.Nodes("c", 4, session.With(role).Boot))
			p.Script = "at 3s for 8s pause n1\nat 14s for 8s isolate n2 from n1,n3"
			p.Heals, p.Ends, p.Sometimes = 22*netsim.Second, 23*netsim.Second, []string{met}
			netsimtest.Sweep(t, 10, p)
		})
	}
}
