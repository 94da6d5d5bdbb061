package invariants

import (
	"io"
	"slices"

	"github.com/sequitur-kv/sequitur/checker"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
)

var _ = define(harness.ReplicationRules, workloadRule{
	name: "settled.replicas_agree", spec: 7, at: harness.AtSettled,
	description: "In a settled cluster, the replicas of a shard store the same versions, even after a false sync or a rollback.",
	check: func(r *run, _ *harness.Observation) error {
		var replicas []checker.Replica
		for i, s := range r.Servers {
			if r.IsMember(i) && s.Machine.Shard() != 0 {
				entries := r.storedEntries(s)
				replicas = append(replicas, checker.Replica{Name: r.Names[i], Shard: s.Machine.Shard().String(), Entries: entries})
			}
		}
		agreement, err := checker.CheckAgreement(replicas)
		if err != nil {
			return err
		}
		if !agreement.OK() {
			return errorFromExplanation(agreement.Explain)
		}
		return nil
	},
})

var _ = define(harness.DurabilityRules, workloadRule{
	name: "settled.nothing_lost", spec: 28, at: harness.AtSettled, needsHonestDisk: true,
	description: "The final state has every acknowledged write, or a later write of the same key.",
	check: func(r *run, _ *harness.Observation) error {
		final := slices.DeleteFunc(r.finalContents(), func(f checker.Final) bool { return r.isKeyUnchecked(f.Key) })
		r.completeHistory()
		operations, _ := r.checkedHistory()
		operations = slices.DeleteFunc(slices.Clone(operations), func(o checker.Operation) bool { return r.isKeyUnchecked(o.Key) })
		history := checker.History{Operations: operations, Sessions: r.history.sessions}
		losses, err := checker.CheckNothingLost(history, final)
		if err != nil {
			return err
		}
		if losses.Status == checker.Violated {
			return errorFromExplanation(func(w io.Writer) error { return losses.Explain(w, history) })
		}
		return nil // if the result is undecided, the check of causal consistency explains why
	},
})

// isKeyUnchecked reports whether the final value of a key is exempt from settled.nothing_lost.
func (r *run) isKeyUnchecked(key string) bool {
	return r.Known.Revived[key] != 0
}
