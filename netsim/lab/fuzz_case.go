package lab

import "github.com/sequitur-kv/sequitur/netsim"

// CaseComposer is a system that can build a case from a list of numbers, for fuzzers and property tests. Each fault and
// each request is generated from one number, so changing a number changes only that fault or request.
type CaseComposer interface {
	System
	Compose(seed uint64, faults, requests []uint64) Case
}

// Compose implements CaseComposer.
func (s *planSystem[M]) Compose(seed uint64, faults, requests []uint64) Case {
	c := Case{Seed: seed, Phases: s.phases()}
	swarm := s.Faults
	swarm.Count, swarm.Targets, swarm.End = 1, s.cast.faultTargets(), s.Heals
	for _, gene := range faults {
		c.Faults = append(c.Faults, swarm.Draw(netsim.Seed(gene))...)
	}
	if s.Clients.Count == 0 {
		return c
	}
	for client := range s.Clients.Count { // a case lists its operations grouped by client
		for i := client; i < len(requests); i += s.Clients.Count {
			c.Operations = append(c.Operations, s.generateOperation(netsim.Seed(requests[i]), client, i/s.Clients.Count))
		}
	}
	return c
}
