package view_test

import (
	"bytes"
	"fmt"
	"slices"

	"pgregory.net/rapid"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
)

// A world is a log and the incarnations that follow it, each at its own pace. It models the data plane by tracking
// only which node holds each write.
type world struct {
	t         *rapid.T
	head      *view.Configuration
	history   []*view.Configuration // ends with head
	flight    []view.Entry          // proposed entries, applied in any order, possibly twice or never
	processes []*process
	lives     uint64 // number of incarnations so far
	requests  map[view.IncarnationID]uint64

	owners   map[causal.ReplicaID]view.IncarnationID // for every replica id ever assigned
	logs     map[causal.ReplicaID]*modelLog          // for every shard log ever created
	retired  []retiredWrites                         // writes that all owners must hold permanently
	orphaned shard.Set                               // slots that were ownerless at some time, where retired writes may be lost
}

// retiredWrites describes the writes of a retired replica id.
type retiredWrites struct {
	replica causal.ReplicaID
	slots   shard.Set
	finals  []view.FinalSeqInSlots
}

// A process models one incarnation.
type process struct {
	address string
	life    view.IncarnationID
	applied *view.Configuration // nil until it is a member
	have    causal.Coverage     // its applied vector
	truth   causal.Coverage     // have, plus the writes that it holds of retired replica ids
	wrote   map[causal.ReplicaID]uint64
	copied  map[causal.ReplicaID]uint64 // epoch of its last full transfer
}

func newWorld(t *rapid.T) *world {
	w := &world{t: t, requests: map[view.IncarnationID]uint64{}, owners: map[causal.ReplicaID]view.IncarnationID{}, logs: map[causal.ReplicaID]*modelLog{}}
	nodes := 1 + below(6).Draw(t, "nodes")
	shards := 1
	if nodes >= 4 {
		shards = 1 + below(2).Draw(t, "shards")
	}
	f := view.BootstrapProposal{ShardCount: shards}
	if below(4).Draw(t, "release") > 0 { // otherwise release 0.4.0 bootstraps the cluster
		f.MinRelease = release.V050
	}
	for i := range nodes {
		p := w.boot(string(rune('a' + i)))
		f.Founders = append(f.Founders, view.InitialMember{Address: p.address, Life: p.life})
	}
	w.head = view.InitialConfiguration(f)
	w.history = []*view.Configuration{w.head}
	for _, p := range w.processes {
		w.adopt(p, w.head)
	}
	w.check(nil)
	return w
}

// boot starts a new incarnation at an address, replacing any previous one.
func (w *world) boot(address string) *process {
	w.processes = slices.DeleteFunc(w.processes, func(p *process) bool { return p.address == address })
	w.lives++
	p := &process{
		address: address, life: view.IncarnationID(address[0])<<8 | view.IncarnationID(w.lives&0xff),
		wrote: map[causal.ReplicaID]uint64{}, copied: map[causal.ReplicaID]uint64{},
	}
	w.processes = append(w.processes, p)
	return p
}

// apply applies an entry to the log, and checks all invariants.
func (w *world) apply(e view.Entry) {
	before := w.head
	raw := view.AppendConfiguration(nil, before)
	index := before.Index + 1
	next, outcome := before.Apply(index, e)
	if !bytes.Equal(raw, view.AppendConfiguration(nil, before)) {
		w.t.Fatalf("%#v changed its receiver", e)
	}
	if (next == before) != bytes.Equal(raw, view.AppendConfiguration(nil, next)) {
		w.t.Fatalf("%#v: another configuration that is equal", e)
	}
	again, same := reread(w.t, before).Apply(index, w.reread(e))
	if !bytes.Equal(view.AppendConfiguration(nil, again), view.AppendConfiguration(nil, next)) || same != outcome {
		w.t.Fatalf("%#v: read from their encodings, the entry and the configuration lead to another: %v, %v", e, outcome, same)
	}
	w.t.Logf("%d: %s: %v, epoch %d", index, entryText(e), outcome.Result, next.Epoch)
	w.head = next
	if next != before {
		w.history = append(w.history, next)
	}
	w.check(before)
}

func reread(t *rapid.T, c *view.Configuration) *view.Configuration {
	r := codec.NewReader(view.AppendConfiguration(nil, c))
	read := view.ReadConfiguration(&r)
	if r.Close() != nil {
		t.Fatalf("not read again: %v", describe(c))
	}
	return read
}

func (w *world) reread(e view.Entry) view.Entry {
	r := codec.NewReader(view.AppendEntry(nil, e))
	read := view.ReadEntry(&r)
	if r.Close() != nil {
		w.t.Fatalf("%#v is not read again", e)
	}
	return read
}

func entryText(e view.Entry) string {
	switch e := e.(type) {
	case view.Request:
		return fmt.Sprintf("%s asks for %#v", lifeName(e.By), e.Operation)
	case view.Enter:
		return fmt.Sprintf("%s enters instead of %s", lifeName(e.Life), lifeName(e.Instead))
	case view.Report:
		return fmt.Sprintf("%s at epoch %d reports: sealed %v, ready %v, has %v", lifeName(e.Life), e.Epoch, e.Sealed, e.Ready, e.Have)
	}
	return fmt.Sprintf("%T%+v", e, e)
}

