package main

import (
	"testing"

	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
	"github.com/sequitur-kv/sequitur/netsim/program"
	"github.com/sequitur-kv/sequitur/netsim/program/found/foundtest"
)

// later cuts the power when the clone has reached the disk but the fetched pack has not.
func later(p *program.Program) lab.Plan[program.Message] {
	plan := foundtest.Later(p)
	plan.Script = "at 37s for 500ms crash s1"
	plan.Heals, plan.Ends = 38*netsim.Second, 40*netsim.Second
	return plan
}

func TestFound(t *testing.T) {
	foundtest.Check(t, foundtest.Finding{Text: "cannot open the store: EOF", Plan: later})
}
