package view

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/token"
)

// A backup may be divided among several members. Each reports its part, so the configuration shows whether the parts
// add up to the whole backup (SPEC §27). A new cluster imports nothing until they do, so the operator can still replace
// a wrong part.

// Backup identifies a backup.
type Backup struct {
	ID     uint64          // a checksum of its contents
	Source token.ClusterID // the cluster of which it is a snapshot; zero for backups of nodes
	Time   string          // when it was taken, for messages
}

// BackupPart is the part of a backup that one node imports. The zero value stands for imports of unknown origin.
type BackupPart struct {
	Backup       Backup
	Index, Count int // 1 <= Index <= Count <= shard.Slots
}

// Has reports whether the part includes the keys of a slot.
func (p BackupPart) Has(slot shard.Slot) bool { return int(slot)%p.Count == p.Index-1 }

// PartStage is the progress of a member's part of a backup.
type PartStage uint8

// The stages of a part, in their order.
const (
	PartUnknown   PartStage = iota // the member has reported no part
	PartHeld                       // it must wait for the other parts
	PartImporting                  // it may import its part
	PartImported
)

// restore is the state of the import of one backup. It stays when it is complete, so that a late entry cannot reopen it.
type restore struct {
	Backup   Backup
	Parts    []reportedPart // the pending parts of members, and all imported parts
	Started  bool           // its keys may be imported
	Accepted bool           // the operator wants it served, even if it is incomplete or conflicts with another backup
	Damaged  bool           // a shard has lost all its replicas during the import
}

// reportedPart is a part that an incarnation has reported.
type reportedPart struct {
	Life         IncarnationID
	Index, Count int
	Imported     bool
}

// PartReport is the log entry in which a member reports that it has a part of a backup, or that it has imported it.
type PartReport struct {
	Life     IncarnationID
	Part     BackupPart
	Imported bool
}

// AcceptRestore is the log entry that lets the cluster serve the backup with the given id, whichever parts it has.
type AcceptRestore struct{ Backup uint64 }

func (e PartReport) apply(c *pendingConfig) Outcome {
	i, stage := c.MemberOf(e.Life), c.PartStage(e.Life)
	if i < 0 || !c.TracksRestores() || stage == PartImported || stage != PartUnknown && !e.Imported {
		return Outcome{}
	}
	c.awaitsRestore = c.AwaitsRestore()
	if stage == PartUnknown {
		if c.restoreOf(e.Part.Backup.ID) == nil {
			c.restores = append(c.restores, restore{Backup: e.Part.Backup})
		}
		r := c.restoreOf(e.Part.Backup.ID)
		r.Parts = append(r.Parts, reportedPart{Life: e.Life, Index: e.Part.Index, Count: e.Part.Count})
	}
	if e.Imported {
		_, part := c.partOf(e.Life)
		part.Imported, c.Members[i].Restoring = true, false
	}
	c.startEpoch()
	return Outcome{Result: Done}
}

func (e AcceptRestore) apply(c *pendingConfig) Outcome {
	if !c.CanAcceptRestore(e.Backup) {
		return Outcome{}
	}
	c.restoreOf(e.Backup).Accepted = true
	c.startEpoch()
	return Outcome{Result: Done}
}

// advanceRestores lets the imports start once all parts are there, and lets a new cluster serve once they are done. Only
// entries that start an epoch can have these consequences.
func (c *pendingConfig) advanceRestores() {
	c.forgetLostParts()
	isWhole := c.HasWholeBackups()
	if !c.awaitsRestore || isWhole && len(c.membersWithoutPart()) == 0 {
		for i := range c.restores {
			c.restores[i].Started = true
		}
	}
	isImporting := slices.ContainsFunc(c.restores, func(r restore) bool {
		return slices.ContainsFunc(r.Parts, func(p reportedPart) bool { return !p.Imported })
	})
	if isWhole && !isImporting && c.RestoringMember() == "" {
		c.awaitsRestore = false
	}
}

// noteLossOfImports marks the backups that a new cluster is importing as damaged, if some of slots have lost their last
// replica. The members do not import those keys again.
func (c *pendingConfig) noteLossOfImports(slots *shard.Set) {
	if !c.awaitsRestore {
		return
	}
	kept := c.slotsWhere(func(a *Assignment) bool { return a.Stage == Serving || a.Stage == Closed && !a.Dead })
	for i := range c.restores {
		if r := &c.restores[i]; r.Started && !kept.Contains(slots) {
			r.Damaged, r.Accepted = true, false
		}
	}
}

