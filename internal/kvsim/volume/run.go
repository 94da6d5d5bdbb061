package volume

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/internal/kvsim/bystander"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// Rule is a property that every run must have.
type Rule struct{ Name, Description string }

// Rules returns the rules of this package. Its runs also check the node rules and the write rules.
func Rules() []Rule {
	return []Rule{lagRule, memoryRule, stepRule, causalRule, appliedRule, convergenceRule}
}

// sampleInterval is the time between two looks at all disks. A write reaches all replicas in less.
const sampleInterval = 250 * milli

// run is the state of one run.
type run struct {
	Scenario
	*lab.Case
	scale scale
	keys  keySpace
	names []string
	world *netsim.World[shell.Packet]
	nodes []*node // the latest process of each

	harness    *harness.Run
	operations []lab.Operation // those of the case, without the bystander's

	bystander *bystander.Client
	quorums   quorums
	busyAt    netsim.Time // the last time at which the bystander had not finished

	calls    []call
	sessions int
	written  int         // bytes of the values in calls
	stopAt   netsim.Time // of the clients
	writes   storedWrites

	configuration *view.Configuration // the newest of any node
	disturbedAt   netsim.Time         // the last time of a fault or a change of owners
	laggedAt      netsim.Time         // the last time at which a node had lag
	sampledAt     netsim.Time
	sampled       []*stored // the newest versions then
	faults        []netsim.FaultReport
	hasLostDisk   bool

	trace   []lab.TraceEntry
	failure *lab.Failure // the first one
}

// Replay implements lab.Runner.
func (s Scenario) Replay(c *lab.Case, o lab.Options) lab.Result {
	result := s.newRun(c).simulate(o)
	result.Seed, result.Scenario, result.Operations = c.Seed, s.ID, len(c.Operations)
	return result
}

func (s Scenario) newRun(c *lab.Case) *run {
	r := &run{Scenario: s, Case: c, names: s.Cast().Names, nodes: make([]*node, s.Nodes), stopAt: c.Settled, writes: storedWrites{}}
	r.scale = s.scale(netsim.Seed(c.Seed))
	r.keys = newKeySpace(netsim.Seed(c.Seed), &r.scale)
	r.operations = slices.DeleteFunc(slices.Clone(c.Operations), bystander.Owns)
	r.bystander = bystander.New(&r.quorums, c.Operations)
	if r.bystander.IsFinished() { // even an idle node would change the run
		r.names = r.names[:s.Nodes+bystanderIndex]
	}
	return r
}

func (r *run) simulate(o lab.Options) lab.Result {
	if err := r.validate(); err != nil {
		return lab.Result{Failure: &lab.Failure{
			Kind:        lab.KindUndecided,
			Name:        "invalid capsule",
			Explanation: "the run cannot be checked: " + err.Error(),
		}}
	}
	return lab.RunSimulation(lab.Setup[shell.Packet]{
		Config: r.config,
		Begin: func(w *netsim.World[shell.Packet]) {
			r.world = w
			r.harness.World = w
		},
		Judge: func(_ *netsim.World[shell.Packet], violation error) *lab.Failure { return r.finalFailure(violation) },
		Tell: func(_ *netsim.World[shell.Packet], result *lab.Result) {
			r.harness.ReportTier(result)
			result.Details = r.stats(result)
			if o.Tell {
				result.Story = r.harness.Trace(result, slices.Concat(r.trace, r.bystander.Trace()))
			}
		},
	}, o)
}

// validate returns an error if the result of the case would be misleading.
func (r *run) validate() error {
	if least := r.scale.timeToSettle(); r.Settled-r.ChaosEnd < least || r.End-r.Settled < drainTime {
		return fmt.Errorf("settles must be at least %v after heals, and ends at least %v after settles", least, drainTime)
	}
	if slices.ContainsFunc(r.Faults, func(f netsim.Fault) bool { return f.Kind == netsim.Kill }) {
		return errors.New("all nodes must be up at the end, so the fault kill is not allowed")
	}
	for _, o := range r.operations {
		switch request := o.Request.(request); {
		case (request.kind == fill || request.kind == restore) && request.first+request.count > r.scale.keys:
			return fmt.Errorf("%s needs %d keys, but the scenario has %d", request.kind, request.first+request.count, r.scale.keys)
		case request.kind != mix && o.At > r.ChaosEnd:
			return fmt.Errorf("%s must begin by %v, when the faults end, got %v", request.kind, r.ChaosEnd, o.At)
		}
	}
	return nil
}

func (r *run) newSession() *session {
	r.sessions++
	return &session{number: r.sessions - 1}
}

// clockAt returns the timestamp of a correct clock.
func (r *run) clockAt(t netsim.Time) hlc.Time {
	return hlc.At((netsim.DefaultEpoch + int64(t)) / int64(milli))
}

