package lab

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/explore"
)

// note is the test message. A client requests an increment, and the server responds with its sum.
type note struct {
	Client, Number, Sum int
	Done                bool
	Words               string
}

func (n note) String() string {
	if n.Done {
		return fmt.Sprintf("sum %d", n.Sum)
	}
	return fmt.Sprintf("add %d.%d", n.Client, n.Number)
}

// adder counts each request once and persists the sum. A hasty adder responds before the record is durable.
type adder struct {
	hasty bool
	sum   int
	seen  map[[2]int]int
}

func newAdder(b netsim.Boot[note], hasty bool) *adder {
	a := &adder{hasty: hasty, seen: make(map[[2]int]int)}
	for _, record := range b.Records {
		a.sum++
		a.seen[[2]int{int(record[0]), int(record[1])}] = a.sum
	}
	return a
}

func (a *adder) Start(netsim.Clock, *netsim.Outbox[note]) {}
func (a *adder) Wake(netsim.Clock, *netsim.Outbox[note])  {}

func (a *adder) Receive(_ netsim.Clock, from netsim.NodeID, n note, out *netsim.Outbox[note]) {
	durable := netsim.Position(a.sum)
	sum, again := a.seen[[2]int{n.Client, n.Number}]
	if !again {
		a.sum++
		sum = a.sum
		a.seen[[2]int{n.Client, n.Number}] = sum
		durable = out.Append([]byte{byte(n.Client), byte(n.Number)})
		if sum == 10 {
			out.Probe("add.tenth")
		}
	}
	if a.hasty {
		durable = 0
	}
	n.Sum, n.Done = sum, true
	out.Send(from, n, durable)
}

// sums returns a plan with one adder and three clients.
func sums(hasty bool) Plan[note] {
	return Plan[note]{
		Name:  "sums",
		Nodes: Nodes("s", 1, func(b netsim.Boot[note]) *adder { return newAdder(b, hasty) }),
		Clients: Clients[note]{
			Count: 3, Requests: 20, Insist: true,
			Next: func(_ *netsim.Stream, client netsim.NodeID, number int) note {
				return note{Client: int(client), Number: number}
			},
			Answers: func(request, n note) bool { return n.Done && n.Number == request.Number },
		},
		Sometimes: []string{"add.tenth"},
		History:   JudgeFunc(eachSumOnce),
	}
}

func eachSumOnce(h *History) error {
	seen := map[int]bool{}
	for _, c := range h.Calls {
		if n, ok := c.Answer.(note); ok && seen[n.Sum] {
			return fmt.Errorf("two answers are %d", n.Sum)
		} else if ok {
			seen[n.Sum] = true
		}
	}
	return nil
}

