package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/httpnode"
)

// clusterProblem is a problem of one link, disk or shard, which several nodes may report.
type clusterProblem struct {
	httpnode.ProblemStatus          // as the first of Observers reports it
	Observers              []string `json:"observed-by"`
}

// linkSeverity ranks the problems of a link, whose two ends can disagree. It is zero for other kinds.
var linkSeverity = map[core.ProblemKind]int{core.ProblemLossyLink: 1, core.ProblemOneWayLink: 2, core.ProblemBrokenLink: 3}

// problemSubject returns a key that is equal for all reports of the same problem.
func problemSubject(observer string, p httpnode.ProblemStatus) [3]string {
	switch {
	case linkSeverity[p.Kind] > 0:
		return [3]string{"link", min(observer, p.Member), max(observer, p.Member)}
	case p.Kind == core.ProblemNoQuorum: // other replicas of the shard may have one
		return [3]string{string(p.Kind), observer, p.Shard}
	case p.Kind == "misspelled-location": // each node knows only its own --leader-region
		return [3]string{string(p.Kind), p.Text}
	}
	return [3]string{string(p.Kind), p.Member, p.Shard}
}

// mergeProblems returns the problems that the nodes report, each once. Of several reports it keeps the most severe one
// for a link, the owner's for a disk, and otherwise the first.
func mergeProblems(nodes []nodeStatus) []clusterProblem {
	merged := []clusterProblem{}
	index := map[[3]string]int{}
	for _, n := range nodes {
		if n.Status == nil {
			continue
		}
		for _, p := range n.Status.Problems {
			subject := problemSubject(n.Address, p)
			switch at, known := index[subject]; {
			case !known:
				index[subject] = len(merged)
				merged = append(merged, clusterProblem{p, []string{n.Address}})
			case p.Member == n.Address || linkSeverity[p.Kind] > linkSeverity[merged[at].Kind]:
				merged[at] = clusterProblem{p, slices.Insert(merged[at].Observers, 0, n.Address)}
			default:
				merged[at].Observers = append(merged[at].Observers, n.Address)
			}
		}
	}
	merged = slices.DeleteFunc(merged, func(p clusterProblem) bool { // to its peers, a node without a directory seems slow
		_, isRemoved := index[[3]string{"directory-removed", p.Member}]
		return p.Kind == core.ProblemSlowDisk && isRemoved
	})
	for i := range merged {
		if merged[i].Kind == core.ProblemNoQuorum && hasLostMajority(nodes) {
			merged[i].Text += "; too many voters have lost their data: unless their disks can be brought back, stop all nodes and run kvnode recover"
		}
	}
	slices.SortStableFunc(merged, func(a, b clusterProblem) int { return cmp.Compare(a.Kind, b.Kind) })
	return merged
}

// hasLostMajority reports whether too many voters have lost their data. A joining node reports that, unless it has
// reached a member whose list of voters is outdated. Another member then knows it, and no node has a leader.
func hasLostMajority(nodes []nodeStatus) bool {
	isLost := false
	mayHaveLeader := false
	for _, n := range nodes {
		if n.Status == nil {
			mayHaveLeader = true
			continue
		}
		if strings.Contains(n.Status.Obstacle, "too many have lost their data") {
			return true
		}
		isLost = isLost || n.Status.VotersLost
		mayHaveLeader = mayHaveLeader || n.Status.Leader != ""
	}
	return isLost && !mayHaveLeader
}

// problemMixedSettings is the kind of problem that settingProblems finds. No single node can observe it.
const problemMixedSettings core.ProblemKind = "mixed-settings"

// settingProblems returns a problem for each setting that only some of the nodes have. Those without --require-quorum
// accept plain writes, from which no command is isolated. Those without --replace-after prevent all replacements.
func settingProblems(nodes []nodeStatus) []clusterProblem {
	return append(mixedSetting(nodes, "--require-quorum", func(s *httpnode.Status) bool { return s.RequiresQuorum }),
		mixedSetting(nodes, "--replace-after", func(s *httpnode.Status) bool { return s.ReplaceAfter > 0 })...)
}

func mixedSetting(nodes []nodeStatus, flag string, isSet func(*httpnode.Status) bool) []clusterProblem {
	var with, without []string
	for _, n := range nodes {
		switch {
		case n.Status == nil:
		case isSet(n.Status):
			with = append(with, n.Address)
		default:
			without = append(without, n.Address)
		}
	}
	if with == nil || without == nil {
		return nil
	}
	text := fmt.Sprintf("%s is set on %s, but not on %s; use the same value on all nodes", flag, strings.Join(with, ", "), strings.Join(without, ", "))
	return []clusterProblem{{httpnode.ProblemStatus{Kind: problemMixedSettings, Text: text}, without}}
}

