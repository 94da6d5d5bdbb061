package harness

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
	"github.com/sequitur-kv/sequitur/netsim"
)

// All backups are taken from the same earlier cluster, so several may contain the same write.
const (
	numBackupWrites = 60
	maxBackupAge    = 60 * netsim.Second // maximum age at the start of the run
)

// Import is an entry of a backup, which a node imports.
type Import struct {
	core.BackupEntry
	Server int
	Number int // position in the backup, from 1, unless entries have been left out
}

// String returns the display name of the import.
func (i *Import) String() string { return fmt.Sprintf("import %d of n%d", i.Number, i.Server+1) }

// generateBackupWrite generates a write of the cluster that the backups come from.
func (s *Cluster) generateBackupWrite(seed netsim.Seed, number int, keys []string) Import {
	draw := seed.Stream("saved", uint64(number))
	o := Import{BackupEntry: core.BackupEntry{Key: keys[draw.Below(uint64(len(keys)))], Value: fmt.Appendf(nil, `"saved-%d"`, number)}}
	at := draw.Between(0, maxBackupAge) - maxBackupAge
	if draw.Below(2) == 0 {
		at = draw.Between(0, s.Late.Max)
	}
	// The logical counter distinguishes writes within one millisecond.
	o.Time = hlc.At((netsim.DefaultEpoch+int64(at))/int64(netsim.Millisecond)) + hlc.Time(number)
	switch draw.Below(5) {
	case 0:
		o.Deleted, o.Value = true, nil
	case 1:
		o.TTL = uint32(1 + draw.Below(120))
	}
	return o
}

// DrawBackups returns the backup of each server for a seed, with writes of the given keys. No import is newer than the
// start of its node.
func (s *Cluster) DrawBackups(seed netsim.Seed, keys []string) [][]Import {
	backups, starts := make([][]Import, s.Servers), s.chooseStartTimes(seed)
	for node := range s.Servers {
		draw := seed.Stream("backup", uint64(node))
		late := node >= s.NumInitialMembers() && !s.Core.KeepTombstones // its import could resurrect a key whose tombstone was collected
		if late || len(keys) == 0 || !draw.Chance(s.Restores) && seed.Draw("restores")%uint64(s.Servers) != uint64(node) {
			continue
		}
		start := netsim.Time(0)
		if node < len(starts) {
			start = starts[node]
		}
		newest := hlc.At((netsim.DefaultEpoch + int64(start)) / int64(netsim.Millisecond))
		count := 1 + draw.Below(12)
		if draw.Below(3) == 0 {
			count *= 20 // more than a node imports at a time
		}
		for number := uint64(0); number < count || s.RestoresParts && len(backups[node]) == 0; number++ {
			o := s.generateBackupWrite(seed, int(draw.Below(numBackupWrites)), keys)
			if o.Server, o.Number = node, int(number)+1; o.Time < newest {
				backups[node] = append(backups[node], o)
			}
		}
	}
	return backups
}

// BackupOf returns the imports of a server.
func (r *Run) BackupOf(server int) []Import {
	if r.Backups == nil {
		return nil
	}
	return r.Backups[server]
}

// resurrectsKey reports whether an import restores a key whose tombstone was collected while the importing node was
// removed from the cluster (SPEC §27). Later reads of that key are not checked.
func (r *Run) resurrectsKey(s *Server, w *Write) bool {
	if !r.Impact.Removed.Has(netsim.NodeID(w.Imported.Server)) {
		return false
	}
	gone := r.DroppedTombstone(s, w.Key)
	return gone != nil && gone.Order.Clock > w.Order.Clock && r.Exempt(BackupRevives, 0)
}

// IsRestoring reports whether s is a member and still has keys to import.
func (s *Server) IsRestoring() bool {
	type done bool
	if len(s.Run.BackupOf(s.Index)) == 0 || s.Adopted == nil || bool(*ProcessState[done](s)) {
		return false
	}
	*ProcessState[done](s) = s.Machine.Stats().ToRestore == 0
	return !bool(*ProcessState[done](s))
}

