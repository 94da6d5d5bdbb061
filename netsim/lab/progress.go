package lab

import (
	"cmp"
	"slices"

	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/internal/impact"
	"github.com/sequitur-kv/sequitur/netsim"
)

// The rule "progress" applies to every plan, so it needs much evidence. Some nodes may ignore requests, and some
// requests may have no response.
const (
	minSilentCalls   = 8 // that get a response in a healthy system
	minSilentPerNode = 3
	// If at least minLongSilence calls got no response, it suffices that a healthy system responds to one of them.
	minLongSilence   = 64
	progressPatience = 60 * netsim.Second
)

// checkProgress checks that the system does not stall permanently; see Liveness.
func (p *planRun[M]) checkProgress(w *netsim.World[M]) *Failure {
	if p.Liveness.MayStall || p.reordered {
		return nil
	}
	lastResponse := p.lastResponse()
	silent := p.unansweredSince(max(lastResponse, p.runCase.ChaosEnd))
	if len(silent) < minSilentCalls || !p.reachEveryNode(silent) || lostNodes(begunFaults(w), w.Now()) != 0 {
		return nil
	}
	if !p.staysSilent(silent) {
		return nil
	}
	const advice = "If the system may block forever, set Plan.Liveness.MayStall."
	first := slices.MinFunc(silent, func(a, b silentCall) int { return cmp.Compare(a.at, b.at) })
	faultless := p.runCase.clone()
	faultless.Faults = nil
	if p.countResponses(p.undisturbed(), &faultless, silent, minSilentCalls) == minSilentCalls {
		return newLivenessFailure(progressRule, w.Now(), first.operation+1,
			"no progress after the faults ended: the last %s got no response, and would get none a minute later\n%s",
			words.Counted(len(silent), "request"), advice)
	}
	silent = p.unansweredSince(lastResponse)
	if p.newSystemResponds(silent) {
		return newLivenessFailure(progressRule, w.Now(), first.operation+1,
			"the system has stopped responding, even without faults: "+
				"the last %s got no response, although it responds to them when it is new\n%s",
			words.Counted(len(silent), "request"), advice)
	}
	return nil
}

// silentCall is an operation that has got no response.
type silentCall struct {
	operation int         // index in Case.Operations
	at        netsim.Time // when it was sent, or Phases.Settled if its client was still waiting for an earlier one
}

// lastResponse returns the time of the last response to any client.
func (p *planRun[M]) lastResponse() (last netsim.Time) {
	for _, client := range p.clients {
		for i := range client.calls {
			if c := &client.calls[i]; c.Answer != nil {
				last = max(last, c.Returned)
			}
		}
	}
	return last
}

// unansweredSince returns the operations without a response that began at or after the given time, and those that a
// patient client never got to.
func (p *planRun[M]) unansweredSince(since netsim.Time) (silent []silentCall) {
	for _, client := range p.clients {
		for i := range client.calls {
			if c := &client.calls[i]; c.Answer == nil && c.Invoked >= since {
				silent = append(silent, silentCall{c.Operation - 1, c.Invoked})
			}
		}
		if !client.waiting {
			continue
		}
		for _, operation := range client.operations[client.next+1:] {
			silent = append(silent, silentCall{operation, p.runCase.Settled})
		}
	}
	return silent
}

// reachEveryNode reports whether each node that receives requests has got enough of the calls.
func (p *planRun[M]) reachEveryNode(calls []silentCall) bool {
	counts := make([]int, p.cast.Nodes)
	for _, c := range calls {
		counts[p.runCase.Operations[c.operation].Node]++
	}
	return slices.Min(counts[:p.Clients.Ask]) >= minSilentPerNode
}

