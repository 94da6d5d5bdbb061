package kvsim

import (
	"errors"
	"fmt"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/netsim"
)

// Backups: a restore brings every saved key into the store, unless a newer write is there.
const backupsRules ruleGroup = "backups"

var _ = backupsRules.define(rule{
	name: "restore.starts_whole", spec: 27, scenario: "restoring", at: atBoot,
	says: "No node starts from a restore that was cut short.",
	check: func(r *run, o *observation) error {
		s := o.server
		steps := r.restoredRecords(s.index)
		if len(steps) == 0 || s.position != core.Position(len(steps)) {
			return nil // it has nothing to import, or has started before
		}
		var records []core.Record
		for _, step := range steps {
			records = append(records, step...)
		}
		draw := r.seed.Stream("cut short", uint64(s.index))
		left := 1 + int(draw.Below(uint64(len(records)-1)))
		if _, err := core.New(s.settings, records[:left], 1); !errors.Is(err, core.ErrRecords) {
			return fmt.Errorf("%s has %d of %s of a restore, which was cut short there, and does not say so",
				r.names[s.index], left, words.Counted(len(records), "record"))
		}
		return nil
	},
})

var _ = backupsRules.define(rule{
	name: "import.is_the_original", spec: 27, scenario: "restoring", at: atImport,
	says: "An imported write has the value, the time and the time to live that were saved.",
	check: func(r *run, o *observation) error {
		plan := &r.plan[o.accepted.Request-1]
		v := o.server.machine.Lookup(plan.Key)
		if v == nil || v.Dot != o.accepted.Dot {
			return nil // something newer came in the same step
		}
		expired := v.TTL != 0 && v.Deleted // which may be at once
		if v.Clock() != plan.Time || v.TTL != plan.TTL || string(v.Value) != plan.Value && !expired {
			return fmt.Errorf("%s writes %s = %s of %s for %d s, and %s says %s of %s for %d s", r.names[o.server.index],
				v.Key, v.Value, v.Clock(), v.TTL, plan.name(), plan.Value, plan.Time, plan.TTL)
		}
		return nil
	},
})

var _ = backupsRules.define(rule{
	name: "import.beats_nothing_newer", spec: 27, scenario: "restoring", at: atImport, needsHonestDisk: true,
	says: "An owner imports nothing over a version that is as new. So it makes no import twice.",
	check: func(r *run, o *observation) error {
		plan, dot := &r.plan[o.accepted.Request-1], o.accepted.Dot
		for _, other := range r.oracle.byKey[r.keyIndex(plan.Key)] {
			w := r.oracle.lookupWrite(other)
			if w == nil || w.order.clock < plan.Time || w.collected || r.oracle.isWriteLost(other) {
				continue
			}
			if gone := r.droppedTombstone(o.server, plan.Key); gone != nil && gone.order.compare(w.order) >= 0 && r.exempt(backupRevives, 0) {
				continue
			}
			if other.Replica == dot.Replica || o.server.have.At(w.slot).Covers(other) {
				return fmt.Errorf("%s writes %s, %s of %s, though it has %s, which is of %s",
					r.names[o.server.index], plan.Key, plan.name(), plan.Time, other, w.order.clock)
			}
		}
		return nil
	},
})

var _ = backupsRules.define(rule{
	name: "restore.ends", spec: 27, scenario: "restoring", at: atSettled, atRest: true,
	says: "No member of a settled store has anything left to import.",
	check: func(r *run, _ *observation) error {
		for i, s := range r.servers {
			if f := s.machine.Stats(); r.isMember(i) && f.ToRestore != 0 && !r.hasAbandonedShard() && !r.mayHaveIgnoredForward(r.world.Now()-r.recoveryPeriod()) {
				return fmt.Errorf("%s has restored %d of %s", r.names[i], f.Restored, words.Counted(int(f.ToRestore), "key"))
			}
		}
		return nil
	},
})

// interruptedRestores are the servers that lost their disks with imports left.
type interruptedRestores struct{ servers netsim.NodeSet }

var _ = backupsRules.define(rule{
	name: "restore.brings_everything", spec: 27, scenario: "restoring", at: atSettled,
	says: "All owners have each restored key, in the saved version or a later one. Imports that went with a lost " +
		"disk are not demanded.",
	notes: stateUpdates{atBootstrap: func(r *run, _ *observation) { // what was imported into an earlier store is gone with it
		for i := range r.servers {
			if from, to := r.importRange(i); from < to && r.impact.wipes > 0 && r.exemptAt(lostForGood, 0, netsim.Nodes(netsim.NodeID(i))) {
				runState[interruptedRestores](r).servers |= netsim.Nodes(netsim.NodeID(i))
			}
		}
	}, atWipe: func(r *run, o *observation) {
		if o.server.machine.Stats().ToRestore != 0 && r.exemptAt(lostForGood, 0, netsim.Nodes(o.server.id())) {
			runState[interruptedRestores](r).servers |= netsim.Nodes(o.server.id())
		}
	}},
	check: func(r *run, _ *observation) error {
		for i := range r.servers {
			if from, to := r.importRange(i); from < to && r.hasRestored(i) {
				for number := from; number < to; number++ {
					if err := r.isThere(&r.plan[number]); err != nil && !r.isKeyStuck(r.plan[number].Key) {
						return err
					}
				}
			}
		}
		return nil
	},
})

// hasRestored tells whether a server has done all its imports, whatever became of it since.
func (r *run) hasRestored(server int) bool {
	return !runState[interruptedRestores](r).servers.Has(netsim.NodeID(server)) && r.servers[server].machine.Configuration() != nil && r.servers[server].machine.Stats().ToRestore == 0
}

// isThere judges what became of an import.
func (r *run) isThere(o *Operation) error {
	for _, dot := range r.oracle.byKey[r.keyIndex(o.Key)] {
		if r.oracle.isWriteLost(dot) {
			return nil // it may have been what was newer
		}
	}
	for i, s := range r.servers {
		if !r.isMember(i) || !isSlotAssigned(s.machine, shard.SlotOf(o.Key)) {
			continue
		}
		v := s.machine.Lookup(o.Key)
		if gone := r.droppedTombstone(s, o.Key); v == nil && gone != nil && gone.order.clock >= o.Time {
			continue
		}
		if v == nil || v.Clock() < o.Time {
			return fmt.Errorf("%s was restored as %s, a write of %s, and %s has %s", o.Key, o.name(), o.Time, r.names[i], versionInWords(v))
		}
	}
	return nil
}

func versionInWords(v *store.Version) string {
	if v == nil {
		return "nothing"
	}
	return fmt.Sprintf("%s of %s", v.Dot, v.Clock())
}