// RestoredRecords returns the records that "kvnode restore" leaves on a server's disk, grouped by step, or nil if the
// server has no backup.
func (r *Run) RestoredRecords(server int) (steps [][]core.Record) {
	backup := r.BackupOf(server)
	if len(backup) == 0 {
		return nil
	}
	end := core.EndOfImportRecords
	for i, o := range backup {
		steps = append(steps, []core.Record{core.ImportRecord(uint64(i)+1, &o.BackupEntry)})
	}
	if r.Cluster.RestoresSnapshot {
		end = core.EndOfSnapshotImportRecords
	}
	if r.Cluster.IsRecovered {
		whole := view.BackupPart{Backup: view.Backup{ID: rightBackup, Source: 1}, Index: 1, Count: 1}
		return append(steps, core.EndOfPartImportRecords(uint64(len(backup)), whole))
	}
	if r.Cluster.hasParts() && server < r.Cluster.NumInitialMembers() {
		return append(steps, core.EndOfPartImportRecords(uint64(len(backup)), r.partOf(server)))
	}
	return append(steps, end(uint64(len(backup))))
}

// importRequestBit distinguishes the request IDs of imports from those of clients; see core.RequestID.
const importRequestBit = 1 << 63

// importOfRequest returns the import for which an incarnation has used a request ID, or nil.
func (r *Run) importOfRequest(incarnation view.IncarnationID, request core.RequestID) *Import {
	server := r.Known.ServerOf(incarnation)
	if request <= importRequestBit || server < 0 || uint64(request-importRequestBit) > uint64(len(r.BackupOf(server))) {
		return nil
	}
	return &r.BackupOf(server)[request-importRequestBit-1]
}

// restoredDisk returns RestoredRecords in the format of the simulated disk.
func (r *Run) restoredDisk(server int) (disk [][]byte) {
	for _, step := range r.RestoredRecords(server) {
		disk = append(disk, shell.AppendRecords(nil, &core.Output{Records: step}))
	}
	return disk
}

// initialDisks returns the initial contents of the nodes' disks.
func (r *Run) initialDisks() (disks [][][]byte) {
	for server := range r.Backups {
		disks = append(disks, r.restoredDisk(server))
	}
	return disks
}

// restoreAgainIfNeeded lets the operator restore a part of a snapshot into a new disk, if the cluster is still waiting
// for it. It puts the records of such a restore into boot, and returns them, for the process to write
// before its first step. Until they are durable, each start repeats that.
func (r *Run) restoreAgainIfNeeded(boot *netsim.Boot[shell.Packet]) []byte {
	server, c := int(boot.ID), r.Known.Newest
	if boot.Wiped && r.Cluster.RestoresSnapshot && len(r.BackupOf(server)) > 0 {
		r.Impact.RestoredAgain &^= netsim.Nodes(boot.ID)
		if c == nil || c.MemberAt(r.Names[server]) >= 0 && c.Members[c.MemberAt(r.Names[server])].Restoring {
			r.Impact.RestoredAgain |= netsim.Nodes(boot.ID)
			r.Impact.EverRestoredAgain |= netsim.Nodes(boot.ID)
		}
	}
	if boot.Position > 0 || !r.Impact.RestoredAgain.Has(boot.ID) {
		return nil
	}
	boot.Records, boot.Position = [][]byte{slices.Concat(r.restoredDisk(server)...)}, 1
	return boot.Records[0]
}

// observeFinishedRestores records the servers that were restored again in vain, because the report of their previous
// incarnation was already under way. They import into a cluster that serves, as a node does that was removed.
func (r *Run) observeFinishedRestores(before *view.Configuration) {
	for m := range PointersTo(before.Members) {
		s, at := r.Servers[r.ServerAt(m.Address)], r.Known.Newest.MemberAt(m.Address)
		if m.Restoring && at >= 0 && !r.Known.Newest.Members[at].Restoring && s.Life != m.Life {
			r.Impact.Removed |= netsim.Nodes(s.ID())
		}
	}
}
