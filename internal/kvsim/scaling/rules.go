package scaling

import "github.com/sequitur-kv/sequitur/internal/kvsim/harness"

// Rules returns the rules, which apply only to the clusters of Configure.
func Rules() (rules harness.RuleList) {
	all := []harness.Rule{keepsQuorums, keepsCopies, evictsForGain, leavesEnough, acceptsRemoval, isComplete, rests, rejoins}
	for _, rule := range all {
		rule.Spec = 12
		rule.Only = func(c *harness.Cluster) bool { return c.ReplicaCount > 0 }
		rules.Define(harness.MembersRules, rule)
	}
	return rules
}
