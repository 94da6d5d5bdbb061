package workload

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/oracle"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
	"github.com/sequitur-kv/sequitur/netsim"
)

// With Options.Deadlines, a client acts as a series of short-lived processes. Each has one stream with an end, and
// releases it when it closes. Their deadlines are so short that faults often make a request late, and that the late
// copies of their calls find no record.

// process is the state of a short-lived process.
type process struct {
	number   int
	calls    uint64
	busy     bool  // its last call has no definite result
	end      int64 // of its stream, in the cluster's time
	deadline int64 // the latest one that it has sent
	records  []wire.StreamRelease
}

// deadlineState is the state of a task on a stream with an end. It is zero for any other task.
type deadlineState struct {
	clockOffset int64       // the cluster's time less the client's monotonic time, in milliseconds
	allowance   netsim.Time // from an attempt to its deadline; zero for a late copy
	lastSent    int64       // the deadline of the latest attempt
}

func millisOf(t netsim.Time) int64 { return t.Duration().Milliseconds() }

// beginDeadlines moves a write with a generated idempotency key to the stream of the current process, if its node offers
// the time.
func (c *Client) beginDeadlines(t *task, now netsim.Time, out *shell.Outbox) {
	if t.Kind != Write || t.ID != AutoID || t.id == "" || t.Shared {
		return
	}
	clusterTime := c.log.Cluster.DeadlineTime(t.node)
	if clusterTime == 0 {
		return
	}
	o := &c.plan[t.operation]
	draw := netsim.Seed(o.At).Stream("deadlines")
	t.clockOffset = clusterTime - millisOf(now)
	t.allowance = 10 * netsim.Millisecond << draw.Below(9)
	lifetime := netsim.Second / 2 << draw.Below(6)
	if o.At >= c.log.Phases.Settled { // it must succeed
		t.allowance = LongTimeout
		lifetime = 2 * LongTimeout
	}
	p := &c.process
	if p.busy || p.end < clusterTime+millisOf(t.allowance) || draw.Below(2) == 0 {
		c.release(t.node, out)
		*p = process{number: p.number + 1, end: clusterTime + millisOf(lifetime)}
	}
	p.calls++
	p.busy = true
	t.Stream = true
	t.id = fmt.Sprintf("%s%s%025d-%d.%d", wire.StreamIDPrefix, ClientName(o.Client), p.number, p.end, p.calls)
	p.noteCall(t.id, HomeSlot(t.id, t.Changes))
}

// HomeSlot returns the slot that records the outcome of a write with the given idempotency key (SPEC §24).
func HomeSlot(id string, changes []oracle.Change) shard.Slot {
	var keys, counters []string
	for _, c := range changes {
		keys = append(keys, c.Key)
		if c.Action == oracle.Add {
			counters = append(counters, c.Key)
		}
	}
	if len(counters) > 0 && (id == "" || hidden.StreamCallOf(id).End != 0) {
		keys = counters
	}
	return shard.SlotOf(slices.Min(keys))
}

// noteCall adds the latest call to the release of the record in its slot.
func (p *process) noteCall(id string, slot shard.Slot) {
	at := slices.IndexFunc(p.records, func(r wire.StreamRelease) bool { return r.Slot == slot })
	if at < 0 {
		at = len(p.records)
		p.records = append(p.records, wire.StreamRelease{Slot: slot})
	}
	p.records[at].ID = id
	p.records[at].Checksum ^= p.calls
}

// release releases the stream of the current process, and does not wait for the response. Unlike the real clients, it
// also does so after a call that it has given up, whose requests may still be in flight.
func (c *Client) release(node int, out *shell.Outbox) {
	p := &c.process
	if p.deadline == 0 {
		return
	}
	c.log.requests++
	value := wire.AppendWrite(nil, &wire.Write{Deadline: p.deadline, Releases: p.records})
	request := &shell.Request{Request: core.Request{ID: c.log.requests, Op: wire.OpChange, Value: value}}
	out.Send(netsim.NodeID(node), shell.Packet{Request: request}, 0)
}

// nextDeadline returns the deadline for an attempt of t, or zero if it has none.
func (c *Client) nextDeadline(t *task, now netsim.Time) int64 {
	if t.id == "" {
		return 0
	}
	if t.allowance != 0 {
		t.lastSent = t.clockOffset + millisOf(now+t.allowance)
		t.allowance = min(2*t.allowance, LongTimeout)
		c.process.deadline = max(c.process.deadline, t.lastSent)
	}
	return t.lastSent
}

// completeOnProcess records that t, the last call of the current process, has a definite result.
func (c *Client) completeOnProcess(t *task) {
	c.process.busy = false
	if t.id != "" {
		c.completed = append(c.completed, t)
	}
}

// originalOfLateCopy returns the call that an operation at the given time repeats, or nil.
func (c *Client) originalOfLateCopy(at netsim.Time) *task {
	if len(c.completed) == 0 {
		return c.stream.older
	}
	return c.completed[netsim.Seed(at).Draw("late copy")%uint64(len(c.completed))]
}
