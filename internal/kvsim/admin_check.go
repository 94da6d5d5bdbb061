package kvsim

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// endOfLog is an index beyond all log entries.
const endOfLog uint64 = 1 << 40

// initialAdminState returns the state of the cluster after bootstrap.
func (r *run) initialAdminState() (first adminState) {
	first.count = r.scenario.Shards
	sizes, more := r.scenario.numInitialMembers()/r.scenario.Shards, r.scenario.numInitialMembers()%r.scenario.Shards
	server := 0
	for id := 1; id <= r.scenario.Shards; id++ {
		size := sizes
		if id <= more {
			size++
		}
		for range size {
			first.nodes[server] = adminNode{present: true, seen: true, shard: int8(id)}
			server++
		}
	}
	return first
}

// finalAdminState returns the state of the cluster at the end of the run.
func (r *run) finalAdminState() (s adminState) {
	c := r.oracle.newest
	s.count = len(c.Shards)
	for i := range c.Members {
		s.nodes[r.serverAt(c.Members[i].Address)] = adminNode{present: true, shard: int8(c.Members[i].Shard)}
	}
	return s
}

// adminHistory returns the admin history up to the log index until. Events that may have happened after that index
// are marked as optional.
func (r *run) adminHistory(until uint64) (history []adminOp) {
	// Log indexes serve as time: an event that ends at an index precedes all events that begin after it.
	put := func(e adminEvent, f adminOutput, at logSpan) {
		o := adminOp{event: e, output: f, from: 2*at.from + 1, to: 2 * at.to}
		if at.to > until {
			o.output.maybe, o.to = true, 0
		}
		if at.from < until {
			history = append(history, o)
		}
	}
	for number := range r.plan {
		plan, f := &r.plan[number], &r.opStates[number]
		if !plan.Op.IsAdministrative() || !f.sent {
			continue
		}
		e := adminEvent{kind: eventRequestDecided, op: plan.Op, number: int32(number + 1), shard: int8(plan.Shard), count: plan.Count}
		if plan.Op == wire.OpAddMember && (plan.Shard == 0 || plan.Shard > math.MaxInt8) {
			e.shard = math.MaxInt8 // a shard that no run has
		}
		if f.member != "" {
			e.server = int(r.serverAt(f.member))
		}
		over := e
		over.kind = eventChangeCompleted
		switch {
		case f.index != 0:
			if plan.Op == wire.OpRemove && f.status == wire.StatusAnswered {
				e.mark = 1 << (len(history) % 64) // at most 64 are pending at once
				over.mark = e.mark
				put(over, adminOutput{}, logSpan{f.index - 1, max(f.index, f.known)})
			}
			put(e, adminOutput{result: f.result}, logSpan{f.index - 1, f.index})
			if at, ok := r.oracle.reshardEnd(f.index); ok && plan.Op == wire.OpReshard && f.result == view.Done {
				put(over, adminOutput{aborted: f.status == wire.StatusRolledBack, either: f.outcome == unknown}, at)
			}
		case !f.delivered, f.outcome == refused: // had no effect
		default:
			at, ended := r.possibleDecisionSpans(f)
			if at == (logSpan{}) {
				continue // no log entry can have decided it, and it would only enlarge the search
			}
			put(e, adminOutput{result: view.Done, maybe: true}, at)
			if plan.Op == wire.OpReshard && ended != (logSpan{}) { // a leaving node may depart at any time anyway
				put(over, adminOutput{maybe: true, either: true}, ended)
			}
		}
	}
	for i := range r.oracle.incarnations {
		if b := &r.oracle.incarnations[i]; b.joined != (logSpan{}) {
			put(adminEvent{kind: eventNodeJoined, server: b.server}, adminOutput{maybe: b.unseen}, b.joined)
		}
	}
	if until == endOfLog {
		put(adminEvent{kind: eventFinalState, state: r.finalAdminState()}, adminOutput{}, logSpan{endOfLog - 1, endOfLog})
	}
	return history
}

// linearizeAdmin checks the admin history up to a log index. It returns Undecided if the search exceeds its budget.
func (r *run) linearizeAdmin(until uint64) lab.Verdict {
	s := adminOrderSearch{all: r.adminHistory(until), budget: adminSearchBudget}
	return s.findOrder(r.initialAdminState())
}