// adopt advances a process to a later configuration.
func (w *world) adopt(p *process, c *view.Configuration) {
	if p.applied != nil && c.Index < p.applied.Index {
		return
	}
	if c.MemberOf(p.life) < 0 {
		if c.HasEnded(p.life) {
			w.processes = slices.DeleteFunc(w.processes, func(other *process) bool { return other == p })
		}
		return
	}
	if c.LacksReportedWrites(p.life, p.have) {
		w.t.Fatalf("%s would discard its data, although it has lost none", lifeName(p.life))
	}
	since := c.Epoch
	if p.applied != nil {
		since = p.applied.Epoch
	}
	p.applied = c
	// It may have lost and regained slots meanwhile; their old data has been handed over.
	kept := slotsOf(c, p.life, func(a *view.Assignment) bool { return a.Born <= since })
	held := slotsOf(c, p.life, func(a *view.Assignment) bool { return true })
	p.have = p.have.RestrictToSlots(&kept).AddSlots(&held).RemoveReplicas(func(r causal.ReplicaID) bool { return c.Assignment(r) == nil })
	p.truth = p.truth.RestrictToSlots(&kept).AddSlots(&held)
}

// slotsOf returns the slots of the incarnation's assignments for which chosen is true.
func slotsOf(c *view.Configuration, life view.IncarnationID, chosen func(a *view.Assignment) bool) (slots shard.Set) {
	for _, a := range c.AssignmentsOf(life) {
		if chosen(a) {
			slots = slots.Union(&a.Slots)
		}
	}
	return slots
}

func open(a *view.Assignment) bool   { return a.Stage != view.Closed }
func serves(a *view.Assignment) bool { return a.Stage == view.Serving }

// write makes a write under every replica id that serves, as far as the process knows.
func (w *world) write(p *process) {
	for _, a := range p.applied.AssignmentsOf(p.life) {
		if serves(a) {
			p.wrote[a.Replica]++
			p.learn(&a.Slots, causal.Dot{Replica: a.Replica, Seq: p.wrote[a.Replica]})
		}
	}
}

// learn records that a process holds a write, in each of slots that belongs to its open assignments.
func (p *process) learn(slots *shard.Set, dot causal.Dot) {
	a := p.applied.Assignment(dot.Replica)
	if a == nil {
		return
	}
	growing := slotsOf(p.applied, p.life, open)
	growing = growing.Intersect(&a.Slots)
	growing = growing.Intersect(slots)
	p.have, _ = p.have.Raise(&growing, 0, dot)
	p.truth, _ = p.truth.Raise(&growing, 0, dot)
}

// stream sends a process's own writes to another process, whose epoch may be older or newer.
func (w *world) stream(from, to *process, slots *shard.Set) {
	if to.applied == nil || from.applied == nil || to.applied.HasEnded(from.life) {
		return
	}
	for _, a := range from.applied.AssignmentsOf(from.life) {
		if n := from.wrote[a.Replica]; n > 0 {
			upTo := n - min(n-1, uint64(below(3).Draw(w.t, "behind")))
			to.learn(slots, causal.Dot{Replica: a.Replica, Seq: upTo})
		}
	}
}

// pull fetches the writes of another process in the same epoch.
func (w *world) pull(from, to *process, slots *shard.Set) {
	if to.applied == nil || from.applied == nil || from.applied.Epoch != to.applied.Epoch {
		return
	}
	for _, part := range from.have.Clone() {
		common := part.Slots.Intersect(slots)
		for _, dot := range part.Vector {
			to.learn(&common, dot)
		}
	}
}

// copyFully performs the full transfers that a process needs, if it finds sources.
func (w *world) copyFully(p *process) {
	for _, a := range p.applied.AssignmentsOf(p.life) {
		if a.Stage != view.Learning || p.applied.Epoch < a.Since {
			continue
		}
		left := a.Slots
		for _, source := range w.processes {
			if source.applied == nil || source.applied.Epoch != p.applied.Epoch {
				continue
			}
			serving := slotsOf(source.applied, source.life, serves)
			part := left.Intersect(&serving)
			w.pull(source, p, &part)
			p.truth = p.truth.RaiseAll(source.truth.RestrictToSlots(&part))
			left = left.Minus(&part)
		}
		if p.holdsAll(&left) {
			p.copied[a.Replica] = p.applied.Epoch
		}
	}
}

// holdsAll reports whether the slots have no owner, and the process holds all surviving writes there.
func (p *process) holdsAll(slots *shard.Set) bool {
	for a := range p.applied.Writers {
		if !a.Slots.Intersects(slots) {
			continue
		}
		if serves(a) || a.Stage == view.Closed && !a.Fixed {
			return false
		}
		for _, e := range a.Finals {
			part := e.Slots.Intersect(slots)
			if !holds(p.have, part, causal.Dot{Replica: a.Replica, Seq: e.Seq}) {
				return false
			}
		}
	}
	return true
}

// holds reports whether have covers dot in all of slots.
func holds(have causal.Coverage, slots shard.Set, dot causal.Dot) bool {
	return dot.Seq == 0 || slots.IsEmpty() || have.MinVector(&slots).Covers(dot)
}

// report proposes the process's report.
func (w *world) report(p *process) {
	e := view.Report{Life: p.life, Epoch: p.applied.Epoch, Have: p.have.Clone()}
	for _, a := range p.applied.AssignmentsOf(p.life) {
		switch {
		case a.Stage == view.Closed:
			e.Sealed = append(e.Sealed, causal.Dot{Replica: a.Replica, Seq: p.wrote[a.Replica]})
		case a.Stage == view.Learning && p.copied[a.Replica] >= a.Since:
			e.Ready = append(e.Ready, a.Replica)
		}
	}
	w.flight = append(w.flight, e)
}
