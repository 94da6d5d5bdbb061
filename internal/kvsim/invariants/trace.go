package invariants

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// traceState holds the data for a run's failure trace.
type traceState struct {
	wanted   bool
	arrivals []writeArrival
	reasons  []traceReason
	emitted  int         // number of reasons already emitted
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
	for i := range result.Faults {
		if f := &result.Faults[i]; f.Effect.Kind != 0 {
			entries = append(entries, lab.TraceEntry{At: f.Effect.At, Text: lab.DescribeFault(f, r.names)})
		}
	}
	culprit := int32(-1)
	r.trace.cutoff = r.scenario.Settled
	if failure := result.Failure; failure != nil {
		if culprit = int32(failure.Operation) - 1; culprit >= 0 {
			r.trace.cutoff = r.opStates[culprit].invoked
		} else if failure.At != 0 {
			r.trace.cutoff = failure.At
		}
	}
	for number := range r.opStates {
		f := &r.opStates[number]
		if !f.sent || r.isAudit(int32(number)) && int32(number) != culprit {
			continue
		}
		s := lab.TraceEntry{At: f.invoked, Text: r.describeOperation(int32(number)), Why: r.reasonsFor(int32(number))}
		s.Call = &lab.TraceCall{Client: r.plan[number].Client, Operation: number + 1, Invoked: f.invoked, Returned: f.returned}
		if f.outcome == pending {
			s.Call.Returned = r.world.Now()
		}
		if int32(number) == culprit {
			s.At, s.Mark = f.returned, "violates "+result.Failure.Rule()
		}
		entries = append(entries, s)
	}
	slices.SortStableFunc(entries, func(a, b lab.TraceEntry) int {
		if (a.Mark != "") != (b.Mark != "") && a.At == b.At {
			return len(a.Mark) - len(b.Mark)
		}
		return cmp.Compare(a.At, b.At)
	})
	if culprit < 0 && result.Failure != nil {
		entries = append(entries, r.violationEntry(result.Failure))
	}
	makePrintable(entries)
	return entries
}

// makePrintable escapes the keys in trace entries and in their explanations.
func makePrintable(entries []lab.TraceEntry) {
	for s := range pointersTo(entries) {
		if s.Text = shell.EscapeUnprintable(s.Text); s.Why != nil {
			makePrintable(*s.Why)
		}
	}
}

// violationEntry describes a violation that no client observed.
func (r *run) violationEntry(f *lab.Failure) lab.TraceEntry {
	first, _, _ := strings.Cut(f.Explanation, "\n")
	s := lab.TraceEntry{At: f.At, Text: first, Mark: "violates " + f.Rule()}
	if f.At == 0 {
		s.At = r.world.Now()
	}
	if f.Kind == lab.KindPanic {
		s.Text, s.Mark = "panic: "+first, "unexpected panic"
	}
	if f.Kind == lab.KindPromise {
		s.Text += ", long after all faults ended"
	}
	return s
}

