//go:build !js && !wasip1

package main

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/test/tier"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
	"github.com/sequitur-kv/sequitur/netsim/program"
	"github.com/sequitur-kv/sequitur/netsim/program/programtest"
)

// races sweeps the program until a seed fails. With Insist, a request that never gets a response is
// also a failure.
func races(t *testing.T, seeds uint64, kinds []netsim.FaultKind, arguments ...string) (lab.System, *lab.Result) {
	t.Helper()
	system, err := lab.New(lab.Plan[program.Message]{
		Nodes: lab.Nodes("s", 1, programtest.Build(t, ".").With(arguments...).Boot),
		Clients: lab.Clients[program.Message]{
			Count: 3, Requests: 20, Insist: true, Answers: program.Answers,
			Next: func(_ *netsim.Stream, _ netsim.NodeID, number int) program.Message {
				return program.Message{ID: number + 1, Path: fmt.Sprint("/", number)}
			},
		},
		Faults: netsim.Swarm{Kinds: kinds, Count: 24},
		Heals:  6 * netsim.Second,
	})
	if err != nil {
		t.Fatal(err)
	}
	swept := lab.Sweep(context.Background(), system, lab.SweepOptions{First: 1, Last: seeds, Workers: 1, FirstFailure: true})
	if len(swept.Failures) == 0 {
		return system, nil
	}
	return system, &swept.Failures[0]
}

func TestRaces(t *testing.T) {
	tier.Long(t)
	interrupts := []netsim.FaultKind{netsim.Interrupt}
	for bug, function := range map[string]string{
		"check": "check", "map": "checkMap", "close": "closeTwice.func1", "wake": "loseWakeUp", "order": "lockInAnyOrder", "context": "outliveContext",
	} {
		if _, found := races(t, 3, []netsim.FaultKind{}, bug); found != nil {
			t.Errorf("%s fails without interruptions: %s", bug, found.Failure.Headline())
		}
		if _, found := races(t, 10, interrupts, bug, "mended"); found != nil {
			t.Errorf("%s fails after the fix: %s", bug, found.Failure.Headline())
		}
		system, found := races(t, 200, interrupts, bug)
		if found == nil {
			t.Errorf("%s is not found", bug)
			continue
		}
		shrunk, err := lab.Shrink(lab.NewCapsule(system, found), lab.ShrinkOptions{Workers: 1})
		if err != nil {
			t.Fatal(err)
		}
		trace := fmt.Sprint(shrunk.Result.Story)
		if len(shrunk.Capsule.Faults) != 1 || !strings.Contains(trace, "in main."+function+" (main.go:") {
			t.Errorf("%s: seed %d: %s\n%s", bug, found.Seed, trace, shrunk.Capsule.Format())
		}
		if f := shrunk.Result.Failure; f.Rule() == "answered" && !strings.Contains(f.Explanation, " waits in main."+function+" (main.go:") {
			t.Errorf("%s: the failure does not name the blocked goroutine: %s", bug, f.Explanation)
		}
	}
}
