package main

import (
	"testing"

	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
	"github.com/sequitur-kv/sequitur/netsim/netsimtest"
	"github.com/sequitur-kv/sequitur/netsim/program"
	"github.com/sequitur-kv/sequitur/netsim/program/programtest"
)

// plan isolates the last of three members for twenty seconds, and drops 2 % of the packets sent to it.
func plan(t *testing.T, options ...string) lab.Plan[program.Message] {
	t.Helper()
	member := programtest.Build(t, ".").With(append(options, "member1")...)
	return lab.Plan[program.Message]{
		Nodes: lab.Nodes("member", 3, member.Boot),
		Script: `
			at 10s for 20s isolate member3 from member1,member2
			at 0s for 70s loss 1/50 member1,member2 -> member3`,
		Heals: 70 * netsim.Second,
		Ends:  75 * netsim.Second,
	}
}

// TestIsolatedMember checks that a member never rejoins once it and the others have declared each other dead.
func TestIsolatedMember(t *testing.T) {
	system, err := lab.New(plan(t))
	if err != nil {
		t.Fatal(err)
	}
	swept := lab.Sweep(t.Context(), system, lab.SweepOptions{First: 1, Last: 5})
	if len(swept.Failures) != 5 || swept.Failures[0].Failure.Name != "whole" {
		t.Fatalf("%d of 5 seeds fail: %v", len(swept.Failures), swept.Failures)
	}
	t.Log(swept.Failures[0].Failure.Headline())
}

func TestRejoin(t *testing.T) { netsimtest.Sweep(t, 5, plan(t, "-rejoin")) }
