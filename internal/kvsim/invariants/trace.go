package invariants

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// traceState holds the data for a run's failure trace.
type traceState struct {
	wanted   bool
	arrivals []writeArrival
	reasons  []traceReason
	cutoff   netsim.Time // the trace shows which nodes had each write at this time
}

// writeArrival records when a server first applied a write.
type writeArrival struct {
	dot    causal.Dot
	slots  shard.Set
	server int
	at     netsim.Time
}

// failureTrace describes the operations, the faults and the violation of a run, in time order.
func (r *run) failureTrace(result *lab.Result) []lab.TraceEntry {
	var entries []lab.TraceEntry
	culprit := int32(-1)
	r.trace.cutoff = r.scenario.Settled
	if failure := result.Failure; failure != nil {
		if culprit = int32(failure.Operation) - 1; culprit >= 0 {
			r.trace.cutoff = r.opStates[culprit].Invoked
		} else if failure.At != 0 {
			r.trace.cutoff = failure.At
		}
	}
	for number := range r.opStates {
		f := &r.opStates[number]
		if !f.Sent || r.isAudit(int32(number)) && int32(number) != culprit {
			continue
		}
		s := lab.TraceEntry{At: f.Invoked, Text: r.describeOperation(int32(number)), Why: r.reasonsFor(int32(number))}
		s.Call = &lab.TraceCall{Client: r.plan[number].Client, Operation: number + 1, Invoked: f.Invoked, Returned: f.Returned}
		if f.Outcome == harness.Pending {
			s.Call.Returned = r.World.Now()
		}
		if int32(number) == culprit {
			s.At, s.Mark = f.Returned, "violates "+result.Failure.Rule()
		}
		entries = append(entries, s)
	}
	return r.Trace(result, entries)
}

func (r *run) describeOperation(opIndex int32) string {
	plan, f := &r.plan[opIndex], &r.opStates[opIndex]
	who, node := clientName(plan.Client), r.Names[f.Target]
	if plan.Fresh && f.Need.IsZero() {
		who += " begins a new session and"
	}
	if plan.Sends != lastToken {
		node += " (tokens: " + tokenModeNames[plan.Sends] + ")"
	}
	if plan.If != unconditional {
		node += " if it holds " + f.expects.String()
	}
	switch plan.Op {
	case wire.OpGet:
		token := "without a token"
		if len(f.Need.Vector) > 0 {
			token = "with its token"
		}
		return fmt.Sprintf("%s reads %s at %s %s: %s", who, plan.Key, node, token, r.describeRead(plan.Key, f))
	case wire.OpPut:
		value := plan.Value
		if plan.TTL > math.MaxInt32 {
			value += fmt.Sprintf(" for %d seconds", plan.TTL)
		} else if plan.TTL != 0 {
			value += " for " + words.Counted(int(plan.TTL), "second")
		}
		return fmt.Sprintf("%s puts %s = %s at %s%s", who, plan.Key, value, node, r.describeWrite(opIndex))
	case wire.OpDelete:
		return fmt.Sprintf("%s deletes %s at %s%s", who, plan.Key, node, r.describeWrite(opIndex))
	case wire.OpChange:
		request, _ := (*capsuleRequest)(plan).changeText()
		if f.Outcome == harness.Succeeded {
			return fmt.Sprintf("%s sends %s to %s: %s", who, request, node, f.Status)
		}
		return fmt.Sprintf("%s sends %s to %s: %s", who, request, node, harness.DescribeOutcome(&f.Call))
	case wire.OpList:
		return fmt.Sprintf("%s lists %s at %s: %s", who, describeQuery(plan), node, describePage(f))
	case wire.OpInvite, wire.OpRemove, wire.OpAddMember, wire.OpReshard:
		return r.DescribeAdminCall(who, &f.Call)
	default: // a cluster query
		return fmt.Sprintf("%s queries %s for %s", who, node, describeQuery(plan))
	}
}

func (r *run) describeRead(key string, state *opState) string {
	switch state.Status {
	case wire.StatusFound:
		if w := r.Known.LookupWrite(state.dot); w != nil {
			return w.Value
		}
		return "a value that was never written"
	case wire.StatusNotFound:
		if w := r.Known.LookupWrite(state.dot); w != nil && w.Expires() != 0 {
			return w.Value + " has expired"
		}
		if k := slices.Index(r.Keys, key); k >= 0 && state.dot == (causal.Dot{}) && r.Known.LatestCoveredWrite(k, state.Need.Vector) != nil {
			return "not found, as if it had never been written"
		}
		return "not found"
	default:
		return harness.DescribeOutcome(&state.Call)
	}
}

// describeWrite describes the outcome of a write, and which nodes had it at the trace's cutoff time.
func (r *run) describeWrite(opIndex int32) string {
	f := &r.opStates[opIndex]
	text := ""
	if f.Outcome != harness.Succeeded {
		text = ": " + harness.DescribeOutcome(&f.Call)
	} else if f.Status == wire.StatusNotFound {
		return ": not found"
	} else if f.Status == wire.StatusUnmet {
		return ": condition failed, found " + cmp.Or(f.observed, "nothing")
	}
	dot := r.opStates[opIndex].Write
	if dot == (causal.Dot{}) {
		return text
	}
	var at, elsewhere []string
	slot := shard.SlotOf(r.plan[opIndex].Key)
	for a := range harness.PointersTo(r.trace.arrivals) {
		if !a.slots.Has(slot) || a.dot.Replica != dot.Replica || a.dot.Seq < dot.Seq || a.at > r.trace.cutoff {
			continue
		}
		name := r.Names[a.server]
		if r.Known.Replicas[dot.Replica].Server == a.server {
			at = []string{name}
		} else if !slices.Contains(elsewhere, name) {
			elsewhere = append(elsewhere, name)
		}
	}
	slices.Sort(elsewhere)
	reaches := "no other node"
	if len(elsewhere) > 0 {
		reaches = words.List(elsewhere)
	}
	if len(at) > 0 && at[0] != r.Names[f.Target] {
		return fmt.Sprintf("%s; accepted by %s, replicated to %s", text, at[0], reaches)
	}
	return text + "; replicated to " + reaches
}

// recordWriteArrivals records, for the failure trace, the writes that a step has added to a server's applied vector.
func (r *run) recordWriteArrivals(server int, before, now causal.Coverage) {
	if !r.trace.wanted {
		return
	}
	for p := range harness.PointersTo(now) {
		for _, dot := range p.Vector {
			if harness.MinAppliedSeqInSlots(before, &p.Slots, dot.Replica) < dot.Seq {
				r.trace.arrivals = append(r.trace.arrivals, writeArrival{dot: dot, slots: p.Slots, server: server, at: r.World.Now()})
			}
		}
	}
}

// describePage describes the result of a listing.
func describePage(state *opState) string {
	if state.Outcome != harness.Succeeded {
		return harness.DescribeOutcome(&state.Call)
	}
	return words.Counted(len(state.page.Entries), "key")
}
