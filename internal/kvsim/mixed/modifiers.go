package mixed

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/internal/kvsim/faults"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
	"github.com/sequitur-kv/sequitur/internal/kvsim/workload"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

const (
	// firstOperator is the first client that sends the admin requests of package harness.
	firstOperator = workload.Clients + 1
	// repairTime is the additional time to settle in a scenario with modifiers, in which operators remove dead nodes.
	repairTime = 20 * second
)

// Modifiers returns the names of the modifiers that the mixed scenarios take.
func Modifiers() (names []string) {
	for _, m := range harness.Modifiers {
		names = append(names, m.Name)
	}
	return append(names, RareRequests, MissingVolumes, Deadlines, Revisions)
}

func (s Scenario) checkModifiers() error {
	for i, name := range s.Modifiers {
		switch {
		case !slices.Contains(Modifiers(), name):
			return fmt.Errorf("the mixed scenarios take only the modifiers %s, got %q", words.List(Modifiers()), name)
		case slices.Contains(s.Modifiers[:i], name):
			return fmt.Errorf("modifier %s is given twice", name)
		case s.Nodes > unsharedHosts && name != harness.Safety.String() && name != harness.Service.String():
			return fmt.Errorf("modifiers need at most %d nodes, got %d", unsharedHosts, s.Nodes)
		}
	}
	tier, err := harness.TierAmong(s.Modifiers)
	if tier == harness.Service {
		return s.checkServiceContract()
	}
	return err
}

// hasLateNode reports whether the last node is not an initial member.
func (s Scenario) hasLateNode() bool {
	return slices.Contains(s.Modifiers, "administration") || slices.Contains(s.Modifiers, harness.AutoReplace)
}

// founders returns the number of initial members.
func (s Scenario) founders() int {
	if s.hasLateNode() {
		return s.Nodes - 1
	}
	return s.Nodes
}

// operators returns the number of clients that send planned admin requests.
func (s Scenario) operators() int {
	if !s.hasLateNode() && !s.Scaling {
		return 0
	}
	return s.cluster(0).Administration.Clients
}

// needsScaling reports whether a modifier is made for the longer runs of the plain workload.
func needsScaling(modifier string) bool {
	return !slices.Contains([]string{
		harness.Storm, harness.OwnClocks, harness.ClockAtBoot, harness.RareBranches, RareRequests, MissingVolumes, Deadlines, Revisions,
		harness.ColdValues, harness.ReadFaults, harness.Safety.String(), harness.Service.String(),
	}, modifier)
}

// applyModifiers applies the scenario's modifiers to c. Most are made for a chaos phase that is several times as long,
// and for six initial members, so it scales them down.
func (s Scenario) applyModifiers(c *harness.Cluster) {
	if len(s.Modifiers) == 0 {
		return
	}
	phases := c.Phases
	events := c.MaxEvents
	// The triggers of the modifier ambushes.
	c.RequireProbes(core.ProbeForwardRetried, core.ProbeKeyLocked, core.ProbeIntentMet, core.ProbeWriteReplayed, core.ProbeMandateSought)
	for _, m := range harness.Modifiers {
		if slices.Contains(s.Modifiers, m.Name) {
			m.Apply(c)
		}
	}
	if slices.Contains(s.Modifiers, MissingVolumes) {
		c.ExtraFaults = append(c.ExtraFaults, s.missingVolumeFaults)
	}
	if slices.Contains(s.Modifiers, harness.Storm) {
		c.Storm = harness.StormSettings{
			Begin: workloadStart, End: faultsEnd, Round: roundLength, Sides: s.regions(), Probes: faults.AimedProbes(),
			Classes: slices.Concat(shell.CommandClasses(), shell.TransactionClasses(), shell.CollectionClasses()),
		}
	}
	if !slices.ContainsFunc(s.Modifiers, needsScaling) {
		return
	}
	if c.RestoresSnapshot {
		c.RequireProbes(harness.ProbeRestores) // so that it can trigger faults
		c.LatestPartRemedy = faultsEnd / 2
	}
	c.Phases = lab.Phases{ChaosEnd: phases.ChaosEnd, Settled: phases.Settled + repairTime, End: phases.End + repairTime}
	c.MaxEvents = 4 * events
	c.Faults.Count /= 4
	c.FalseSyncs.Count /= 2
	c.Lags = netsim.Swarm{}
	if a := &c.Administration; s.hasLateNode() {
		c.Servers = s.Nodes
		c.Founders = s.founders()
		c.Late = netsim.Range{Min: 2 * second, Max: 8 * second}
		a.Operations /= 2
		a.From = 2 * second
		a.To = faultsEnd
		a.MaxTimeout = workload.LongTimeout
		a.MostShards = min(s.Shards+1, s.Nodes/2)
		a.LeastMembers = max(3, s.Nodes-2)
	}
	if slices.Contains(s.Modifiers, harness.AutoReplace) {
		c.KeepReplicasOfInitialMembers()
	}
}
