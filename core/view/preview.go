package view

import (
	"fmt"
	"slices"
)

// Plan is the expected course of a change, provided that no member fails or returns.
type Plan struct {
	Result    Result     // Done if the change is accepted
	Refusal   string     // otherwise the reason and the remedy
	Steps     []Step     // in order, including those in progress
	Obstacles []Obstacle // remaining at the end
	Shards    [][]string // the members of each shard at the end; shard 1 has index 0
	Spares    []string   // at the end
}

// assumedReplicaCount is the number of owners that a removal should leave to a shard in a cluster without a replica
// count. It is the lowest with which a quorum survives a failure.
const assumedReplicaCount = 3

// maxStepsPerMember bounds the length of a plan. Apply computes plans, so a cycle would stop all nodes.
const maxStepsPerMember = 8

// Preview runs the planner to its end on a copy of c to which change is applied.
func (c *Configuration) Preview(change Change, seen Observations) Plan {
	plan, _ := observed{c, seen}.judge(change)
	return plan
}

// judge returns the plan for a change, and reports whether its members leave without draining.
func (c observed) judge(change Change) (plan Plan, abruptly bool) {
	abruptly = c.ReplicaCount == 0
	plan = c.planChange(change, abruptly)
	mayMerge := change.Merge && len(c.Shards) > 1 // the members must then stay until the reshard is over
	if plan.Result != Done && change.Force && !abruptly && !mayMerge {
		return c.planChange(change, true), true
	}
	return plan, abruptly
}

func (c observed) planChange(change Change, abruptly bool) Plan {
	var refused *refusal
	begun := c.after(func(draft *pendingConfig) { refused = draft.begin(change, c.seen, abruptly) })
	if refused != nil {
		return Plan{Result: refused.result, Refusal: refused.text}
	}
	plan, end := c.runToEnd(begun)
	switch {
	case change.Force && abruptly:
		at := slices.IndexFunc(change.Addresses, func(address string) bool { return end.MemberAt(address) >= 0 })
		if at >= 0 && change.Kind == RemoveMembers && end.voterMargin() <= 0 { // it would give up its replica, and keep its vote
			plan.Refusal = describeBlockedRemoval(&end.Members[end.MemberAt(change.Addresses[at])], obstacleOfVoters, false)
		}
	case change.Kind == RemoveMembers && abruptly:
		plan.Refusal = c.costOfAbruptRemoval(change, begun)
	case change.Kind == RemoveMembers, change.Kind == ChangeReplicaCount:
		plan.Refusal = c.costOfChange(change, plan, end)
	}
	if plan.Refusal != "" {
		plan.Result = Unsafe
	}
	return plan
}

// runToEnd returns the plan that leads from c through begun to end, in which the planner has no step left.
func (c observed) runToEnd(begun observed) (plan Plan, end observed) {
	end = begun.settle()
	plan = Plan{Result: Done, Steps: c.stepsInProgress(begun, end)}
	next := end.PlanNext(c.seen)
	for ; next.Entry != nil && len(plan.Steps) < maxStepsPerMember*len(begun.Members); next = end.PlanNext(c.seen) {
		advanced := end.after(func(draft *pendingConfig) { next.Entry.apply(draft) })
		if advanced.Epoch == end.Epoch {
			break // the observations contradict each other
		}
		plan.Steps = append(plan.Steps, next.Step)
		end = advanced.settle()
	}
	plan.Obstacles = next.Obstacles
	plan.Shards = make([][]string, len(end.Shards))
	for _, m := range end.Members {
		if m.Shard != 0 {
			plan.Shards[m.Shard-1] = append(plan.Shards[m.Shard-1], m.Address)
		} else if end.isSpare(m.Life) {
			plan.Spares = append(plan.Spares, m.Address)
		}
	}
	return plan, end
}

// stepsInProgress returns the steps that lead from c through begun to settled without the planner.
func (c observed) stepsInProgress(begun, settled observed) (steps []Step) {
	if begun.Reshard.Phase == Copying {
		steps = append(steps, Step{Kind: StepReshard, Count: begun.Reshard.Count})
	}
	for i, m := range c.Members {
		at := settled.MemberAt(m.Address)
		switch held := c.AssignmentsOf(m.Life); {
		case c.IsProxy(i):
		case at < 0:
			steps = append(steps, Step{Kind: StepLeave, Member: m.Address})
		case !c.isOwner(&m) && settled.isOwner(&settled.Members[at]):
			steps = append(steps, Step{Kind: StepCopy, Member: m.Address, Shard: settled.Members[at].Shard})
		case len(held) > 0 && !settled.hasAssignments(m.Life):
			steps = append(steps, Step{Kind: StepRelease, Member: m.Address, Shard: held[0].Shard})
		}
	}
	order := []StepKind{StepReshard, StepCopy, StepRelease, StepLeave}
	slices.SortStableFunc(steps, func(a, b Step) int { return slices.Index(order, a.Kind) - slices.Index(order, b.Kind) })
	return steps
}

// costOfChange returns the reason to refuse a change whose plan leads to end, or "". Obstacles that the cluster has
// anyway count only if they concern the members of the change.
func (c observed) costOfChange(change Change, plan Plan, end observed) string {
	_, unchanged := c.runToEnd(c)
	isBlocked := func(address string) bool {
		return end.MemberAt(address) >= 0 && (slices.Contains(change.Addresses, address) || unchanged.MemberAt(address) < 0)
	}
	losesCopies := !change.Force && end.totalMissingCopies() > unchanged.totalMissingCopies()
	for _, o := range plan.Obstacles {
		if o.Kind == BlockedRemoval && isBlocked(o.Member) {
			return o.Text
		}
	}
	for _, o := range plan.Obstacles {
		if o.Kind == ShortShard && losesCopies {
			return "after this change, " + o.Text + ". To accept that, use --force"
		}
	}
	if at := slices.IndexFunc(change.Addresses, isBlocked); at >= 0 {
		return change.Addresses[at] + " cannot be removed before the earlier removals have finished; kvnode status shows their problems"
	}
	return ""
}

func (c observed) totalMissingCopies() (sum int) {
	for i := range c.Shards {
		sum += c.missingCopies(&c.Shards[i])
	}
	return sum
}

// costOfAbruptRemoval is costOfChange for a cluster without a replica count.
func (c observed) costOfAbruptRemoval(change Change, begun observed) string {
	for i := range c.Members {
		m := &c.Members[i]
		if m.Life == 0 || !slices.Contains(change.Addresses, m.Address) {
			continue
		}
		if cost := c.costOfLosing(m, begun); cost != "" {
			return describeBlockedRemoval(m, cost, false)
		}
	}
	return ""
}

func (c observed) costOfLosing(m *Member, begun observed) string {
	if l := c.logThatBlocksRemoval(m.Life); l != nil && !c.isUp(m) {
		return describeNeededVoter(l) + "; start the members that are down"
	}
	switch s := begun.Shard(m.Shard); {
	case s == nil || !c.isOwner(m):
	case 2*len(begun.membersWhere(s.Serving, begun.isUp)) <= len(s.Serving):
		return fmt.Sprintf("shard %s would have no quorum; start its members that are down, or remove them first", s.ID)
	case len(s.Serving) < assumedReplicaCount && c.isCopy(m):
		return fmt.Sprintf("shard %s would be left with %s; first run kvnode member add ADDRESS --shard %[1]s, "+
			"or set a replica count with kvnode shard replicas", s.ID, counted(len(s.Serving), "replica"))
	}
	if c.isUp(m) && begun.voterMargin() <= 0 {
		return obstacleOfVoters
	}
	return ""
}
