package mixed

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/internal/kvsim/oracle"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
	"github.com/sequitur-kv/sequitur/internal/kvsim/workload"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// failureTrace lists the faults and the calls in time order, up to the failure.
func (r *run) failureTrace(result *lab.Result) (trace []lab.TraceEntry) {
	f := result.Failure
	for _, o := range r.operators {
		trace = append(trace, o.Trace()...)
	}
	for _, a := range r.log.Reshards {
		trace = append(trace, lab.TraceEntry{At: a.At, Text: fmt.Sprintf("the operator requests %d shards at %s", a.Request.Count, r.Names[a.Node])})
	}
	for i := range r.log.Calls {
		call, a := &r.log.Calls[i], &r.log.Attempts[i]
		s := lab.TraceEntry{At: a.At, Text: fmt.Sprintf("%s at %s: %s -> %s at %.3f s",
			call.Name, r.Names[a.Node], describeRequest(call, a), describeResponse(call, a), call.Returned.Seconds())}
		if f != nil && f.At == netsim.Time(call.Returned) && f.Where == r.Names[r.Nodes+r.plan[a.Operation].Client] {
			s.Mark = "violates " + f.Name
		}
		if s.Mark != "" || call.Status != oracle.Rejected || !r.wasRetried(i) {
			s.Call = &lab.TraceCall{Client: r.plan[a.Operation].Client, Operation: a.Operation + 1, Invoked: a.At, Returned: netsim.Time(call.Returned)}
		}
		trace = append(trace, s)
	}
	return slices.DeleteFunc(r.Trace(result, trace), func(e lab.TraceEntry) bool { return f != nil && f.At != 0 && e.At > f.At })
}

// wasRetried reports whether a later call belongs to the same operation.
func (r *run) wasRetried(call int) bool {
	return slices.ContainsFunc(r.log.Attempts[call+1:], func(a workload.Attempt) bool { return a.Operation == r.log.Attempts[call].Operation })
}

// minRelated is the number of operations up to which relatedOperations adds writes that an explanation does not name.
const minRelated = 2

// relatedOperations returns the numbers of the operations that conflict with a call: those that the oracle's
// explanation names, and the last writes that the call could have seen.
func (r *run) relatedOperations(culprit int, explanation string) *[]int {
	names := strings.FieldsFunc(explanation, func(c rune) bool { return c != '-' && !unicode.IsLetter(c) && !unicode.IsDigit(c) })
	failed := &r.log.Calls[culprit]
	keys := failed.AllKeys()
	var named, earlier []int
	for i := range slices.Backward(r.log.Calls) {
		call, number := &r.log.Calls[i], r.log.Attempts[i].Operation+1
		switch {
		case i == culprit || call.Invoked > failed.Returned:
		case slices.Contains(names, call.Name):
			named = append(named, number)
		case call.Status != oracle.Rejected && slices.ContainsFunc(call.Changes, func(c oracle.Change) bool { return slices.Contains(keys, c.Key) }):
			earlier = append(earlier, number)
		}
	}
	named = append(named, earlier[:min(len(earlier), max(0, minRelated-len(named)))]...)
	return &named
}

func describeRequest(call *oracle.Call, a *workload.Attempt) string {
	text := "read " + strings.Join(call.Keys, " ")
	if call.Changes != nil {
		text = workload.FormatChanges(call.Changes)
	} else if call.Keys == nil {
		text = "wait"
	} else if a.Request.Snapshot {
		text = "snapshot"
	} else if q := &a.Request.Query; q.After != "" || q.End != "" || q.Reverse || q.Keys == nil && q.Limit != 0 && q.Limit < len(workload.Keys()) {
		text = fmt.Sprintf("list up to %d keys between %q and %q%s", q.Limit, q.After, q.End, shell.WordIf(q.Reverse, ", reversed"))
	}
	if call.ID != "" {
		text += ", id=" + call.ID
	}
	if call.NoQuorum && a.Request.Copies == core.CopiesOne {
		text += ", w=1"
	}
	if call.RequireQuorum || a.Request.Quorum {
		text += ", quorum"
	}
	text += map[core.WriteConcern]string{core.CopiesLocal: ", w=local", core.CopiesMajority: ", w=majority", core.CopiesAll: ", w=all"}[a.Request.Copies]
	if a.Request.Tokens == "" {
		text += ", no token"
	}
	return text
}

func describeResponse(call *oracle.Call, a *workload.Attempt) string {
	switch {
	case a.Response == nil:
		return "timed out"
	case a.Response.NoQuorum && call.Status == oracle.Unknown:
		return "ignored, because the node has no quorum"
	case call.Status == oracle.Rejected:
		return fmt.Sprintf("rejected (%s)", cmp.Or(a.Response.Reason, a.Response.Status.String()))
	}
	words := []string{call.Status.String()}
	if call.Commit == oracle.Committed {
		words = append(words, "committed")
	}
	if call.Replayed {
		words = append(words, "replayed")
	}
	if a.Request.Snapshot && !call.Barrier {
		words = append(words, "stale")
	}
	if a.Response.NoQuorum {
		words = append(words, "no quorum")
	}
	if call.Torn {
		words = append(words, "torn")
	}
	for _, r := range call.Results {
		switch {
		case r.Value != "":
			words = append(words, r.Key+" = "+oracle.FormatValue(r.Value))
		case r.Existed:
		case call.Changes != nil:
			words = append(words, r.Key+" was absent")
		case len(call.Keys) < len(workload.Keys()):
			words = append(words, r.Key+" is absent")
		}
	}
	return strings.Join(words, ", ")
}
