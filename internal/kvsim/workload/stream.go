package workload

import (
	"fmt"

	"github.com/sequitur-kv/sequitur/core/wire"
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
func (s *stream) complete(t *task, isCommand bool) {
	if s.busy = false; isCommand && t.id != "" {
		s.last, s.older = t, s.last
	}
}
