package harness

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/netsim"
)

// A configuration is the result of applying the log entries in order. A node that applies several entries in one step
// exposes only the final result, so the harness replays the entries and checks each intermediate configuration.

// replayConfigLog checks the log entries that took a server from configuration before to now. It stops if the server no
// longer has one of them.
func (r *Run) replayConfigLog(s *Server, before, now *view.Configuration) {
	if r.Impact.DiskLied {
		return // a false sync may have undone the entries that led to before
	}
	c := before
	for index := before.Index + 1; index <= now.Index; index++ {
		entry, ok := s.Machine.LogEntry(index)
		if !ok {
			return
		}
		if entry == nil {
			continue
		}
		next := now
		if index < now.Index {
			next, _ = c.Apply(index, entry)
		}
		if !r.applyEntry(Observation{Server: s, Before: c, After: next, Entry: entry}) {
			return
		}
		c = next
		logged := RunState[[]view.Entry](r)
		*logged = append(*logged, entry)
		if !r.applyEntry(r.redeliverRandomEntry(s, c, *logged)) {
			return
		}
	}
	r.fuzzLog(now)
}

// applyEntry records and checks a real log entry. It returns false if the run must stop.
func (r *Run) applyEntry(o Observation) bool {
	r.Decisions.recordEntry(&o)
	return r.CheckRules(AtEntry, o)
}

// redeliverRandomEntry applies a random earlier log entry again, as if it had been delayed, and returns the observation
// to check. A join entry (view.Enter) may be changed to that of an incarnation that came and went in the meantime.
func (r *Run) redeliverRandomEntry(s *Server, c *view.Configuration, logged []view.Entry) Observation {
	draw := netsim.Seed(r.sampleSeed.At(c.Index)).Stream("late entry")
	entry := logged[draw.Below(uint64(len(logged)))]
	if enter, ok := entry.(view.Enter); ok && draw.Below(2) == 0 {
		enter.Life++
		entry = enter
	}
	if StaleEntryReason(c, entry) == "" {
		return Observation{Server: s, Before: c, After: c, Entry: entry}
	}
	after, _ := c.Apply(c.Index+1, entry)
	return Observation{Server: s, Before: c, After: after, Entry: entry}
}

// StaleEntryReason returns the reason why an entry must have no effect, or "" if it may have one.
func StaleEntryReason(c *view.Configuration, entry view.Entry) string {
	leaving := func(life view.IncarnationID) bool {
		i := c.MemberOf(life)
		return i >= 0 && c.Members[i].Leaving
	}
	switch e := entry.(type) {
	case view.Request:
		if i := c.MemberOf(e.By); i < 0 || e.Number <= c.Members[i].LastRequest {
			return "the request was already decided, or does not come from a member"
		}
	case view.Enter:
		instead := view.IncarnationID(0)
		if at := c.MemberAt(e.Address); at >= 0 {
			instead = c.Members[at].Life
		}
		isMember := c.MemberOf(e.Life) >= 0 && !(c.IsProxy(c.MemberOf(e.Life)) && c.LatestAt(e.Address) == e.Life)
		if c.HasEnded(e.Life) || isMember || e.Instead != instead {
			return "the incarnation has ended, is already a member, or names the wrong predecessor"
		}
	case view.Proxy:
		if c.HasEnded(e.Life) || c.MemberOf(e.Life) >= 0 || e.After != c.LatestAt(e.Address) {
			return "the incarnation has ended, is already a member, or names the wrong predecessor"
		}
	case view.VoterRemoved:
		if !leaving(e.Life) {
			return "the incarnation is not being removed"
		}
	case view.Expel:
		if !leaving(e.Life) && !c.IsProxy(c.MemberOf(e.Life)) {
			return "the incarnation is not being removed"
		}
	case view.Evict:
		if e.Epoch != c.Epoch {
			return "the members agreed to it in another epoch"
		}
	case view.Advance:
		if e.Epoch != c.Epoch {
			return "it was planned for another epoch"
		}
	case view.Declare:
		if c.ReplicaCount != 0 {
			return "the cluster already has a replica count"
		}
	case view.Report:
		if last := LastReportOf(c, e.Life); c.MemberOf(e.Life) < 0 || e.Epoch > c.Epoch || last != nil && e.Epoch < last.Epoch {
			return "the incarnation is not a member, or its report is from the wrong epoch"
		}
	}
	return ""
}

