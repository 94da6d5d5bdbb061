package view_test

import (
	"reflect"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/view"
)

// TestPlanner makes unforced changes while members fail and return. No step may cost a quorum or a copy, the cluster
// must follow its previews, and it must become complete once all members are up.
func TestPlanner(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := &plannedWorld{world: newWorld(t)}
		w.apply(view.Upgrade{Release: release.V070, Epoch: w.head.Epoch, Time: 1})
		w.apply(view.Declare{ReplicaCount: 1 + below(3).Draw(t, "replicas")})
		for range 20 {
			switch oneOf(t, "action", "join", "join", "fail", "return", "change", "change", "change", "round", "round", "finish") {
			case "join":
				w.join()
			case "fail":
				w.fail()
			case "return":
				w.recover()
			case "change":
				w.change()
			case "round":
				w.round()
			case "finish":
				w.finish()
			}
		}
		w.recover()
		w.finish()
		w.checkComplete()
	})
}

// A plannedWorld is a world with a replica count, whose members can be down.
type plannedWorld struct {
	*world
	seen view.Observations
}

func (w *plannedWorld) isUp(life view.IncarnationID) bool {
	return !slices.Contains(w.seen.Unavailable, life)
}

func (w *plannedWorld) someMember() view.Member {
	return w.head.Members[below(len(w.head.Members)).Draw(w.t, "member")]
}

func (w *plannedWorld) join() {
	p := w.boot(string(rune('a' + w.lives)))
	w.apply(view.Enter{Address: p.address, Life: p.life})
	w.apply(view.Locate{Life: p.life, Location: view.Location{Zone: oneOf(w.t, "zone", "", "x", "y")}})
}

func (w *plannedWorld) fail() {
	life := w.someMember().Life
	if !w.isUp(life) {
		return
	}
	lists := []*[]view.IncarnationID{&w.seen.Unavailable, &w.seen.Silent, &w.seen.Overdue}
	for _, list := range lists[:1+below(len(lists)).Draw(w.t, "severity")] {
		*list = append(*list, life)
		slices.Sort(*list)
	}
	// A preview cannot know which of the member's writes have arrived until the others have reported them.
	for changed := true; changed; {
		changed = w.work()
	}
}

func (w *plannedWorld) recover() { w.seen = view.Observations{} }

func (w *plannedWorld) submit(o view.Operation) {
	by := w.head.Members[0]
	w.applySafely(view.Request{By: by.Life, Number: by.LastRequest + 1, Operation: o})
}

func (w *plannedWorld) change() {
	change := view.Change{
		Kind:      view.RemoveMembers,
		Addresses: []string{w.someMember().Address, w.someMember().Address}[below(2).Draw(w.t, "skipped"):],
		Count:     1 + below(3).Draw(w.t, "count"),
		Merge:     rapid.Bool().Draw(w.t, "merge"),
	}
	if rapid.Bool().Draw(w.t, "other") {
		change.Kind = view.AddMembers + view.ChangeKind(below(3).Draw(w.t, "kind"))
	}
	before := w.head
	plan := before.Preview(change, w.seen)
	w.submit(view.Reconfigure{Change: change, Seen: w.seen})
	switch {
	case plan.Result != view.Done && (plan.Refusal == "" || w.head.Epoch != before.Epoch):
		w.t.Fatalf("the refusal %+v has an effect, or no reason", plan)
	case plan.Result == view.Done && change.Kind == view.RemoveMembers && rapid.Bool().Draw(w.t, "undisturbed"):
		w.finish()
		if slices.ContainsFunc(change.Addresses, func(address string) bool { return w.head.MemberAt(address) >= 0 }) {
			w.t.Fatalf("the accepted removal has not finished: %q", describe(w.head))
		}
	}
}

