package lab

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/internal/impact"
	"github.com/sequitur-kv/sequitur/netsim"
)

// Liveness specifies when a system must serve its clients. The health of a node follows from the faults alone, never
// from the nodes' opinions of each other. A node that was killed or has lost data is never healthy again.
//
// The zero value requires only that the system does not stall permanently. That rule, "progress", is violated if no
// node responds to anything after the faults end, and not a minute later either, although the system would respond
// without the faults, or without the earlier requests. It does not change a run or its digest.
type Liveness struct {
	// Recovery, if positive, adds the rule "serves": a request must succeed if all nodes have been connected and
	// undisturbed for this long before it, and stay so until it ends. Duplicate messages and delays of up to 25 ms are
	// no disturbance.
	Recovery netsim.Time
	// Majority, if not empty, extends "serves" to times of faults: it suffices that a majority of these nodes, the
	// request's node and all nodes outside the set are healthy and pairwise connected. To reach such times, a third of
	// the seeds get a few faults that last until Plan.Heals.
	Majority netsim.NodeSet
	// AnyNode weakens "serves" for systems in which only some nodes serve, such as a leader. It is then violated only
	// once every node has failed two requests, with no success in between.
	AnyNode bool
	// MayStall disables the rule "progress", for a system that may block forever.
	MayStall bool
}

// The names of the liveness rules.
const (
	answeredRule = "answered" // a client that insists gets a response in the end
	progressRule = "progress"
	servesRule   = "serves"
)

func (l *Liveness) validate(cast *Cast) error {
	switch {
	case l.Recovery < 0:
		return fmt.Errorf("lab: Plan.Liveness.Recovery must not be negative, got %v", l.Recovery)
	case l.Recovery == 0 && (l.Majority != 0 || l.AnyNode):
		return errors.New("lab: Plan.Liveness needs Recovery, the time that the system may take to recover from a fault")
	case l.Recovery > 0 && len(cast.Clients) == 0:
		return errors.New("lab: Plan.Liveness checks requests, but Plan.Clients.Count is zero")
	case l.Majority&^cast.faultTargets() != 0:
		return fmt.Errorf("lab: Plan.Liveness.Majority names a node that does not exist; the plan has %d nodes", cast.Nodes)
	}
	return nil
}

// hasLastingFaults reports whether a seed gets a few faults that last until the end; see Liveness.Majority.
func (l *Liveness) hasLastingFaults(seed netsim.Seed) bool {
	return l.Majority != 0 && seed.Draw("lasting faults")%3 == 0
}

// drawFaults generates the independent faults of a seed.
func (l *Liveness) drawFaults(swarm netsim.Swarm, seed netsim.Seed) netsim.Schedule {
	if !l.hasLastingFaults(seed) {
		return swarm.Draw(seed)
	}
	swarm.Count = max(1, (l.Majority.Len()-1)/2)
	faults := swarm.Draw(seed)
	for i := range faults {
		if f := &faults[i]; f.Kind != netsim.Kill {
			f.For = swarm.End - f.At
		}
	}
	return faults
}

// checkLiveness returns the first failure of a liveness check, or nil.
func (p *planRun[M]) checkLiveness(w *netsim.World[M]) *Failure {
	if f := p.checkAnswered(w); f != nil {
		return f
	}
	for _, eventually := range []func(*netsim.World[M]) error{p.Eventually, p.monitor.Eventually} {
		if eventually == nil {
			continue
		}
		if err := eventually(w); err != nil {
			f := newRuleFailure(KindPromise, "eventually", err)
			f.At = w.Now()
			return f
		}
	}
	if f := p.checkServes(w); f != nil {
		return f
	}
	return p.checkProgress(w)
}

func newLivenessFailure(rule string, at netsim.Time, operation int, format string, args ...any) *Failure {
	f := newRuleFailure(KindPromise, rule, fmt.Errorf(format, args...))
	f.At, f.Operation = at, operation
	return f
}

// attempt is one transmission of a request, which has ended with a response or a timeout.
type attempt struct {
	operation   int // index in Case.Operations, plus one
	node        netsim.NodeID
	sent, ended netsim.Time
	succeeded   bool
}

