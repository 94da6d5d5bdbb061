//go:build !js && !wasip1

// Package shell runs the unmodified kvnode, including net/http, Pebble and its clocks, in the simulator. Other
// tests simulate the protocol without these parts, and test the parts only in real time.
package shell

import (
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/tools/planted"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
	"github.com/sequitur-kv/sequitur/netsim/netsimtest"
	"github.com/sequitur-kv/sequitur/netsim/program"
	"github.com/sequitur-kv/sequitur/netsim/program/programtest"
)

// keysPerClient is the number of keys that each client writes once and then reads in the same order.
const keysPerClient = 20

// Faults end at healTime. Requests after convergeTime must be served, and must see all acknowledged writes.
const (
	healTime     = 8 * netsim.Second
	convergeTime = healTime + 5*netsim.Second
	endTime      = 30 * netsim.Second

	clientTimeout = 2 * netsim.Second // for one request
)

func nextRequest(_ *netsim.Stream, client netsim.NodeID, number int) program.Message {
	m := program.Message{ID: number + 1, Path: fmt.Sprintf("/key-value-store/c%d-%d", client, number%keysPerClient)}
	if number < keysPerClient {
		m.Method, m.Body = http.MethodPut, `{"value":"kept","causal-metadata":""}`
	}
	return m
}

// checkHistory checks that no acknowledged write is lost, and that all requests are served once the faults have
// ended.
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
				Explanation: fmt.Sprintf("all faults have ended, but %s responds to %s %s with: %d %s", c.Node, request.Method, request.Path, answer.Status, answer.Body)}
		case !answered:
		case request.Method == http.MethodPut:
			acknowledged[request.Path] = answer.Status < http.StatusBadRequest
		case acknowledged[request.Path] && c.Invoked > agreed && !strings.Contains(answer.Body, `"value":"kept"`):
			return &lab.Failure{Kind: lab.KindHistory, Name: "lost", Operation: c.Operation,
				Explanation: fmt.Sprintf("%s was acknowledged, but %s returns: %s", request.Path, c.Node, answer.Body)}
		}
	}
	return nil
}

func skipUnlessShellTest(t *testing.T) {
	t.Helper()
	if os.Getenv("SHELL_TEST") == "" {
		t.Skip("it compiles kvnode, which takes a minute; run make test-shell")
	}
}

func buildNode(t *testing.T, flags ...string) *program.Program {
	t.Helper()
	skipUnlessShellTest(t)
	return programtest.Build(t, "github.com/sequitur-kv/sequitur/cmd/kvnode", flags...)
}

// plan returns a plan with one shard of three nodes, and clients that write and read.
func plan(t *testing.T, flags ...string) lab.Plan[program.Message] {
	t.Helper()
	kvnode := buildNode(t, flags...)
	kvnode.Port = 8085
	boot := func(b netsim.Boot[program.Message]) *program.Node {
		node := kvnode.With()
		node.Env = []string{"SOCKET_ADDRESS=" + b.Names[b.ID] + ":8085", "VIEW=n1:8085,n2:8085,n3:8085", "SHARD_COUNT=1", "OPEN_TO=0.0.0.0/0"}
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

// TestNothingAcknowledgedIsLost crashes nodes at every disk operation, and so between any two steps of a Pebble
// write.
func TestNothingAcknowledgedIsLost(t *testing.T) {
	p := plan(t)
	p.Faults = faults()
	netsimtest.Sweep(t, 50, p)
}

func faults() netsim.Swarm {
	return netsim.Swarm{
		Kinds:      []netsim.FaultKind{netsim.Crash, netsim.Tear, netsim.Partition, netsim.Pause, netsim.Loss, netsim.SlowSync},
		Situations: netsim.DiskWriteStages(), Triggered: netsim.Ratio{Num: 2, Den: 3},
	}
}

// TestPlanted plants a bug that shows only when packets are dropped silently, which never happens in tests on one
// machine's real network.
func TestPlanted(t *testing.T) {
	overlay, err := planted.Overlay("../../..", "testdata/endless-dial.txt", t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	// Linux retransmits a SYN every second at first, and after 11 s waits for 8 s.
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

// wantViolation checks that one of the first seeds violates the given rule.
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

// TestLostDisks wipes all disks at once, to show that checkHistory detects lost writes.
func TestLostDisks(t *testing.T) {
	p := plan(t)
	p.Script = "at 7900ms for 50ms wipe n1,n2,n3"
	wantViolation(t, p, 5, "lost")
}
