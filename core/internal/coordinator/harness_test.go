package coordinator_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/internal/coordinator"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	_ "github.com/sequitur-kv/sequitur/internal/test/seeded" // for the flags that the planted bugs pass to every test
)

const (
	startMillis = 1_700_000_000_000
	briefWindow = 5 * time.Minute
)

// node drives one task in a cluster of two shards. The test plays the owners.
type node struct {
	t      *testing.T
	config coordinator.Config
	in     coordinator.Input
	task   *coordinator.Task

	home, other string // keys of shard 2 and shard 1; home is the smaller one

	requests  []coordinator.Request // those in flight
	timers    []coordinator.Timer
	responses []coordinator.Result
}

func newNode(t *testing.T) *node {
	t.Helper()
	proposal := view.BootstrapProposal{ShardCount: 2, MinRelease: release.V060}
	for i := range 6 {
		proposal.Founders = append(proposal.Founders, view.InitialMember{Address: fmt.Sprint("n", i), Life: view.IncarnationID(i + 1)})
	}
	n := &node{
		t: t,
		config: coordinator.Config{
			Random: rand.NewPCG(1, 2), HeartbeatInterval: time.Second / 2, RetryInterval: time.Second, ForwardTimeout: 5 * time.Second,
			RepeatWindow: time.Hour, BriefWindow: briefWindow,
		},
		in: coordinator.Input{Wall: startMillis, Life: 1, Configuration: view.InitialConfiguration(proposal), Arbiter: 4, HomeHasSpareVoter: true},
	}
	n.home, n.other = n.keyIn(2, "a"), n.keyIn(1, "b")
	return n
}

func (n *node) keyIn(id shard.ID, prefix string) string {
	for i := 0; ; i++ {
		if key := fmt.Sprint(prefix, i); n.in.Configuration.Layout.Owner(shard.SlotOf(key)) == id {
			return key
		}
	}
}

// add returns a change that needs a quorum.
func add(key string) wire.Change { return wire.Change{Key: key, Action: wire.Add, Amount: 1} }

func (n *node) write(id string, changes ...wire.Change) {
	n.start(coordinator.NewWrite(&n.config, n.in.Now, wire.Write{ID: id, Changes: changes}, causal.Context{}, coordinator.CopiesOne))
}

func (n *node) start(task *coordinator.Task) {
	var out coordinator.Output
	n.task = task
	task.Start(n.in, &out)
	n.collect(&out)
}

func (n *node) resume(id coordinator.ID, r coordinator.Result) {
	var out coordinator.Output
	n.task.Resume(n.in, id, r, &out)
	n.collect(&out)
}

func (n *node) collect(out *coordinator.Output) {
	n.requests = append(n.requests, out.Requests...)
	n.timers = slices.DeleteFunc(append(n.timers, out.Timers...), func(t coordinator.Timer) bool { return t.ID == out.Stopped })
	if out.HasResponse {
		n.responses = append(n.responses, out.Response)
	}
}

// expect checks the kinds of the requests in flight, and returns the first one.
func (n *node) expect(kinds ...hidden.Kind) (first coordinator.Request) {
	n.t.Helper()
	var got []hidden.Kind
	for _, q := range n.requests {
		got = append(got, q.Step.Kind)
	}
	if !slices.Equal(got, kinds) {
		n.t.Fatalf("the requests in flight have the kinds %v, want %v", got, kinds)
	}
	if len(got) > 0 {
		first = n.requests[0]
	}
	return first
}

// reply ends the oldest request.
func (n *node) reply(r coordinator.Result) {
	q := n.requests[0]
	n.requests = n.requests[1:]
	n.resume(q.ID, r)
}

func (n *node) replyWith(status wire.Status) { n.reply(coordinator.Result{Status: status}) }

// grant responds to the oldest request, which prepares one key, with an intent.
func (n *node) grant() {
	n.reply(coordinator.Result{
		Status: wire.StatusCreated, Context: causal.Pack(causal.Context{Epoch: 1, Clock: hlc.At(startMillis + 1)}),
		Value: wire.AppendOutcome(nil, &wire.Outcome{Effects: []wire.Effect{{Status: wire.StatusCreated}}}),
	})
}

// failCondition responds to the oldest request that its first change has failed.
func (n *node) failCondition() {
	n.reply(coordinator.Result{Status: wire.StatusUnmet, Value: wire.AppendOutcome(nil, &wire.Outcome{Effects: []wire.Effect{{Status: wire.StatusUnmet}}})})
}

// decide responds to the oldest request with a decision, some time after the start of the test.
func (n *node) decide(d hidden.Decision, after time.Duration) {
	now := hlc.At(startMillis + after.Milliseconds())
	if d.Final = true; d.Verdict == hidden.Committed {
		d.Context.Clock = now
	}
	n.reply(coordinator.Result{Status: wire.StatusReplaced, Value: hidden.AppendDecision(nil, &d), Clock: now})
}

// commitOf returns the decision that an owner makes for a Commit that replaces one key.
func (n *node) commitOf(q coordinator.Request) hidden.Decision {
	n.t.Helper()
	d, ok := coordinator.DecisionOfCommit(q.Step, []wire.Effect{{Status: wire.StatusReplaced}})
	if !ok {
		n.t.Fatal("the Commit is malformed")
	}
	return d
}

// wait lets the oldest timer end.
func (n *node) wait() {
	n.t.Helper()
	if len(n.timers) == 0 {
		n.t.Fatal("no timer is running")
	}
	timer := n.timers[0]
	n.timers, n.in.Now = n.timers[1:], n.in.Now+timer.Delay
	n.resume(timer.ID, coordinator.Result{})
}

// expectResponse checks that there has been exactly one response, and returns its outcome.
func (n *node) expectResponse(status wire.Status) wire.Outcome {
	n.t.Helper()
	if len(n.responses) != 1 || n.responses[0].Status != status {
		n.t.Fatalf("the responses are %+v, want one with the status %q", n.responses, status)
	}
	outcome, _ := wire.ReadOutcome(n.responses[0].Value)
	return outcome
}
