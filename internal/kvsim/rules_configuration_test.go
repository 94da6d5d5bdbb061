package kvsim

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

var _ = breaks("form.one_founding", func(r *run, o *observation) func() {
	if o.server.adopted == nil {
		return nil
	}
	return replace(&r.oracle.cluster, r.oracle.cluster+1)
})

var _ = wrecks("settled.all_formed", func(t *testing.T, r *run) {
	newborn, err := core.New(core.Config{Address: "n1", View: r.names[:6], ShardCount: 2}, nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	r.servers[0].machine = newborn
})

var _ = wrecks("settled.configurations_agree", func(_ *testing.T, r *run) {
	newer := *r.oracle.newest
	newer.Index, newer.Epoch = newer.Index+1, newer.Epoch+1
	r.oracle.newest = &newer
})

var _ = breaks("replica.has_one_life", func(r *run, o *observation) func() {
	if o.server.adopted != r.oracle.newest {
		return nil
	}
	a := &o.server.adopted.Assignments[0]
	return replace(&a.Life, a.Life+1)
})

var _ = breaks("configuration.is_the_same_everywhere", func(_ *run, o *observation) func() {
	return replace(&o.server.adopted.Members[0].LastRequest, 1<<40)
}, func(_ *run, o *observation) func() { // other owners in the same epoch
	c := o.server.adopted
	return all(replace(&c.Index, c.Index+1<<40), replace(&c.Epoch, 1), replace(&c.Members[0].Address, "another"))
})

var _ = breaks("configuration.follows_from_its_log", func(_ *run, o *observation) func() {
	other := *o.after
	other.Epoch++
	return replace(&o.after, &other)
})

var _ = breaks("configuration.comes_to_rest", func(r *run, o *observation) func() {
	return ifJudged("configuration.comes_to_rest", r, o, replace(&o.after.Members[0].Leaving, true))
})

var _ = breaks("entry.counts_once", func(_ *run, o *observation) func() {
	if o.before == o.after {
		return nil
	}
	return replace[view.Entry](&o.entry, view.Unseat{Life: 1})
})

var _ = breaks("log.is_shortened", func(_ *run, o *observation) func() {
	before := &o.server.hot.logBefore
	if o.server.adopted == nil || o.server.input.Full || !before.open {
		return nil
	}
	return replace(&before.applied, before.snapshot+1<<20)
})

var _ = wrecks("administration", func(_ *testing.T, r *run) {
	last := *r.oracle.newest
	last.Shards = append(slices.Clone(last.Shards), make([]view.Shard, 3)...)
	r.oracle.newest = &last
})

var _ = breaks("change.is_known_to_all", nobodyKnows)

// nobodyKnows has a reshard be over of which nobody has heard.
func nobodyKnows(r *run, o *observation) func() {
	if r.plan[o.number].Op != wire.OpReshard || o.response.Status != wire.StatusAnswered || o.response.Outcome.Result != view.Done {
		return nil
	}
	return replace(&o.response.Outcome.Index, 1<<40)
}

var _ = breaks("change.is_refused_at_once", missesAll)

// missesAll has a node be very quick to miss the others.
func missesAll(r *run, o *observation) func() {
	if !r.plan[o.number].Op.Administers() || o.server.adopted == nil || len(o.server.machine.LogStatus().Voters) < 3 {
		return nil
	}
	return replace(&o.server.settings.SuspectAfter, -1)
}

var _ = breaks("change.says_who_is_missing", missesNobody, namesNobody)

// namesNobody has an answer not say who is missing.
func namesNobody(r *run, o *observation) func() {
	if o.response.Status != wire.StatusNoMajority || !strings.Contains(o.response.Reason, "; missing") || r.received != nil {
		return nil
	}
	if missing, present, over := o.server.missesVoters(); present+over >= len(missing) {
		return nil
	}
	return replace(&o.response.Reason, "")
}

// missesNobody has a node be so slow to miss others that those are up whom it calls missing.
func missesNobody(_ *run, o *observation) func() {
	if o.response.Status != wire.StatusNoMajority || !strings.Contains(o.response.Reason, "; missing") || strings.Contains(o.response.Reason, "full") {
		return nil
	}
	undo := replace(&o.server.settings.SuspectAfter, time.Hour)
	if missing, present, over := o.server.missesVoters(); present <= len(missing)+over {
		undo()
		return nil
	}
	return undo
}

var _ = breaks("change.outcome_is_known", forgetsOutcome)

// forgetsOutcome has a node not know how a change ended that it has seen end.
func forgetsOutcome(r *run, o *observation) func() {
	if o.response.Outcome.Result != view.Done || processState[skippedEntries](o.server).at >= r.opStates[o.number].invoked {
		return nil
	}
	return replace(&o.response.Status, wire.StatusUnknown)
}

var _ = breaks("audit.views_are_complete", ofAudit(wire.OpView, func(_ *run, o *observation) func() {
	return replace(&o.response.Members, o.response.Members[1:])
}))