// applySafely applies an entry, and checks that it has cost neither a quorum nor a declared copy.
func (w *plannedWorld) applySafely(e view.Entry) {
	before := w.head
	w.apply(e)
	for i := 0; before.Layout == w.head.Layout && i < len(before.Shards); i++ {
		if w.copies(w.head, i) < min(w.copies(before, i), before.ReplicaCount) || w.hasQuorums(before, i) && !w.hasQuorums(w.head, i) {
			w.t.Fatalf("shard %d has lost a copy or a quorum: %q", i+1, describe(w.head))
		}
	}
}

func (w *plannedWorld) copies(c *view.Configuration, shardIndex int) int {
	owners := slices.Clone(c.Shards[shardIndex].Serving)
	return len(slices.DeleteFunc(owners, func(i int) bool { return slices.Contains(w.seen.Overdue, c.Members[i].Life) }))
}

func (w *plannedWorld) hasQuorums(c *view.Configuration, shardIndex int) bool {
	return !slices.ContainsFunc(c.Logs, func(l view.ShardLog) bool {
		isUp := func(voter int) bool { return w.isUp(l.Voters[voter]) }
		return l.Slots.Intersects(&c.Shards[shardIndex].Slots) && !l.Fixed && !c.IsQuorum(&l, isUp)
	})
}

// work lets the members that are up copy and report once, and reports whether that changed the configuration.
func (w *plannedWorld) work() bool {
	before := w.head
	down := slices.DeleteFunc(slices.Clone(w.processes), func(p *process) bool { return w.isUp(p.life) })
	w.processes = slices.DeleteFunc(w.processes, func(p *process) bool { return !w.isUp(p.life) })
	for _, p := range slices.Clone(w.processes) {
		w.adopt(p, w.head)
	}
	w.catchUp()
	w.flight = nil
	w.catchUp() // the owners fetch a seal one round after a voter has applied it
	w.processes = append(w.processes, down...)
	for _, e := range w.flight {
		w.apply(e)
	}
	return w.head != before
}

// round takes one step of the planner, lets the members work, and reports whether anything changed.
func (w *plannedWorld) round() bool {
	next := w.head.PlanNext(w.seen)
	if next.Entry != nil {
		w.applySafely(next.Entry)
		w.unseat()
		if applyAll(w.head, next.Entry) != w.head {
			w.t.Fatalf("a duplicate of %v has an effect", next.Step)
		}
	}
	return w.work() || next.Entry != nil
}

// finish runs the cluster until nothing changes, and compares the result with the preview.
func (w *plannedWorld) finish() {
	plan := w.head.Preview(view.Change{}, w.seen)
	for rounds := 0; w.work() || w.round() || w.head.Target != nil; rounds++ {
		if rounds > 200 {
			w.t.Fatal("the planner oscillates")
		}
		if w.head.Target != nil && !w.work() {
			w.submit(view.Abort{Started: w.head.Reshard.Started})
		}
	}
	end := w.head.Preview(view.Change{}, w.seen)
	plan.Steps = nil
	if !reflect.DeepEqual(plan, end) {
		w.t.Fatalf("the preview was %+v, but the result is %+v: %q", plan, end, describe(w.head))
	}
	isBlocked := slices.ContainsFunc(end.Obstacles, func(o view.Obstacle) bool { return o.Kind == view.BlockedRemoval })
	if isBlocked != slices.ContainsFunc(w.head.Members, isDraining) {
		w.t.Fatalf("the obstacles %+v do not explain %q", end.Obstacles, describe(w.head))
	}
}

func isDraining(m view.Member) bool { return m.Draining }

func (w *plannedWorld) checkComplete() {
	c := w.head
	if staying := slices.DeleteFunc(slices.Clone(c.Members), isDraining); len(staying) < len(c.Shards)*c.ReplicaCount {
		return
	}
	isWrong := func(s view.Shard) bool { return len(s.Serving) != c.ReplicaCount }
	if slices.ContainsFunc(c.Members, isDraining) || slices.ContainsFunc(c.Shards, isWrong) || !c.AllReplicasServing() {
		w.t.Fatalf("the cluster has enough members for %d replicas, but stays at %q", c.ReplicaCount, describe(c))
	}
}
