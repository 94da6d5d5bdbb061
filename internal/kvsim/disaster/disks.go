package disaster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
	"github.com/sequitur-kv/sequitur/internal/recovery"
)

// recoverEntries merges the remaining disks of a run, and returns the entries for a new cluster.
func recoverEntries(r *harness.Run) (entries []core.BackupEntry, err error) {
	var directories []recovery.Directory
	for _, s := range r.Servers {
		// The operator leaves out the nodes that have formed another cluster since.
		isForeign := s.Adopted != nil && s.Adopted.Cluster != r.Known.Cluster
		if !r.IsDead(s.Index) && !isForeign {
			directories = append(directories, directoryOf(r, s))
		}
	}
	plan, err := recovery.NewPlan(context.Background(), directories, func() {})
	if errors.Is(err, recovery.ErrNoData) {
		return nil, nil // the new cluster starts empty
	}
	if err == nil {
		err = plan.Keys(context.Background(), func(e *core.BackupEntry) error {
			entries = append(entries, *e)
			return nil
		})
	}
	if err != nil {
		return nil, fmt.Errorf("the remaining disks cannot be recovered: %w", err)
	}
	return entries, nil
}

// directoryOf returns the data directory of a server, with the data that its earlier incarnations have set aside.
func directoryOf(r *harness.Run, s *harness.Server) (directory recovery.Directory) {
	var written []core.Record
	finish := func() {
		directory = slices.Insert(directory, 0, database(r.Names[s.Index], written))
	}
	for _, step := range r.World.Log(s.ID()) {
		if shell.StartsOver(step) {
			finish()
		}
		written = shell.ReadRecords(step, written)
	}
	finish()
	return directory
}

// database returns the database to which the given records were written.
func database(path string, written []core.Record) recovery.Database {
	records := shell.LatestRecords(written)
	return recovery.Database{Path: path, Records: func(from []byte) iter.Seq2[core.Record, error] {
		return func(yield func(core.Record, error) bool) {
			for _, record := range records {
				if bytes.Compare(record.Key, from) >= 0 && !yield(record, nil) {
					return
				}
			}
		}
	}}
}

// checkEntries returns an error if a recovered value was never written, or if one on a remaining disk is missing.
func checkEntries(r *harness.Run, entries []core.BackupEntry) error {
	for _, e := range entries {
		if !e.IsIdempotencyRecord() && !wasWritten(r, e.Key, string(e.Value)) {
			return fmt.Errorf("the value %s was recovered for %s, but no request wrote it", e.Value, e.Key)
		}
	}
	for _, s := range r.Servers {
		if !r.IsMember(s.Index) || !r.World.Up(s.ID()) || r.Impact.DiskLied {
			continue
		}
		for _, key := range r.Keys {
			v := s.Machine.Lookup(key)
			if v == nil || !harness.IsSlotAssigned(s.Machine, shard.SlotOf(key)) || mayBeGone(r, v) {
				continue
			}
			at := slices.IndexFunc(entries, func(e core.BackupEntry) bool { return e.Key == key })
			if at < 0 || entries[at].TTL == 0 && entries[at].Time < v.Clock() {
				return fmt.Errorf("the disk of %s has the write %s of %s, but neither it nor a later one was recovered",
					r.Names[s.Index], v.Dot, key)
			}
		}
	}
	return nil
}

// mayBeGone reports whether anything in a run may have removed a value: a later deletion or expiry, also in a backup, or
// a transaction.
func mayBeGone(r *harness.Run, v *store.Version) bool {
	if v.Deleted || v.Expires() != 0 || r.Known.Posted[v.Key] {
		return true
	}
	for w := range r.Known.WritesAndProposals {
		if w.Key == v.Key && w.Order.Clock >= v.Clock() && (w.Deleted || w.TTL != 0) {
			return true
		}
	}
	return slices.ContainsFunc(slices.Concat(r.Backups...), func(i harness.Import) bool {
		return i.Key == v.Key && i.Time >= v.Clock() && i.Deleted
	})
}
