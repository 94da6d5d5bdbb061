package harness

import (
	"fmt"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// Tier is the contract of a run: the faults that it may have, and the store's obligations. Each tier admits all
// faults of the ones before it.
//
// A run with a tier skips the faults that the tier does not admit. The zero value stands for a scenario that names no
// tier. Its runs take all faults as given, and have the first tier that admits them.
type Tier uint8

// The tiers.
const (
	// Service leaves a core of nodes undisturbed, which must serve while the others stay broken; see ServiceContract.
	Service Tier = iota + 1
	// Safety admits every transient fault, and the losses that the guarantees cover; see assessLoss. All checks apply.
	Safety
	// Disaster admits every fault. The operator may have to recover the cluster; see remedy.go.
	Disaster
)

// String returns the name of the tier. The modifier with the same name selects it.
func (t Tier) String() string { return [...]string{"", "service", "safety", "disaster"}[t] }

// TierAmong returns the tier that a list of modifiers selects, or zero.
func TierAmong(modifiers []string) (found Tier, err error) {
	for t := Service; t <= Disaster; t++ {
		if !slices.Contains(modifiers, t.String()) {
			continue
		}
		if found != 0 {
			return 0, fmt.Errorf("a run has one tier, got %s and %s", found, t)
		}
		found = t
	}
	if found != 0 && found != Disaster && (slices.Contains(modifiers, LyingDisk) || slices.Contains(modifiers, Rollback)) {
		return 0, fmt.Errorf("false syncs and rollbacks need the tier %s, got %s", Disaster, found)
	}
	return found, nil
}

// DrawTier returns the tier of a seed of the swarm.
func DrawTier(seed netsim.Seed) Tier {
	switch percent := seed.Draw("tier") % 100; {
	case percent < 72:
		return Safety
	case percent < 87:
		return Service
	default:
		return Disaster
	}
}

// Tier returns the tier of the run, given its faults so far.
func (r *Run) Tier() Tier { return r.Impact.tier }

// initialTier returns the tier of the run before its first fault.
func (r *Run) initialTier() Tier {
	switch {
	case r.Cluster.Tier != 0:
		return r.Cluster.Tier
	case r.Service != nil:
		return Service
	default:
		return Safety
	}
}

// admitFault reports whether a fault that is due may begin.
func (r *Run) admitFault(f netsim.Fault) bool {
	needs := Service
	outcome := survivable
	unmounts := f.Kind == netsim.Unmount
	if unmounts || r.Tier() == Service && !r.Service.admits(&f, r.Cluster, r.hasCoreBootstrapped()) {
		needs = Safety
	}
	destroys := destroysDisks(f.Kind)
	destroysVolume := destroys && f.Nodes&r.Impact.volumes.nodes != 0
	if destroysVolume || unmounts && !r.admitUnmount(f.Nodes) {
		r.recordSkippedFault(f, "a missing volume must be intact and return, and its temporary disk must be dispensable")
		return false
	}
	if destroys {
		outcome = r.assessFault(&f)
	}
	if f.Kind == netsim.FalseSync || outcome != survivable {
		needs = Disaster
	}
	if !r.enterTier(needs) {
		why := "it would disturb the core, or is a fault that the other nodes may not have"
		if needs == Disaster {
			why = "the guarantees do not cover it"
		}
		r.recordSkippedFault(f, why)
		return false
	}
	if destroys {
		r.recordDoomed(f.Nodes, outcome)
	}
	if unmounts {
		r.recordUnmount(f.Nodes)
	}
	return true
}

// admitRemoval reports whether an operator may request the removal of a server.
func (r *Run) admitRemoval(server int) bool {
	outcome := r.assessRemoval(server)
	if outcome == survivable {
		return true
	}
	if !r.enterTier(Disaster) {
		r.recordSkipped("the removal of "+r.Names[server]+" at "+FormatSeconds(r.World.Now()), "the cluster still needs that member")
		return false
	}
	r.recordDoomed(0, outcome)
	return true
}

// enterTier reports whether the run may do something that only the given tier and later ones admit.
func (r *Run) enterTier(t Tier) bool {
	if t > r.Tier() && r.Cluster.Tier != 0 {
		return false
	}
	r.Impact.tier = max(r.Impact.tier, t)
	return true
}

func (r *Run) recordSkippedFault(f netsim.Fault, why string) {
	r.recordSkipped(`"`+strings.TrimSpace(netsim.Schedule{f}.Format(r.Names))+`"`, why)
}

func (r *Run) recordSkipped(what, why string) {
	r.Impact.skipped = append(r.Impact.skipped, "skipped "+what+": "+why)
}

// ReportTier adds the tier of a finished run, and the operator's remedy, to its result.
func (r *Run) ReportTier(result *lab.Result) {
	result.Tier = append([]string{r.describeTier()}, r.Impact.skipped...)
	result.Tally.Count("tier "+r.Tier().String(), 1)
	if len(r.Impact.skipped) > 0 {
		result.Tally.Count("faults and removals outside the tier", uint64(len(r.Impact.skipped)))
	}
	if r.Impact.Abandoned == "" {
		return
	}
	result.Tally.Count("recovered", 1)
	result.Ruin = r.Impact.Abandoned
	if result.Verdict == lab.Holds {
		result.Ruin += "; the new cluster served the recovered values and committed writes"
	}
}

// describeTier returns the name of the run's tier, and the nodes outside the core of a service run.
func (r *Run) describeTier() string {
	text := r.Tier().String()
	if r.Cluster.Tier == 0 {
		text += ", judging by the faults"
	}
	if r.Tier() != Service {
		return text
	}
	var broken []string
	for i, name := range r.Names[:len(r.Servers)] {
		if r.Service.Broken.Has(r.hostOf(i)) {
			broken = append(broken, name)
		}
	}
	if broken == nil {
		return text + ": all nodes must serve"
	}
	return text + ": all nodes but " + words.List(broken) + " must serve"
}
