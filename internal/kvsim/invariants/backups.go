package invariants

import (
	"fmt"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
	"github.com/sequitur-kv/sequitur/netsim"
)

// All backups are taken from the same earlier cluster, so several may contain the same write.
const (
	numBackupWrites = 60
	maxBackupAge    = 60 * netsim.Second // maximum age at the start of the run
)

// generateBackupWrite generates a write of the cluster that the backups come from.
func (s *Scenario) generateBackupWrite(seed netsim.Seed, number int, keys []string) Operation {
	draw := seed.Stream("saved", uint64(number))
	o := Operation{Op: wire.OpPut, Key: keys[draw.Below(uint64(len(keys)))], Value: fmt.Sprintf(`"saved-%d"`, number)}
	at := draw.Between(0, maxBackupAge) - maxBackupAge
	if draw.Below(2) == 0 {
		at = draw.Between(0, s.Late.Max)
	}
	// The logical counter distinguishes writes within one millisecond.
	o.Time = hlc.At((netsim.DefaultEpoch+int64(at))/int64(netsim.Millisecond)) + hlc.Time(number)
	switch draw.Below(5) {
	case 0:
		o.Op, o.Value = wire.OpDelete, ""
	case 1:
		o.TTL = uint32(1 + draw.Below(120))
	}
	return o
}

// importState tracks the imports from backups.
type importState struct {
	first    int32   // plan index of the first import; imports follow all client operations
	of       []int32 // plan index of each server's first import, plus an end index; empty without imports
	recorded map[causal.Dot]bool
}

// planImports appends the imports of each node. No import is newer than the start of its node.
func (r *run) planImports(plan []Operation) []Operation {
	s, b := r.scenario, &r.backups
	*b = importState{first: int32(len(plan))}
	if s.Restores.Num == 0 {
		return plan
	}
	b.recorded = make(map[causal.Dot]bool)
	starts := s.chooseStartTimes(r.seed)
	keys := r.keys[s.Workload.Conditional:] // imports are unconditional
	for node := range s.Servers {
		b.of = append(b.of, int32(len(plan)))
		draw := r.seed.Stream("backup", uint64(node))
		late := node >= s.numInitialMembers() && !s.Core.KeepTombstones // its import could resurrect a key whose tombstone was collected
		if late || len(keys) == 0 || !draw.Chance(s.Restores) && r.seed.Draw("restores")%uint64(s.Servers) != uint64(node) {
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
		for number := range count {
			o := s.generateBackupWrite(r.seed, int(draw.Below(numBackupWrites)), keys)
			o.Node, o.Number = node, int(number)+1
			if o.Time < newest {
				plan = append(plan, o)
			}
		}
	}
	b.of = append(b.of, int32(len(plan)))
	return plan
}

// isImport reports whether a planned operation is an import from a backup rather than a client request.
func (r *run) isImport(opIndex int32) bool { return opIndex >= r.backups.first }

// resurrectsKey reports whether an import restores a key whose tombstone was collected while the importing node was
// removed from the cluster (SPEC §27). Later reads of that key are not checked.
func (r *run) resurrectsKey(s *server, w *writeRecord) bool {
	if !r.impact.removed.Has(netsim.NodeID(r.plan[w.operation].Node)) {
		return false
	}
	gone := r.droppedTombstone(s, w.key)
	return gone != nil && gone.order.clock > w.order.clock && r.exempt(backupRevives, 0)
}

// importRange returns the range [from, to) of plan indexes of a server's imports.
func (r *run) importRange(server int) (from, to int32) {
	if len(r.backups.of) == 0 {
		return 0, 0
	}
	return r.backups.of[server], r.backups.of[server+1]
}

// isRestoring reports whether s is a member and still has keys to import.
func (s *server) isRestoring() bool {
	type done bool
	if from, to := s.run.importRange(s.index); from == to || s.adopted == nil || bool(*processState[done](s)) {
		return false
	}
	*processState[done](s) = s.machine.Stats().ToRestore == 0
	return !bool(*processState[done](s))
}

// restoredRecords returns the records that "kvnode restore" leaves on a server's disk, grouped by step, or nil if the
// server has no backup.
func (r *run) restoredRecords(server int) (steps [][]core.Record) {
	from, to := r.importRange(server)
	if from == to {
		return nil
	}
	end := core.EndOfImportRecords
	for i, o := range r.plan[from:to] {
		saved := core.BackupEntry{Key: o.Key, Time: o.Time, TTL: o.TTL, Deleted: o.Op == wire.OpDelete}
		if !saved.Deleted {
			saved.Value = []byte(o.Value)
		}
		if o.TTL != 0 {
			end = core.EndOfImportRecordsWithTTL
		}
		steps = append(steps, []core.Record{core.ImportRecord(uint64(i)+1, &saved)})
	}
	if r.restoresSnapshot() {
		end = core.EndOfSnapshotImportRecords
	}
	return append(steps, end(uint64(to-from)))
}

// restoresSnapshot reports whether the backups are parts of a snapshot. Runs that lose a disk use backups of single
// nodes instead, because the cluster would wait for an operator to restore the lost part again.
func (r *run) restoresSnapshot() bool {
	return r.scenario.RestoresSnapshot && !hasFault(r.impact.schedule, destructiveFaults...)
}

// initialDisks returns the initial contents of the nodes' disks.
func (r *run) initialDisks() (disks [][][]byte) {
	if r.scenario.Restores.Num == 0 {
		return nil
	}
	for server := range r.scenario.Servers {
		var disk [][]byte
		for _, step := range r.restoredRecords(server) {
			disk = append(disk, shell.AppendRecords(nil, &core.Output{Records: step}))
		}
		disks = append(disks, disk)
	}
	return disks
}

// importRequestBit distinguishes the request IDs of imports from those of clients; see core.RequestID.
const importRequestBit = 1 << 63

// planNumberOfRequest maps a request ID used by an incarnation to the plan index of its operation plus one. It returns
// zero if there is no such operation.
func (r *run) planNumberOfRequest(incarnation view.IncarnationID, request uint64) uint64 {
	if request < importRequestBit {
		return request
	}
	server := r.oracle.serverOf(incarnation)
	if server < 0 {
		return 0
	}
	from, to := r.importRange(server)
	if number := request - importRequestBit; number > 0 && number <= uint64(to-from) {
		return uint64(from) + number
	}
	return 0
}
