package client

import (
	"cmp"
	"context"
	"iter"
	"time"

	"github.com/sequitur-kv/sequitur/client/internal/policy"
)

// A watch at a node without a quorum searches for a better node for quorumSearchTime. After each failure, it doubles
// the pause before the next search.
const (
	quorumSearchTime     = time.Second
	minQuorumSearchPause = 2 * time.Second
	maxQuorumSearchPause = time.Minute
)

// watchIteration holds the state of one range loop over [Watcher.Steps], including the position from which the watch
// resumes.
type watchIteration struct {
	*Watcher
	yield       func(Step, error) bool
	deadline    time.Time // no further node is tried after this time; zero if unlimited
	lastEventID string    // the id of the last applied event
	applied     int       // the number of steps and heartbeats so far
	route       route
	stall       stallMonitor
	lastFailure string // the error of the last node, as a suffix for an error message
	trusted     bool   // the certificate of some node of this round has not failed verification
	done        bool
}

// steps returns an iterator that may be used once.
func (w *watchIteration) steps(ctx context.Context) iter.Seq2[Step, error] {
	return func(yield func(Step, error) bool) {
		w.yield = yield
		w.run(ctx)
	}
}

// run yields the steps. It streams them from one node at a time, and fails over to another node when a stream ends.
func (w *watchIteration) run(ctx context.Context) {
	w.route = route{store: w.store, slot: -1}
	w.lastEventID = w.firstEventID
	if w.onStall != nil {
		defer w.stall.start(ctx, w.onStall)()
	}
	for {
		if reason := cmp.Or(w.scope.problem, w.store.nodes.configError()); reason != "" {
			w.yieldError(&Error{Code: Invalid, Reason: reason})
		}
		goal := policy.AnyNode
		if w.prefersQuorum(ctx) {
			goal = policy.WithQuorum
		}
		w.route.startRound(goal)
		w.trusted = false
		for n := w.route.next(); n != nil; n = w.route.next() {
			expired := !w.deadline.IsZero() && time.Now().After(w.deadline)
			if w.done || ctx.Err() != nil || expired {
				return
			}
			if w.watchNode(ctx, n) {
				w.route.Route = policy.Route{} // start over, with the shortest pause
				break
			}
		}
		if w.done {
			return
		}
		sleepContext(ctx, w.route.Backoff())
	}
}

func (w *watchIteration) prefersQuorum(ctx context.Context) bool {
	return w.store.consistencyOf(ctx) != Available && !w.store.nodes.isMultiRegion()
}

// watchNode streams watch events from the node n, or from a better one, and handles the error that ends the stream. It
// reports whether any event arrived.
func (w *watchIteration) watchNode(ctx context.Context, n *node) (progressed bool) {
	before := w.applied
	began := time.Now()
	stream, err := w.openStream(ctx, ctx, n)
	for stream != nil {
		n = stream.node
		stream, err = w.follow(ctx, stream)
	}
	w.trusted = w.trusted || err == nil || !isUntrusted(err.Cause)
	progressed = w.applied > before
	switch {
	case err == nil, progressed && ctx.Err() != nil:
	case ctx.Err() != nil:
		w.lastFailure = cmp.Or(w.lastFailure, ": "+n.baseURL+": "+err.Reason)
		w.route.recordFailure(n, policy.Unanswered, began)
	case err.Code == Invalid, err.Code == Denied, !w.trusted && w.route.peek() == nil:
		w.yieldError(err)
	case err.Code == codeDropMetadata: // the cluster was replaced, so start over
		w.lastEventID = ""
	default:
		w.lastFailure = ": " + n.baseURL + ": " + err.Reason
		w.stall.recordFailure(err)
		w.route.recordFailure(n, policy.Rejected, began)
		if err.Cause != nil { // a broken stream does not show that the node is down
			w.route.recordFailure(n, policy.Unanswered, began)
		}
	}
	return progressed
}

// follow delivers the steps of a stream, and closes it. It returns the stream with which to continue, or the error that
// ended this one, or neither if the caller stopped iterating. A large Step arrives as several events, all but the last
// with More set, and is delivered only when it is complete.
func (w *watchIteration) follow(ctx context.Context, stream *eventStream) (*eventStream, *Error) {
	defer stream.close()
	var step pendingStep
	var pause time.Duration
	var searched time.Time
	for {
		e := &stream.event
		switch {
		case len(e.NoQuorum) == 0:
			pause = 0
		case time.Since(searched) >= pause && w.prefersQuorum(ctx):
			// The event stays out of the session for now, because it may have writes that other nodes cannot get.
			if better := w.findQuorum(ctx, stream.node); better != nil {
				return better, nil
			}
			if ctx.Err() != nil {
				return nil, nil
			}
			searched = time.Now()
			pause = min(max(minQuorumSearchPause, 2*pause), maxQuorumSearchPause)
		}
		step.add(e)
		if !e.More {
			w.stall.recordEvent(stream.node, e)
			w.deliverStep(ctx, step, e)
			step = pendingStep{}
		}
		if w.done {
			return nil, nil
		}
		if err := stream.advance(); err != nil {
			return nil, err
		}
	}
}

// findQuorum returns a stream from a node that has the quorum that from lacks, or nil if none begins in time.
func (w *watchIteration) findQuorum(ctx context.Context, from *node) *eventStream {
	limit, cancel := context.WithTimeout(ctx, quorumSearchTime)
	defer cancel()
	began := time.Now()
	search := route{store: w.store, slot: -1}
	search.startRound(policy.Fresher)
	search.Try(&from.Endpoint)
	search.recordFailure(from, policy.NoQuorum, began)
	search.await(limit, func(p *policy.Policy, now time.Time) bool { // a new client may not know the other nodes yet
		return p.Next(now, &search.Route) != nil || !w.store.nodes.mayFindNodes(now.Sub(began))
	})
	for n := search.next(); n != nil && limit.Err() == nil; n = search.next() {
		stream, err := w.openStream(ctx, limit, n)
		if err != nil { // not held against n, which may be waiting for a write that only from has
			continue
		}
		if len(stream.event.NoQuorum) == 0 {
			return stream
		}
		stream.close()
		search.recordFailure(n, policy.NoQuorum, began)
	}
	return nil
}

// yieldError passes err to the caller's loop and ends the iteration.
func (w *watchIteration) yieldError(err *Error) {
	w.done = true
	w.yield(Step{}, err)
}

// deliverStep passes a step to the caller's loop, unless it is only a heartbeat, and advances the position. last is the
// event that completes the step.
func (w *watchIteration) deliverStep(ctx context.Context, step pendingStep, last *watchEvent) {
	id := cmp.Or(last.id, last.Token)
	hasChanges := step.All || len(step.Changes) > 0
	if last.Token != "" && (hasChanges || w.applied == 0) { // the first event covers the state at a saved position
		sess := w.store.sessionOf(ctx)
		sess.replaceTokens(nil, last.Token) // keep the earlier tokens: one of them may have a later clock than this one
		w.store.prefix.setFromToken(last.Token)
		w.store.compactSession(ctx, sess, w.scope.request.scope, maxHeaderTokenBytes)
	}
	if hasChanges {
		w.yielded.Store(&id)
		w.revisions.Store(&step.revisions)
		w.done = !w.yield(step.Step, nil)
	}
	if !w.done {
		w.consumed.Store(&id)
	}
	w.lastEventID = id
	w.applied++
	w.asOf.Store(new(last.asOf))
	w.store.discoverMembersIfDue()
}
