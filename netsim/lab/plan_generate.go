package lab

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/internal/storm"
	"github.com/sequitur-kv/sequitur/netsim"
)

// Generator selects how a plan derives the faults and the timing of requests from a seed.
type Generator uint8

// The generators.
const (
	// DefaultGenerator is Harsh, unless the plan limits its faults with Kinds, Count, Longest or Strongest of
	// Plan.Faults, or its nodes are programs. Then it is Sparse.
	DefaultGenerator Generator = iota
	// Harsh gives three of four seeds a storm: a few patterns of faults that repeat in quick succession, such as
	// failovers, power cuts, restarts at syncs, lasting loss and late messages of one class. The clients then act at the
	// same moments, and vary their timeout unless Patience, Insist or Last of Plan.Clients, or Liveness.Recovery, is set.
	// If Plan.Faults lists Kinds, a storm has no others. Every fourth seed is as with Sparse.
	Harsh
	// Sparse draws about a dozen independent faults from Plan.Faults. It repeats the seeds of release 0.6.0 and earlier.
	Sparse
)

// String returns "default", "harsh" or "sparse".
func (g Generator) String() string {
	switch g {
	case DefaultGenerator:
		return "default"
	case Harsh:
		return "harsh"
	case Sparse:
		return "sparse"
	}
	return fmt.Sprintf("Generator(%d)", uint8(g))
}

// chooseGenerator replaces DefaultGenerator with the plan's default.
func (s *planSystem[M]) chooseGenerator() {
	if s.Generator != DefaultGenerator {
		return
	}
	s.Generator = Harsh
	isLimited := s.Faults.Kinds != nil || s.Faults.Count != 0 || s.Faults.Longest != 0 || s.Faults.Strongest != 0
	if isLimited || s.runsPrograms {
		s.Generator = Sparse
	}
}

// leeway implements the function leewayOf for a plan.
func (s *planSystem[M]) leeway() leeway {
	if s.Generator != Harsh || s.script != nil || s.Faults.Kinds != nil {
		return leeway{begins: s.Begins}
	}
	return leeway{begins: s.Begins, targets: s.swarm().Targets}
}

// Draw implements System.
func (s *planSystem[M]) Draw(seed uint64) Case {
	if s.Generator == Sparse || s.script != nil || seed%4 == 0 || s.Liveness.hasLastingFaults(netsim.Seed(seed)) {
		return s.drawSparse(seed)
	}
	return s.drawHarsh(seed, s.census())
}

// swarm returns the configuration of the independent faults.
func (s *planSystem[M]) swarm() netsim.Swarm {
	swarm := s.Faults
	swarm.Targets = cmp.Or(s.Hit, s.cast.faultTargets())
	swarm.Begin, swarm.End = s.Begins, s.Heals
	return swarm
}

func (s *planSystem[M]) drawSparse(seed uint64) Case {
	c := Case{Seed: seed, Phases: s.phases(), Faults: slices.Clone(s.script), Operations: s.generateOperations(netsim.Seed(seed))}
	if s.script == nil {
		c.Faults = append(s.Liveness.drawFaults(s.swarm(), netsim.Seed(seed)), s.generateInterrupts(netsim.Seed(seed))...)
	}
	return c
}

func (s *planSystem[M]) drawHarsh(seed uint64, known census) Case {
	c := Case{Seed: seed, Phases: s.phases(), Operations: s.generateOperations(netsim.Seed(seed))}
	draw := netsim.Seed(seed).Stream("storm profile")
	st := storm.Storm{Targets: s.swarm().Targets, Begin: s.Begins, End: s.Heals, Classes: known.classes, Cues: slices.Clip(known.cues)}
	for _, probe := range s.Faults.Situations {
		st.Cues = append(st.Cues, storm.Cue{Probe: probe, Rare: true})
	}
	if draw.Below(2) == 0 { // the same requests in less time
		st.End = st.Begin + max(1, (st.End-st.Begin)/3)
	}
	st.Timeout = storm.Spread(&draw, 100*netsim.Millisecond, 3)
	if draw.Below(4) == 0 { // for systems with unusually short or long timeouts
		st.Timeout = storm.Spread(&draw, 25*netsim.Millisecond, 7)
	}
	st.Timeout = max(netsim.Millisecond, min(st.Timeout, (st.End-st.Begin)/4))
	st.Round = s.crowdOperations(&draw, c.Operations, st.End)
	c.Faults = st.Draw(netsim.Seed(seed))
	for i := range c.Faults {
		if f := &c.Faults[i]; f.Kind == netsim.Lag || f.Kind == netsim.Echo {
			f.Amount = min(f.Amount, c.longestDelay())
		}
	}
	if kinds := s.Faults.Kinds; kinds != nil {
		c.Faults = slices.DeleteFunc(c.Faults, func(f netsim.Fault) bool { return !slices.Contains(kinds, f.Kind) })
		c.Faults = append(c.Faults, s.swarm().Draw(netsim.Seed(seed))...)
	}
	c.Faults = append(c.Faults, s.generateInterrupts(netsim.Seed(seed))...)
	return c
}

