//go:build !js && !wasip1

// Package shelltest runs kvnode as it is, with net/http, Pebble and its clocks, in the
// simulator: the protocol is tested there without them, and they elsewhere in real time.
package shelltest

import (
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/cmd/simulate/planted"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
	"github.com/sequitur-kv/sequitur/netsim/netsimtest"
	"github.com/sequitur-kv/sequitur/netsim/program"
	"github.com/sequitur-kv/sequitur/netsim/program/programtest"
)

// Each client writes so many keys, each once, and then reads them in the same order.
const keysPerClient = 20

// Faults end at heals. What is asked after agreed has to be answered with all that was
// acknowledged.
const (
	healTime     = 8 * netsim.Second
	convergeTime = healTime + 5*netsim.Second
	endTime      = 30 * netsim.Second

	clientTimeout = 2 * netsim.Second // of a client
)

func nextRequest(_ *netsim.Stream, client netsim.NodeID, number int) program.Message {
	m := program.Message{ID: number + 1, Path: fmt.Sprintf("/key-value-store/c%d-%d", client, number%keysPerClient)}
	if number < keysPerClient {
		m.Method, m.Body = http.MethodPut, `{"value":"kept","causal-metadata":""}`
	}
	return m
}

// checkHistory tells what went wrong: a key whose write was acknowledged is there for ever, and
// once the faults are over everybody is answered.
func checkHistory(h *lab.History) *lab.Failure { return checkHistoryFrom(convergeTime, h) }

func checkHistoryFrom(agreed netsim.Time, h *lab.History) *lab.Failure {
	acknowledged := map[string]bool{}
	for i := range h.Calls {
		c := &h.Calls[i]
		request := c.Request.(program.Message)
		answer, answered := c.Answer.(program.Message)
		switch {
		case c.Invoked > agreed && c.Invoked < endTime-clientTimeout && (!answered || answer.Status >= http.StatusInternalServerError):
			return &lab.Failure{Kind: lab.KindHistory, Name: "unserved", Operation: c.Operation,
				Explanation: fmt.Sprintf("no fault is left, and %s answers %s %s with: %d %s", c.Node, request.Method, request.Path, answer.Status, answer.Body)}
		case !answered:
		case request.Method == http.MethodPut:
			acknowledged[request.Path] = answer.Status < http.StatusBadRequest
		case acknowledged[request.Path] && c.Invoked > agreed && !strings.Contains(answer.Body, `"value":"kept"`):
			return &lab.Failure{Kind: lab.KindHistory, Name: "lost", Operation: c.Operation,
				Explanation: fmt.Sprintf("%s was acknowledged, and %s answers: %s", request.Path, c.Node, answer.Body)}
		}
	}
	return nil
}

// plan is three nodes of a shard, and clients that write and read.
func plan(t *testing.T, flags ...string) lab.Plan[program.Message] {
	t.Helper()
	if os.Getenv("SHELL_TEST") == "" {
		t.Skip("it compiles kvnode, which takes a minute; run make test-shell")
	}
	kvnode := programtest.Build(t, "github.com/sequitur-kv/sequitur/cmd/kvnode", flags...)
	kvnode.Port = 8085
	boot := func(b netsim.Boot[program.Message]) *program.Node {
		node := kvnode.With()
		node.Env = []string{"SOCKET_ADDRESS=" + b.Names[b.ID] + ":8085", "VIEW=n1:8085,n2:8085,n3:8085", "SHARD_COUNT=1"}
		return node.Boot(b)
	}
	return lab.Plan[program.Message]{
		Nodes:   lab.Nodes("n", 3, boot),
		Clients: lab.Clients[program.Message]{Count: 3, Requests: 2 * keysPerClient, Next: nextRequest, Answers: program.Answers, Patience: clientTimeout},
		History: checkHistory,
		Heals:   healTime,
		Ends:    endTime,
	}
}

// TestNothingAcknowledgedIsLost crashes nodes at each point in the work of their disks,
// so between two steps of any write of Pebble.
func TestNothingAcknowledgedIsLost(t *testing.T) {
	p := plan(t)
	p.Faults = faults()
	netsimtest.Sweep(t, 50, p)
}

func faults() netsim.Swarm {
	return netsim.Swarm{
		Kinds:      []netsim.FaultKind{netsim.Crash, netsim.Tear, netsim.Partition, netsim.Pause, netsim.Loss, netsim.SlowSync},
		Situations: netsim.DiskPoints(), Triggered: netsim.Ratio{Num: 2, Den: 3},
	}
}

// TestPlanted plants a bug that only shows where packets vanish: tests on a real network
// of one machine never see that.
func TestPlanted(t *testing.T) {
	overlay, err := planted.Overlay("../..", "testdata/endless-dial.txt", t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	// Linux asks for a connection every second at first, and after 11 s waits for eight.
	const healed = 12 * netsim.Second
	cut := func(flags ...string) lab.Plan[program.Message] {
		p := plan(t, flags...)
		p.Heals, p.Script = healed, "at 0s for 12s partition n1 | n2,n3"
		p.History = func(h *lab.History) *lab.Failure { return checkHistoryFrom(healed+convergeTime-healTime, h) }
		return p
	}
	wantViolation(t, cut("-overlay", overlay), 5, "unserved")
	netsimtest.Sweep(t, 5, cut())
}

// wantViolation wants one of the first seeds to break a rule.
func wantViolation(t *testing.T, p lab.Plan[program.Message], seeds uint64, rule string) {
	t.Helper()
	system, err := lab.New(p)
	if err != nil {
		t.Fatal(err)
	}
	swept := lab.Sweep(t.Context(), system, lab.SweepOptions{First: 1, Last: seeds, FirstFailure: true})
	if len(swept.Failures) == 0 || swept.Failures[0].Failure.Rule() != rule {
		t.Fatalf("%s is not broken: %+v", rule, swept.Failures)
	}
	t.Logf("seed %d: %v", swept.Failures[0].Seed, swept.Failures[0].Failure)
}

// TestLostDisks shows that the judge sees a loss: all disks are lost at once.
func TestLostDisks(t *testing.T) {
	p := plan(t)
	p.Script = "at 7900ms for 50ms wipe n1,n2,n3"
	wantViolation(t, p, 5, "lost")
}
