package main

import (
	"slices"
	"testing"

	"github.com/sequitur-kv/sequitur/netsim/lab"
	"github.com/sequitur-kv/sequitur/netsim/program"
	"github.com/sequitur-kv/sequitur/netsim/program/found/foundtest"
)

// restart has the broker at s1, which ends in the middle, and Redis at r1, which goes on.
func restart(p *program.Program) lab.Plan[program.Message] {
	plan := foundtest.Power(nil)(p)
	plan.Nodes = slices.Concat(plan.Nodes, lab.Nodes("r", 1, p.With("redis").Boot))
	plan.Clients.Ask = 1
	plan.Script = "at 2s for 100ms crash s1"
	return plan
}

func TestFound(t *testing.T) {
	foundtest.Check(t, foundtest.Finding{Module: "github.com/mochi-mqtt/server/v2", Text: "closed the connection", Plan: restart})
}