// A run produces only a few of the possible orders of log entries. The harness therefore extends some configurations
// with random synthetic entries, and checks each like a real one. Finally all members send the progress reports that
// the configuration is waiting for, so that replica ids retire.

const (
	fuzzEvery = 16 // one in this many configuration changes is fuzzed
	fuzzSteps = 40
)

// logFuzzer generates synthetic log entries.
type logFuzzer struct {
	run   *Run
	draw  netsim.Stream
	c     *view.Configuration
	wrote map[causal.ReplicaID]uint64
	born  view.IncarnationID // the last synthetic incarnation
}

// fuzzLog applies synthetic entries to a sample of configurations.
func (r *Run) fuzzLog(c *view.Configuration) {
	w := logFuzzer{run: r, draw: netsim.Seed(r.sampleSeed.At(c.Index)).Stream("walk"), c: c, wrote: make(map[causal.ReplicaID]uint64), born: 1 << 40}
	if w.draw.Below(fuzzEvery) != 0 {
		return
	}
	for range fuzzSteps {
		if !w.applyEntry(w.randomEntry()) {
			return
		}
	}
	w.quiesce()
}

// applyEntry applies an entry and checks the result. It returns false if the run must stop.
func (w *logFuzzer) applyEntry(entry view.Entry) bool {
	if entry == nil {
		return true
	}
	after, _ := w.c.Apply(w.c.Index+1, entry)
	ok := w.run.CheckRules(AtEntry, Observation{Before: w.c, After: after, Entry: entry})
	w.c = after
	if !ok && w.run.findings.failure != nil {
		w.run.findings.failure.Explanation += "\nThe entry is synthetic: no node proposed it, but one could have"
	}
	return ok
}

// quiesce applies the reports that the configuration is waiting for, until it waits for none.
func (w *logFuzzer) quiesce() {
	for range 40 {
		before := w.c
		for _, m := range before.Members {
			if m.Leaving && !m.Unseated {
				if !w.applyEntry(view.VoterRemoved{Life: m.Life}) {
					return
				}
			}
			if m.Life == 0 || w.c.MemberOf(m.Life) < 0 {
				continue
			}
			report := w.randomReport(m.Life, true)
			wanted := w.c.ReportsAwaitedFrom(m.Life, report.Have)
			report.Ready = wanted.Copy
			if len(wanted.Seal)+len(wanted.Copy) == 0 && !wanted.Report {
				continue
			}
			if !w.applyEntry(report) {
				return
			}
		}
		for l := range PointersTo(w.c.Logs) {
			if l.Stage == view.Closed && !l.Fixed && !l.Dead && !w.applyEntry(w.sealOf(l)) {
				return
			}
		}
		if w.c == before {
			break
		}
	}
}

// randomEntry returns a random entry, or nil.
func (w *logFuzzer) randomEntry() view.Entry {
	m := &w.c.Members[w.draw.Below(uint64(len(w.c.Members)))]
	switch w.draw.Below(24) {
	case 0, 1:
		if by := w.c.MemberOf(m.Life); by >= 0 {
			return view.Request{By: m.Life, Number: m.LastRequest + 1, Operation: w.randomAdminOperation()}
		}
	case 2:
		if at := w.c.MemberOf(m.Life); w.c.IsProxy(at) {
			return view.Enter{Address: m.Address, Life: m.Life, Instead: w.c.Members[at-1].Life}
		}
		w.born++
		return view.Enter{Address: m.Address, Life: w.born, Instead: m.Life}
	case 3:
		if m.Leaving && w.draw.Below(4) == 0 || w.c.IsProxy(w.c.MemberOf(m.Life)) {
			return view.Expel{Life: m.Life}
		}
	case 4, 5:
		return view.VoterRemoved{Life: m.Life}
	case 8, 9:
		w.born++
		return view.Proxy{Address: m.Address, Life: w.born, After: m.Life}
	case 6, 7:
		if len(w.c.Logs) > 0 {
			return w.sealOf(&w.c.Logs[w.draw.Below(uint64(len(w.c.Logs)))])
		}
	default:
		if m.Life != 0 {
			return w.randomReport(m.Life, false)
		}
	}
	return nil
}

// sealOf returns the entry that reports the seal of a shard's log. Like every entry, a seal uses a sequence number.
func (w *logFuzzer) sealOf(l *view.ShardLog) view.Seal {
	w.wrote[l.Replica] = max(1, w.totalWritesOf(&l.Assignment))
	return view.Seal{Final: causal.Dot{Replica: l.Replica, Seq: w.wrote[l.Replica]}}
}

