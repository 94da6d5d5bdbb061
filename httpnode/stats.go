package httpnode

import (
	"sync/atomic"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// requestOutcome is the result under which a request is counted in the metrics: a wire.Status or one of the constants
// below.
type requestOutcome uint8

const lastStatus = requestOutcome(wire.StatusLate)

// These request outcomes are decided by the HTTP layer, not by the state machine. Their values are greater than every
// wire.Status.
const (
	outcomeInvalid   = lastStatus + 1 + iota // rejected before reaching the machine: 400, 404 or 413
	outcomeAbandoned                         // no response, because the client disconnected or the node is stopping
	outcomeUnknown                           // an abandoned write or membership change, which may have taken effect
	outcomeCount
)

// The metrics count requests by operation class. GET, PUT and DELETE each have their own class, numbered like their
// wire.Op. These constants are the other classes.
const (
	classOther          = 0                       // queries that involve no key
	classAdministration = int(wire.OpDelete) + 1  // membership and shard changes
	classPost           = classAdministration + 1 // counters, sets, leases and transactions
	classCount          = classPost + 1
)

// durationBounds are the upper bounds of the buckets of a histogram.
var durationBounds = [...]time.Duration{
	50 * time.Microsecond, 100 * time.Microsecond, 250 * time.Microsecond, 500 * time.Microsecond,
	time.Millisecond, 2500 * time.Microsecond, 5 * time.Millisecond, 10 * time.Millisecond, 25 * time.Millisecond,
	50 * time.Millisecond, 100 * time.Millisecond, 250 * time.Millisecond, 500 * time.Millisecond,
	time.Second, 2500 * time.Millisecond, 5 * time.Second, 10 * time.Second, 25 * time.Second,
}

// durationHistogram counts durations. The zero value is empty.
type durationHistogram struct {
	buckets [len(durationBounds) + 1]atomic.Uint64 // the last bucket counts durations above all bounds
	total   atomic.Int64                           // nanoseconds
}

func (h *durationHistogram) observe(d time.Duration) {
	i := 0
	for i < len(durationBounds) && d > durationBounds[i] {
		i++
	}
	h.buckets[i].Add(1)
	h.total.Add(int64(d))
}

// requestStats counts client requests by class and outcome. Handlers update it without the engine's mutex.
type requestStats struct {
	ended    [classCount][outcomeCount]atomic.Uint64
	duration [classCount]durationHistogram // latencies of the requests that reached the state machine

	unconfirmed atomic.Uint64 // writes that have succeeded without a majority
}

// operationClassOf returns the class of requests under which the metrics count the operation op.
func operationClassOf(op wire.Op) int {
	switch {
	case op.AppliesToKey():
		return int(op)
	case op == wire.OpChange:
		return classPost
	case op.IsAdministrative():
		return classAdministration
	default:
		return classOther
	}
}

// isWriteOperationClass reports whether the operations of a class write keys.
func isWriteOperationClass(class int) bool {
	return class == classPost || class < classAdministration && wire.Op(class).Writes()
}

// recordCompleted counts a finished client request that was submitted to the state machine.
func (stats *requestStats) recordCompleted(op wire.Op, c *machineCall, took time.Duration) {
	result := requestOutcome(c.response.Status)
	if result == 0 {
		result = outcomeAbandoned
		if c.accepted && (op.Writes() || op.IsAdministrative()) {
			result = outcomeUnknown
		}
	}
	if c.response.Status == wire.StatusInvalid {
		result = outcomeInvalid
	}
	if c.response.Unconfirmed {
		stats.unconfirmed.Add(1)
	}
	class := operationClassOf(op)
	stats.ended[class][result].Add(1)
	stats.duration[class].observe(took)
}

// recordInvalid counts a client request that was rejected before it reached the state machine.
func (stats *requestStats) recordInvalid(op wire.Op) {
	stats.ended[operationClassOf(op)][outcomeInvalid].Add(1)
}

// engineStats holds the counters that are guarded by the engine's mutex.
type engineStats struct {
	probes    map[core.Probe]uint64 // has an entry for every probe from the start
	forwarded uint64                // requests forwarded to an owner of their key, including retries
	proxied   uint64                // reads waiting for dependencies that were also sent to another replica

	failedLoads uint64 // loads in which the log has returned an error
}

// newEngineStats returns stats with a zero counter for each coverage probe, which is a rare event that the state
// machine reports. Otherwise Prometheus's rate() would miss the first occurrence of each event.
func newEngineStats() (stats engineStats) {
	stats.probes = map[core.Probe]uint64{}
	for _, probe := range core.Probes() {
		stats.probes[probe] = 0
	}
	return stats
}

// countOutput updates the counters of rare events (coverage probes) and of forwarded requests from one output of the
// state machine. Most outputs report no rare event. Requests that this node, self, only relays are not counted.
func (stats *engineStats) countOutput(out *core.Output, self view.IncarnationID) {
	for _, probe := range out.Probes {
		stats.probes[probe]++
	}
	for i := range out.Sends {
		message := out.Sends[i].Message
		if b, ok := message.Body.(*wire.Forward); ok && !message.IsRelayedBy(self) {
			if b.Final {
				stats.proxied++
			} else {
				stats.forwarded++
			}
		}
	}
}
