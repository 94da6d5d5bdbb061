package invariants

import (
	"errors"
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/checker"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

var _ = define(harness.SessionsRules, workloadRule{
	name: "causal", spec: 2, at: harness.AtHistory,
	description: "The history of all sessions is causally consistent: read your writes, monotonic reads, monotonic " +
		"writes, writes follow reads, no cycles, and no reads of values that were never written.",
	check: func(r *run, _ *harness.Observation) error {
		operations, of := r.checkedHistory()
		history := checker.History{Operations: operations, Sessions: r.history.sessions, Exact: true}
		return r.failureAtClient(lab.CheckCausal(history, func(operation int) int { return int(of[operation]) + 1 }))
	},
})

var _ = define(harness.SessionsRules, workloadRule{
	name: "read.follows_its_token", spec: 2, at: harness.AtClientResponse, severity: harness.SeverityNonFatal, needsHonestDisk: true,
	description: "A read returns the newest write of its key that its token covers, or a later one.",
	check: func(r *run, o *harness.Observation) error {
		plan := &r.plan[o.Number]
		status := harness.EquivalentReadStatus(o.Response.Status, o.Response.Value)
		read := status == wire.StatusFound || status == wire.StatusNotFound
		if !read || !plan.Op.AppliesToKey() {
			return nil
		}
		newest := r.Known.LatestCoveredWrite(r.KeyIndex(plan.Key), r.opStates[o.Number].Need.Vector)
		if newest == nil || newest.Order.Compare(harness.WriteOrder{Clock: o.Response.Clock, Dot: o.Response.Dot}) <= 0 {
			return nil
		}
		return fmt.Errorf("a read of %s with a token that covers %s returned the older %s", plan.Key, newest.Order.Dot, o.Response.Dot)
	},
})

var _ = define(harness.SessionsRules, workloadRule{
	name: "token.is_readable", spec: 6, at: harness.AtClientResponse, severity: harness.SeverityGuard,
	description: "The token in a response is a valid token of this cluster.",
	check:       func(r *run, o *harness.Observation) error { return r.opStates[o.Number].tokenErr },
})

var _ = define(harness.SessionsRules, workloadRule{
	name: "answer.accepts_honest_tokens", spec: 6, at: harness.AtClientResponse,
	description: "The cluster never rejects a token that it has issued.",
	check: func(r *run, o *harness.Observation) error {
		if o.Response.Status == wire.StatusBadToken && !r.plan[o.Number].Sends.isInvalid() {
			return errors.New("a valid token was rejected: " + o.Response.Reason)
		}
		return nil
	},
})

var _ = define(harness.SessionsRules, workloadRule{
	name: "answer.tells_the_truth", spec: 2, at: harness.AtClientResponse, needsHonestDisk: true,
	description: "The version that a response names exists, and has the key, value and timestamp that the response " +
		"reports.",
	check: func(r *run, o *harness.Observation) error {
		plan, response := &r.plan[o.Number], o.Response
		status := harness.EquivalentReadStatus(response.Status, response.Value)
		if !status.Succeeded() || !plan.Op.AppliesToKey() {
			return nil
		}
		if response.Dot == (causal.Dot{}) {
			if status == wire.StatusNotFound {
				return nil
			}
			return fmt.Errorf("the response to %s has the status %s but names no version", plan.name(), response.Status)
		}
		w := r.Known.LookupWrite(response.Dot)
		switch {
		case w == nil:
			return fmt.Errorf("the response to %s names the write %s, which was never made or was lost in a crash", plan.name(), response.Dot)
		case w.Key != plan.Key:
			return fmt.Errorf("the response for %s names %s, which is a write of %s", plan.Key, response.Dot, w.Key)
		case w.Order.Clock != response.Clock && w.Order.Clock != 0: // zero if it was overwritten in the step that made it
			return fmt.Errorf("the write %s has the timestamp %s, but the response reports %s", response.Dot, w.Order.Clock, response.Clock)
		}
		switch status {
		case wire.StatusFound:
			if w.Deleted || w.Value != string(response.Value) {
				return fmt.Errorf("the write %s has the value %s, but the response has %s", response.Dot, formatValue(w.Value), formatValue(string(response.Value)))
			}
		case wire.StatusNotFound:
			if !w.Deleted && w.TTL == 0 {
				return fmt.Errorf("the response reports that the write %s deleted the key, but it wrote the value %s", response.Dot, formatValue(w.Value))
			}
		default:
			if indexOfCall(w.Call) != o.Number {
				return fmt.Errorf("the response to %s names the write %s, which it has not made", plan.name(), response.Dot)
			}
		}
		return nil
	},
})

var _ = define(harness.SessionsRules, workloadRule{
	name: "answer.refused_did_not_run", spec: 2, at: harness.AtClientResponse | harness.AtLateResponse, needsHonestDisk: true,
	description: "A rejected request has made no write, even if the rejection reaches its client too late.",
	check: func(r *run, o *harness.Observation) error {
		if dot := r.opStates[o.Number].Write; harness.OutcomeOf(o.Response.Status) == harness.Refused && dot != (causal.Dot{}) {
			return fmt.Errorf("%s was rejected with \"%s\", but was executed as the write %s", r.plan[o.Number].name(), o.Response.Status, dot)
		}
		return nil
	},
})

var _ = define(harness.SessionsRules, workloadRule{
	name: "refusal.is_final", spec: 2, at: harness.AtEffect, needsHonestDisk: true,
	description: "A rejected request is not executed later.",
	check: func(r *run, o *harness.Observation) error {
		if f := &r.opStates[indexOfCall(o.NewWrite.Call)]; f.Outcome == harness.Refused || f.denied {
			return fmt.Errorf("%s was rejected, but was later executed as the write %s", r.NameOf(o.NewWrite.Call), o.NewWrite.Order.Dot)
		}
		return nil
	},
})

var _ = define(harness.SessionsRules, workloadRule{
	name: "token.is_request_and_version", spec: 6, at: harness.AtClientResponse, needsHonestDisk: true,
	description: "The token of a response is the request's token merged with the causal context of the returned " +
		"version.",
	check: func(r *run, o *harness.Observation) error {
		if !o.Response.Status.RevealsState() || !r.plan[o.Number].Op.AppliesToKey() {
			return nil
		}
		want := r.opStates[o.Number].Need
		want.Vector = append(r.vector[:0], want.Vector...)
		w := r.Known.LookupWrite(o.Response.Dot)
		switch {
		case w != nil && r.opStates[o.Number].TombstoneDropped && o.Token.Epoch < w.Context.Epoch && w.Context.Epoch > 1 && !r.Known.IsWriteLost(o.Response.Dot):
			return fmt.Errorf("the response found no key because a tombstone of epoch %d was collected, but its token has epoch %d", w.Context.Epoch, o.Token.Epoch)
		case r.opStates[o.Number].TombstoneDropped || w == nil && !r.scenario.Core.KeepTombstones: // the key is absent, but its tombstone may have been collected
			want.Epoch = max(want.Epoch, min(o.Token.Epoch, r.Known.Newest.Epoch))
		case w != nil:
			if w.Context.IsZero() {
				return nil // overwritten within its own step and not sent anywhere
			}
			want.Merge(w.Context)
			if r.IsExpiredResponse(o.Response) {
				want.Clock = max(want.Clock, w.Expires())
				if !recordsExpiry(o.Token, w) {
					return fmt.Errorf("the response found %s expired, but its token does not record that", w.Order.Dot)
				}
			}
		}
		want.Vector = r.Known.Newest.RemoveRetiredReplicas(want.Vector, want.Epoch)
		r.vector = want.Vector
		if got := o.Token.Reached; got < want.Reached || got > r.Known.Clock {
			return fmt.Errorf("the response's token has the reached time %d, which must be between %d and %d",
				got, want.Reached, r.Known.Clock)
		}
		if got := o.Token; got.Epoch != want.Epoch || got.Clock != want.Clock || !slices.Equal(got.Vector, want.Vector) {
			return fmt.Errorf("the response's token has epoch %d, time %s and vector %s, but the request and the version imply epoch %d, time %s and vector %s",
				got.Epoch, got.Clock, got.Vector, want.Epoch, want.Clock, want.Vector)
		}
		return nil
	},
})