func (r *run) describeOperation(opIndex int32) string {
	plan, f := &r.plan[opIndex], &r.opStates[opIndex]
	who, node := clientName(plan.Client), r.names[f.target]
	if plan.Fresh && f.need.IsZero() {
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
		if len(f.need.Vector) > 0 {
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
	case wire.OpList:
		return fmt.Sprintf("%s lists %s at %s: %s", who, describeQuery(plan), node, describePage(f))
	case wire.OpInvite, wire.OpRemove, wire.OpAddMember, wire.OpReshard:
		return fmt.Sprintf("%s sends %s a request to %s: %s", who, node, r.describeAdminRequest(opIndex), describeAdminResponse(f))
	default: // a cluster query
		return fmt.Sprintf("%s queries %s for %s", who, node, describeQuery(plan))
	}
}

// describeAdminRequest describes an admin request.
func (r *run) describeAdminRequest(opIndex int32) string {
	plan, f := &r.plan[opIndex], &r.opStates[opIndex]
	switch plan.Op {
	case wire.OpInvite:
		return "add " + f.member + " to the view"
	case wire.OpRemove:
		return "delete " + f.member + " from the view"
	case wire.OpAddMember:
		return fmt.Sprintf("put %s into shard %s", f.member, plan.Shard)
	default:
		return "reshard to " + words.Counted(plan.Count, "shard")
	}
}

// describeAdminResponse describes the outcome of an admin request.
func describeAdminResponse(state *opState) string {
	switch {
	case state.outcome == succeeded && state.result == view.Already:
		return "already in effect"
	case state.outcome == succeeded:
		return "done"
	case state.status == wire.StatusDeclined:
		return "declined (" + state.result.String() + ")"
	case state.status == wire.StatusUnfinished:
		return "still in progress"
	}
	return describeOutcome(state)
}

func (r *run) describeRead(key string, state *opState) string {
	switch state.status {
	case wire.StatusFound:
		if w := r.oracle.lookupWrite(state.dot); w != nil {
			return r.plan[w.operation].Value
		}
		return "a value that was never written"
	case wire.StatusNotFound:
		if w := r.oracle.lookupWrite(state.dot); w != nil && r.expiryTime(w) != 0 {
			return r.plan[w.operation].Value + " has expired"
		}
		if k := slices.Index(r.keys, key); k >= 0 && state.dot == (causal.Dot{}) && r.oracle.latestCoveredWrite(k, state.need.Vector) != nil {
			return "not found, as if it had never been written"
		}
		return "not found"
	default:
		return describeOutcome(state)
	}
}

// describeWrite describes the outcome of a write, and which nodes had it at the trace's cutoff time.
func (r *run) describeWrite(opIndex int32) string {
	f := &r.opStates[opIndex]
	text := ""
	if f.outcome != succeeded {
		text = ": " + describeOutcome(f)
	} else if f.status == wire.StatusNotFound {
		return ": not found"
	} else if f.status == wire.StatusUnmet {
		return ": condition failed, found " + cmp.Or(f.observed, "nothing")
	}
	dot := r.oracle.dotOf[opIndex]
	if dot == (causal.Dot{}) {
		return text
	}
	var at, elsewhere []string
	slot := shard.SlotOf(r.plan[opIndex].Key)
	for a := range pointersTo(r.trace.arrivals) {
		if !a.slots.Has(slot) || a.dot.Replica != dot.Replica || a.dot.Seq < dot.Seq || a.at > r.trace.cutoff {
			continue
		}
		name := r.names[a.server]
		if r.oracle.replicas[dot.Replica].server == a.server {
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
	if len(at) > 0 && at[0] != r.names[f.target] {
		return fmt.Sprintf("%s; accepted by %s, replicated to %s", text, at[0], reaches)
	}
	return text + "; replicated to " + reaches
}

func describeOutcome(state *opState) string {
	switch state.outcome {
	case refused:
		return "rejected (" + state.status.String() + ")"
	case unknown:
		return "outcome unknown"
	case timedOut:
		return "no response within " + formatSeconds(state.returned-state.invoked)
	case pending, succeeded, skipped:
	}
	return "no response yet"
}

// recordWriteArrivals records, for the failure trace, the writes that a step has added to a server's applied vector.
func (r *run) recordWriteArrivals(server int, before, now causal.Coverage) {
	if !r.trace.wanted {
		return
	}
	for p := range pointersTo(now) {
		for _, dot := range p.Vector {
			if minAppliedSeqInSlots(before, &p.Slots, dot.Replica) < dot.Seq {
				r.trace.arrivals = append(r.trace.arrivals, writeArrival{dot: dot, slots: p.Slots, server: server, at: r.world.Now()})
			}
		}
	}
}

// describePage describes the result of a listing.
func describePage(state *opState) string {
	if state.outcome != succeeded {
		return describeOutcome(state)
	}
	return words.Counted(len(state.page.Entries), "key")
}
