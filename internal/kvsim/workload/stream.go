package workload

import (
	"fmt"

	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// stream generates the idempotency keys of one client. Each key tells the store that the earlier calls on its stream
// are complete, so a call without a definite result ends the stream.
type stream struct {
	number, calls int
	busy          bool  // the last call has no definite result
	last, older   *task // the last two commands with a definite result
}

// next returns the idempotency key for the next call of a client.
func (s *stream) next(client int) string {
	if s.busy {
		s.number, s.calls = s.number+1, 0
	}
	s.calls, s.busy = s.calls+1, true
	return fmt.Sprintf("%s%s%025d.%d", wire.StreamIDPrefix, ClientName(client), s.number, s.calls)
}

// complete records that the last call has a definite result.
func (s *stream) complete(t *task) {
	s.busy = false
	if t.id != "" {
		s.last, s.older = t, s.last
	}
}

// sharedStream is a stream that several processes have, because they have resumed from one memory snapshot. Each call
// comes from a new copy, and the snapshot is from after the latest definite result. Concurrent calls therefore overtake
// each other, also while their outcome is unknown.
type sharedStream struct {
	completed uint64 // the calls with a definite result
}

// next returns the idempotency key for the operation with the given index. As in the real clients, concurrent calls get
// different numbers, in an arbitrary order.
func (s *sharedStream) next(operation int) string {
	const scatter = 0x9e3779b1 // odd, so that no two operations get the same step
	step := uint32(operation) * scatter
	return fmt.Sprintf("%sshared%020d.%d", wire.StreamIDPrefix, 0, (s.completed+1)<<32|uint64(step))
}

// shareStreams moves the writes of some plans from the clients' own streams to the shared one.
func shareStreams(draw netsim.Stream, plan []lab.Operation) {
	if draw.Below(4) != 0 {
		return
	}
	for i := range plan {
		if r := plan[i].Request.(Request); r.Kind == Write && r.Stream {
			r.Shared = true
			plan[i].Request = r
		}
	}
}

// drawsLateCopy reports whether a write is followed by a copy of an earlier call on a stream.
func (g *generator) drawsLateCopy() bool {
	if g.LateCopies {
		return g.Below(3) == 0
	}
	return g.Consistency != "" && g.Below(10) == 0
}
