package mixed

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/impact"
	"github.com/sequitur-kv/sequitur/internal/kvsim/faults"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/internal/kvsim/oracle"
	"github.com/sequitur-kv/sequitur/internal/kvsim/workload"
	"github.com/sequitur-kv/sequitur/netsim"
)

// The rules for the final reads, and for the probes of a service run.
var (
	liveness = oracle.Rule{
		Name: "liveness.quorum_suffices",
		Description: "every final read succeeds within 4 s; in a service run so does every probe at the core, once the core has been " +
			"undisturbed for 5 s, although the other nodes stay broken",
	}
	minorityResponds = oracle.Rule{
		Name: "liveness.minority_responds",
		Description: "in a service run, a node that has been cut off for 5 s accepts a plain PUT of an unguarded key of its own shard, and gives every " +
			"other write of one key a definite response",
	}
)

// Rules returns the correctness rules that are checked in every simulated run.
func Rules() []oracle.Rule {
	return append(oracle.Rules(), liveness, minorityResponds, servesWithoutVolumes)
}

// callsByOperation returns the indexes of the calls of each operation in r.plan.
func (r *run) callsByOperation() [][]int {
	calls := make([][]int, len(r.plan))
	for i := range r.log.Attempts {
		operation := r.log.Attempts[i].Operation
		calls[operation] = append(calls[operation], i)
	}
	return calls
}

// isProbe reports whether an operation of r.plan must succeed because of the service contract.
func (r *run) isProbe(operation int) bool {
	return r.Tier() == harness.Service && operation < r.planned && r.shape.IsProbe(r.plan[:r.planned], operation)
}

// checkLiveness returns a violation if a probe or a final read has failed.
func (r *run) checkLiveness() *oracle.Violation {
	for operation, calls := range r.callsByOperation() {
		isFinal := operation >= r.planned && r.Impact.Abandoned == ""
		if calls == nil && isFinal && !r.HasHitLowLimit(r.Cluster.Settled) {
			return &oracle.Violation{
				Rule:        liveness.Name,
				Call:        len(r.log.Calls) - 1,
				Undecided:   true,
				Explanation: "the run ended before all final reads were sent",
			}
		}
		if calls == nil {
			continue
		}
		first, last := &r.log.Attempts[calls[0]], calls[len(calls)-1]
		call := &r.log.Calls[last]
		request, _ := r.plan[operation].Request.(workload.Request)
		isDegraded := isFinal && request.Kind == workload.Snapshot && (call.Torn || !call.Barrier)
		switch {
		case call.Status == oracle.OK && !isDegraded, call.Status == oracle.Failed, call.Status == oracle.Reused:
		case r.isProbe(operation):
			return &oracle.Violation{Rule: liveness.Name, Call: last, Explanation: fmt.Sprintf(
				"%s did not succeed at %s, although that node and a majority of each shard had been undisturbed for %v",
				call.Name, r.Names[first.Node], recoveryTime)}
		case !isFinal, r.HasHitLowLimit(first.At):
		case request.Kind == workload.Wait && r.isLeaseProlonged(call.Invoked):
		default:
			return &oracle.Violation{Rule: liveness.Name, Call: last, Explanation: fmt.Sprintf(
				"%s did not succeed at %s after the faults had ended (disks or nodes lost: %d)",
				call.Name, r.Names[first.Node], len(r.Losses))}
		}
	}
	return nil
}

// isLeaseProlonged reports whether the final command on the lease has found it held, and wrong clocks can keep it so
// until the given time.
func (r *run) isLeaseProlonged(until oracle.Time) bool {
	var clockError oracle.Time
	for _, e := range r.log.ClockErrors {
		clockError += e.Amount
	}
	foundHeld := false
	mayLast := false
	for call := range harness.PointersTo(r.log.Calls) {
		for _, change := range call.Changes {
			switch {
			case change.Key != workload.LeaseKey:
			case netsim.Time(call.Invoked) >= r.Cluster.Settled:
				foundHeld = call.Status == oracle.Failed
			case change.TTL > 0 && call.Status != oracle.Rejected && call.Status != oracle.Failed:
				mayLast = mayLast || call.Returned+change.TTL+clockError >= until
			}
		}
	}
	return foundHeld && mayLast
}

// checkIsolatedNodes returns a violation if a node that is cut off from the core has left a write in doubt, or has
// rejected one that needs no other node.
func (r *run) checkIsolatedNodes() *oracle.Violation {
	for i := range r.log.Calls {
		call := &r.log.Calls[i]
		a := &r.log.Attempts[i]
		request := r.plan[a.Operation].Request.(workload.Request)
		isTrial := request.Once && request.Aside && len(call.Changes) == 1 && r.plan[a.Operation].Timeout >= workload.LongTimeout
		if !isTrial || r.Tier() != harness.Service || !r.wasIsolated(a.Node, a.At-recoveryTime, netsim.Time(call.Returned)) {
			continue
		}
		change := &call.Changes[0]
		needsOneReplica := a.Request.Copies == core.CopiesOne || a.Request.Copies == core.CopiesDefault
		isPlainPut := !call.IsCommand() && change.Action == oracle.Put && needsOneReplica && !r.log.MayBeGuarded(change.Key, call.Returned)
		isOwner := slices.Contains(r.ownersOf(change.Key), a.Node) && !r.HasLostDisk(a.Node) // with a new disk, it may not know that yet
		problem := ""
		switch {
		case call.Status == oracle.Unknown:
			problem = "has an unknown outcome"
		case call.Status != oracle.OK && isPlainPut && isOwner && a.Response.Status != wire.StatusForming:
			problem = "was rejected"
		default:
			continue
		}
		return &oracle.Violation{Rule: minorityResponds.Name, Call: i, Explanation: fmt.Sprintf(
			"%s %s, although %s had been cut off for %v, and had no other fault", call.Name, problem, r.Names[a.Node], recoveryTime)}
	}
	return nil
}

// wasIsolated reports whether a node was cut off from the core throughout a period, and no node had a lesser fault.
func (r *run) wasIsolated(node int, from, to netsim.Time) bool {
	_, onlyOutages := faults.Outages(r.faults, r.Nodes, from, to)
	isolated := false
	running := true
	for f := range harness.PointersTo(r.faults) {
		if impact.Overlaps(f, from, to) && f.Effect.Nodes.Has(r.hostOf(node)) {
			isolated = true
			running = running && f.Effect.Kind == netsim.Isolate && f.Effect.Peers != 0
		}
	}
	return onlyOutages && isolated && running
}
