package main

import (
	"slices"
	"testing"

	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
	"github.com/sequitur-kv/sequitur/netsim/program"
	"github.com/sequitur-kv/sequitur/netsim/program/found/foundtest"
)

// plan has a receiver and a sender, with network partitions between them.
func plan(p *program.Program) lab.Plan[program.Message] {
	return lab.Plan[program.Message]{
		Nodes: slices.Concat(
			lab.Nodes("receiver", 1, p.With("receive").Boot),
			lab.Nodes("sender", 1, p.With("send", "receiver1:4000").Boot)),
		Faults: netsim.Swarm{Kinds: []netsim.FaultKind{netsim.Partition}, Count: 2, Longest: 20 * netsim.Second},
		Heals:  25 * netsim.Second,
		Ends:   35 * netsim.Second,
	}
}

func TestFound(t *testing.T) {
	foundtest.Check(t, foundtest.Finding{Text: "came after record", Plan: plan})
}