// longestDelay returns by how much a message may be late, so that the system still has time to settle after it.
func (p *Phases) longestDelay() netsim.Time { return max(1, (p.Settled-p.ChaosEnd)/2) }

// crowdOperations moves most operations into bursts before end, in which all clients take part, and returns the time
// between two bursts. The other operations check the state after the faults.
func (s *planSystem[M]) crowdOperations(draw *netsim.Stream, operations []Operation, end netsim.Time) (round netsim.Time) {
	movable := max(0, s.Clients.Requests-s.Clients.Last)
	crowded := movable - movable/4
	last := s.phases().Settled // by which the movable operations must start
	for i := range operations {
		if o := &operations[i]; o.Number >= movable {
			last = min(last, o.At-s.Clients.Rest)
		}
	}
	isShort := end < s.Heals
	end = max(s.Begins, min(end, last))
	burst := 1 << draw.Below(3)
	within := storm.Spread(draw, 2*netsim.Millisecond, 8)
	round = max(1, (end-s.Begins)/netsim.Time(max(1, (crowded+burst-1)/burst)))
	timeout := s.drawTimeout(draw, isShort)
	for i := range operations {
		switch o := &operations[i]; {
		case o.Number < crowded:
			o.At = min(end, s.Begins+round*netsim.Time(o.Number/burst)+draw.Between(0, within))
			o.Timeout = timeout
		case o.Number < movable:
			apart := max(0, last-end) / netsim.Time(movable-crowded)
			o.At = end + apart*netsim.Time(o.Number-crowded) + draw.Between(0, apart)
		}
	}
	return round
}

// drawTimeout returns the timeout of the operations in a storm. Impatient clients keep up the pace of a short storm.
// Patient ones get the responses that come after a failover.
func (s *planSystem[M]) drawTimeout(draw *netsim.Stream, isShort bool) netsim.Time {
	timeout := s.Clients.Patience
	if !s.variesPatience {
		return timeout
	}
	choices := []netsim.Time{timeout / 4, timeout, timeout, timeout * 2, timeout * 4, timeout * 8}
	if isShort {
		choices = []netsim.Time{timeout / 8, timeout / 8, timeout / 4, timeout / 2, timeout, timeout * 4}
	}
	longest := max(timeout, (s.Ends-s.phases().Settled)*2/3) // so that each call ends within the run
	return min(choices[draw.Below(uint64(len(choices)))], longest)
}

func (s *planSystem[M]) generateOperations(seed netsim.Seed) []Operation {
	operations := slices.Grow([]Operation(nil), max(0, s.Clients.Count*s.Clients.Requests))
	for client := range s.Clients.Count {
		for number := range s.Clients.Requests {
			operations = append(operations, s.generateOperation(seed, client, number))
		}
	}
	return operations
}

// generateOperation generates one operation. Requests come in bursts of four, because closely spaced requests find more
// bugs than isolated ones.
func (s *planSystem[M]) generateOperation(seed netsim.Seed, client, number int) Operation {
	const burst = 4
	settled := s.phases().Settled
	bursts := netsim.Time((s.Clients.Requests + burst - 1) / burst)
	rested := netsim.Time(0)
	if number >= s.Clients.Requests-s.Clients.Last {
		rested = s.Clients.Rest
	}
	start := seed.Stream("burst", uint64(client), uint64(number/burst))
	draw := seed.Stream("request", uint64(client), uint64(number))
	apart := (settled - s.Begins - s.Clients.Rest) / bursts
	at := s.Begins + rested + apart*netsim.Time(number/burst) + start.Between(0, apart)
	return Operation{
		Client: client, Number: number,
		At:      min(settled, at+netsim.Time(number%burst)*draw.Between(0, 10*netsim.Millisecond)),
		Node:    int(draw.Below(uint64(s.Clients.Ask))),
		Timeout: s.Clients.Patience,
		Request: newRequest(s.Clients.Next(&draw, s.clientNode(client), number)),
	}
}
