package invariants

import (
	"slices"
	"testing"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/internal/kvsim/noderules"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// This file has the helpers that the injectors of several rule groups share.

// runWritesWithFaults runs a few writes with the given fault schedule.
func runWritesWithFaults(t *testing.T, faults string) (*run, lab.Result) {
	t.Helper()
	s := Standard()
	schedule, err := netsim.ParseSchedule(faults, s.nodeNames())
	if err != nil {
		t.Fatal(err)
	}
	var plan []Operation
	for i := range 20 { // well before any node is stopped
		plan = append(plan, Operation{
			Number: i, At: netsim.Time(5+i/4) * netsim.Second, Node: i % s.Servers, Op: wire.OpPut, Key: Keys(10)[i%10],
			Value: `"` + Keys(20)[i] + `"`, Timeout: 6 * netsim.Second,
		})
	}
	r := NewRunner(s)
	return r.run, r.RunWith(3, Options{Plan: plan, Schedule: schedule})
}

// replace sets a variable and returns a function that restores it.
func replace[T any](place *T, value T) (undo func()) {
	old := *place
	*place = value
	return func() { *place = old }
}

// undoAll combines several undo functions.
func undoAll(undos ...func()) func() {
	return func() {
		for _, undo := range undos {
			undo()
		}
	}
}

// corruptAssignment returns an injector that corrupts an assignment which exists both before and after a log entry.
func corruptAssignment(corrupt func(was, a *view.Assignment) func()) injector {
	return func(_ *run, o *harness.Observation) func() {
		for i := range o.After.Assignments {
			a := &o.After.Assignments[i]
			if was := noderules.AssignmentOf(o.Before, a.Replica); was != nil {
				if undo := corrupt(was, a); undo != nil {
					return undo
				}
			}
		}
		return nil
	}
}

// retiredAssignmentIndex returns the index of an assignment that the log entry retired, or -1.
func retiredAssignmentIndex(o *harness.Observation) int {
	return slices.IndexFunc(o.Before.Assignments, func(a view.Assignment) bool { return noderules.AssignmentOf(o.After, a.Replica) == nil })
}

// keyOwnedBy returns a key in the server's shard.
func keyOwnedBy(r *run, server int) string {
	layout := r.Servers[server].Machine.Configuration().Layout
	for _, key := range r.Keys {
		if layout.Owner(shard.SlotOf(key)) == r.Servers[server].Machine.Shard() {
			return key
		}
	}
	panic("the shard has no key")
}

// sendDirectRequest sends a request directly to a server's machine, bypassing the simulator, after letting the machine
// notice that it was paused.
func sendDirectRequest(r *run, server int, request core.Request) {
	const after = 1 << 40
	s := r.Servers[server]
	s.Machine.Step(core.Input{Kind: core.InputWake, Mono: after, Durable: s.Durable}, &r.Output)
	awake := after + s.Settings.HeartbeatInterval
	s.Machine.Step(core.Input{Kind: core.InputRequest, Mono: awake, Durable: s.Durable, Request: request}, &r.Output)
}

// addUnreplicatedWrite makes a server accept a write that is never replicated.
func addUnreplicatedWrite(_ *testing.T, r *run) {
	sendDirectRequest(r, 0, core.Request{ID: 1, Op: wire.OpPut, Key: keyOwnedBy(r, 0), Value: []byte("1")})
}

func finishedRunOf(t *testing.T, s Scenario) *run {
	t.Helper()
	r := NewRunner(s)
	if result := r.Run(1); result.Failure != nil {
		t.Fatal(result.Failure.Headline())
	}
	return r.run
}

// finished returns a completed run, as the audit left it.
func finished(t *testing.T) *run {
	t.Helper()
	return finishedRunOf(t, Standard())
}

// withNextWrite returns a copy of v that covers one more write of a replica.
func withNextWrite(v causal.Vector, replica causal.ReplicaID) causal.Vector {
	return v.Clone().Raise(causal.Dot{Replica: replica, Seq: v.Get(replica) + 1})
}

// newlyAppliedDot returns a dot that the current step newly covers.
func newlyAppliedDot(r *run, o *harness.Observation) (causal.Dot, bool) {
	for _, p := range o.Server.Machine.Applied() {
		for _, dot := range p.Vector {
			if w := r.Known.LookupWrite(dot); w != nil && p.Slots.Has(w.Slot) && !o.Server.Have.At(w.Slot).Covers(dot) {
				return dot, true
			}
		}
	}
	return causal.Dot{}, false
}

// findSend returns a message of the current step that has body type B and waits for a position beyond durable, or nil.
func findSend[B wire.Body](r *run, durable int) *core.OutgoingMessage {
	for i := range r.Output.Sends {
		if _, ok := r.Output.Sends[i].Message.Body.(B); ok && int(r.Output.Sends[i].After) > durable {
			return &r.Output.Sends[i]
		}
	}
	return nil
}

// inflatedAppliedVector returns the machine's applied vector, extended by one write of a replica that is assigned some
// of its slots.
func inflatedAppliedVector(o *harness.Observation) causal.Coverage {
	c := o.Server.Machine.Applied().Clone()
	for i := range c {
		for _, shard := range o.Server.Machine.Configuration().Shards {
			if shard.Slots.Intersects(&c[i].Slots) {
				c[i].Vector = withNextWrite(c[i].Vector, shard.Replicas[0])
			}
		}
	}
	return c
}

// clearCoveringVector clears the vector that covers one of the machine's versions.
func clearCoveringVector(r *run, o *harness.Observation) func() {
	s := o.Server
	for _, key := range r.Keys {
		v := s.Machine.Lookup(key)
		if v == nil || s.Adopted == nil || s.Adopted.Assignment(v.Dot.Replica) == nil {
			continue
		}
		for p := range harness.PointersTo(s.Machine.Applied()) {
			if p.Slots.Has(shard.SlotOf(key)) && p.Vector.Covers(v.Dot) {
				return replace(&p.Vector, nil)
			}
		}
	}
	return nil
}

// keepIfDetected returns undo if the named rule detects the injected violation. Otherwise it undoes the violation and
// returns nil.
func keepIfDetected(name string, r *run, o *harness.Observation, undo func()) func() {
	if ruleNamed(name).Check(r.Run, o) == nil {
		undo()
		return nil
	}
	return undo
}

// replaceStatus returns an injector that changes the status of a response.
func replaceStatus(status wire.Status) injector {
	return func(_ *run, o *harness.Observation) func() {
		return replace(&o.Response, &core.Response{Status: status})
	}
}

// corruptAuditResponse returns an injector that corrupts successful responses to the given operation.
func corruptAuditResponse(op core.Op, corrupt injector) injector {
	return func(r *run, o *harness.Observation) func() {
		if r.plan[o.Number].Op != op || !o.Status().Succeeded() {
			return nil
		}
		return corrupt(r, o)
	}
}

// injectWhereDetected registers injectors that are tried at every check, and count only when their rule detects them.
func injectWhereDetected(name string, tries ...injector) bool {
	for _, try := range tries {
		injectDuringRun(name, func(r *run, o *harness.Observation) func() {
			if undo := try(r, o); undo != nil {
				return keepIfDetected(name, r, o, undo)
			}
			return nil
		})
	}
	return true
}
