//go:build !js && !wasip1

package main

import (
	"fmt"
	"net/http"
	"runtime"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/test/tier"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
	"github.com/sequitur-kv/sequitur/netsim/netsimtest"
	"github.com/sequitur-kv/sequitur/netsim/program"
	"github.com/sequitur-kv/sequitur/netsim/program/programtest"
)

// nextRequest returns a random request. Half of the requests write a unique value.
func nextRequest(random *netsim.Stream, client netsim.NodeID, number int) program.Message {
	m := program.Message{ID: number + 1, Path: "/value"}
	if random.Below(2) == 0 {
		m.Method, m.Body = http.MethodPut, fmt.Sprintf("%c%d", '@'+rune(client), number)
	}
	return m
}

// access describes a call as a read or a write of the register.
func access(c *lab.Call) lab.Access {
	if request := c.Request.(program.Message); request.Method == http.MethodPut {
		return lab.Access{Write: true, Value: request.Body}
	}
	response, _ := c.Answer.(program.Message) // zero if there was no response
	return lab.Access{Value: response.Body}
}

func plan(p *program.Program) lab.Plan[program.Message] {
	return lab.Plan[program.Message]{
		Nodes:   lab.Nodes("s", 1, p.Boot),
		Clients: lab.Clients[program.Message]{Count: 3, Next: nextRequest, Answers: program.Answers},
		History: lab.Registers(access),
	}
}

// TestRegister checks that the service is linearizable under faults.
func TestRegister(t *testing.T) {
	tier.Long(t)
	netsimtest.Sweep(t, 20, plan(programtest.Build(t, ".")))
}

// TestLazy checks that responding before the sync loses writes. netsimtest.Sweep would fail the test on the same run.
func TestLazy(t *testing.T) {
	tier.Long(t)
	system, err := lab.New(plan(programtest.Build(t, ".").With("-lazy")))
	if err != nil {
		t.Fatal(err)
	}
	swept := lab.Sweep(t.Context(), system, lab.SweepOptions{First: 1, Last: 200, Workers: runtime.GOMAXPROCS(0), FirstFailure: true})
	if len(swept.Failures) == 0 {
		t.Fatal("no lost write in 200 seeds")
	}
	small, err := lab.Shrink(lab.NewCapsule(system, &swept.Failures[0]), lab.ShrinkOptions{Workers: runtime.GOMAXPROCS(0)})
	if err != nil {
		t.Fatal(err)
	}
	trace := ""
	for _, s := range small.Result.Story {
		trace += fmt.Sprintf("%7.3f s  %s  %s\n", s.At.Duration().Seconds(), s.Text, s.Mark)
	}
	t.Logf("seed %d, %d runs to shrink it:\n%s", swept.Failures[0].Seed, small.Runs, trace)
	if len(small.Capsule.Faults) > 3 || !strings.Contains(trace, "s1 crashed") || !strings.Contains(trace, "violates linearizability") {
		t.Errorf("want at most 3 faults and a trace with a crash and a violation; got %d faults", len(small.Capsule.Faults))
	}
	for _, part := range []string{"s1: PUT /value → wrote ", "s1: recovered its ext4 disk. Lost: "} {
		if !strings.Contains(trace, part) {
			t.Errorf("the trace does not contain %q", part)
		}
	}
}