// adopt takes note of a node's configuration.
func (r *run) adopt(c *view.Configuration) {
	if c == nil || r.configuration != nil && c.Epoch <= r.configuration.Epoch {
		return
	}
	r.configuration, r.disturbedAt = c, r.world.Now()
	r.trace = append(r.trace, lab.TraceEntry{At: r.world.Now(), Text: fmt.Sprintf("epoch %d begins, with %s", c.Epoch, words.Counted(len(c.Shards), "shard"))})
	for _, n := range r.nodes {
		if n != nil {
			n.updateSlots()
		}
	}
}

// isHandingOver reports whether some node has given up slots, and other nodes may still need its writes.
func (r *run) isHandingOver() bool {
	return slices.ContainsFunc(r.configuration.Assignments, func(a view.Assignment) bool { return a.Stage == view.Closed })
}

// hasFinalOwners reports whether all nodes serve a shard, and no slots are moving.
func (r *run) hasFinalOwners() bool {
	return r.configuration != nil && r.configuration.AllReplicasServing() && !slices.ContainsFunc(r.nodes, func(n *node) bool { return n.slots.IsEmpty() })
}

// isHealthySince reports whether the nodes have had time to recover from all faults and changes of owners by t.
func (r *run) isHealthySince(t netsim.Time) bool { return r.disturbedAt+r.scale.recoveryTime() <= t }

// fail records that a node violates a rule, if err is not nil.
func (r *run) fail(rule Rule, n *node, err error) {
	if err != nil && r.failure == nil {
		r.failure = &lab.Failure{Kind: lab.KindInvariant, Name: rule.Name, Explanation: n.name + " " + err.Error(), At: r.world.Now(), Where: n.name}
	}
}

// afterEvent samples the disks, and ends the run after a failure, or once the clients have stopped.
func (r *run) afterEvent(w *netsim.World[shell.Packet]) {
	if w.Now() >= r.sampledAt+sampleInterval && r.configuration != nil && !slices.Contains(r.nodes, nil) {
		r.sample()
	}
	if w.Now() >= r.stopAt {
		r.bystander.Stop()
	}
	if !r.bystander.IsFinished() {
		r.busyAt = w.Now()
	}
	r.failure = cmp.Or(r.failure, r.bystander.Failure())
	if r.failure != nil || w.Now() >= max(r.stopAt, r.busyAt)+drainTime {
		w.Stop()
	}
}

// sample checks the rules that need the disks of all nodes. It stops the clients early once they have nothing left to
// show.
func (r *run) sample() {
	now := r.world.Now()
	newest := r.newestVersions()
	r.faults = r.world.UpdateFaults(r.faults)
	r.quorums.update(r)
	for _, f := range r.faults {
		if f.Began != 0 && f.Ended == 0 {
			r.disturbedAt = now
		}
		r.disturbedAt = max(r.disturbedAt, f.Ended)
	}
	for key, s := range r.sampled {
		if s != nil && newest[key].isOlderThan(s) { // it was lost in a crash, or its tombstone was collected
			r.sampled[key] = newest[key]
		}
	}
	lags := r.measureLags(r.sampled)
	text := ""
	for _, n := range r.nodes {
		if !r.world.Up(netsim.NodeID(n.id)) {
			continue
		}
		lag := lags[n.id]
		if lag > r.negligibleLag() {
			r.laggedAt = now
			text = fmt.Sprintf("%s, %s lags by %s", text, n.name, kib(lag))
		}
		r.fail(appliedRule, n, n.checkApplied(newest))
		r.fail(lagRule, n, n.checkLag(lag))
		if r.isHealthySince(now - freeTime) {
			r.fail(memoryRule, n, n.checkFreed())
		}
	}
	if text != "" {
		r.trace = append(r.trace, lab.TraceEntry{At: now, Text: text[2:]})
	}
	r.sampledAt = now
	r.sampled = newest
	if now > r.ChaosEnd && r.laggedAt < now-sampleInterval && r.isHealthySince(now) && r.hasFinalOwners() {
		r.stopAt = min(r.stopAt, now)
	}
}

// finalFailure returns the failure of a finished run, or nil. A violation of this package's rules takes precedence over
// one that the harness has found.
func (r *run) finalFailure(violation error) *lab.Failure {
	if violation != nil {
		return r.harness.FinalFailure(violation)
	}
	if f := r.check(); f != nil {
		return f
	}
	r.harness.Settle()
	return r.harness.FinalFailure(nil)
}

// check returns the violation of this package's rules in a finished run, or nil.
func (r *run) check() *lab.Failure {
	if err := r.checkHistory(); err != nil {
		return &lab.Failure{Kind: lab.KindCausal, Name: causalRule.Name, Explanation: err.Error()}
	}
	for _, n := range r.nodes {
		if r.failure == nil {
			r.fail(Rule{Name: "machine.agrees_with_itself"}, n, n.Machine.Check())
		}
	}
	if r.failure != nil {
		return r.failure
	}
	if err := r.checkConvergence(); err != nil {
		return &lab.Failure{Kind: lab.KindPromise, Name: convergenceRule.Name, Explanation: err.Error(), At: r.world.Now()}
	}
	return nil
}
