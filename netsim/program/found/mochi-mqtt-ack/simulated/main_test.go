package main

import (
	"slices"
	"testing"

	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
	"github.com/sequitur-kv/sequitur/netsim/program"
	"github.com/sequitur-kv/sequitur/netsim/program/found/foundtest"
)

// once has the broker at b1, and one loss of power.
func once(p *program.Program) lab.Plan[program.Message] {
	plan := foundtest.Power(nil)(p)
	plan.Nodes = slices.Concat(plan.Nodes, lab.Nodes("b", 1, p.With("broker").Boot))
	plan.Clients.Ask = 1
	plan.Faults.Count = 1
	plan.Ends = 30 * netsim.Second
	return plan
}

func TestFound(t *testing.T) {
	foundtest.Check(t, foundtest.Finding{Module: "github.com/mochi-mqtt/server/v2", Text: "has not come", Plan: once})
}
