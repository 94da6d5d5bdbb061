package lab

import (
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/netsim"
)

// ping is a request, or one of the messages with which its node collects votes. Hops counts its transmissions.
type ping struct {
	Client       netsim.NodeID
	Number, Hops int
	Refused      bool
}

// voter responds to a request once it has the votes of enough nodes.
type voter struct {
	silent[ping]
	quorum   int
	deafFor  netsim.Time // after its start
	follower bool        // it rejects requests
	started  netsim.Time
	votes    map[ping]netsim.NodeSet
}

func (v *voter) Start(now netsim.Clock, _ *netsim.Outbox[ping]) {
	v.started, v.votes = now.Mono, map[ping]netsim.NodeSet{}
}

func (v *voter) Receive(now netsim.Clock, from netsim.NodeID, p ping, out *netsim.Outbox[ping]) {
	switch p.Hops++; {
	case now.Mono < v.started+v.deafFor:
	case p.Hops == 1 && v.follower:
		p.Refused = true
		out.Send(from, p, 0)
	case p.Hops == 1:
		for id := range netsim.NodeID(3) {
			out.Send(id, p, 0)
		}
	case p.Hops == 2:
		out.Send(from, p, 0)
	default:
		if v.votes[p] |= netsim.Nodes(from); v.votes[p].Len() == v.quorum {
			out.Send(p.Client, p, 0)
		}
	}
}

func votes(liveness Liveness, boot func(b netsim.Boot[ping]) *voter) Plan[ping] {
	return Plan[ping]{
		Nodes: Nodes("v", 3, boot),
		Clients: Clients[ping]{
			Count: 3,
			Next: func(_ *netsim.Stream, client netsim.NodeID, number int) ping {
				return ping{Client: client, Number: number}
			},
			Answers: func(request, p ping) bool { return p.Number == request.Number },
			Outcome: func(_, p ping) Outcome {
				if p.Refused {
					return Rejected
				}
				return Succeeded
			},
		},
		Liveness: liveness,
	}
}

// firstFailure returns the system of a plan, and the first failure of some seeds or nil.
func firstFailure[M any](t *testing.T, p Plan[M], seeds uint64) (System, *Result) {
	t.Helper()
	s, err := New(p)
	if err != nil {
		t.Fatal(err)
	}
	if swept := Sweep(t.Context(), s, SweepOptions{First: 1, Last: seeds, FirstFailure: true}); len(swept.Failures) > 0 {
		return s, &swept.Failures[0]
	}
	return s, nil
}

// wantRule checks that the first failure of a plan violates the given rule, or that there is none if rule is "".
func wantRule[M any](t *testing.T, name string, p Plan[M], seeds uint64, rule string) {
	t.Helper()
	switch _, r := firstFailure(t, p, seeds); {
	case r == nil && rule != "":
		t.Errorf("%s: no failure, want one of %s", name, rule)
	case r != nil && (r.Verdict != Violated || r.Failure.Rule() != rule):
		t.Errorf("%s: seed %d: %v, want the rule %q", name, r.Seed, r.Failure, rule)
	}
}

func TestServes(t *testing.T) {
	majority := func(netsim.Boot[ping]) *voter { return &voter{quorum: 2} }
	unanimous := func(netsim.Boot[ping]) *voter { return &voter{quorum: 3} }
	fixedLeader := func(b netsim.Boot[ping]) *voter { return &voter{quorum: 2, follower: b.ID != 0} }
	slow := func(netsim.Boot[ping]) *voter { return &voter{quorum: 2, deafFor: 2 * netsim.Second} }
	const second, all = netsim.Second, netsim.NodeSet(7)
	for _, test := range []struct {
		name     string
		boot     func(netsim.Boot[ping]) *voter
		liveness Liveness
		rule     string
	}{
		{"a majority suffices", majority, Liveness{Recovery: second, Majority: all}, ""},
		{"all nodes suffice", unanimous, Liveness{Recovery: second}, ""},
		{"a majority does not suffice", unanimous, Liveness{Recovery: second, Majority: all}, "serves"},
		{"nor at any node", unanimous, Liveness{Recovery: second, Majority: all, AnyNode: true}, "serves"},
		{"followers reject", fixedLeader, Liveness{Recovery: second}, "serves"},
		{"followers may reject", fixedLeader, Liveness{Recovery: second, AnyNode: true}, ""},
		{"no new leader", fixedLeader, Liveness{Recovery: second, Majority: all, AnyNode: true}, "serves"},
		{"slow recovery", slow, Liveness{Recovery: second}, "serves"},
		{"enough time to recover", slow, Liveness{Recovery: 3 * second, Majority: all}, ""},
	} {
		wantRule(t, test.name, votes(test.liveness, test.boot), 60, test.rule)
	}
	p := votes(Liveness{Recovery: second, Majority: all}, majority)
	p.Script = "at 1s kill v1,v2"
	wantRule(t, "a killed majority", p, 3, "")
	p = votes(p.Liveness, unanimous)
	p.Script, p.Clients.Insist = "at 1s for 10s crash v1", true
	wantRule(t, "a client that insists", p, 1, "serves")
}

func TestProgress(t *testing.T) {
	deafAfterRestart := func(duration netsim.Time, script string) Plan[ping] {
		p := votes(Liveness{}, func(b netsim.Boot[ping]) *voter {
			return &voter{quorum: 2, deafFor: duration * netsim.Time(min(1, b.Count))}
		})
		p.Script = script
		return p
	}
	const forever, crash = 1000 * netsim.Second, "at 5s for 1s crash v1,v2"
	dead := deafAfterRestart(forever, crash)
	wantRule(t, "dead after a restart", dead, 1, "progress")
	wantRule(t, "a slow restart", deafAfterRestart(50*netsim.Second, crash), 3, "")
	wantRule(t, "a dead minority", deafAfterRestart(forever, "at 5s for 1s crash v1"), 3, "")
	wantRule(t, "lost disks", deafAfterRestart(forever, "at 5s for 1s wipe v1,v2"), 3, "")
	oneWay := dead
	oneWay.Clients.Answers = func(request, p ping) bool { return p.Number == request.Number && p.Number < 5 }
	wantRule(t, "requests without responses", oneWay, 3, "")

	s, r := firstFailure(t, dead, 1)
	dead.Liveness.MayStall = true
	unchecked, _ := firstFailure(t, dead, 1)
	if other := unchecked.Runner().Run(1); other.Verdict != Holds || other.Digest != r.Digest {
		t.Errorf("with MayStall, the run %v and has the digest %x instead of %x", other.Verdict, other.Digest, r.Digest)
	}
	shrunk, err := Shrink(NewCapsule(s, r), ShrinkOptions{Events: 100_000})
	if err != nil || len(shrunk.Capsule.Faults) != 1 || len(shrunk.Capsule.Operations) > 50 {
		t.Errorf("%v, after shrinking to\n%s", err, shrunk.Capsule.Format())
	}
}

func TestInvalidLiveness(t *testing.T) {
	for want, liveness := range map[string]Liveness{
		"must not be negative": {Recovery: -1},
		"needs Recovery":       {Majority: 7},
		"does not exist":       {Recovery: 1, Majority: 15},
	} {
		if _, err := New(votes(liveness, func(netsim.Boot[ping]) *voter { return &voter{} })); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: got %v, want %q", liveness, err, want)
		}
	}
}