// checkAdministration checks the whole admin history. It returns nil if the history is linearizable.
func (r *run) checkAdministration() *lab.Failure {
	if r.oracle.newest == nil {
		return nil // the cluster never bootstrapped
	}
	order := r.decidedAdminRequests()
	for i, number := range order {
		switch f := &r.opStates[number]; {
		case f.index <= f.since:
			return r.wrongLogEntryFailure(number, "a log entry that was committed before the request was sent")
		case i > 0 && f.index == r.opStates[order[i-1]].index:
			return r.wrongLogEntryFailure(number, "the same log entry as the response to another request")
		}
	}
	until := endOfLog
	if r.describeUnrecoverableDamage() != "" || r.impact.diskLied && r.hasLostQuorum() { // the cluster may never settle
		until = r.oracle.newest.Index
	}
	switch r.linearizeAdmin(until) {
	case lab.Holds:
		return nil
	case lab.Undecided:
		return &lab.Failure{Kind: lab.KindUndecided, Name: "administration", Explanation: fmt.Sprintf(
			"the check of the admin requests is undecided: it exceeded its budget of %d steps; try another seed", adminSearchBudget)}
	case lab.Violated:
	}
	first, _ := slices.BinarySearchFunc(order, lab.Violated, func(number int32, _ lab.Verdict) int {
		if r.linearizeAdmin(r.opStates[number].index) == lab.Violated {
			return 0
		}
		return -1
	})
	failure := &lab.Failure{Kind: lab.KindLinearizability, Name: "administration"}
	const heading = "the admin requests are not linearizable: no order of the requests explains "
	if first == len(order) {
		failure.Explanation = heading + "the final members and shards: " + r.finalAdminState().describe(r.names) + r.formatAdminRequests(endOfLog)
		return failure
	}
	failure.Operation = int(order[first]) + 1
	failure.Explanation = heading + "the response to the last of these:" + r.formatAdminRequests(r.opStates[order[first]].index)
	return failure
}

// decidedAdminRequests returns the requests whose responses name the deciding log entry, in log order.
func (r *run) decidedAdminRequests() (order []int32) {
	for number := range r.plan {
		if f := &r.opStates[number]; r.plan[number].Op.IsAdministrative() && f.sent && f.index != 0 {
			order = append(order, int32(number))
		}
	}
	slices.SortStableFunc(order, func(a, b int32) int { return cmp.Compare(r.opStates[a].index, r.opStates[b].index) })
	return order
}

// wrongLogEntryFailure returns the failure for a response that names a log entry which cannot have decided the request.
func (r *run) wrongLogEntryFailure(opIndex int32, entry string) *lab.Failure {
	return &lab.Failure{
		Kind: lab.KindLinearizability, Name: "administration", Operation: int(opIndex) + 1,
		Explanation: fmt.Sprintf("the admin requests are not linearizable: %s, and the response refers to %s", r.describeOperation(opIndex), entry),
	}
}

// formatAdminRequests formats the requests and their outcomes up to a log index, one per line.
func (r *run) formatAdminRequests(until uint64) string {
	place := func(number int32) uint64 { // an undecided request sorts after the entries known when it was sent
		f := &r.opStates[number]
		return cmp.Or(2*f.index, 2*f.since+1)
	}
	var order []int32
	for number := range r.plan {
		if r.plan[number].Op.IsAdministrative() && r.opStates[number].sent && place(int32(number)) <= 2*until {
			order = append(order, int32(number))
		}
	}
	slices.SortStableFunc(order, func(a, b int32) int { return cmp.Compare(place(a), place(b)) })
	var b strings.Builder
	for _, number := range order {
		f := &r.opStates[number]
		fmt.Fprintf(&b, "\n    %s to %s   %s", formatSeconds(f.invoked), formatSeconds(f.returned), r.describeOperation(number))
	}
	return b.String()
}

// describe lists the nodes and their shards.
func (s adminState) describe(names []string) string {
	text := words.Counted(s.count, "shard")
	for i := range s.nodes {
		if n := &s.nodes[i]; n.present {
			where := "no shard"
			if n.shard != 0 {
				where = "shard " + shard.ID(n.shard).String()
			}
			text += fmt.Sprintf(", %s in %s", names[i], where)
		}
	}
	return text
}

// The configuration log orders all admin events: a response names the entry that decided its request, and each
// configuration records, per member, the entry that decided that member's last request. The harness therefore needs
// no timestamps to order events, and loses nothing when a server applies several entries in one step.

