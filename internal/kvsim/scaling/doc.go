// Package scaling has the operators and the rules for a cluster with a replica count. The operators add and remove
// nodes, reshard and change the count, without regard for the state of the cluster, which must refuse whatever is unsafe.
// The rules compare configurations with the faults of the run. They never call the planner.
//
// # Reading order
//
//	generate.go        the cluster of a seed, and the operators' procedures and mistakes
//	rules.go           the list of the rules
//	rules_safety.go    quorums, copies and evictions
//	rules_progress.go  accepted removals, restored copies and returning nodes
package scaling
