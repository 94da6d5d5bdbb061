package view

import (
	"fmt"
	"slices"
	"strings"
)

// Half of the voters of a shard log intersect every quorum, so together they hold all its commands, and all plain writes
// that a majority has confirmed. Only a forced removal may leave a log with fewer (SPEC §12).

// Refusal returns the reason why the removal has to be forced, or "" if it need not be, or has another outcome anyway.
// The members in missing do not count as voters that are up. The member itself may, since it hands over its data first.
func (o Remove) Refusal(c *Configuration, missing []IncarnationID) string {
	i := c.MemberAt(o.Address)
	if i < 0 {
		return ""
	}
	m := &c.Members[i]
	isUp := observed{c, Observations{Unavailable: slices.Concat(o.Down, missing)}}.isAvailable
	if c.isLastHolderOfShard(m.Life, o.Down) || m.Leaving && !slices.Contains(o.Down, m.Life) {
		return ""
	}
	l := c.logAtRisk(m.Life, isUp)
	if l == nil {
		return ""
	}
	var down []string
	for _, other := range c.Members {
		if slices.Contains(l.Voters, other.Life) && !isUp(other.Life) {
			down = append(down, other.Address)
		}
	}
	cause := fmt.Sprintf("fewer than half of the %s of shard %s are up, so they may lack committed writes; start %s",
		counted(len(l.Voters), "voter"), l.Shard, strings.Join(down, " or "))
	return describeBlockedRemoval(m, cause, false)
}

// AnyMember is the argument of LogAtRiskWithout that assumes that no member has lost its disk.
func AnyMember(IncarnationID) bool { return true }

// LogAtRiskWithout returns a shard log that may lose committed entries if voter ends, or nil. hasData reports whether
// another member is known to have its disk.
func (c *Configuration) LogAtRiskWithout(voter IncarnationID, hasData func(IncarnationID) bool) *ShardLog {
	return c.logAtRisk(voter, func(id IncarnationID) bool { return id != voter && hasData(id) })
}

// logAtRisk returns a shard log of voter whose committed entries the members that have their data may not have, or nil.
func (c *Configuration) logAtRisk(voter IncarnationID, hasData func(IncarnationID) bool) *ShardLog {
	survives := func(id IncarnationID) bool { return !c.HasEnded(id) && hasData(id) }
	for i := range c.Logs {
		log := &c.Logs[i]
		if log.Dead || !slices.Contains(log.Voters, voter) {
			continue
		}
		voters := len(log.Voters)
		survivors := 0
		for _, id := range log.Voters {
			if survives(id) {
				survivors++
			} else if c.wasSealedWithout(log, id) {
				voters--
			}
		}
		if 2*survivors < voters && !c.isHandedOver(log, survives) {
			return log
		}
	}
	return nil
}

// wasSealedWithout reports whether a log is sealed, and voter had ended by the time it was closed. A quorum of the other
// voters then holds all its entries.
func (c *Configuration) wasSealedWithout(log *ShardLog, voter IncarnationID) bool {
	return log.Fixed && slices.ContainsFunc(c.AssignmentsOf(voter), func(a *Assignment) bool { return a.Dead && a.Round == log.Round })
}

// isHandedOver reports whether a log is sealed, and surviving members have reported its last entry for all its slots.
func (c *Configuration) isHandedOver(log *ShardLog, survives func(IncarnationID) bool) bool {
	if !log.Fixed {
		return false
	}
	missing := log.Slots
	for _, report := range c.Reports {
		for i := range report.Have {
			if part := &report.Have[i]; survives(report.Life) && part.Vector.Get(log.Replica) >= log.Finals[0].Seq {
				missing = missing.Minus(&part.Slots)
			}
		}
	}
	return missing.IsEmpty()
}
