package core

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/internal/apply"
	"github.com/sequitur-kv/sequitur/core/internal/loader"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// plainExecutor reads and writes the keys of this replica, for the calls that need no quorum.
type plainExecutor struct {
	*nodeEnv
	*placement
	*replicaState
	evaluator *evaluator
	confirmer *writeConcernTracker
	collector *tombstoneCollector
	expirer   *keyExpirer
	writer    *versionWriter
	catchUp   *catchUpTracker
	responder *responder
}

// read responds to a GET.
func (px *plainExecutor) read(c *call) {
	if store.SystemKeyKind(c.key) == store.KindDecision {
		px.readDecision(c)
		return
	}
	current, after := px.expirer.lookupWithExpiry(c)
	switch {
	case current == nil || current.Deleted:
		px.confirmer.respondWhenConfirmed(c, px.collector.resultForLookup(wire.StatusNotFound, current, after))
	case current.IsCold():
		px.values.Need(current)
		px.responder.awaitsValues(c, loader.Point)
	default:
		if current.CanEject(px.config.Limits.MinColdBytes) {
			px.markUsed(c.key)
		}
		px.confirmer.respondWhenConfirmed(c, resultForVersion(wire.StatusFound, current, after))
	}
}

// readDecision responds to the read of a decision's key.
func (px *plainExecutor) readDecision(c *call) {
	_, v, after := px.decisionAt(c.key)
	if v == nil {
		finished := px.finishedIn(c.key)
		r := callResult{status: wire.StatusNotFound, context: causal.Pack(finished), joined: true, clock: finished.Clock, after: after}
		px.responder.respond(c, r)
		return
	}
	px.responder.respond(c, resultForVersion(wire.StatusFound, v, after))
}

// write executes a write, and responds, or makes it wait for a cold value. It does nothing, and returns false, if the
// write needs a quorum.
func (px *plainExecutor) write(c *call) (done bool) {
	if c.step != nil && c.step.Kind == hidden.Decide && px.responder.answersDecided(c) {
		return true
	}
	e := px.evaluator.beginCall(c)
	r := px.evaluator.run(c, e)
	if r.Verdict == apply.NeedsQuorum {
		return false
	}
	if r.Verdict == apply.Cold {
		px.needValues(r.Used)
		px.responder.awaitsValues(c, loader.Point)
		return true
	}
	if r.Verdict != apply.Done {
		px.responder.respond(c, px.evaluator.rejection(c, r))
		return true
	}
	px.evaluator.count(r.Event)
	px.writer.write(r)
	if c.step != nil {
		px.reportInternalWrites(slices.Clone(r.Writes))
	} else if len(r.Writes) > 0 {
		px.reportAcceptedWrite(c, r.Writes[0].Dot)
	}
	c.context = r.Context
	after := px.evaluator.positionOf(r)
	if c.hold != nil { // it has also read intents
		after = px.latestPosition()
	}
	px.confirmer.respondWhenConfirmed(c, resultOf(&r.Reply, after))
	return true
}
