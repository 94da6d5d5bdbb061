package mixed

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/internal/kvsim/scaling"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// ScalingModifiers returns the modifiers that a scenario with Scaling takes. Most others assume fixed initial members,
// or bring their own operators.
func ScalingModifiers() []string {
	return []string{
		"disk-faults", "echoes", "stops", "memory", "upgrade", harness.LowDisks, harness.Storm, harness.OwnClocks, harness.RareBranches,
		harness.ColdValues, harness.ReadFaults, harness.Safety.String(), Deadlines, Revisions,
	}
}

func (s Scenario) checkScaling() error {
	if s.Nodes > unsharedHosts || s.Regions > 0 {
		return fmt.Errorf("a scenario with a replica count has one region and at most %d nodes, got %s", unsharedHosts, s.ID)
	}
	for _, name := range s.Modifiers {
		if !slices.Contains(ScalingModifiers(), name) {
			return fmt.Errorf("a scenario with a replica count takes only the modifiers %s, got %q", words.List(ScalingModifiers()), name)
		}
	}
	return nil
}

// configureScaling gives c its replica count. Only a third of the seeds keep the usual faults, under which few admin
// requests succeed.
func (s Scenario) configureScaling(seed netsim.Seed, c *harness.Cluster) {
	c.Tier = s.tier()
	scaling.Configure(c, seed, faultsEnd)
	if s.omitsReplicaCount {
		c.Core.ReplicaCount = 0
	}
	if seed.Draw("usual faults")%3 > 0 {
		c.ExtraFaults = nil
	}
}

// addScaling adds the operators' requests and their faults to a case, and keeps its clients away from the nodes that
// may not have started. The clients skip half of their rounds, which leaves the time for more seeds.
func (s Scenario) addScaling(c *lab.Case) {
	cluster := s.cluster(netsim.Seed(c.Seed))
	c.Operations = slices.DeleteFunc(c.Operations, func(o lab.Operation) bool {
		return netsim.Seed(c.Seed).Draw("skipped round", uint64((o.At-workloadStart)/roundLength))%2 == 0
	})
	for o := range harness.PointersTo(c.Operations) {
		if o.At < cluster.Late.Max {
			o.Node %= cluster.Founders
		}
	}
	operations, faults := scaling.Generate(&cluster, netsim.Seed(c.Seed), firstOperator, faultsEnd-second)
	for o := range harness.PointersTo(operations) {
		c.Operations = append(c.Operations, o.LabOperation())
	}
	c.Faults = append(c.Faults, faults...)
}
