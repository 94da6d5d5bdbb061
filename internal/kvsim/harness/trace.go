package harness

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// ReplayHint is lab.Cast.Again for all scenarios.
const ReplayHint = `Run it with "simulate replay FILE", minimize it with "simulate shrink FILE"`

// printableFailure escapes the keys in the explanation of f, which may be nil.
func printableFailure(f *lab.Failure) *lab.Failure {
	if f != nil {
		f.Explanation = shell.EscapeUnprintable(f.Explanation)
	}
	return f
}

// FormatCoverage formats an applied vector as "1.4 and 2.1" or, if it differs between slots, as "1.4 in 512 slots, 2.1
// in 512 slots".
func FormatCoverage(c causal.Coverage) string {
	parts := make([]string, len(c))
	for i := range c {
		dots := make([]string, len(c[i].Vector))
		for k, dot := range c[i].Vector {
			dots[k] = dot.String()
		}
		parts[i] = words.List(dots)
		if len(dots) == 0 {
			parts[i] = "nothing"
		}
		if len(c) > 1 {
			parts[i] += " in " + words.Counted(c[i].Slots.Len(), "slot")
		}
	}
	if len(c) == 0 {
		return "nothing"
	}
	return strings.Join(parts, ", ")
}

// FormatSeconds formats a duration for display, such as "2 s" or "150 ms".
func FormatSeconds(t netsim.Time) string { return words.FormatDuration(t.Duration()) }

// Trace returns the failure trace of a run: its faults and the given entries for its requests, in time order. Unless
// one of those is marked as the violation, the trace ends with that.
func (r *Run) Trace(result *lab.Result, requests []lab.TraceEntry) (entries []lab.TraceEntry) {
	hosts := slices.Clone(r.Names)
	for i, host := range r.Cluster.Hosts {
		if host != netsim.NoNode {
			hosts[host] += "+" + r.Names[netsim.MaxNodes+i]
		}
	}
	for f := range PointersTo(result.Faults) {
		if f.Effect.Kind != 0 {
			entries = append(entries, lab.TraceEntry{At: f.Effect.At, Text: lab.DescribeFault(f, hosts)})
		}
	}
	entries = append(entries, requests...)
	slices.SortStableFunc(entries, func(a, b lab.TraceEntry) int {
		return cmp.Or(cmp.Compare(a.At, b.At), cmp.Compare(len(a.Mark), len(b.Mark)))
	})
	if result.Failure != nil && !slices.ContainsFunc(requests, func(e lab.TraceEntry) bool { return e.Mark != "" }) {
		entries = append(entries, r.violationEntry(result.Failure))
	}
	makePrintable(entries)
	return entries
}

// makePrintable escapes the keys in trace entries and in their explanations.
func makePrintable(entries []lab.TraceEntry) {
	for s := range PointersTo(entries) {
		if s.Text = shell.EscapeUnprintable(s.Text); s.Why != nil {
			makePrintable(*s.Why)
		}
	}
}

// violationEntry describes a violation that no client observed.
func (r *Run) violationEntry(f *lab.Failure) lab.TraceEntry {
	first, _, _ := strings.Cut(f.Explanation, "\n")
	s := lab.TraceEntry{At: f.At, Text: first, Mark: "violates " + f.Rule()}
	if f.At == 0 {
		s.At = r.World.Now()
	}
	if f.Kind == lab.KindPanic {
		s.Text, s.Mark = "panic: "+first, "unexpected panic"
	}
	if f.Kind == lab.KindPromise {
		s.Text += ", long after all faults ended"
	}
	return s
}

// DescribeAdminCall describes an admin request of the named client, and its outcome.
func (r *Run) DescribeAdminCall(who string, c *Call) string {
	return fmt.Sprintf("%s sends %s a request to %s: %s", who, r.Names[c.Target], describeAdminRequest(c), describeAdminResponse(c))
}

// describeAdminRequest describes an admin request.
func describeAdminRequest(f *Call) string {
	switch f.Request.Op {
	case wire.OpInvite:
		return "add " + f.Member + " to the view"
	case wire.OpRemove:
		return "delete " + f.Member + " from the view"
	case wire.OpAddMember:
		return fmt.Sprintf("put %s into shard %s", f.Member, f.Request.Shard)
	case wire.OpReconfigure:
		return describeChange(f.Change())
	default:
		return "reshard to " + words.Counted(f.Request.Count, "shard")
	}
}

func describeChange(change view.Change) string {
	if change.Kind == view.ChangeReplicaCount {
		return "keep " + words.Counted(change.Count, "replica") + " of each shard"
	}
	text := "remove " + words.List(change.Addresses)
	if change.Force {
		text += " by force"
	}
	if change.Merge {
		text += ", merging shards"
	}
	return text
}

// describeAdminResponse describes the outcome of an admin request.
func describeAdminResponse(state *Call) string {
	switch {
	case state.Outcome == Succeeded && state.Result == view.Already:
		return "already in effect"
	case state.Outcome == Succeeded && state.Request.Op == wire.OpReconfigure:
		return "accepted"
	case state.Outcome == Succeeded:
		return "done"
	case state.Status == wire.StatusDeclined:
		return "declined (" + state.Result.String() + ")"
	case state.Status == wire.StatusUnfinished:
		return "still in progress"
	}
	return DescribeOutcome(state)
}

// DescribeOutcome describes a request that has not succeeded.
func DescribeOutcome(state *Call) string {
	switch state.Outcome {
	case Refused:
		return "rejected (" + state.Status.String() + ")"
	case Unknown:
		return "outcome unknown"
	case TimedOut:
		return "no response within " + FormatSeconds(state.Returned-state.Invoked)
	case Pending, Succeeded, Skipped:
	}
	return "no response yet"
}

// DescribeKey describes the value that a server holds for a key.
func (s *Server) DescribeKey(key string) string {
	switch v := s.Lookup(key); {
	case v == nil:
		return "no value for " + key
	case v.Deleted:
		return key + " deleted"
	default:
		return key + " = " + string(v.Value)
	}
}

// String describes the server's keys and values, for visualizations.
func (s *Server) String() string {
	var has []string
	for _, key := range s.Run.Keys {
		if v := s.Machine.Lookup(key); v != nil && !v.Deleted {
			has = append(has, s.DescribeKey(key))
		}
	}
	return strings.Join(has, ", ")
}

// Inside implements lab.Inspectable.
func (s *Server) Inside() []string {
	m := s.Machine
	all := shell.DescribeMachine(m)
	for _, key := range s.Run.Keys {
		if v := s.Lookup(key); v != nil {
			value := string(v.Value)
			if v.Deleted {
				value = "deleted"
			}
			all = append(all, fmt.Sprintf("%s = %s, write %s", key, value, v.Dot))
		}
	}
	return all
}