// logSpan is the range (from, to] of log indexes in which an event happened.
type logSpan struct{ from, to uint64 }

// grantedEntry is a log entry that granted a request.
type grantedEntry struct {
	by    view.IncarnationID // the incarnation that received the request
	at    logSpan
	exact bool // if false, such an entry may or may not exist
}

// observedReshard is the state of the latest reshard as observed in one step.
type observedReshard struct {
	at      logSpan
	started uint64 // index of the entry that started it
	copying bool
}

// recordAdminEvents records the admin events between two successive values of the newest configuration.
func (g *oracle) recordAdminEvents(before, now *view.Configuration) {
	at := logSpan{before.Index, now.Index}
	for m := range pointersTo(now.Members) {
		last := uint64(0)
		if was := before.MemberOf(m.Life); was >= 0 {
			last = before.Members[was].LastRequest
		}
		o := &m.LastOutcome
		if m.LastRequest == last {
			continue
		}
		if before.Index < o.Index-1 { // an earlier request that timed out may precede it
			g.grantedEntries = append(g.grantedEntries, grantedEntry{by: m.Life, at: logSpan{before.Index, o.Index - 1}})
		}
		if o.Result == view.Done {
			g.grantedEntries = append(g.grantedEntries, grantedEntry{by: m.Life, at: logSpan{o.Index - 1, o.Index}, exact: true})
		}
	}
	for i := range before.Members {
		if life := before.Members[i].Life; life != 0 && now.MemberOf(life) < 0 {
			g.grantedEntries = append(g.grantedEntries, grantedEntry{by: life, at: at}) // its last request is no longer recorded
		}
	}
	if is, was := &now.Reshard, &before.Reshard; is.Started != was.Started || is.Phase != was.Phase {
		g.reshards = append(g.reshards, observedReshard{at: at, started: is.Started, copying: is.Phase == view.Copying})
	}
	for b := range pointersTo(g.incarnations) {
		if b.joined == (logSpan{}) && before.MemberOf(b.life) < 0 && (now.MemberOf(b.life) >= 0 || now.HasEnded(b.life)) {
			b.joined, b.unseen = at, now.HasEnded(b.life)
		}
	}
}

// newestConfigIndex returns the index of the newest configuration, or zero if there is none.
func (g *oracle) newestConfigIndex() uint64 {
	if g.newest == nil {
		return 0
	}
	return g.newest.Index
}

// possibleDecisionSpans returns where the log may have decided a request with an unknown outcome, and where a reshard
// started by that request may have ended. Only entries that no response names are considered. A zero span means
// nowhere.
func (r *run) possibleDecisionSpans(state *opState) (at, ended logSpan) {
	g := &r.oracle
	for _, d := range g.grantedEntries {
		if d.by != state.life || d.at.to <= state.since || d.exact && r.isIndexInAnyResponse(d.at.to) {
			continue
		}
		at = at.union(logSpan{max(d.at.from, state.since), d.at.to})
		if d.exact {
			if over, ok := g.reshardEnd(d.at.to); ok {
				ended = ended.union(over)
			}
			continue
		}
		ended = ended.union(d.at) // the reshard may have started and ended within that step
		for _, seen := range g.reshards {
			if over, ok := g.reshardEnd(seen.started); ok && seen.started > d.at.from && seen.started <= d.at.to {
				ended = ended.union(over)
			}
		}
	}
	return at, ended
}

// union returns the smallest span that contains s and t.
func (s logSpan) union(t logSpan) logSpan {
	if s == (logSpan{}) {
		return t
	}
	return logSpan{min(s.from, t.from), max(s.to, t.to)}
}

// isIndexInAnyResponse reports whether any response names the given log index.
func (r *run) isIndexInAnyResponse(index uint64) bool {
	return slices.ContainsFunc(r.opStates, func(f opState) bool { return f.index == index })
}

// reshardEnd returns the range of log indexes in which the reshard started by the given entry ended. ok is false if it
// is still running.
func (g *oracle) reshardEnd(started uint64) (at logSpan, ok bool) {
	i := slices.IndexFunc(g.reshards, func(r observedReshard) bool {
		return r.at.to >= started && (r.started != started || !r.copying)
	})
	if i < 0 {
		return logSpan{}, false
	}
	at = g.reshards[i].at
	at.from = max(at.from, started-1)
	return at, true
}
