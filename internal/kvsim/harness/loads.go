package harness

import (
	"bytes"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
	"github.com/sequitur-kv/sequitur/netsim"
)

// readRetryDelay is how long a disk takes to repeat a read that a netsim.FailFiles fault has hit.
const readRetryDelay = 100 * milli

// pendingLoad is a load that the machine has not got back yet.
type pendingLoad struct {
	core.Load
	due        netsim.Time // by the monotonic clock of the process
	isRead     bool
	hasStalled bool
	draw       netsim.Stream
}

// beginLoads starts the loads of a step. Each takes a random time, so they finish in any order. Half of them read the
// disk at once, and so may be outdated when they finish.
func (s *Server) beginLoads(now netsim.Clock, loads []core.Load, outbox *shell.Outbox) {
	r := s.Run
	for _, load := range loads {
		p := pendingLoad{Load: load, draw: r.Seed.Stream("load", uint64(s.Index), uint64(r.World.Now()), load.ID)}
		p.due = now.Mono + p.draw.Between(milli/20, r.longestRead())
		if p.draw.Below(2) == 0 {
			s.read(&p, outbox)
		}
		s.loads = append(s.loads, p)
		outbox.Probe(ProbeLoadBegun)
	}
}

// longestRead returns the longest time that a load takes without a fault.
func (r *Run) longestRead() netsim.Time {
	if !r.Cluster.VariesBudget {
		return milli
	}
	return milli << (r.Seed.Draw("read latency") % 5)
}

// read sets the values of a load. A read may see a record that is not durable, but need not.
func (s *Server) read(p *pendingLoad, outbox *shell.Outbox) {
	p.isRead = true
	for record := range PointersTo(p.Records) {
		value, ok := s.Readable.latestUnsynced(string(record.Key))
		if !ok || p.draw.Below(2) == 0 {
			value = s.readDurable(string(record.Key), p, outbox)
		}
		if len(value) > 0 {
			record.Value = bytes.Clone(value)
		}
	}
}

// takeFinishedLoad removes a load that is due and returns it, or returns nil.
func (s *Server) takeFinishedLoad(now netsim.Clock, outbox *shell.Outbox) *core.Load {
	for i := range s.loads {
		p := &s.loads[i]
		if p.due > now.Mono {
			continue
		}
		if outbox.DiskFails(netsim.FailFiles) {
			p.due = (now.Mono/readRetryDelay + 1) * readRetryDelay // one event serves all hung loads
			p.hasStalled = true
			outbox.Probe(probeLoadStalled)
			continue
		}
		if !p.isRead {
			s.read(p, outbox)
		}
		load := p.Load
		s.loads = slices.Delete(s.loads, i, i+1)
		return &load
	}
	return nil
}

// nextLoadDue returns when the next load is due, or latest if that is earlier.
func (s *Server) nextLoadDue(latest netsim.Time) netsim.Time {
	for i := range s.loads {
		latest = min(latest, s.loads[i].due)
	}
	return latest
}

// IsLoading reports whether the disk has a load that the machine has not got back.
func (s *Server) IsLoading() bool { return len(s.loads) > 0 }
