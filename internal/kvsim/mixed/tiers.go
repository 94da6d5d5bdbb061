package mixed

import (
	"errors"
	"slices"

	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/internal/kvsim/scaling"
	"github.com/sequitur-kv/sequitur/internal/kvsim/workload"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// tier returns the tier that the scenario names, or zero.
func (s Scenario) tier() harness.Tier {
	if s.Scaling {
		return harness.Safety
	}
	tier, _ := harness.TierAmong(s.Modifiers) // WithParameters has checked them
	return tier
}

// hasServicePhase reports whether the minority stays broken long enough for the others to be probed.
func (s Scenario) hasServicePhase() bool { return s.tier() == 0 || s.tier() == harness.Service }

// sendsOnlyProbes reports whether a seed has the operations of a service run. In the other seeds of a scenario that names
// no tier, clients continue their own sessions while the minority is broken.
func (s Scenario) sendsOnlyProbes(seed netsim.Seed) bool {
	return s.tier() == harness.Service || s.tier() == 0 && s.checkServiceContract() == nil && seed.Draw("probes")%2 == 0
}

// phases returns the phases of a run, unless modifiers extend them.
func (s Scenario) phases() lab.Phases {
	heals := outageEnd
	switch {
	case s.tier() == harness.Service:
		heals = livenessProbes + workload.ProbePeriod + workload.LongTimeout
	case !s.hasServicePhase() && !slices.Contains(s.Modifiers, "stalls"): // stalls need the longer phase
		heals = briefOutageEnd
	}
	settled := heals + settleTime
	if s.Scaling {
		settled = heals + scaling.SettleTime
	}
	return lab.Phases{
		ChaosEnd: heals,
		Settled:  settled,
		End:      settled + workload.LongTimeout + second/2 + netsim.Time(s.Nodes/10)*second, // each node gets a final read
	}
}

// checkServiceContract returns an error unless the nodes outside a seed's minority are sure to be a majority of each
// shard, with settings under which they can serve.
func (s Scenario) checkServiceContract() error {
	isCompatible := func(modifier string) bool {
		return slices.Contains([]string{
			harness.Storm, harness.OwnClocks, harness.LowDisks, harness.ColdValues, Revisions, harness.Service.String(),
		}, modifier)
	}
	switch {
	case len(slices.DeleteFunc(slices.Clone(s.Modifiers), isCompatible)) > 0:
		return errors.New("the tier service takes only the modifiers storm, own-clocks, low-disks, cold-values and revisions")
	case s.Regions > 0 && (s.Regions < 3 || s.Nodes%(s.Shards*s.Regions) != 0):
		return errors.New("the tier service needs at least three regions, and each shard must have the same number of nodes in all of them")
	}
	return nil
}

// serviceContract returns the contract of a case, or nil if it cannot be a service run.
func (s Scenario) serviceContract(c *lab.Case) *harness.ServiceContract {
	_, minority := s.drawFaults(netsim.Seed(c.Seed))
	// After a reshard, the broken nodes may be most of a shard.
	reshards := slices.ContainsFunc(c.Operations, func(o lab.Operation) bool {
		request, ok := o.Request.(workload.Request)
		return ok && request.Kind == workload.Reshard
	})
	if !s.hasServicePhase() || s.checkServiceContract() != nil || reshards && minority != 0 {
		return nil
	}
	return &harness.ServiceContract{Broken: minority, Healed: livenessProbes - recoveryTime}
}
