package main

import (
	"testing"

	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
	"github.com/sequitur-kv/sequitur/netsim/program"
	"github.com/sequitur-kv/sequitur/netsim/program/found/foundtest"
)

// later takes the power away when the clone is on the disk, and what was fetched is not.
func later(p *program.Program) lab.Plan[program.Message] {
	plan := foundtest.Later(p)
	plan.Script = "at 37s for 500ms crash s1"
	plan.Heals, plan.Ends = 38*netsim.Second, 40*netsim.Second
	return plan
}

func TestFound(t *testing.T) {
	foundtest.Check(t, foundtest.Finding{Module: "github.com/go-git/go-git/v6", Text: "does not open: EOF", Plan: later})
}
