package view

import (
	"fmt"
	"slices"
)

// A draining member keeps its replica until the shard is complete without it, and its vote until it has handed that
// replica over. Its end then costs no shard log a voter.

const obstacleOfVoters = "too many of the remaining voters of the configuration log are down; start them, or remove them first"

// removeMembers advances the removals that operators have requested.
func (p *planner) removeMembers() {
	if !slices.ContainsFunc(p.Members, func(m Member) bool { return m.Draining || m.Leaving }) {
		return
	}
	margin := p.voterMargin()
	fillable, _ := p.fillableShards()
	for i := range p.Members {
		m := &p.Members[i]
		if !m.Draining && !m.Leaving {
			continue
		}
		if obstacle := p.remove(m, margin); obstacle != "" {
			lacksQuorum := p.isSilent(m) && p.logThatBlocksRemoval(m.Life) != nil // which a reshard needs too
			text := describeBlockedRemoval(m, obstacle, fillable < len(p.Shards) && !lacksQuorum)
			p.Obstacles = append(p.Obstacles, Obstacle{Kind: BlockedRemoval, Member: m.Address, Text: text})
		}
	}
}

func describeBlockedRemoval(m *Member, obstacle string, canMerge bool) string {
	text := fmt.Sprintf("%s cannot be removed: %s", m.Address, obstacle)
	switch {
	case obstacle == obstacleOfVoters: // no option overrides it
		return text
	case canMerge:
		return text + ". To continue with fewer shards, use kvnode member remove --merge"
	default:
		return text + ". To accept the risk, use kvnode member remove --force"
	}
}

// remove offers the next step in the removal of m, if there is one. It returns the reason why the removal cannot
// finish, or "".
func (p *planner) remove(m *Member, voterMargin int) (obstacle string) {
	switch {
	case p.AwaitsRestore():
		return "the cluster has not finished its restore"
	case p.isSilent(m):
		return p.removeWithoutHandover(m)
	case !p.isUp(m):
		return "it does not respond, is shutting down or has a full disk; wait until it is back, or stop it"
	case m.Shard != 0 && !p.isOwner(m) && len(p.Shard(m.Shard).Serving) > 0: // it has no copy yet
		p.offerAdvance(StepRelease, m, m.Shard)
	case m.Shard != 0:
		p.release(m)
		obstacle = p.obstacleToReplacement(m)
	case m.Draining && voterMargin <= 1, !m.Unseated && voterMargin <= 0: // the margin includes a draining member
		return obstacleOfVoters
	case p.Entry == nil && m.Draining && !p.hasAssignments(m.Life) && !p.isVoterLeaving():
		p.offerAdvance(StepLeave, m, 0)
	}
	for _, a := range p.AssignmentsOf(m.Life) {
		absent := p.absentFromHandover(a)
		switch {
		case absent == "" || p.Members[p.MemberAt(absent)].Draining:
		case obstacle == "":
			return describeAbsence(absent)
		default:
			return describeAbsence(absent) + ". Also, " + obstacle
		}
	}
	return obstacle
}

func describeAbsence(address string) string {
	return fmt.Sprintf("its shard needs %s, which is unavailable; bring that member back, or remove it first", address)
}

// isVoterLeaving reports whether an available member is about to give up its vote. Members leave one at a time, so that
// those which stay are promoted in between.
func (c observed) isVoterLeaving() bool {
	return slices.ContainsFunc(c.Members, func(m Member) bool { return m.Leaving && !m.Unseated && c.isUp(&m) })
}

// removeWithoutHandover is remove for a silent member.
func (p *planner) removeWithoutHandover(m *Member) (obstacle string) {
	if p.hasPartToImport(m.Life) || slices.Contains(p.seen.Importing, m.Life) {
		return "it is down, and has yet to import a backup; start it"
	}
	if l := p.logThatBlocksRemoval(m.Life); l != nil {
		return describeNeededVoter(l) + "; start the members that are down"
	}
	if !p.AreSlotsServedWithout(m.Life, p.seen.Unavailable) {
		return "no replica of its shard is up; start one of them"
	}
	if p.isOwner(m) && p.isCopy(m) && !p.isReplaced(m) {
		return p.obstacleToReplacement(m)
	}
	p.offerAdvance(StepLeave, m, 0)
	return ""
}

// logThatBlocksRemoval returns a shard log that needs the given unavailable voter, or nil. An available half of the
// voters includes one with all committed entries. That is enough if the log is sealed, or if all other voters are being
// removed, which makes this half a quorum. Evictions do not rely on that, because release 0.6.0 applies them too.
func (c observed) logThatBlocksRemoval(voter IncarnationID) *ShardLog {
	for i := range c.Logs {
		l := &c.Logs[i]
		available := 0
		othersGo := true
		for _, other := range l.Voters {
			if c.isAvailable(other) {
				available++
			} else if !c.isEndedOrRemoved(other) {
				othersGo = false
			}
		}
		isPreserved := (l.Fixed || othersGo) && 2*available >= len(l.Voters)
		if !isPreserved && c.needsVoter(l, voter, c.isAvailable) {
			return l
		}
	}
	return nil
}

// isEndedOrRemoved reports whether an incarnation has ended, or its removal has been accepted.
func (c *Configuration) isEndedOrRemoved(life IncarnationID) bool {
	i := c.MemberOf(life)
	return i < 0 || c.Members[i].Draining || c.Members[i].Leaving
}
