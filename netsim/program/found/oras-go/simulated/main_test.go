package main

import (
	"testing"

	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
	"github.com/sequitur-kv/sequitur/netsim/program"
	"github.com/sequitur-kv/sequitur/netsim/program/found/foundtest"
)

// later cuts the power during a pull, after the empty store has reached the disk, and leaves time for a second pull.
func later(p *program.Program) lab.Plan[program.Message] {
	plan := foundtest.Later(p)
	plan.Script = "at 37s for 500ms crash s1"
	plan.Heals, plan.Ends = 50*netsim.Second, 100*netsim.Second
	return plan
}

func TestFound(t *testing.T) {
	foundtest.Check(t, foundtest.Finding{Text: "cannot be read", Plan: later})
}
