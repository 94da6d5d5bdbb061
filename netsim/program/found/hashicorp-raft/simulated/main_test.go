package main

import (
	"testing"

	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
	"github.com/sequitur-kv/sequitur/netsim/program"
	"github.com/sequitur-kv/sequitur/netsim/program/found/foundtest"
)

// plan has three servers. The first leader is isolated from the others for three seconds.
func plan(p *program.Program) lab.Plan[program.Message] {
	return lab.Plan[program.Message]{
		Nodes:  lab.Nodes("s", 3, p.Boot),
		Script: "when 40th reading then isolate met from s1..s3 for 3s",
		Heals:  8 * netsim.Second,
		Ends:   16 * netsim.Second,
	}
}

func TestFound(t *testing.T) {
	foundtest.Check(t, foundtest.Finding{Text: "it has applied", Plan: plan})
}
