package lab

import (
	"fmt"

	"github.com/sequitur-kv/sequitur/netsim"
)

// Composer is a system that can build a case from a list of numbers, for fuzzers and property tests. Each fault and
// each request is generated from one number, so changing a number changes only that fault or request.
type Composer interface {
	System
	Compose(seed uint64, faults, requests []uint64) Case
}

// Compose implements Composer.
func (s *planSystem[M]) Compose(seed uint64, faults, requests []uint64) Case {
	c := Case{Seed: seed, Phases: s.phases()}
	swarm := s.Faults
	swarm.Count, swarm.Targets, swarm.End = 1, s.cast.nodes(), s.Heals
	for _, gene := range faults {
		c.Faults = append(c.Faults, swarm.Draw(netsim.Seed(gene))...)
	}
	if s.Clients.Count == 0 {
		return c
	}
	for client := range s.Clients.Count { // a case lists them by client
		for i := client; i < len(requests); i += s.Clients.Count {
			c.Operations = append(c.Operations, s.operation(netsim.Seed(requests[i]), client, i/s.Clients.Count))
		}
	}
	return c
}

// FirstDifference runs a case twice and describes the first difference between the runs. It returns "" if they are
// identical.
func FirstDifference(system System, c *Case) string {
	var first []string
	one := system.Runner().Replay(c, Options{Trace: func(line string) { first = append(first, line) }})
	if one.Failure != nil && one.Failure.Slow {
		return "" // the caller's next run finds the same failure
	}
	at, difference := 0, ""
	other := system.Runner().Replay(c, Options{Trace: func(line string) {
		if difference == "" && (at >= len(first) || first[at] != line) {
			was := "(no more events)"
			if at < len(first) {
				was = first[at]
			}
			difference = fmt.Sprintf("event %d of the first run is\n    %s\n  but in the second run it is\n    %s", at+1, was, line)
		}
		at++
	}})
	switch {
	case one.Digest == other.Digest:
		return ""
	case difference != "":
		return difference
	case at < len(first):
		return fmt.Sprintf("event %d of the first run is\n    %s\n  but the second run ends before it", at+1, first[at])
	}
	return "the traces are equal, but the contents of messages, records or states differ"
}
