package mixed

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"unicode"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/internal/kvsim/faults"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/internal/kvsim/oracle"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
	"github.com/sequitur-kv/sequitur/internal/kvsim/workload"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// layoutAt returns the newest configuration at a time. Its Configuration is nil before the cluster has bootstrapped.
func (r *run) layoutAt(t netsim.Time) timedConfiguration { return newestAt(r.layouts, t) }

// configurationBefore returns the newest configuration just before a loss, or nil. It may belong to an earlier cluster,
// which the loss has helped to destroy.
func (r *run) configurationBefore(l harness.Loss) *view.Configuration {
	return cmp.Or(r.layoutAt(l.At-1).Configuration, newestAt(r.undone, l.At-1).Configuration)
}

func newestAt(layouts []timedConfiguration, t netsim.Time) (newest timedConfiguration) {
	for _, l := range layouts {
		if l.since <= t {
			newest = l
		}
	}
	return newest
}

// checkHistory checks the requests and responses of a finished run.
func (r *run) checkHistory(*harness.Run, *harness.Observation) error {
	r.faults = r.World.Faults()
	for f := range harness.PointersTo(r.faults) {
		if f.Effect.Kind != 0 && f.Ended == 0 { // a run ends at once if its cluster is lost
			f.Ended = r.World.Now()
		}
	}
	if r.World.Violation() != nil {
		return nil // the run was cut short
	}
	for i := range r.log.Calls {
		call := &r.log.Calls[i]
		call.QuorumUp = r.hadQuorum(i)
		call.KeysWithoutTime = r.keysWithoutTime(call)
		call.LostAt = r.lostAt(i).Duration()
		call.LostKeys = r.lostKeys(call)
		call.Unlogged = r.isUnlogged(i)
	}
	r.log.ClockErrors = faults.OutvotedClockErrors(r.faults, r.Nodes, r.toleratedClocks())
	v := r.consultOracle()
	if v == nil {
		v = cmp.Or(r.checkLiveness(), r.checkIsolatedNodes(), r.checkServiceWithoutVolumes())
	}
	if f := r.bystander.Failure(); f != nil && (v == nil || v.Undecided) {
		return f
	}
	if v == nil {
		return nil
	}
	f := &lab.Failure{Kind: lab.KindHistory, Name: v.Rule, Explanation: v.Explanation}
	if v.Undecided {
		f.Kind = lab.KindUndecided
	}
	if v.Call >= 0 {
		operation := r.log.Attempts[v.Call].Operation
		f.Related = r.relatedOperations(v.Call, v.Explanation)
		f.At = netsim.Time(r.log.Calls[v.Call].Returned)
		f.Where = r.Names[r.Nodes+r.plan[operation].Client]
		if operation < r.planned {
			f.Operation = operation + 1
		}
	}
	return f
}

// minRelated is the number of operations up to which relatedOperations adds writes that an explanation does not name.
const minRelated = 2

// relatedOperations returns the numbers of the operations that conflict with a call: those that the oracle's
// explanation names, and the last writes that the call could have seen.
func (r *run) relatedOperations(culprit int, explanation string) *[]int {
	names := strings.FieldsFunc(explanation, func(c rune) bool { return c != '-' && !unicode.IsLetter(c) && !unicode.IsDigit(c) })
	failed := &r.log.Calls[culprit]
	keys := failed.AllKeys()
	var named, earlier []int
	for i := range slices.Backward(r.log.Calls) {
		call, number := &r.log.Calls[i], r.log.Attempts[i].Operation+1
		switch {
		case i == culprit || call.Invoked > failed.Returned:
		case slices.Contains(names, call.Name):
			named = append(named, number)
		case call.Status != oracle.Rejected && slices.ContainsFunc(call.Changes, func(c oracle.Change) bool { return slices.Contains(keys, c.Key) }):
			earlier = append(earlier, number)
		}
	}
	named = append(named, earlier[:min(len(earlier), max(0, minRelated-len(named)))]...)
	return &named
}

// consultOracle gives the history to the oracle, with the imports, and up to the end of the guarantees.
func (r *run) consultOracle() *oracle.Violation {
	imports := r.importCalls()
	end := r.endOfGuarantees()
	h := oracle.History{Calls: imports, ClockErrors: r.log.ClockErrors, GuardsFrom: r.log.GuardsFrom}
	h.AwaitsImports = r.Cluster.RestoresSnapshot && !r.Cluster.RestoresParts // an operator may give up a part
	for _, call := range r.log.Calls {
		if call.Invoked >= end {
			break
		}
		if call.Returned >= end {
			call.Status = oracle.Unknown
			call.Results = nil
			call.Listed = nil
		}
		h.Calls = append(h.Calls, call)
	}
	v := oracle.Check(&h)
	if v != nil {
		v.Call = max(-1, v.Call-len(imports))
	}
	return v
}