// problemStuckUpgrade is the kind of problem that upgradeProblems finds.
const problemStuckUpgrade core.ProblemKind = "stuck-upgrade"

// canaryTime is how long an upgrade may pause, so that the operator can watch its first nodes.
const canaryTime = 24 * time.Hour

// upgradeProblems returns a problem if nodes of different releases have all been running for canaryTime.
func upgradeProblems(nodes []nodeStatus) []clusterProblem {
	var releases, observers []string
	for _, n := range nodes {
		if n.Status != nil && n.Status.Uptime >= canaryTime.Seconds() && !slices.Contains(releases, n.Release) {
			releases, observers = append(releases, n.Release), append(observers, n.Address)
		}
	}
	if len(releases) < 2 {
		return nil
	}
	text := fmt.Sprintf("members have run the releases %s side by side for more than a day; finish the upgrade, or undo it", strings.Join(releases, " and "))
	return []clusterProblem{{httpnode.ProblemStatus{Kind: problemStuckUpgrade, Text: text}, observers}}
}

// settingWarnings returns the warnings that the nodes report, each once and with the nodes that have it.
func settingWarnings(nodes []nodeStatus) (warnings []string) {
	addresses := map[string][]string{}
	for _, n := range nodes {
		if n.Status == nil {
			continue
		}
		for _, text := range n.Status.Warnings {
			addresses[text] = append(addresses[text], n.Address)
		}
	}
	for text, at := range addresses {
		warnings = append(warnings, fmt.Sprintf("%s (%s)", text, strings.Join(at, ", ")))
	}
	slices.Sort(warnings)
	return warnings
}

// spareWarnings names each spare that the cluster could assign to a shard which is too large for it.
func spareWarnings(nodes []nodeStatus) (warnings []string) {
	for _, spare := range nodes {
		if spare.State != "unassigned" || spare.Status == nil || spare.Status.Most == 0 {
			continue
		}
		if spare.Status.ReplicaCount == 0 {
			continue // only an operator assigns it
		}
		at := slices.IndexFunc(nodes, func(n nodeStatus) bool {
			return n.State == "serving" && n.Status != nil && isTooSmallFor(spare.Status, n.Status)
		})
		if at < 0 {
			continue
		}
		owner := &nodes[at]
		remedy := "give it the same --max-memory"
		if ejectsValues(owner.Status) && !ejectsValues(spare.Status) {
			remedy = "it keeps all values in memory, so give it a --data-dir and the same --max-memory"
		}
		warnings = append(warnings, fmt.Sprintf("the spare %s has room for %d MiB, but shard %s takes %d MiB at %s; %s",
			spare.Address, spare.Status.Most>>20, owner.Shard, memoryNeededAt(spare.Status, owner.Status)>>20, owner.Address, remedy))
	}
	return warnings
}

// ejectsValues reports whether a node keeps values only on disk when its memory is short.
func ejectsValues(s *httpnode.Status) bool { return s.Most > 0 && !s.Volatile }

// isTooSmallFor reports whether the data of owner exceeds the memory of spare, and fits worse there than at owner.
func isTooSmallFor(spare, owner *httpnode.Status) bool {
	needed := memoryNeededAt(spare, owner)
	return needed > spare.Most && (owner.Most > spare.Most || needed > owner.Live)
}

// memoryNeededAt returns the live heap that spare needs for the data of owner.
func memoryNeededAt(spare, owner *httpnode.Status) uint64 {
	ejectable := uint64(owner.ResidentValueBytes + owner.ColdValueBytes)
	switch {
	case ejectsValues(spare) == ejectsValues(owner):
		return owner.Live
	case ejectsValues(owner):
		return owner.Live + ejectable
	default:
		return owner.Live - min(owner.Live, ejectable)
	}
}

// line returns the line that kvnode status prints for the problem.
func (p *clusterProblem) line() string {
	text := fmt.Sprintf("problem (%s): %s", p.Kind, p.Text)
	if p.Kind == core.ProblemFailingCommands && len(p.Observers) > 1 {
		text += "; they also fail at " + strings.Join(p.Observers[1:], ", ")
	}
	return text
}

// problemNotes returns the notes for the problems that a node reports of itself.
func (n *nodeStatus) problemNotes() (notes []string) {
	for _, p := range n.Status.Problems {
		switch isOwnDisk := p.Kind == core.ProblemSlowDisk && p.Member == n.Address; {
		case p.Kind == core.ProblemNoQuorum:
			notes = append(notes, "no quorum")
		case isOwnDisk && n.Status.SlowestSync > 0:
			took := time.Duration(n.Status.SlowestSync * float64(time.Second))
			notes = append(notes, fmt.Sprintf("slow disk: syncs take up to %v", took.Round(time.Millisecond)))
		case isOwnDisk:
			notes = append(notes, "slow disk")
		}
	}
	return notes
}
