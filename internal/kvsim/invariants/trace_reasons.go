package invariants

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// This file explains the response to an operation on a key: which writes the client had seen, which version the node
// held, and how the node handled the request.

// traceReason is one sentence of the explanation of an operation's response.
type traceReason struct {
	number int32 // plan index of the operation
	at     netsim.Time
	text   string
}

// traceUpdates record the facts for the failure trace.
var traceUpdates = stateUpdatesOf{
	harness.AtRequest: func(r *run, o *harness.Observation) { r.explainToken(o.Number) },
	harness.AtWait: func(r *run, o *harness.Observation) {
		if r.shouldExplain(o.Number) && o.Call.Waited {
			r.explainWait(o.Server, o.Number)
		}
	},
	harness.AtReply: func(r *run, o *harness.Observation) {
		r.explainResponse(o.Server, o.Number, o.Response.Status, o.Response.Reason)
	},
	harness.AtSend: func(r *run, o *harness.Observation) {
		for i := 0; r.trace.wanted && i < len(r.Output.Sends); i++ {
			r.explainSend(o.Server, r.Output.Sends[i].To, r.Output.Sends[i].Message)
		}
	},
	harness.AtAppliedChange: func(r *run, o *harness.Observation) {
		r.recordWriteArrivals(o.Server.Index, o.Server.Have, o.Server.Machine.Applied())
	},
}

// shouldExplain reports whether an explanation is wanted for an operation.
func (r *run) shouldExplain(opIndex int32) bool {
	return r.trace.wanted && opIndex >= 0 && opIndex < r.repairs && r.plan[opIndex].Op.AppliesToKey()
}

// addReason records a reason, unless it is a duplicate.
func (r *run) addReason(opIndex int32, format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	if !slices.ContainsFunc(r.trace.reasons, func(other traceReason) bool { return other.number == opIndex && other.text == text }) {
		r.trace.reasons = append(r.trace.reasons, traceReason{opIndex, r.World.Now(), text})
		r.Outbox.ReportActivity(text)
	}
}

// reasonsFor returns the reasons recorded for an operation, in time order.
func (r *run) reasonsFor(opIndex int32) *[]lab.TraceEntry {
	var all []lab.TraceEntry
	for i := range r.trace.reasons {
		if r.trace.reasons[i].number == opIndex {
			all = append(all, lab.TraceEntry{At: r.trace.reasons[i].at, Text: r.trace.reasons[i].text})
		}
	}
	if len(all) == 0 {
		return nil
	}
	return &all
}

// explainToken records what a request's token implies about its key.
func (r *run) explainToken(opIndex int32) {
	if !r.shouldExplain(opIndex) {
		return
	}
	plan, need := &r.plan[opIndex], r.opStates[opIndex].Need.Vector
	who := clientName(plan.Client)
	seen := r.Known.LatestCoveredWrite(r.KeyIndex(plan.Key), need)
	switch {
	case plan.Op.Writes():
	case len(need) == 0:
		r.addReason(opIndex, "%s sends no token, so any version of %s is allowed", who, plan.Key)
	case seen == nil:
		r.addReason(opIndex, "%s has seen no version of %s according to its token, so any version is allowed", who, plan.Key)
	default:
		r.addReason(opIndex, "%s has seen %s according to its token, so no older version is allowed", who, r.describeEffect(seen))
	}
}

// describeEffect describes the effect of a write on its key.
func (r *run) describeEffect(w *harness.Write) string {
	if !w.Deleted {
		return w.Key + " = " + w.Value
	}
	return w.Key + " deleted"
}

