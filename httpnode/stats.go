package httpnode

import (
	"sync/atomic"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// outcome is the result of a request in the stats: a wire.Status or one of the constants below.
type outcome uint8

// Outcomes that do not come from the machine. They are greater than every wire.Status.
const (
	outcomeInvalid   outcome = iota + 32 // rejected before reaching the machine: 400, 404 or 413
	outcomeAbandoned                     // no response, because the client disconnected or the node is stopping
	outcomeUnknown                       // an abandoned write or membership change, which may have taken effect
	outcomeEnd
)

// Operation classes for the stats. GET, PUT and DELETE each have their own class, whose number is the wire.Op.
const (
	classOther          = 0                       // queries that involve no key
	classAdministration = int(wire.OpDelete) + 1  // membership and shard changes
	classPost           = classAdministration + 1 // counters, sets, leases and transactions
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

// requestStats counts client requests by class and outcome. Handlers update it without the engine's mutex.
type requestStats struct {
	ended    [classEnd][outcomeEnd]atomic.Uint64
	duration [classEnd]histogram // of requests that reached the machine
}

// opClass returns the class under which op is counted.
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

// isWriteClass reports whether the operations of a class write keys.
func isWriteClass(as int) bool {
	return as == classPost || as < classAdministration && wire.Op(as).Writes()
}

// end counts a request that was submitted to the machine.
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

// invalid counts a request that was rejected before reaching the machine.
func (f *requestStats) invalid(op wire.Op) { f.ended[opClass(op)][outcomeInvalid].Add(1) }

// engineStats holds the counters that are guarded by the engine's mutex.
type engineStats struct {
	probes    map[core.Probe]uint64 // has an entry for every probe from the start
	forwarded uint64                // requests forwarded to an owner of their key, including retries
	proxied   uint64                // waiting reads that were also sent to a sibling
}

// newEngineStats initializes every probe to zero. Otherwise Prometheus's rate() would miss the first occurrence of
// each.
func newEngineStats() (f engineStats) {
	f.probes = map[core.Probe]uint64{}
	for _, probe := range core.Probes() {
		f.probes[probe] = 0
	}
	return f
}

// observe counts the probes and forwards of a step. Most steps have no probes.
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