func system(t *testing.T, p Plan[note]) System {
	t.Helper()
	s, err := New(p)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// hasty returns the system with a hasty adder and its first failure.
func hasty(t *testing.T) (System, Result) {
	t.Helper()
	s := system(t, sums(true))
	swept := Sweep(t.Context(), s, SweepOptions{First: 1, Last: 500, Workers: 2, FirstFailure: true})
	if len(swept.Failures) == 0 {
		t.Fatal("nothing is found")
	}
	return s, swept.Failures[0]
}

func TestSweepHolds(t *testing.T) {
	s := system(t, sums(false))
	one := Sweep(t.Context(), s, SweepOptions{First: 1, Last: 100})
	three := Sweep(t.Context(), s, SweepOptions{First: 1, Last: 100, Workers: 3})
	if one.Verdict() != Holds || one.Passed != 100 || one.Operations != 6000 || one.Reached("add.tenth").Seeds != 100 {
		t.Errorf("%s: %+v", one.Verdict(), one)
	}
	if one.Progress != three.Progress || !slices.Equal(one.Probes, three.Probes) || !slices.Equal(one.Ground.NewPairsPerBlock(), three.Ground.NewPairsPerBlock()) ||
		one.Recovery.Longest != three.Recovery.Longest || one.Recovery.Seed != three.Recovery.Seed || one.Recovery.Percentile(50) != three.Recovery.Percentile(50) {
		t.Error("a sweep depends on its workers")
	}
	if one.Recovery.Longest == 0 || one.Recovery.Percentile(100) != one.Recovery.Longest || one.Recovery.Percentile(50) > one.Recovery.Percentile(99) {
		t.Errorf("recovery: %+v", one.Recovery)
	}
}

// TestFailureShrinks checks that a premature response shrinks to one crash and a few requests.
func TestFailureShrinks(t *testing.T) {
	s, found := hasty(t)
	if found.Failure.Kind != KindHistory || found.Failure.Rule() != "history" {
		t.Errorf("%+v", found.Failure)
	}
	one, err := Shrink(NewCapsule(s, &found), ShrinkOptions{Workers: 1})
	if err != nil {
		t.Fatal(err)
	}
	two, err := Shrink(NewCapsule(s, &found), ShrinkOptions{Workers: 2})
	if err != nil || one.Capsule.Format() != two.Capsule.Format() {
		t.Errorf("two workers shrink it to something else: %v", err)
	}
	small := one.Capsule
	if len(small.Faults) != 1 || len(small.Operations) > 3 {
		t.Errorf("left is\n%s", small.Format())
	}
	story := one.Result.Story
	if last := len(story) - 1; last < 2 || story[last].Mark != "violates history" || !strings.Contains(story[0].Text+story[1].Text, "sends to s1: add ") {
		t.Errorf("%+v", story)
	}
	again, err := ParseCapsule(small.Format(), func(string) (System, error) { return s, nil })
	if err != nil {
		t.Fatal(err)
	}
	result := again.Run(nil)
	if differs := again.DescribeMismatch(&result, false); differs != "" {
		t.Errorf("%s\n%s", differs, small.Format())
	}
	sound := system(t, sums(false))
	again.System = sound
	if result := again.Run(nil); result.Verdict != Holds {
		t.Errorf("without the mistake: %v", result.Failure)
	}
}

func TestShrinkNondeterministicFailure(t *testing.T) {
	p, runs := sums(false), 0
	p.Eventually = func(*netsim.World[note]) error {
		if runs++; runs > 2 {
			return nil
		}
		return errors.New("an early run")
	}
	s := system(t, p)
	r := s.Runner().Run(1)
	if _, err := Shrink(NewCapsule(s, &r), ShrinkOptions{Events: 1}); !errors.Is(err, ErrNothingToShrink) {
		t.Errorf("got the error %v, want ErrNothingToShrink", err)
	}
}

// TestWeakenShortens checks that an irrelevant fault is shortened as far as possible.
func TestWeakenShortens(t *testing.T) {
	s, found := hasty(t)
	c := NewCapsule(s, &found)
	c.Faults = append(c.Faults, netsim.Fault{Kind: netsim.Slow, At: netsim.Second, For: 8 * netsim.Second, Amount: 200 * netsim.Microsecond, Nodes: 1})
	x := shrinker{best: c, kind: KindHistory, rule: c.Rule, budget: 1 << 40, runners: []Runner{s.Runner()}}
	x.simplifyFault(len(c.Faults) - 1)
	if f := &x.best.Faults[len(c.Faults)-1]; f.For > 10*netsim.Millisecond {
		t.Errorf("left is\n%s", x.best.Format())
	}
}

// TestOnlyTheSameRuleCounts checks that the shrinker rejects candidates that fail for another reason.
func TestOnlyTheSameRuleCounts(t *testing.T) {
	s, found := hasty(t)
	c := NewCapsule(s, &found)
	x := shrinker{best: c, kind: KindHistory, rule: c.Rule, budget: 1 << 40, runners: []Runner{s.Runner()}}
	same := func(*Case) bool { return true }
	if !x.tryCandidate(same) {
		t.Error("the failure itself is refused")
	}
	x.rule = "another rule"
	if x.tryCandidate(same) {
		t.Error("another rule of the same kind is accepted")
	}
	x.rule, x.kind = c.Rule, KindInvariant
	if x.tryCandidate(same) {
		t.Error("another kind is accepted")
	}
}

func TestSpareLeavesAFault(t *testing.T) {
	one, two := netsim.Nodes(0), netsim.Nodes(1)
	for _, test := range []struct{ set, spared, left netsim.NodeSet }{
		{one | two, one, two},
		{one, one, 0},
		{one, two, 0},
		{one | netsim.Met, one, netsim.Met},
		{one | netsim.Met, netsim.Met, one},
		{netsim.Met, netsim.Met, 0},
		{one | two | netsim.ButMet, one, two | netsim.ButMet},
		{one | netsim.ButMet, one, 0},
	} {
		f, g := netsim.Fault{Nodes: test.set}, netsim.Fault{Groups: []netsim.NodeSet{4, test.set}}
		changed, also := removeNode(&f, test.spared), removeNode(&g, test.spared)
		want := test.set
		if test.left != 0 {
			want = test.left
		}
		if changed != (test.left != 0) || also != changed || f.Nodes != want || g.Groups[1] != want {
			t.Errorf("%x without %x: %t, %x, %x", test.set, test.spared, changed, f.Nodes, g.Groups[1])
		}
	}
}

// ruleError is an error that names its rule.
type ruleError struct{ error }

func (ruleError) Rule() string { return "few sums" }

// TestRules checks the kind, rule and message of the failure from each check of a plan.
func TestRules(t *testing.T) {
	server := func(w *netsim.World[note]) *adder { return w.Node(0).(*adder) }
	for _, test := range []struct {
		name       string
		change     func(p *Plan[note])
		kind       Kind
		rule, text string
	}{
		{"always", func(p *Plan[note]) {
			p.Always = func(w *netsim.World[note]) error {
				if server(w).sum > 5 {
					return errors.New("more than five")
				}
				return nil
			}
		}, KindInvariant, "always", "more than five"},
		{"a rule with a name", func(p *Plan[note]) {
			p.Always = func(w *netsim.World[note]) error {
				if server(w).sum > 5 {
					return ruleError{errors.New("more than five")}
				}
				return nil
			}
		}, KindInvariant, "few sums", "more than five"},
		{"a panic that names its rule", func(p *Plan[note]) {
			p.Always = func(*netsim.World[note]) error { panic(ruleError{errors.New("exit status 2")}) }
		}, KindInvariant, "few sums", "exit status 2"},
		{"eventually", func(p *Plan[note]) {
			p.Eventually = func(w *netsim.World[note]) error { return fmt.Errorf("only %d", server(w).sum) }
		}, KindPromise, "eventually", "only 60"},
		{"no answer", func(p *Plan[note]) {
			p.Clients.Answers = func(request, n note) bool { return n.Done && n.Number == request.Number && n.Number != 3 }
		}, KindPromise, "answered", "c1 has been waiting since"},
		{"a panic", func(p *Plan[note]) {
			p.Always = func(*netsim.World[note]) error { panic("oh 17") }
		}, KindPanic, "panic oh", "panic: oh 17"},
		{"too many events", func(p *Plan[note]) { p.MaxEvents = 100 }, KindInvariant, "always", "message storm: 101 events in the first "},
	} {
		p := sums(false)
		test.change(&p)
		r := system(t, p).Runner().Run(1)
		if r.Verdict != Violated || r.Failure.Kind != test.kind || r.Failure.Rule() != test.rule || !strings.HasPrefix(r.Failure.Headline(), test.text) {
			t.Errorf("%s: %+v", test.name, r.Failure)
		}
	}
}

func TestInvalidPlans(t *testing.T) {
	for _, test := range []struct {
		change func(p *Plan[note])
		want   string
	}{
		{func(p *Plan[note]) { p.Nodes = nil }, "Plan.Nodes is empty"},
		{func(p *Plan[note]) { p.Name = "two words" }, "must not contain white space"},
		{func(p *Plan[note]) { p.Clients.Next = nil }, "needs Next"},
		{func(p *Plan[note]) { p.Heals, p.Ends = 3, 2 }, "is not after"},
		{func(p *Plan[note]) { p.Script = "at 1s pause s1" }, `missing duration`},
		{func(p *Plan[note]) { p.Nodes[0].Prefix = "c" }, "invalid plan"},
		{func(p *Plan[note]) { p.Links = []netsim.Link{{}} }, "invalid plan"},
		{func(p *Plan[note]) { p.Sometimes = []string{"two words"} }, `invalid probe name "two words"`},
		{func(p *Plan[note]) { p.Clients.Ask = 2 }, "Plan.Clients.Ask (how many nodes receive requests) is 2"},
	} {
		p := sums(false)
		test.change(&p)
		if _, err := New(p); err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%v, want %s", err, test.want)
		}
	}
}