// checkServes checks the rule of Liveness.Recovery.
func (p *planRun[M]) checkServes(w *netsim.World[M]) *Failure {
	if p.Liveness.Recovery == 0 {
		return nil
	}
	faults := begunFaults(w)
	healthy := "all nodes"
	if p.Liveness.Majority != 0 {
		healthy = "a majority"
	}
	slices.SortStableFunc(p.attempts, func(a, b attempt) int { return cmp.Compare(a.sent, b.sent) })
	for i, a := range p.attempts {
		switch {
		case a.succeeded || a.sent < p.Liveness.Recovery: // the start counts as a disturbance
		case p.Liveness.AnyNode:
			if last, found := firstFailureOfAll(p.attempts[i:], p.Clients.Ask); found && p.wasHealthy(faults, 0, a.sent, last.ended) {
				return newLivenessFailure(servesRule, last.ended, last.operation, "no node served a request from %.3f s to %.3f s, although %s had been connected and undisturbed for %s",
					a.sent.Duration().Seconds(), last.ended.Duration().Seconds(), healthy, formatSeconds(p.Liveness.Recovery))
			}
		case p.wasHealthy(faults, netsim.Nodes(hostOf(a.node)), a.sent, a.ended):
			return newLivenessFailure(servesRule, a.ended, a.operation, "%s did not serve the request of %.3f s, although it and %s had been connected and undisturbed for %s",
				p.cast.Names[a.node], a.sent.Duration().Seconds(), healthy, formatSeconds(p.Liveness.Recovery))
		}
	}
	return nil
}

// firstFailureOfAll finds the shortest prefix of attempts in which each of the first nodes fails twice and none
// succeeds. It returns the attempt of that prefix that ended last.
func firstFailureOfAll(attempts []attempt, nodes int) (last attempt, found bool) {
	failures := make([]int, nodes)
	missing := nodes
	for _, a := range attempts {
		if a.succeeded {
			break
		}
		if a.ended > last.ended {
			last = a
		}
		if int(a.node) >= nodes {
			continue
		}
		failures[a.node]++
		if failures[a.node] == 2 {
			missing--
		}
		if missing == 0 {
			return last, true
		}
	}
	return last, false
}

// wasHealthy reports whether enough nodes, including the needed ones, were connected and undisturbed from
// Liveness.Recovery before a period until its end.
func (p *planRun[M]) wasHealthy(faults []netsim.FaultReport, needed netsim.NodeSet, from, to netsim.Time) bool {
	if p.monitor.hasDisturbed(from-p.Liveness.Recovery, to) {
		return false
	}
	voters := p.Liveness.Majority
	lost := lostNodes(faults, to)
	return impact.DamageDuring(faults, p.cast.Nodes, from-p.Liveness.Recovery, to).Tolerable(func(broken netsim.NodeSet) bool {
		broken |= lost
		return broken == 0 || broken&(needed|^voters) == 0 && 2*broken.Len() < voters.Len()
	})
}

// begunFaults returns the faults that have begun, all marked as having had an effect. A crash of a node that is already
// down touches nothing, and yet keeps it down.
func begunFaults[M any](w *netsim.World[M]) []netsim.FaultReport {
	faults := slices.DeleteFunc(w.Faults(), func(f netsim.FaultReport) bool { return f.Effect.Kind == 0 })
	for i := range faults {
		faults[i].Touched = 1
	}
	return faults
}

// lostNodes returns the nodes that a fault may have damaged permanently by the given time.
func lostNodes(faults []netsim.FaultReport, by netsim.Time) (lost netsim.NodeSet) {
	lasting := []netsim.FaultKind{
		netsim.Kill, netsim.Wipe, netsim.Replace, netsim.Unmount, netsim.FalseSync,
		netsim.FailSync, netsim.FailFiles, netsim.FlipBit, netsim.LoseWrite, netsim.MisplaceWrite,
	}
	for i := range faults {
		if f := &faults[i]; f.Began <= by && slices.Contains(lasting, f.Effect.Kind) {
			lost |= f.Effect.Nodes
		}
	}
	return lost
}