// staysSilent reports whether the calls also get no response if they are sent a minute later, by clients that wait for
// between a second and a minute.
func (p *planRun[M]) staysSilent(calls []silentCall) bool {
	later := p.runCase.clone()
	waits := make([]netsim.Time, len(p.clients))
	for _, c := range calls {
		o := &later.Operations[c.operation]
		o.At = c.at + progressPatience
		o.Timeout = min(max(o.Timeout, netsim.Second), progressPatience)
		waits[o.Client] += o.Timeout
	}
	system := p.unchecked()
	for _, c := range p.clients { // those that still wait must move on
		switch {
		case !c.waiting:
		case p.Clients.Insist:
			system.retriesFrom = later.End
		default:
			later.Operations[c.currentOperation()].Timeout = later.End - c.sent
		}
	}
	longer := progressPatience + min(slices.Max(waits), maxCapsuleEnd)
	later.Settled += longer
	later.End += longer
	return p.countResponses(system, &later, calls, 1) == 0
}

// newSystemResponds reports whether the calls get responses without faults and without the earlier requests.
func (p *planRun[M]) newSystemResponds(calls []silentCall) bool {
	fresh := p.runCase.clone()
	fresh.Faults = nil
	fresh.Operations = nil
	renumbered := make([]silentCall, len(calls))
	for i, c := range calls {
		fresh.Operations = append(fresh.Operations, p.runCase.Operations[c.operation])
		renumbered[i].operation = i
	}
	enough := minSilentCalls
	if len(calls) >= minLongSilence {
		enough = 1
	}
	return p.countResponses(p.undisturbed(), &fresh, renumbered, enough) == enough
}

// countResponses runs a variant of the case until enough of the calls have got a response, and returns how many have.
// It returns -1 if the run fails before.
func (p *planRun[M]) countResponses(system *planSystem[M], variant *Case, calls []silentCall, enough int) int {
	other := &planRun[M]{planSystem: system, runCase: variant}
	responses := 0
	other.onResponse = func(operation int) (stop bool) {
		if responses < enough && slices.ContainsFunc(calls, func(c silentCall) bool { return c.operation == operation }) {
			responses++
		}
		return responses == enough
	}
	if other.replay(Options{}).Verdict != Holds {
		return -1
	}
	return responses
}

// checkAnswered checks that no client still waits for a response at the end of the run. A client whose timeout is
// longer than the rest of the run may just be waiting for a lost request, so that alone proves nothing.
func (p *planRun[M]) checkAnswered(w *netsim.World[M]) *Failure {
	for _, c := range p.clients {
		if c.waiting && p.isIgnored(w, c) {
			return newLivenessFailure(answeredRule, w.Now(), c.currentOperation()+1,
				"%s has been waiting since %.3f s for a response to %s, long after all faults ended",
				p.cast.Clients[c.index], c.invoked.Duration().Seconds(), p.Describe(c.currentRequest()))
		}
	}
	return nil
}

// isIgnored reports whether the system would never respond to the request for which a client is waiting.
func (p *planRun[M]) isIgnored(w *netsim.World[M], c *planClient[M]) bool {
	mayBeLost := p.monitor.hasDisturbed(c.sent, w.Now()) || slices.ContainsFunc(w.Faults(), func(f netsim.FaultReport) bool {
		return f.Effect.Kind != netsim.Interrupt && impact.Overlaps(&f, c.sent, w.Now())
	})
	switch {
	case c.timeoutsSinceHealing >= p.Clients.Ask:
		return true
	case mayBeLost && !p.Clients.Insist, p.reordered:
		return false
	case p.runsPrograms && !mayBeLost: // a program must respond to each request that it gets
		return true
	}
	retrying := p.unchecked()
	retrying.retriesFrom = p.runCase.End
	longer := p.runCase.clone()
	longer.End += progressPatience + netsim.Time(p.Clients.Ask)*retryInterval
	return p.countResponses(retrying, &longer, []silentCall{{operation: c.currentOperation()}}, 1) == 0
}

// unchecked returns the system without its checks.
func (s *planSystem[M]) unchecked() *planSystem[M] {
	other := *s
	other.skipsChecks = true
	return &other
}

// undisturbed returns the system without its checks, and without a monitor that could drop messages.
func (s *planSystem[M]) undisturbed() *planSystem[M] {
	other := s.unchecked()
	other.Monitor = nil
	return other
}
