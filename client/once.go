package client

import (
	"context"
	"crypto/rand"
	"net/http"
	"time"
)

// A write carries an id, and the store gives each repetition the first answer. So a write whose outcome is unknown is sent again, but
// only to nodes that have told for how long they keep ids: earlier releases ignore the header.

// idHeader is not in canonical form. Else net/http would repeat the request by itself, and hide that an attempt may have been made.
const idHeader = "idempotency-key"

const (
	aloneWindow  = time.Minute      // the longest time for which the id of a write without a quorum is kept
	quorumIsGone = 10 * time.Second // nodes have missed a quorum for so long: it is no change of leaders or shards
	releaseTime  = 5 * time.Second  // writes go without ids after a member was of an earlier release
)

// naming says where the id of a write comes from.
type naming uint8

const (
	randomID naming = iota
	ownID
	noID
)

// attempt is how a write is sent to one node.
type attempt struct {
	id     string        // "" for none
	must   bool          // a node that would ignore the id is not asked
	alone  bool          // with the id, one replica makes the write
	window time.Duration // for which the id is kept, once the node is known
}

// once is what a call knows of the attempts of its write.
type once struct {
	id      string    // of the next attempt; "" for none
	doubt   bool      // an attempt may have been made
	settled time.Time // from when on no attempt so far can be made any more
	limit   time.Time // of repetitions with the id; zero: none

	noQuorum time.Time // since when each round of repetitions has missed a quorum; zero: the last one has not
	missed   bool      // this round has
}

func (s *Store) newOnce(r *request) once {
	if r.writes() && r.naming == randomID && (r.isNew() || !s.nodes.isMixed()) {
		return once{id: rand.Text()}
	}
	return once{id: r.id}
}

// isNew tells whether releases before 0.4.0 lack the request.
func (r *request) isNew() bool { return r.method == http.MethodPost }

// plan says how the next attempt is sent. A plain write needs no quorum until it has to be repeated. An id of the caller may be a
// repetition from the start.
func (c *calling) plan() attempt {
	r := c.request
	return attempt{
		id: c.id, must: r.naming == ownID || c.doubt && !r.repeat,
		alone: !r.isNew() && !r.needsQuorum && r.copies == "" && r.naming == randomID && !c.doubt,
	}
}

// fit adapts an attempt to what its node has told. It says why the node must not be asked, "" if it may.
func (a *attempt) fit(r *request, window time.Duration, earlier bool) string {
	switch {
	case earlier && (a.must || r.isNew()):
		return "it runs a release before 0.4.0, which knows no such write; update it"
	case window == 0 && a.must:
		return "it does not tell at /sequitur/nodes for how long it keeps the id of a write"
	case window == 0 || a.id == "":
		*a = attempt{}
	case a.alone:
		a.window = min(window, aloneWindow)
	default:
		a.window = window
	}
	return ""
}

// repeats notes an attempt whose outcome is unknown, and tells whether the write goes on.
func (c *calling) repeats(ctx context.Context, o *outcome) bool {
	settled := time.Now().Add(time.Second) // as nodes promise
	if o.isSilence() {                     // it may be on its way still
		settled = o.sent.Add(lateAfter + time.Second)
	}
	if settled.After(c.settled) {
		c.settled = settled
	}
	if limit := o.sent.Add(o.window / 2); o.id != "" && (c.limit.IsZero() || limit.Before(c.limit)) {
		c.limit = limit // the other half is for a repetition that waits in the store, and for clocks that differ
	}
	if c.doubt = true; o.id == "" {
		c.id, c.limit = "", time.Time{}
	}
	if o.id == "" || o.alone { // it would not learn of its repetition in time
		c.settle(ctx)
	}
	return o.id != "" || c.request.repeat
}

// settle waits until each attempt has been made, or never will be: then none can undo what comes after it.
func (c *calling) settle(ctx context.Context) { sleep(ctx, time.Until(c.settled)) }

// dropsID tells whether a write that was refused goes to the same node again without its id, since only the id is in its way.
func (c *calling) dropsID(ctx context.Context, o *outcome) bool {
	if o.id == "" || o.answer == nil || o.err.Code != Unavailable {
		return false
	}
	r, needs := c.request, o.answer.Needs
	if needs == "release" {
		c.store.nodes.mixed()
	}
	if needs == "quorum" && c.doubt {
		if c.missed = true; c.noQuorum.IsZero() {
			c.noQuorum = time.Now()
		}
	}
	return (needs == "quorum" && !r.needsQuorum || needs == "release" && !r.isNew()) && c.goesWithoutID(ctx)
}

// goesWithoutID drops the id if the write may go without it.
func (c *calling) goesWithoutID(ctx context.Context) bool {
	if c.request.naming == ownID || c.doubt && !c.request.repeat {
		return false
	}
	c.id, c.limit = "", time.Time{}
	c.settle(ctx)
	return true
}

// beginRound forgets that the quorum was missed, unless the last round has missed it too.
func (o *once) beginRound() {
	if !o.missed {
		o.noQuorum = time.Time{}
	}
	o.missed = false
}

// hopeless says why a write that may have been made is repeated no more, "" if it is.
func (c *calling) hopeless(ctx context.Context) string {
	switch {
	case !c.limit.IsZero() && !time.Now().Before(c.limit) && !c.goesWithoutID(ctx):
		return "the store may have forgotten its id by now"
	case c.missed && c.asked == len(c.nodes) && time.Since(c.noQuorum) >= quorumIsGone && !c.request.repeat:
		return "no quorum is up that could tell"
	}
	return ""
}

// decides tells whether a failure is the answer to the write, and not only to one attempt.
func (c *calling) decides(o *outcome) bool {
	if !c.doubt || o.err.Code == TookEffect {
		return true
	}
	return o.id != "" && o.answer != nil && (o.err.Code == NotMet || o.answer.status == http.StatusConflict)
}

// unknown ends a write that may have been made.
func (c *calling) unknown(ctx context.Context, why string) error {
	c.settle(ctx)
	err := *c.last
	if why != "" {
		err.Reason += "; " + why
	}
	return &err
}

// sleep tells whether the time has passed before the context has ended.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
	return ctx.Err() == nil
}
