package volume

import (
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/internal/kvsim/faults"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

func kib(bytes int) string { return words.Grouped(uint64(bytes>>10)) + " KiB" }

// stats counts the calls of a run by their outcome.
func (r *run) stats(result *lab.Result) (s shell.Stats) {
	s.CountFaults(result.Faults)
	for i := range r.calls {
		c := &r.calls[i]
		if c.sent == 0 { // a key of a backup
			continue
		}
		if out, only := faults.Outages(result.Faults, r.Nodes, c.sent, max(c.sent, c.returned)); out != 0 || !only {
			s.Overlapping++
		}
		switch s.Operations++; {
		case c.returned == 0:
			s.Unanswered++
		case c.status == wire.StatusUnknown:
			s.Unknown++
		case !c.status.Succeeded():
			s.Refused++
		default:
			s.AtOnce++
			result.Answered++
		}
	}
	return s
}
