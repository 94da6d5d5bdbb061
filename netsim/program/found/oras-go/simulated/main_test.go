package main

import (
	"testing"

	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
	"github.com/sequitur-kv/sequitur/netsim/program"
	"github.com/sequitur-kv/sequitur/netsim/program/found/foundtest"
)

// later takes the power away during a pull, when the store is on the disk. After that there is time for another pull.
func later(p *program.Program) lab.Plan[program.Message] {
	plan := foundtest.Later(p)
	plan.Script = "at 37s for 500ms crash s1"
	plan.Heals, plan.Ends = 50*netsim.Second, 100*netsim.Second
	return plan
}

func TestFound(t *testing.T) {
	foundtest.Check(t, foundtest.Finding{Module: "oras.land/oras-go/v2", Text: "cannot be read", Plan: later})
}