func (w *logFuzzer) randomAdminOperation() view.Operation {
	var down []view.IncarnationID
	var up []string
	for i := range w.c.Members {
		if m := &w.c.Members[i]; w.draw.Below(8) == 0 {
			down = append(down, m.Life)
		} else {
			up = append(up, m.Address)
		}
	}
	slices.Sort(down)
	address := w.c.Members[w.draw.Below(uint64(len(w.c.Members)))].Address
	switch w.draw.Below(6) {
	case 0:
		return view.Invite{Address: fmt.Sprintf("m%d", w.draw.Below(4))}
	case 1:
		return view.Remove{Address: address, Down: down}
	case 2:
		return view.AddMember{Address: address, Shard: shard.ID(1 + w.draw.Below(uint64(len(w.c.Shards)))), Down: down}
	case 3:
		return view.Abort{Started: w.c.Reshard.Started}
	}
	return view.StartReshard{Count: int(1 + w.draw.Below(3)), Up: up}
}

// totalWritesOf returns the total number of writes that a replica id makes in the synthetic history.
func (w *logFuzzer) totalWritesOf(a *view.Assignment) uint64 {
	if n, ok := w.wrote[a.Replica]; ok {
		return n
	}
	n := uint64(0)
	if a.Stage == view.Serving || a.Stage == view.Interim || a.Stage == view.Closed && !(a.Fixed && len(a.Finals) == 0) {
		n = w.draw.Below(4)
		for i := range w.c.Reports {
			for _, part := range w.c.Reports[i].Have {
				n = max(n, part.Vector.Get(a.Replica))
			}
		}
		for _, e := range a.Finals {
			n = max(n, e.Seq)
		}
	} else if a.Stage != view.Closed {
		return 0 // it may serve later
	}
	w.wrote[a.Replica] = n
	return n
}

// randomReport returns a plausible progress report from an incarnation. Unless complete is true, the report may be
// partial or predate the last configuration change.
func (w *logFuzzer) randomReport(incarnation view.IncarnationID, complete bool) view.Report {
	e := view.Report{Life: incarnation, Epoch: w.c.Epoch}
	if last := LastReportOf(w.c, incarnation); !complete && w.draw.Below(4) == 0 && (last == nil || last.Epoch < e.Epoch) {
		e.Epoch--
	}
	held := SlotsHeldSince(w.c, incarnation, e.Epoch)
	e.Have = e.Have.AddSlots(&held)
	for a := range w.c.Writers {
		own, n := a.Life == incarnation, w.totalWritesOf(a)
		if common := a.Slots.Intersect(&held); !common.IsEmpty() && n > 0 {
			if !own && !complete && w.draw.Below(3) == 0 {
				n = w.draw.Below(n + 1)
			}
			if n > 0 {
				e.Have, _ = e.Have.Raise(&common, 0, causal.Dot{Replica: a.Replica, Seq: n})
			}
		}
		switch {
		case !own || a.Born > e.Epoch:
		case a.Stage == view.Closed && !a.Fixed && a.Round <= e.Epoch:
			e.Sealed = append(e.Sealed, causal.Dot{Replica: a.Replica, Seq: n})
		case a.Stage == view.Learning && a.Since <= e.Epoch && !complete && w.draw.Below(2) == 0:
			e.Ready = append(e.Ready, a.Replica)
		}
	}
	slices.SortFunc(e.Sealed, func(a, b causal.Dot) int { return cmp.Compare(a.Replica, b.Replica) })
	return e
}

// LastReportOf returns the last report of an incarnation, or nil.
func LastReportOf(c *view.Configuration, incarnation view.IncarnationID) *view.ReportedProgress {
	if i := slices.IndexFunc(c.Reports, func(r view.ReportedProgress) bool { return r.Life == incarnation }); i >= 0 {
		return &c.Reports[i]
	}
	return nil
}

// SlotsHeldSince returns the slots that have been assigned to an incarnation since an epoch.
func SlotsHeldSince(c *view.Configuration, incarnation view.IncarnationID, epoch uint64) (held shard.Set) {
	for i := range c.Assignments {
		if a := &c.Assignments[i]; a.Life == incarnation && a.Born <= epoch {
			held = held.Union(&a.Slots)
		}
	}
	return held
}