// explainWait records, once, why a server makes an operation wait.
func (r *run) explainWait(s *harness.Server, opIndex int32) {
	name := r.Names[s.Index]
	plan, f := &r.plan[opIndex], &r.opStates[opIndex]
	if f.waitExplained {
		return
	}
	f.waitExplained = true
	switch seen := r.Known.LatestCoveredWrite(r.KeyIndex(plan.Key), f.Need.Vector); {
	case plan.Op.Writes():
		r.addReason(opIndex, "%s delays the write: %s", name, s.Machine.WaitsFor(core.RequestID(opIndex+1)).Why)
	case seen == nil || r.HasWriteOrNewer(s, seen):
		r.addReason(opIndex, "%s has %s, but %s has seen another write that has not arrived, so the read waits for it", name, s.DescribeKey(plan.Key), clientName(plan.Client))
	default:
		r.addReason(opIndex, "%s has %s, but %s has seen a newer version, so the read waits for %s", name, s.DescribeKey(plan.Key), clientName(plan.Client), r.describeEffect(seen))
	}
}

// explainSend records why a server forwards an operation or replies to a forwarded one.
func (r *run) explainSend(s *harness.Server, to string, m *wire.Message) {
	name := r.Names[s.Index]
	switch b := m.Body.(type) {
	case *wire.Forward:
		number := indexOfCall(r.CallOf(core.RequestID(b.Request)))
		switch {
		case !r.shouldExplain(number):
		case b.Final:
			r.explainWait(s, number)
			r.addReason(number, "%s also forwards the request to %s, which may have that write", name, to)
		case r.plan[number].If != unconditional:
			r.addReason(number, "%s does not lead the shard of %s, so it forwards the request to %s", name, b.Key, to)
		default:
			r.addReason(number, "%s does not own %s, so it forwards the request to %s", name, b.Key, to)
		}
	case *wire.Reply:
		number := indexOfCall(r.Forwards[harness.ForwardID{Life: m.To, Counter: b.Counter}].Call)
		if b.Status != wire.StatusWaiting {
			r.explainResponse(s, number, b.Status, "")
		} else if r.shouldExplain(number) {
			r.explainWait(s, number)
		}
	default:
	}
}

// explainResponse records how a server responds to an operation.
func (r *run) explainResponse(s *harness.Server, opIndex int32, status wire.Status, why string) {
	if !r.shouldExplain(opIndex) {
		return
	}
	name, plan := r.Names[s.Index], &r.plan[opIndex]
	_, passed := harness.ReceivedBody[*wire.Reply](r.Run)
	switch {
	case passed:
		r.addReason(opIndex, "%s relays the response", name)
	case !status.Succeeded():
		r.addReason(opIndex, "%s responds: %s", name, cmp.Or(why, status.String()))
	case !plan.Op.Writes():
		r.addReason(opIndex, "%s has %s and returns it", name, s.DescribeKey(plan.Key))
	case status == wire.StatusNotFound:
		r.addReason(opIndex, "%s has %s, so it writes nothing and responds: not found", name, s.DescribeKey(plan.Key))
	case status == wire.StatusUnmet:
		r.addReason(opIndex, "%s finds that the condition fails, so it writes nothing", name)
	case plan.If != unconditional:
		r.addReason(opIndex, "%s responds, because a quorum has committed the write", name)
	case plan.Copies == core.CopiesDefault:
		r.addReason(opIndex, "%s responds, because most replicas have acknowledged the write, or too few can", name)
	case plan.Copies != core.CopiesOne:
		r.addReason(opIndex, "%s responds, because enough replicas have acknowledged the write", name)
	default:
		r.addReason(opIndex, "%s responds once the write is on its disk, and replicates it in the background", name)
	}
}

// String describes what the client has seen according to its token, for visualizations.
func (c *client) String() string {
	if c.last < 0 {
		return ""
	}
	var seen []string
	for key := range c.run.Keys {
		if w := c.run.Known.LatestCoveredWrite(key, c.run.opStates[c.last].got.Vector); w != nil {
			seen = append(seen, c.run.describeEffect(w))
		}
	}
	return strings.Join(seen, ", ")
}

var _ lab.Inspectable = (*client)(nil)

// Inside implements lab.Inspectable.
func (c *client) Inside() []string {
	if !c.waiting {
		return nil
	}
	number := c.operations[c.next]
	return []string{fmt.Sprintf("waiting since %.6f s: %s", c.run.opStates[number].Invoked.Duration().Seconds(), c.run.describeOperation(number))}
}