// HasLostImports reports whether one of the IncompleteRestores has lost keys that were imported.
func (c *Configuration) HasLostImports() bool {
	return slices.ContainsFunc(c.restores, func(r restore) bool { return r.Damaged && !r.Accepted })
}

// forgetLostParts removes the parts whose incarnations have ended before they were imported. It also removes a backup
// that has left no trace, unless the cluster would then have none to wait for.
func (c *pendingConfig) forgetLostParts() {
	for i := range c.restores {
		r := &c.restores[i]
		r.Parts = slices.DeleteFunc(r.Parts, func(p reportedPart) bool { return !p.Imported && c.MemberOf(p.Life) < 0 })
	}
	isGone := func(r restore) bool { return !r.Started && len(r.Parts) == 0 }
	if slices.ContainsFunc(c.restores, func(r restore) bool { return !isGone(r) }) {
		c.restores = slices.DeleteFunc(c.restores, isGone)
	}
}

func cloneRestores(restores []restore) []restore {
	restores = slices.Clone(restores)
	for i := range restores {
		restores[i].Parts = slices.Clone(restores[i].Parts)
	}
	return restores
}

// HasRestore reports whether the cluster has imported a backup with known parts, or is about to.
func (c *Configuration) HasRestore() bool { return len(c.restores) > 0 }

// TracksRestores reports whether all members know the entries PartReport and AcceptRestore.
func (c *Configuration) TracksRestores() bool { return c.Enables(release.RestoreTracking) }

// AwaitsRestore reports whether the cluster was created from backups, and serves no keys yet. Once it is false, it stays
// false.
func (c *Configuration) AwaitsRestore() bool { return c.awaitsRestore || c.RestoringMember() != "" }

// PartStage returns the progress of an incarnation's part of a backup.
func (c *Configuration) PartStage(incarnation IncarnationID) PartStage {
	switch r, part := c.partOf(incarnation); {
	case part == nil:
		return PartUnknown
	case part.Imported:
		return PartImported
	case r.Started:
		return PartImporting
	}
	return PartHeld
}

// HasWholeBackups reports whether members have reported parts, and each of their backups is complete or accepted.
func (c *Configuration) HasWholeBackups() bool {
	return len(c.restores) > 0 && !slices.ContainsFunc(c.restores, c.isIncomplete)
}

// CanAcceptRestore reports whether the entry AcceptRestore would have an effect for the backup with the given id.
func (c *Configuration) CanAcceptRestore(backup uint64) bool {
	r := c.restoreOf(backup)
	return r != nil && !r.Accepted
}

// isIncomplete reports whether r needs the operator.
func (c *Configuration) isIncomplete(r restore) bool {
	return !r.Accepted && (r.Damaged || r.slots() != shard.All() || c.rivalOf(&r) != nil)
}

// rivalOf returns another snapshot of the source cluster of r, or nil. Together they would give a new cluster a state
// that never existed. A cluster that already serves merges them, like any other imports.
func (c *Configuration) rivalOf(r *restore) *restore {
	for i := range c.restores {
		if other := &c.restores[i]; c.awaitsRestore && r.Backup.Source != 0 && other.Backup.Source == r.Backup.Source && other.Backup.ID != r.Backup.ID {
			return other
		}
	}
	return nil
}

// slots returns the slots that the parts of r include.
func (r *restore) slots() (slots shard.Set) {
	for _, p := range r.Parts {
		for slot := p.Index - 1; slot < shard.Slots; slot += p.Count {
			slots.Add(shard.Slot(slot))
		}
	}
	return slots
}

func (c *Configuration) restoreOf(backup uint64) *restore {
	if i := slices.IndexFunc(c.restores, func(r restore) bool { return r.Backup.ID == backup }); i >= 0 {
		return &c.restores[i]
	}
	return nil
}

func (c *Configuration) partOf(incarnation IncarnationID) (*restore, *reportedPart) {
	for i := range c.restores {
		r := &c.restores[i]
		if at := slices.IndexFunc(r.Parts, func(p reportedPart) bool { return p.Life == incarnation }); at >= 0 {
			return r, &r.Parts[at]
		}
	}
	return nil, nil
}

// membersWithoutPart returns the addresses of the members that are Restoring, but have reported no part.
func (c *Configuration) membersWithoutPart() (addresses []string) {
	for i := range c.Members {
		if m := &c.Members[i]; m.Restoring && c.PartStage(m.Life) == PartUnknown {
			addresses = append(addresses, m.Address)
		}
	}
	return addresses
}
