package view

import (
	"fmt"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/core/shard"
)

// IncompleteRestores returns the ids of the backups that are missing parts, have lost keys or conflict with each other,
// unless the operator has accepted them.
func (c *Configuration) IncompleteRestores() (ids []string) {
	for _, r := range c.restores {
		if c.isIncomplete(r) {
			ids = append(ids, fmt.Sprintf("%016x", r.Backup.ID))
		}
	}
	return ids
}

// DescribeIncompleteRestores describes the fault of each of the IncompleteRestores, and the holders of its parts.
func (c *Configuration) DescribeIncompleteRestores() string {
	var facts []string
	for _, r := range c.restores {
		if !c.isIncomplete(r) {
			continue
		}
		text := fmt.Sprintf("backup %016x of %s ", r.Backup.ID, r.Backup.Time)
		switch missing := r.missingParts(); {
		case r.Damaged:
			text += "has lost imported keys, because all replicas of a shard have lost their data"
		case len(r.Parts) == 0:
			text += "is no longer on any member"
		case len(missing) == 0:
			text += fmt.Sprintf("is another snapshot of the same cluster as backup %016x (%s)", c.rivalOf(&r).Backup.ID, c.describeParts(&r))
		case len(missing) == 1:
			text += fmt.Sprintf("is missing part %s (%s)", missing[0], c.describeParts(&r))
		default:
			text += fmt.Sprintf("is missing parts %s (%s)", abridge(missing), c.describeParts(&r))
		}
		facts = append(facts, text)
	}
	if silent := c.membersWithoutPart(); len(silent) > 0 {
		facts = append(facts, "no part has been reported by "+abridge(silent))
	}
	return strings.Join(facts, "; ")
}

// missingParts names the parts that would complete r, in the finest division that it has.
func (r *restore) missingParts() (names []string) {
	count, slots := 1, r.slots()
	for _, p := range r.Parts {
		count = max(count, p.Count)
	}
	for index := range count {
		for slot := index; slot < shard.Slots; slot += count {
			if !slots.Has(shard.Slot(slot)) {
				names = append(names, fmt.Sprintf("%d/%d", index+1, count))
				break
			}
		}
	}
	return names
}

func (c *Configuration) describeParts(r *restore) string {
	var holders []string
	for _, p := range r.Parts {
		holder := "a former member had"
		if i := c.MemberOf(p.Life); i >= 0 {
			holder = c.Members[i].Address + " has"
		}
		holders = append(holders, fmt.Sprintf("%s %d/%d", holder, p.Index, p.Count))
	}
	slices.Sort(holders)
	return abridge(holders)
}

// abridge joins the first items with commas, and counts the others.
func abridge(items []string) string {
	const shown = 16
	if len(items) <= shown {
		return strings.Join(items, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(items[:shown], ", "), len(items)-shown)
}