// secret is a message that does not survive a round trip through a capsule. full is one whose copies share memory.
type (
	secret struct {
		Number int
		hidden string
	}
	full struct {
		Zero *int
		Set  map[string]int
	}
	silent[M any] struct{ change func(m M) }
)

func (silent[M]) Start(netsim.Clock, *netsim.Outbox[M]) {}
func (silent[M]) Wake(netsim.Clock, *netsim.Outbox[M])  {}
func (s silent[M]) Receive(_ netsim.Clock, _ netsim.NodeID, m M, _ *netsim.Outbox[M]) {
	if s.change != nil {
		s.change(m)
	}
}

// TestRequestsLast checks that New rejects requests that a capsule cannot represent, and that a receiver may modify a
// request.
func TestRequestsLast(t *testing.T) {
	_, err := New(Plan[secret]{
		Nodes: Nodes("n", 1, func(netsim.Boot[secret]) silent[secret] { return silent[secret]{} }),
		Clients: Clients[secret]{
			Count: 1, Next: func(_ *netsim.Stream, _ netsim.NodeID, number int) secret { return secret{number, "x"} },
			Answers: func(_, _ secret) bool { return false },
		},
	})
	if err == nil || !strings.Contains(err.Error(), "export its fields") {
		t.Errorf("a request with a secret: %v", err)
	}
	s, err := New(Plan[full]{
		Nodes: Nodes("n", 1, func(netsim.Boot[full]) silent[full] { return silent[full]{func(m full) { m.Set["seen"]++ }} }),
		Clients: Clients[full]{
			Count: 1, Next: func(*netsim.Stream, netsim.NodeID, int) full { return full{new(int), map[string]int{"a": 1}} },
			Answers: func(_, _ full) bool { return false },
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	c := s.Draw(1)
	if difference := FirstDifference(s, &c); difference != "" {
		t.Error(difference)
	}
	if text, _ := c.Operations[0].Request.Text(); text != `{"Zero":0,"Set":{"a":1}}` {
		t.Error(text)
	}
}

// TestMessageStorm checks that a message storm ends the run before it exhausts memory.
func TestMessageStorm(t *testing.T) {
	p := sums(false)
	p.Nodes = Nodes("s", 3, func(netsim.Boot[note]) breeder { return breeder{} })
	if r := system(t, p).Runner().Run(1); r.Failure == nil || !strings.Contains(r.Failure.Headline(), "message storm") {
		t.Error(r.Failure)
	}
}

// breeder forwards every message to all nodes.
type breeder struct{ silent[note] }

func (breeder) Receive(_ netsim.Clock, _ netsim.NodeID, n note, out *netsim.Outbox[note]) {
	for id := range netsim.NodeID(3) {
		out.Send(id, n, 0)
	}
}

// TestExplore checks that exploring one crash at every position finds the bug in the hasty adder, and none in the
// correct one.
func TestExplore(t *testing.T) {
	for _, mistake := range []bool{false, true} {
		p := sums(mistake)
		p.Clients.Count, p.Clients.Requests, p.Disk.Sync = 2, 6, netsim.Range{Min: 20 * netsim.Millisecond, Max: 20 * netsim.Millisecond}
		x := system(t, p).(Explorable).Explore("add.tenth", 12, 1)
		explored := Explore(t.Context(), x, ExploreOptions{Workers: 2})
		if mistake != (explored.Verdict() == Violated) || explored.Judged == 0 {
			t.Errorf("hasty %t: %s, %+v", mistake, explored.Verdict(), explored.Progress)
		}
		if !mistake {
			continue
		}
		if again, err := x.RunPath(explored.Failures[0].Path, Options{}); err != nil || again.Verdict != Violated {
			t.Errorf("path %s: %v, %v", explored.Failures[0].Path, again.Failure, err)
		}
		if _, err := x.RunPath(explore.Path{0, 999}, Options{}); !errors.Is(err, explore.ErrPath) {
			t.Errorf("a path that is none: %v", err)
		}
	}
}

// TestCompose checks that changing one number changes one fault or one request.
func TestCompose(t *testing.T) {
	s := system(t, sums(false)).(CaseComposer)
	a := s.Compose(1, []uint64{5, 6}, []uint64{1, 2, 3, 4})
	b := s.Compose(1, []uint64{5, 7}, []uint64{1, 2, 9, 4})
	if len(a.Faults) != 2 || len(a.Operations) != 4 || !cmp.Equal(a.Faults[0], b.Faults[0]) || cmp.Equal(a.Faults[1], b.Faults[1]) {
		t.Errorf("%+v\n%+v", a.Faults, b.Faults)
	}
	changed := 0
	for i := range a.Operations {
		if a.Operations[i].At != b.Operations[i].At {
			changed++
		}
	}
	if changed != 1 {
		t.Errorf("%d operations changed:\n%+v\n%+v", changed, a.Operations, b.Operations)
	}
	if r := s.Runner().Replay(&a, Options{}); r.Verdict != Holds {
		t.Error(r.Failure)
	}
}

// TestCausal checks that a client that has seen a write must not read an older one.
func TestCausal(t *testing.T) {
	access := func(c *Call) Access {
		a := c.Request.(Access)
		if answer, ok := c.Answer.(string); ok && !a.Write {
			a.Value = answer
		}
		return a
	}
	put := func(client, operation int, value string) Call {
		return Call{Client: client, Operation: operation, Request: Access{Key: "k", Value: value, Write: true}, Answer: "ok"}
	}
	get := func(client, operation int, value any) Call {
		return Call{Client: client, Operation: operation, Request: Access{Key: "k"}, Answer: value}
	}
	h := &History{Clients: []string{"c1", "c2"}, Calls: []Call{put(0, 1, "a"), put(0, 2, "b"), get(1, 3, "b"), get(1, 4, nil)}}
	if f := Causal(access)(h); f != nil {
		t.Error(f)
	}
	h.Calls = append(h.Calls, get(1, 5, "a"))
	if f := Causal(access)(h); f == nil || f.Kind != KindCausal || f.Rule() != "monotonic reads" || f.Operation != 5 {
		t.Errorf("%+v", f)
	}
}

// TestFirstDifference checks that the first differing event of a nondeterministic machine is reported.
func TestFirstDifference(t *testing.T) {
	s := system(t, sums(false))
	c := s.Draw(1)
	if difference := FirstDifference(s, &c); difference != "" {
		t.Error(difference)
	}
	p, ambient := sums(false), 0
	p.Clients.Requests = 3
	plain := p.Nodes[0].Boot
	p.Nodes[0].Boot = func(b netsim.Boot[note]) netsim.Node[note] {
		ambient++
		node := plain(b).(*adder)
		node.sum = ambient
		return node
	}
	s = system(t, p)
	c = s.Draw(1)
	if difference := FirstDifference(s, &c); !strings.Contains(difference, "s1 -> c") || !strings.Contains(difference, "but in the second run") {
		t.Errorf("%q", difference)
	}
}

// TestInterrupted checks that a canceled sweep is undecided.
func TestInterrupted(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if swept := Sweep(ctx, system(t, sums(false)), SweepOptions{First: 1, Last: 1000}); swept.Verdict() != Undecided || !swept.Interrupted {
		t.Errorf("%s after %d seeds", swept.Verdict(), swept.Seeds)
	}
}
