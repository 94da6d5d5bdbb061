package main

import (
	"slices"
	"testing"

	"github.com/sequitur-kv/sequitur/netsim/lab"
	"github.com/sequitur-kv/sequitur/netsim/program"
	"github.com/sequitur-kv/sequitur/netsim/program/found/foundtest"
)

// restart crashes the broker on s1 while Redis on r1 keeps running.
func restart(p *program.Program) lab.Plan[program.Message] {
	plan := foundtest.Power(nil)(p)
	plan.Nodes = slices.Concat(plan.Nodes, lab.Nodes("r", 1, p.With("redis").Boot))
	plan.Clients.Ask = 1
	plan.Script = "at 2s for 100ms crash s1"
	return plan
}

func TestFound(t *testing.T) {
	foundtest.Check(t, foundtest.Finding{Text: "closed the connection", Plan: restart})
}
