package view

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core/shard"
)

// The planner decides all automatic membership changes (SPEC §12). Apply runs it again to validate
// entries, so a change to its decisions needs a new minimum release.

// Step is one change to the members or the shards.
type Step struct {
	Kind   StepKind
	Member string   // its address; empty for StepReshard
	Shard  shard.ID // for StepCopy and StepRelease
	Count  int      // for StepReshard: the number of shards
}

// StepKind is the kind of a Step.
type StepKind string

// The kinds of step.
const (
	StepCopy    StepKind = "copy"    // a spare becomes a replica of a shard
	StepRelease StepKind = "release" // a member hands its replica over
	StepLeave   StepKind = "leave"   // a member that an operator has removed leaves the cluster
	StepEvict   StepKind = "evict"   // an overdue member is removed
	StepReshard StepKind = "reshard" // the slots and the members are redistributed
)

// String describes the step to an operator.
func (s Step) String() string {
	switch s.Kind {
	case StepCopy:
		return fmt.Sprintf("copy shard %s to %s", s.Shard, s.Member)
	case StepRelease:
		return fmt.Sprintf("release %s from shard %s", s.Member, s.Shard)
	case StepLeave:
		return "remove " + s.Member
	case StepReshard:
		return "reshard to " + counted(s.Count, "shard")
	default:
		return fmt.Sprintf("%s %s", s.Kind, s.Member)
	}
}

func counted(n int, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return fmt.Sprintf("%d %s", n, noun)
}

// Obstacle describes a short shard, or a removal or eviction that cannot finish.
type Obstacle struct {
	Kind   ObstacleKind
	Member string   // for BlockedRemoval and BlockedEviction
	Shard  shard.ID // for ShortShard
	Text   string   // the cause and the remedy
}

// ObstacleKind is the kind of an Obstacle, and the code of the problem that reports it.
type ObstacleKind string

// The kinds of obstacle.
const (
	ShortShard      ObstacleKind = "missing-replica"
	BlockedRemoval  ObstacleKind = "removal-blocked"
	BlockedEviction ObstacleKind = "replacement-blocked"
)

// Decision is the result of PlanNext.
type Decision struct {
	Entry     Entry // takes the next step; nil if there is none
	Step      Step
	Obstacles []Obstacle // the faults that remain until a step is taken
}

// planner collects the Decision for a configuration.
type planner struct {
	observed
	Decision
}

// PlanNext returns the next safe step toward a cluster whose shards are complete, and that has neither draining nor
// overdue members. That needs a replica count.
func (c *Configuration) PlanNext(seen Observations) Decision {
	p := planner{observed: observed{c, seen}}
	switch {
	case c.ReplicaCount == 0:
		p.replaceWithoutCount()
	case c.Reshard.Phase == Copying: // it completes all shards, or is rolled back
	default:
		p.fillShards()
		p.evictOverdueMembers()
		p.removeMembers()
		p.trimShards()
	}
	return p.Decision
}

// offer makes step the decision, unless a more urgent one was offered before.
func (p *planner) offer(step Step, entry Entry) {
	if p.Entry == nil {
		p.Step = step
		p.Entry = entry
	}
}

func (p *planner) offerAdvance(kind StepKind, m *Member, id shard.ID) {
	step := Step{Kind: kind, Member: m.Address, Shard: id}
	p.offer(step, Advance{Epoch: p.Epoch, Step: step, Seen: p.seen})
}

// Advance is the log entry that takes a step in a cluster with a replica count. It is ignored unless the planner still
// chooses that step.
type Advance struct {
	Epoch uint64
	Step  Step // StepCopy, StepRelease or StepLeave
	Seen  Observations
}

func (e Advance) apply(c *pendingConfig) Outcome {
	if e.Epoch != c.Epoch {
		return Outcome{}
	}
	if planned, ok := c.PlanNext(e.Seen).Entry.(Advance); !ok || planned.Step != e.Step {
		return Outcome{}
	}
	i := c.MemberAt(e.Step.Member)
	switch m := &c.Members[i]; {
	case e.Step.Kind == StepCopy:
		c.assignShard(m.Life, e.Step.Shard, c.Layout)
	case e.Step.Kind == StepRelease:
		c.closeAssignment(c.currentAssignment(m.Life))
	case slices.Contains(e.Seen.Unavailable, m.Life):
		c.expelMember(i)
	default:
		c.beginLeaving(m)
	}
	return Outcome{Result: Done}
}
