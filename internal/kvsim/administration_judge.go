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
	"github.com/sequitur-kv/sequitur/internal/words"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// endOfLog is after all entries of the log.
const endOfLog uint64 = 1 << 40

// initialAdminState is the state that the store begins with.
func (r *run) initialAdminState() (first adminState) {
	first.count = r.scenario.Shards
	sizes, more := r.scenario.founders()/r.scenario.Shards, r.scenario.founders()%r.scenario.Shards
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

// finalAdminState is the state that the store has in the end.
func (r *run) finalAdminState() (s adminState) {
	c := r.oracle.newest
	s.count = len(c.Shards)
	for i := range c.Members {
		s.nodes[r.serverAt(c.Members[i].Address)] = adminNode{present: true, shard: int8(c.Members[i].Shard)}
	}
	return s
}

// adminHistory is the administration up to an entry of the log. What may have happened later may not have happened at all.
func (r *run) adminHistory(until uint64) (history []adminOp) {
	// Entries are moments: what is over with one of them comes before all that begins after it.
	put := func(e adminEvent, f adminOutput, at span) {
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
		if !plan.Op.Administers() || !f.sent {
			continue
		}
		e := adminEvent{kind: decision, op: plan.Op, number: int32(number + 1), shard: int8(plan.Shard), count: plan.Count}
		if plan.Op == wire.OpAddMember && (plan.Shard == 0 || plan.Shard > math.MaxInt8) {
			e.shard = math.MaxInt8 // no run has such a shard
		}
		if f.member != "" {
			e.server = int(r.serverAt(f.member))
		}
		over := e
		over.kind = conclusion
		switch {
		case f.index != 0:
			if plan.Op == wire.OpRemove && f.status == wire.StatusAnswered {
				e.mark = 1 << (len(history) % 64) // more of them at once there are not
				over.mark = e.mark
				put(over, adminOutput{}, span{f.index - 1, max(f.index, f.known)})
			}
			put(e, adminOutput{result: f.result}, span{f.index - 1, f.index})
			if at, ok := r.oracle.reshardEnd(f.index); ok && plan.Op == wire.OpReshard && f.result == view.Done {
				put(over, adminOutput{aborted: f.status == wire.StatusRolledBack, either: f.outcome == unknown}, at)
			}
		case !f.delivered, f.outcome == refused: // nothing happened
		default:
			at, ended := r.possibleSpans(f)
			if at == (span{}) {
				continue // it explains nothing, and costs much
			}
			put(e, adminOutput{result: view.Done, maybe: true}, at)
			if plan.Op == wire.OpReshard && ended != (span{}) { // a node that is leaving may be gone at any time anyway
				put(over, adminOutput{maybe: true, either: true}, ended)
			}
		}
	}
	for i := range r.oracle.incarnations {
		if b := &r.oracle.incarnations[i]; b.joined != (span{}) {
			put(adminEvent{kind: joining, server: b.server}, adminOutput{maybe: b.unseen}, b.joined)
		}
	}
	if until == endOfLog {
		put(adminEvent{kind: finalState, state: r.finalAdminState()}, adminOutput{}, span{endOfLog - 1, endOfLog})
	}
	return history
}

// linearizeAdmin judges the administration up to a moment. Undecided means that the budget did not suffice.
func (r *run) linearizeAdmin(until uint64) lab.Verdict {
	s := search{all: r.adminHistory(until), budget: administrationBudget}
	return s.run(r.initialAdminState())
}

// checkAdministration judges all of it; nil if it is linearizable.
func (r *run) checkAdministration() *lab.Failure {
	if r.oracle.newest == nil {
		return nil // there was nothing to administer
	}
	order := r.decided()
	for i, number := range order {
		switch f := &r.opStates[number]; {
		case f.index <= f.since:
			return r.misplaced(number, "an entry of the log that was in force before it was asked")
		case i > 0 && f.index == r.opStates[order[i-1]].index:
			return r.misplaced(number, "the entry of the log that another request was answered with")
		}
	}
	until := endOfLog
	if r.unrecoverable() != "" || r.impact.diskLied && r.lostQuorum() { // then it need not come to rest
		until = r.oracle.newest.Index
	}
	switch r.linearizeAdmin(until) {
	case lab.Holds:
		return nil
	case lab.Undecided:
		return &lab.Failure{Kind: lab.KindUndecided, Name: "administration", Explanation: fmt.Sprintf(
			"the administration is undecided: its history takes more than %d steps; try another seed", administrationBudget)}
	case lab.Violated:
	}
	first, _ := slices.BinarySearchFunc(order, lab.Violated, func(number int32, _ lab.Verdict) int {
		if r.linearizeAdmin(r.opStates[number].index) == lab.Violated {
			return 0
		}
		return -1
	})
	failure := &lab.Failure{Kind: lab.KindLinearizability, Name: "administration"}
	const heading = "the administration of the store is not linearizable: no order of the requests explains "
	if first == len(order) {
		failure.Explanation = heading + "the members and shards in the end: " + r.finalAdminState().describe(r.names) + r.administrationUntil(endOfLog)
		return failure
	}
	failure.Operation = int(order[first]) + 1
	failure.Explanation = heading + "the answer to the last of these:" + r.administrationUntil(r.opStates[order[first]].index)
	return failure
}

// decided lists the requests whose answers name the entries of the log that decided them, in that order.
func (r *run) decided() (order []int32) {
	for number := range r.plan {
		if f := &r.opStates[number]; r.plan[number].Op.Administers() && f.sent && f.index != 0 {
			order = append(order, int32(number))
		}
	}
	slices.SortStableFunc(order, func(a, b int32) int { return cmp.Compare(r.opStates[a].index, r.opStates[b].index) })
	return order
}

// misplaced is the failure of an answer that names what cannot have decided its request.
func (r *run) misplaced(number int32, entry string) *lab.Failure {
	return &lab.Failure{
		Kind: lab.KindLinearizability, Name: "administration", Operation: int(number) + 1,
		Explanation: fmt.Sprintf("the administration of the store is not linearizable: %s, and the answer names %s", r.describeOperation(number), entry),
	}
}

// administrationUntil lists what was asked and decided until an entry of the log, a line each.
func (r *run) administrationUntil(until uint64) string {
	place := func(number int32) uint64 { // of what was not decided: after all that was known when it was asked
		f := &r.opStates[number]
		return cmp.Or(2*f.index, 2*f.since+1)
	}
	var order []int32
	for number := range r.plan {
		if r.plan[number].Op.Administers() && r.opStates[number].sent && place(int32(number)) <= 2*until {
			order = append(order, int32(number))
		}
	}
	slices.SortStableFunc(order, func(a, b int32) int { return cmp.Compare(place(a), place(b)) })
	var b strings.Builder
	for _, number := range order {
		f := &r.opStates[number]
		fmt.Fprintf(&b, "\n    %s to %s   %s", seconds(f.invoked), seconds(f.returned), r.describeOperation(number))
	}
	return b.String()
}

// describe lists the nodes with their shards.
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

// The log orders what happens to the administration of a store: an answer names the entry that decided its request,
// and every configuration says of each member which entry decided its last one. So the harness needs no moments to
// know what came before what, and a server that applies several entries in one step hides nothing.

// span is where in the log something happened: in an entry after from, and not after to.
type span struct{ from, to uint64 }

// grantedEntry is an entry of the log that granted a request.
type grantedEntry struct {
	by    view.LifeID // that was asked
	at    span
	exact bool // else it is not known whether there is one
}

// reshardSeen is what one step showed of the last reshard.
type reshardSeen struct {
	at      span
	started uint64 // the entry that started it
	copying bool
}

// observe notes what has happened between two configurations, one the newest after the other.
func (g *oracle) observe(before, now *view.Configuration) {
	at := span{before.Index, now.Index}
	for m := range each(now.Members) {
		last := uint64(0)
		if was := before.MemberOf(m.Life); was >= 0 {
			last = before.Members[was].LastRequest
		}
		o := &m.LastOutcome
		if m.LastRequest == last {
			continue
		}
		if before.Index < o.Index-1 { // one that it gave up waiting for may have gone before
			g.grantedEntries = append(g.grantedEntries, grantedEntry{by: m.Life, at: span{before.Index, o.Index - 1}})
		}
		if o.Result == view.Done {
			g.grantedEntries = append(g.grantedEntries, grantedEntry{by: m.Life, at: span{o.Index - 1, o.Index}, exact: true})
		}
	}
	for i := range before.Members {
		if life := before.Members[i].Life; life != 0 && now.MemberOf(life) < 0 {
			g.grantedEntries = append(g.grantedEntries, grantedEntry{by: life, at: at}) // nobody says what it asked for in the end
		}
	}
	if is, was := &now.Reshard, &before.Reshard; is.Started != was.Started || is.Phase != was.Phase {
		g.reshards = append(g.reshards, reshardSeen{at: at, started: is.Started, copying: is.Phase == view.Copying})
	}
	for b := range each(g.incarnations) {
		if b.joined == (span{}) && before.MemberOf(b.life) < 0 && (now.MemberOf(b.life) >= 0 || now.HasEnded(b.life)) {
			b.joined, b.unseen = at, now.HasEnded(b.life)
		}
	}
}

// index is that of the newest configuration, zero if there is none.
func (g *oracle) index() uint64 {
	if g.newest == nil {
		return 0
	}
	return g.newest.Index
}

// possibleSpans tells where the log decided a request whose outcome its client does not know, and where the reshard ended
// that it may have started: in some entry that no answer names. The zero value: nowhere.
func (r *run) possibleSpans(f *opState) (at, ended span) {
	g := &r.oracle
	for _, d := range g.grantedEntries {
		if d.by != f.life || d.at.to <= f.since || d.exact && r.answeredWith(d.at.to) {
			continue
		}
		at = at.union(span{max(d.at.from, f.since), d.at.to})
		if d.exact {
			if over, ok := g.reshardEnd(d.at.to); ok {
				ended = ended.union(over)
			}
			continue
		}
		ended = ended.union(d.at) // within that step all may have begun and ended
		for _, seen := range g.reshards {
			if over, ok := g.reshardEnd(seen.started); ok && seen.started > d.at.from && seen.started <= d.at.to {
				ended = ended.union(over)
			}
		}
	}
	return at, ended
}

// union is where both spans are.
func (s span) union(t span) span {
	if s == (span{}) {
		return t
	}
	return span{min(s.from, t.from), max(s.to, t.to)}
}

// answeredWith tells whether the answer to a request names an entry of the log.
func (r *run) answeredWith(index uint64) bool {
	return slices.ContainsFunc(r.opStates, func(f opState) bool { return f.index == index })
}

// reshardEnd tells where the reshard ended that an entry started. False: it goes on.
func (g *oracle) reshardEnd(started uint64) (at span, ok bool) {
	i := slices.IndexFunc(g.reshards, func(r reshardSeen) bool {
		return r.at.to >= started && (r.started != started || !r.copying)
	})
	if i < 0 {
		return span{}, false
	}
	at = g.reshards[i].at
	at.from = max(at.from, started-1)
	return at, true
}
