package lab

import (
	"cmp"
	"slices"

	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/netsim"
)

// The rule "progress" applies to every plan, so it needs much evidence. Some nodes may ignore requests, and some
// requests may have no response.
const (
	minSilentCalls   = 8 // that get a response without the faults
	minSilentPerNode = 3
	progressPatience = 60 * netsim.Second
)

// checkProgress checks that the system does not stall permanently; see Liveness.
func (p *planRun[M]) checkProgress(w *netsim.World[M]) *Failure {
	if p.Liveness.MayStall || p.reordered {
		return nil
	}
	silent := p.finalSilence()
	if len(silent) < minSilentCalls || !p.reachEveryNode(silent) || lostNodes(begunFaults(w), w.Now()) != 0 {
		return nil
	}
	faultless := p.runCase.clone()
	faultless.Faults = nil
	if responses, ok := p.countResponses(&faultless, silent); !ok || responses < minSilentCalls {
		return nil
	}
	later := p.runCase.clone()
	later.Settled, later.End = later.Settled+progressPatience, later.End+progressPatience
	for _, c := range silent {
		later.Operations[c.Operation-1].At = c.Invoked + progressPatience
	}
	if responses, ok := p.countResponses(&later, silent); !ok || responses > 0 {
		return nil
	}
	first := slices.MinFunc(silent, func(a, b Call) int { return cmp.Compare(a.Invoked, b.Invoked) })
	return newLivenessFailure(progressRule, w.Now(), first.Operation,
		"no progress after the faults ended: the last %s got no response, and would get none a minute later\nIf a fault may block the system forever, set Plan.Liveness.MayStall.",
		words.Counted(len(silent), "request"))
}

// finalSilence returns the calls that began after the end of the faults and after the last response.
func (p *planRun[M]) finalSilence() (silent []Call) {
	since := p.runCase.ChaosEnd
	for _, client := range p.clients {
		for i := range client.calls {
			if c := &client.calls[i]; c.Answer != nil {
				since = max(since, c.Returned)
			}
		}
	}
	for _, client := range p.clients {
		for i := range client.calls {
			if c := &client.calls[i]; c.Answer == nil && c.Invoked >= since {
				silent = append(silent, *c)
			}
		}
	}
	return silent
}

// reachEveryNode reports whether each node that receives requests has got enough of the calls.
func (p *planRun[M]) reachEveryNode(calls []Call) bool {
	counts := make([]int, p.cast.Nodes)
	for i := range calls {
		counts[p.runCase.Operations[calls[i].Operation-1].Node]++
	}
	return slices.Min(counts[:p.Clients.Ask]) >= minSilentPerNode
}

// countResponses runs a variant of the case without the plan's checks, and counts the operations of calls that get a
// response in it. ok is false if that run ends early.
func (p *planRun[M]) countResponses(variant *Case, calls []Call) (responses int, ok bool) {
	unchecked := *p.planSystem
	unchecked.Always, unchecked.Eventually, unchecked.History, unchecked.Liveness = nil, nil, nil, Liveness{MayStall: true}
	other := &planRun[M]{planSystem: &unchecked, runCase: variant}
	ok = other.run(Options{}, nil).Verdict == Holds
	for _, client := range other.clients {
		for _, c := range client.calls {
			if c.Answer != nil && slices.ContainsFunc(calls, func(silent Call) bool { return silent.Operation == c.Operation }) {
				responses++
			}
		}
	}
	return responses, ok
}
