package httpnode

import (
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/shard"
)

// ProblemStatus is a lasting fault of a link, a disk, a shard or the node itself, as the reporting node observes it.
type ProblemStatus struct {
	Kind   core.ProblemKind `json:"kind"`
	Member string           `json:"member,omitempty"`   // the other end of a link, the node of a disk, or the node that lags or is down
	Shard  string           `json:"shard-id,omitempty"` // the shard that has no quorum or misses a replica, or whose commands fail
	Text   string           `json:"text"`
}

// problemKinds lists the kinds whose metrics are exported even while they are zero.
var problemKinds = []core.ProblemKind{
	core.ProblemOneWayLink, core.ProblemBrokenLink, core.ProblemLossyLink, core.ProblemSlowDisk, core.ProblemNoQuorum, core.ProblemFailingCommands,
	core.ProblemLag, problemRestoreTooLarge, problemDataSetAside,
	core.ProblemRestoreIncomplete, core.ProblemReplacementBlocked, core.ProblemMissingReplica, problemTombstonesBlocked,
	problemDiskFull, problemDiskDamaged, problemMemoryFull, problemDirectoryRemoved, problemDataLost, core.ProblemReplicasDiffered,
	problemWrongClock, problemClockLead, problemMisspelledLocation, problemCertificateExpiry, problemBadCredentials, problemClone,
	core.ProblemVolumeMissing, core.ProblemVolumeOutdated, core.ProblemSecondCluster, problemRecordsFull,
	core.ProblemRemovalBlocked, core.ProblemUnreadableKeys,
}

// The kinds of problem of a node that rejects new values.
const (
	problemDiskFull   core.ProblemKind = "disk-full"
	problemMemoryFull core.ProblemKind = "memory-full"
)

const usageHint = "; kvnode usage shows which keys take the space"

// spaceProblems returns the problems of the node at address, if its disk, its memory or its budget for idempotency
// records is full. copied is the shard that it is copying, or zero.
func (s *statsSnapshot) spaceProblems(address string, copied shard.ID) (problems []ProblemStatus) {
	if s.space.isFull() {
		level := s.space.level
		if !s.acceptsOnlyDeletions() {
			level = diskExhausted
		}
		text := "the disk of " + address + " is full: the node " + diskLevelEffects[level] + usageHint
		problems = append(problems, ProblemStatus{Kind: problemDiskFull, Member: address, Text: text})
	}
	if s.memory.state != core.MemoryFree {
		text := "the memory of " + address + " is full: the node rejects new values until keys are deleted or --max-memory is raised" +
			usageHint
		if copied != 0 {
			text = "shard " + copied.String() + " does not fit into the memory of " + address + ", which was assigned to it; " +
				"restart that node with the --max-memory of the other replicas, or run kvnode member remove " + address
		}
		problems = append(problems, ProblemStatus{Kind: problemMemoryFull, Member: address, Text: text})
	}
	if time.Now().Before(s.memory.recordProblemEnd) {
		problems = append(problems, ProblemStatus{Kind: problemRecordsFull, Member: address, Text: s.memory.recordProblem})
	}
	return problems
}

// acceptsOnlyDeletions reports whether the disk is full, but the node is not read-only.
func (s *statsSnapshot) acceptsOnlyDeletions() bool {
	return s.space.isFull() && s.space.level < diskExhausted && s.cluster != 0
}

// problemsOf returns the problems that m observes.
func problemsOf(m stateMachine) (problems []ProblemStatus) {
	for _, p := range m.Problems() {
		status := ProblemStatus{Kind: p.Kind, Member: p.Member, Text: p.Text}
		if p.Shard != 0 {
			status.Shard = p.Shard.String()
		}
		problems = append(problems, status)
	}
	return problems
}

// lacksQuorum reports whether a node with these problems cannot reach a quorum of its shard.
func lacksQuorum(problems []ProblemStatus) bool {
	return slices.ContainsFunc(problems, func(p ProblemStatus) bool { return p.Kind == core.ProblemNoQuorum })
}

// collectProblemMetrics sends the number of problems of each kind, and one series for each problem. A node has at most
// two problems for each member, two for each shard, and a few of its own.
func collectProblemMetrics(out metricSink, problems []ProblemStatus) {
	counts := make(map[core.ProblemKind]int, len(problemKinds))
	for _, kind := range problemKinds {
		counts[kind] = 0
	}
	sent := make(map[ProblemStatus]bool)
	for _, p := range problems {
		counts[p.Kind]++
		if p.Text = ""; sent[p] { // problems that differ only in their texts share a series
			continue
		}
		sent[p] = true
		sendGauge(out, "problem_info", 1, "1 for each problem that this node observes, with the member or shard that it concerns.", "kind", string(p.Kind), "member", p.Member, "shard", p.Shard)
	}
	for kind, count := range counts {
		sendGauge(out, "problems", count, "Problems that this node observes, by kind.", "kind", string(kind))
	}
}
