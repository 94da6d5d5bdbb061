package main

import (
	"slices"
	"testing"

	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
	"github.com/sequitur-kv/sequitur/netsim/program"
	"github.com/sequitur-kv/sequitur/netsim/program/found/foundtest"
)

// once runs the broker on b1, with one power loss.
func once(p *program.Program) lab.Plan[program.Message] {
	plan := foundtest.Power(nil)(p)
	plan.Nodes = slices.Concat(plan.Nodes, lab.Nodes("b", 1, p.With("broker").Boot))
	plan.Clients.Ask = 1
	plan.Faults.Count = 1
	plan.Ends = 30 * netsim.Second
	return plan
}

func TestFound(t *testing.T) {
	foundtest.Check(t, foundtest.Finding{Text: "never delivered", Plan: once})
}
