package main

import (
	"slices"
	"testing"

	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
	"github.com/sequitur-kv/sequitur/netsim/program"
	"github.com/sequitur-kv/sequitur/netsim/program/found/foundtest"
)

// plan has a broker, and a device that restarts a second after it exits. The broker loses power when the second
// reading arrives.
func plan(p *program.Program) lab.Plan[program.Message] {
	device := p.With("device")
	device.Restart = netsim.Second
	return lab.Plan[program.Message]{
		Nodes:  slices.Concat(lab.Nodes("broker", 1, p.With("broker").Boot), lab.Nodes("device", 1, device.Boot)),
		Script: "when 2nd reading then crash broker1 for 1s",
		Heals:  8 * netsim.Second,
		Ends:   10 * netsim.Second,
	}
}

func TestFound(t *testing.T) {
	foundtest.Check(t, foundtest.Finding{Text: "has not", Plan: plan})
}
