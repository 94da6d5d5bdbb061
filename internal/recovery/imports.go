package recovery

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/view"
)

// storedImport is a key that an unfinished restore has yet to import. Its value stays on disk.
type storedImport struct {
	core.BackupEntry // without the value

	isLost bool
	source *replica
	record []byte // the key of its record
}

// addImport adds the import in a record, if it has one.
func (r *replica) addImport(record core.Record) error {
	entry, isImport, err := core.BackupEntryOf(record)
	lost := record.LostImport()
	switch {
	case lost != nil:
		entry = *lost
	case err != nil:
		return errors.Join(core.ErrDamaged, err)
	case !isImport:
		return nil
	}
	entry.Value = nil
	r.imports = append(r.imports, &storedImport{BackupEntry: entry, isLost: lost != nil, source: r, record: slices.Clone(record.Key)})
	r.Clock = max(r.Clock, entry.Time)
	return nil
}

// replaces reports whether i takes precedence over another import of its key, which may be nil.
func (i *storedImport) replaces(other *storedImport) bool {
	return other == nil || i.Time > other.Time || i.Time == other.Time && other.isLost
}

// read returns the entry with its value.
func (i *storedImport) read() (core.BackupEntry, error) {
	record, errRead := i.source.readRecord(i.record)
	entry, _, err := core.BackupEntryOf(record)
	if err := cmp.Or(errRead, err); err != nil {
		return entry, fmt.Errorf("%s: %w", i.source.Path, err)
	}
	return entry, nil
}

// addImports adds the keys that restores have yet to import.
func (p *Plan) addImports() {
	for _, r := range p.replicas {
		switch {
		case len(r.imports) == 0 || p.newest == nil:
		case r.mayLackPendingWrites() && r.readable > 0 && !p.mayBeImporting(r):
			p.Report.warn("the keys of a backup in %s are left out, because the cluster shows no unfinished restore", r.Path)
			continue // the deletions of these records may be lost
		case r.Configuration == nil:
			p.Report.warn("%s holds a restored backup, and has never joined the cluster; "+
				"its keys are included, so omit it if it is unrelated", r.Path)
		case p.hasRestoreEnded(r):
			continue // its keys may have been deleted since
		}
		for _, e := range r.imports {
			if e.replaces(p.imports[e.Key]) {
				p.imports[e.Key] = e
			}
		}
	}
}

// hasRestoreEnded reports whether the newest configuration shows that the restore of r has ended. r must have a
// configuration.
func (p *Plan) hasRestoreEnded(r *replica) bool {
	life := r.Incarnation
	if p.newest.PartStage(life) == view.PartImported {
		return true
	}
	isRestoring := func(c *view.Configuration) bool {
		i := c.MemberOf(life)
		return i >= 0 && c.Members[i].Restoring
	}
	return isRestoring(r.Configuration) && p.newest.MemberOf(life) >= 0 && !isRestoring(p.newest)
}

func (p *Plan) mayBeImporting(r *replica) bool {
	stage := p.newest.PartStage(r.Incarnation)
	return p.newest.AwaitsRestore() || stage == view.PartHeld || stage == view.PartImporting
}
