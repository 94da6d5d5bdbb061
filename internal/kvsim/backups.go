package kvsim

import (
	"fmt"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/netsim"
)

// Backups are parts of one store of long ago, so that some have the same writes.
const (
	savedWrites = 60
	savedSince  = 60 * netsim.Second // before the run
)

// saved draws a write of the store that the backups come from.
func (s *Scenario) saved(seed netsim.Seed, number int, keys []string) Operation {
	draw := seed.Stream("saved", uint64(number))
	o := Operation{Op: wire.OpPut, Key: keys[draw.Below(uint64(len(keys)))], Value: fmt.Sprintf(`"saved-%d"`, number)}
	at := draw.Between(0, savedSince) - savedSince
	if draw.Below(2) == 0 {
		at = draw.Between(0, s.Late.Max)
	}
	// The count tells writes of one millisecond apart.
	o.Time = hlc.At((netsim.DefaultEpoch+int64(at))/int64(netsim.Millisecond)) + hlc.Time(number)
	switch draw.Below(5) {
	case 0:
		o.Op, o.Value = wire.OpDelete, ""
	case 1:
		o.TTL = uint32(1 + draw.Below(120))
	}
	return o
}

// backups is what a run knows of those that its nodes import.
type backups struct {
	first        int32   // number of the first import in the plan; all of them come last
	of           []int32 // by server, and one more: number of its first import; empty: nobody imports anything
	recorded     map[causal.Dot]bool
	firstRewrite int32 // number of the first write that a node makes by itself, see noteRewrite
	rewrites     int32 // of these
}

// planImports appends what the nodes are to import, node by node. A node has nothing that is newer than its start.
func (r *run) planImports(plan []Operation) []Operation {
	s, b := r.scenario, &r.backups
	*b = backups{first: int32(len(plan))}
	if s.Restores.Num == 0 {
		return plan
	}
	b.recorded = make(map[causal.Dot]bool)
	starts := s.startAt(r.seed)
	keys := r.keys[s.Workload.Conditional:] // an import has no condition
	for node := range s.Servers {
		b.of = append(b.of, int32(len(plan)))
		draw := r.seed.Stream("backup", uint64(node))
		late := node >= s.founders() && !s.Core.KeepTombstones // its import could bring back what was deleted and dropped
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
			count *= 20 // more than are under way at a time
		}
		for number := range count {
			o := s.saved(r.seed, int(draw.Below(savedWrites)), keys)
			o.Node, o.Number = node, int(number)+1
			if o.Time < newest {
				plan = append(plan, o)
			}
		}
	}
	b.of = append(b.of, int32(len(plan)))
	return plan
}

// isImport tells whether an operation of the plan comes from a backup.
func (r *run) isImport(number int32) bool { return number >= r.backups.first }

// resurrectsKey tells whether an import brings back a key whose tombstone was dropped while its node was deleted
// (SPEC §27). Sessions that saw the deletion are promised nothing after that.
func (r *run) resurrectsKey(s *server, w *write) bool {
	if r.isRewrite(w.operation) || !ofRun[deleted](r).servers.Has(netsim.NodeID(r.plan[w.operation].Node)) {
		return false
	}
	gone := r.droppedTombstone(s, w.key)
	return gone != nil && gone.order.clock > w.order.clock && r.excused(backupRevives, 0)
}

// importsAt are the numbers of the imports of a server: from the first up to the second one.
func (r *run) importsAt(server int) (from, to int32) {
	if len(r.backups.of) == 0 {
		return 0, 0
	}
	return r.backups.of[server], r.backups.of[server+1]
}

// restores tells whether a server belongs to the store, and has keys left to import.
func (s *server) restores() bool {
	type done bool
	if from, to := s.run.importsAt(s.index); from == to || s.adopted == nil || bool(*ofProcess[done](s)) {
		return false
	}
	*ofProcess[done](s) = s.machine.Figures().ToRestore == 0
	return !bool(*ofProcess[done](s))
}

// stored is what "kvnode restore" leaves on the disk of a server, step by step; nil if it has no backup.
func (r *run) stored(server int) (steps [][]core.Record) {
	from, to := r.importsAt(server)
	if from == to {
		return nil
	}
	end := core.ImportsEnd
	for i, o := range r.plan[from:to] {
		saved := core.Saved{Key: o.Key, Time: o.Time, TTL: o.TTL, Deleted: o.Op == wire.OpDelete}
		if !saved.Deleted {
			saved.Value = []byte(o.Value)
		}
		if o.TTL != 0 {
			end = core.ExpiringImportsEnd
		}
		steps = append(steps, []core.Record{core.ImportRecord(uint64(i)+1, &saved)})
	}
	return append(steps, end(uint64(to-from)))
}

// disks are what the nodes find at their first start.
func (r *run) disks() (disks [][][]byte) {
	if r.scenario.Restores.Num == 0 {
		return nil
	}
	for server := range r.scenario.Servers {
		var disk [][]byte
		for _, step := range r.stored(server) {
			disk = append(disk, appendRecords(nil, step))
		}
		disks = append(disks, disk)
	}
	return disks
}

// importMark tells the requests of imports from those of clients, see core.RequestID.
const importMark = 1 << 63

// origin is the request that a node of a life means by a number: that of an operation of the plan, counted from 1. It is
// zero if there is none.
func (r *run) origin(life view.LifeID, request uint64) uint64 {
	if request < importMark {
		return request
	}
	server := r.oracle.serverOf(life)
	if server < 0 {
		return 0
	}
	from, to := r.importsAt(server)
	if number := request - importMark; number > 0 && number <= uint64(to-from) {
		return uint64(from) + number
	}
	return 0
}

// maxRewrites is how many writes nodes may make anew in a run, so that others can rely on the values that a mandate began with.
const maxRewrites = 400

// planRewrites leaves room in the plan for them. They are told like what comes from a backup: as writes of somebody who has seen nothing.
func (r *run) planRewrites(plan []Operation) []Operation {
	if r.backups.firstRewrite = int32(len(plan)); r.scenario.Workload.Conditional == 0 {
		return plan
	}
	if r.backups.recorded == nil {
		r.backups.recorded = make(map[causal.Dot]bool)
	}
	return append(plan, make([]Operation, maxRewrites)...)
}

// isRewrite tells whether an operation is one of those.
func (r *run) isRewrite(number int32) bool { return number >= r.backups.firstRewrite }

// noteRewrite notes a write that a node has made by itself, and returns its number in the plan.
func (r *run) noteRewrite(s *server, v *store.Version) int32 {
	b := &r.backups
	number := b.firstRewrite + min(b.rewrites, maxRewrites-1)
	b.rewrites++
	o := Operation{Node: s.index, Number: int(b.rewrites), Op: wire.OpPut, Key: v.Key, Value: string(v.Value), TTL: v.TTL, Time: v.Clock()}
	if v.Deleted {
		o.Op = wire.OpDelete
	}
	r.plan[number] = o
	return number
}
