package httpnode

import (
	"sync/atomic"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// outcome is how a request ended, for the figures: a wire.Status, or one of those below.
type outcome uint8

// Outcomes that no machine gives. They begin above every wire.Status.
const (
	outcomeInvalid   outcome = iota + 32 // refused before the machine saw it: 400, 404 or 413
	outcomeAbandoned                     // no answer: the client went away, or the node stops; nothing is said about the store
	outcomeUnknown                       // the same of a write or of a change, which may have taken effect
	outcomeEnd
)

// Operations on keys are counted one by one.
const (
	classOther          = 0                       // questions that concern no key
	classAdministration = int(wire.OpDelete) + 1  // changes of members and shards
	classPost           = classAdministration + 1 // counters, sets, leases and writes of several keys
	classEnd            = classPost + 1
)

// durationBounds are the upper bounds of the buckets of a histogram.
var durationBounds = [...]time.Duration{
	50 * time.Microsecond, 100 * time.Microsecond, 250 * time.Microsecond, 500 * time.Microsecond,
	time.Millisecond, 2500 * time.Microsecond, 5 * time.Millisecond, 10 * time.Millisecond, 25 * time.Millisecond,
	50 * time.Millisecond, 100 * time.Millisecond, 250 * time.Millisecond, 500 * time.Millisecond,
	time.Second, 2500 * time.Millisecond, 5 * time.Second, 10 * time.Second, 25 * time.Second,
}

// histogram counts durations. The zero value is empty.
type histogram struct {
	buckets [len(durationBounds) + 1]atomic.Uint64 // the last one: above every bound
	total   atomic.Int64                           // nanoseconds
}

func (h *histogram) observe(d time.Duration) {
	i := 0
	for i < len(durationBounds) && d > durationBounds[i] {
		i++
	}
	h.buckets[i].Add(1)
	h.total.Add(int64(d))
}

// requestStats are what the requests of clients came to. Each counter is moved by whoever brings
// the request, without the engine's mutex.
type requestStats struct {
	ended    [classEnd][outcomeEnd]atomic.Uint64
	duration [classEnd]histogram // of what the machine was asked
}

// opClass is as what an operation is counted.
func opClass(op wire.Op) int {
	switch {
	case op.OnKey():
		return int(op)
	case op == wire.OpChange:
		return classPost
	case op.Administers():
		return classAdministration
	default:
		return classOther
	}
}

// isWriteClass tells whether the operations that are counted so write keys.
func isWriteClass(as int) bool {
	return as == classPost || as < classAdministration && wire.Op(as).Writes()
}

// end counts a request that a machine was asked.
func (f *requestStats) end(op wire.Op, c *call, took time.Duration) {
	result := outcome(c.response.Status)
	if result == 0 {
		result = outcomeAbandoned
		if c.accepted && (op.Writes() || op.Administers()) {
			result = outcomeUnknown
		}
	}
	if c.response.Status == wire.StatusInvalid {
		result = outcomeInvalid
	}
	as := opClass(op)
	f.ended[as][result].Add(1)
	f.duration[as].observe(took)
}

// invalid counts a request that was refused without asking.
func (f *requestStats) invalid(op wire.Op) { f.ended[opClass(op)][outcomeInvalid].Add(1) }

// engineStats are counted under the engine's mutex.
type engineStats struct {
	probes    map[core.Probe]uint64 // all that the machine knows, from the beginning
	forwarded uint64                // requests handed to an owner of their key, other tries included
	proxied   uint64                // reads that a sibling was asked to answer meanwhile
}

// newEngineStats begins every probe at zero, or the first time of each would be invisible to rate().
func newEngineStats() (f engineStats) {
	f.probes = map[core.Probe]uint64{}
	for _, probe := range core.Probes() {
		f.probes[probe] = 0
	}
	return f
}

// observe counts what a step did. There are few probes and most steps have none.
func (f *engineStats) observe(out *core.Output) {
	for _, probe := range out.Probes {
		f.probes[probe]++
	}
	for i := range out.Sends {
		if b, ok := out.Sends[i].Message.Body.(*wire.Forward); ok {
			if b.Final {
				f.proxied++
			} else {
				f.forwarded++
			}
		}
	}
}
