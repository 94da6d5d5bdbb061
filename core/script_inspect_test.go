package core_test

import (
	"slices"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/core/store"
)

// have [NODE…]: prints the applied vectors, by default of all running nodes.
func (s *script) cmdHave(d directive) {
	for _, name := range s.chosen(d) {
		s.print("%s: %s\n", name, s.nodes[name].machine.Applied())
	}
}

// store [NODE…] [clocks]: prints the current versions.
func (s *script) cmdStore(d directive) {
	for _, name := range s.chosen(d) {
		s.print("%s:", name)
		for _, line := range s.versions(name, d.has("clocks")) {
			s.print(" %s;", line)
		}
		s.print(" %d live\n", s.nodes[name].machine.LiveKeys())
	}
}

// versions describes a node's versions, sorted by key.
func (s *script) versions(name string, clocks bool) (lines []string) {
	s.nodes[name].machine.Versions(func(v *store.Version) bool {
		line := describeVersion(v)
		if clocks {
			line += " at " + clockText(v.Clock())
		}
		lines = append(lines, line)
		return true
	})
	slices.Sort(lines)
	return lines
}

// equal: prints for each shard whether its running members hold the same versions and vectors.
func (s *script) cmdEqual(directive) {
	configuration := s.configuration()
	for _, sh := range configuration.Shards {
		var first string
		verdict := "equal"
		for _, i := range sh.Members {
			name := configuration.Members[i].Address
			if s.nodes[name].machine == nil {
				continue
			}
			state := strings.Join(s.versions(name, true), ";") + s.nodes[name].machine.Applied().String()
			if first == "" {
				first = state
			}
			if state != first {
				verdict = "different"
			}
		}
		s.print("shard %s: %s\n", sh.ID, verdict)
	}
}

// token LABEL…: prints the contents of a response's token.
func (s *script) cmdToken(d directive) {
	for _, label := range d.words() {
		text := s.tokens[s.ids[label]]
		if text == "" {
			s.print("%s: empty\n", label)
			continue
		}
		c := s.context(text)
		same := ""
		for _, other := range d.words() {
			if other != label && s.tokens[s.ids[other]] == text {
				same = ", same bytes as " + other
				break
			}
		}
		s.print("%s: epoch %d, clock %s, writes %s%s\n", label, c.Epoch, clockText(c.Clock), c.Vector, same)
	}
}

// obstacle [NODE…]: prints why a node is not serving.
func (s *script) cmdObstacle(d directive) {
	for _, name := range s.chosen(d) {
		text := s.nodes[name].machine.NotServingReason()
		if text == "" {
			text = "serves"
		}
		s.print("%s: %s\n", name, text)
	}
}

// chosen returns the nodes that d names, or all running nodes.
func (s *script) chosen(d directive) (names []string) {
	for _, word := range d.words() {
		if s.nodes[word] != nil {
			names = append(names, word)
		}
	}
	if len(names) > 0 {
		return names
	}
	for _, name := range s.names {
		if s.nodes[name].machine != nil {
			names = append(names, name)
		}
	}
	return names
}

// delay NODE…: prints the member that delays the collection of tombstones.
func (s *script) cmdDelay(d directive) {
	for _, name := range d.words() {
		if address, reason := s.nodes[name].machine.CollectionDelay(); address != "" {
			s.print("%s keeps tombstones: %s %s\n", name, address, reason)
		} else {
			s.print("%s: no delay\n", name)
		}
	}
}

// problems [NODE…]: prints the problems that nodes currently report.
func (s *script) cmdProblems(d directive) {
	for _, name := range s.chosen(d) {
		for _, p := range s.nodes[name].machine.Problems() {
			subject := p.Member
			if p.Shard != 0 {
				subject += "shard " + p.Shard.String()
			}
			s.print("%s: %s (%s): %s\n", name, p.Kind, subject, p.Text)
		}
	}
}

// lag [NODE…]: prints the lag of the nodes that have any.
func (s *script) cmdLag(d directive) {
	for _, name := range s.chosen(d) {
		if lag := s.nodes[name].machine.Stats().Lag; lag > 0 {
			s.print("%s: %v\n", name, lag.Round(time.Second/2))
		}
	}
}