// endOfGuarantees returns when the faults first broke an assumption of the guarantees: a crash exposed a false sync, or
// a retry came after a disaster had destroyed its idempotency record.
func (r *run) endOfGuarantees() oracle.Time {
	end := oracle.Time(math.MaxInt64)
	if r.Impact.DiskLied {
		end = r.Impact.DiskLiedAt.Duration()
	}
	for call := range harness.PointersTo(r.log.Calls) {
		if r.repeatsDestroyedCommand(call) {
			end = min(end, call.Invoked)
		}
	}
	return end
}

// stats counts the calls of a run by their outcome. Each retry counts as an operation.
func (r *run) stats(result *lab.Result) (s shell.Stats) {
	var exemptions lab.Result // the review of a sweep counts only those of package invariants
	r.TallyExemptions(&exemptions)
	result.Excused = exemptions.Excused
	s.CountFaults(r.faults)
	for _, o := range r.operators {
		o.CountRequests(&s)
	}
	for operation, calls := range r.callsByOperation()[:r.planned] {
		if calls == nil {
			continue
		}
		s.Mixed++
		if r.isProbe(operation) {
			s.MustSucceed++
		}
	}
	result.Tally.Count("mixed operations", s.Mixed)
	result.Tally.Count("mixed operations that had to succeed", s.MustSucceed)
	for i := range r.log.Calls {
		c := &r.log.Calls[i]
		if c.Final {
			continue
		}
		if out, only := faults.Outages(r.faults, r.Nodes, netsim.Time(c.Invoked), netsim.Time(c.Returned)); out != 0 || !only {
			s.Overlapping++
		}
		switch s.Operations++; {
		case r.log.Attempts[i].Response == nil:
			s.Unanswered++
		case c.Status == oracle.Unknown:
			s.Unknown++
		case !c.Status.Definite():
			s.Refused++
		default:
			s.AtOnce++
			result.Answered++
		}
		if c.Changes != nil && (c.Status == oracle.OK || c.Status == oracle.Unconfirmed) {
			s.Writes++
			if c.LostAt != 0 {
				s.Lost++
				result.Excused = append(result.Excused, fmt.Sprintf("%s: the write of %s, from %v on",
					oracle.DestroyedDisks.Name, c.Name, c.LostAt))
			}
		}
	}
	return s
}

// afterStep reports a request to Scenario.Observe, and records the configurations.
func (r *run) afterStep(_ *harness.Run, o *harness.Observation) {
	if r.Observe != nil && o.Server.Input.Kind == core.InputRequest {
		r.Observe(&o.Server.Input.Request)
	}
	r.observeClocks(o.Server)
	if c := o.Server.Machine.Configuration(); c != nil && !c.Enables(release.Guards) {
		r.log.GuardsFrom = r.World.Now().Duration()
	}
	if len(r.layouts) > 0 && r.layouts[0].Cluster != r.Known.Cluster { // a crash or lost disks have undone the bootstrap
		r.undone = append(r.undone, r.layouts...)
		r.layouts = nil
	}
	if c, n := r.Known.Newest, len(r.layouts); c != nil && (n == 0 || c.Index > r.layouts[n-1].Index) {
		r.layouts = append(r.layouts, timedConfiguration{c, r.World.Now()})
	}
}

// afterWrite records the writes of system keys, which include idempotency records.
func (r *run) afterWrite(_ *harness.Run, o *harness.Observation) {
	if shard.IsSystemKey(o.NewWrite.Key) {
		r.systemWrites = append(r.systemWrites, *o.NewWrite)
	}
}

// isUnlogged reports whether call i is a write that has reached no node that could record it. The coordinator of a
// transaction may respond while the record of its failure is still on the way.
func (r *run) isUnlogged(i int) bool {
	call := &r.log.Calls[i]
	seen := r.CallOf(r.log.Attempts[i].Request.ID)
	switch {
	case call.Changes == nil:
		return false
	case seen == nil || !seen.Delivered:
		return true
	case call.Status != oracle.Rejected:
		return false
	}
	home := workload.HomeSlot(call.ID, call.Changes)
	until := call.Returned
	for j := range r.log.Calls {
		if other := &r.log.Calls[j]; len(call.Changes) > 1 && other.ID == call.ID {
			until = max(until, other.Returned)
		}
	}
	return !seen.Delayed || !slices.ContainsFunc(r.systemWrites, func(w harness.Write) bool {
		return w.Slot == home && call.Invoked <= w.Made.Duration() && w.Made.Duration() <= until
	})
}

// timedConfiguration is a configuration of the cluster, with the time at which a node first adopted it.
type timedConfiguration struct {
	*view.Configuration
	since netsim.Time
}
