package core_test

import "github.com/sequitur-kv/sequitur/core"

// stop NODE: begins a graceful shutdown.
func (s *script) cmdStop(d directive) { s.step(d.word(0), core.Input{Kind: core.InputStop}) }

// ends NODE: prints whether a stopping node may exit, and its warnings about unreplicated writes and missing voters.
func (s *script) cmdEnds(d directive) {
	m := s.nodes[d.word(0)].machine
	if !m.CanExit() {
		s.print("not yet\n")
	}
	for _, why := range []string{m.UnreplicatedWarning(), m.RejoinWarning()} {
		if why != "" {
			s.print("%s\n", why)
		}
	}
}

// unready NODE: prints why the node is not ready.
func (s *script) cmdUnready(d directive) {
	if why := s.nodes[d.word(0)].machine.NotReadyReason(); why != "" {
		s.print("%s\n", why)
	}
}
