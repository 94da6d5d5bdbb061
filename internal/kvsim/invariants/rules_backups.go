package invariants

import (
	"errors"
	"fmt"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/netsim"
)

// backupsRules check that a restore imports every key of a backup, unless the cluster has a newer write of that key.
const backupsRules ruleGroup = "backups"

var _ = backupsRules.define(rule{
	name: "restore.starts_whole", spec: 27, scenario: "restoring", at: atBoot,
	description: "A node refuses to start from an incomplete restore.",
	check: func(r *run, o *observation) error {
		s := o.server
		steps := r.restoredRecords(s.index)
		if len(steps) == 0 || s.position != core.Position(len(steps)) {
			return nil // the node has nothing to import, or this is not its first start
		}
		var records []core.Record
		for _, step := range steps {
			records = append(records, step...)
		}
		random := r.seed.Stream("cut short", uint64(s.index))
		kept := 1 + int(random.Below(uint64(len(records)-1)))
		if _, err := core.New(s.settings, records[:kept], 1); !errors.Is(err, core.ErrRecords) {
			return fmt.Errorf("%s does not reject an incomplete restore that has only %d of %s",
				r.names[s.index], kept, words.Counted(len(records), "record"))
		}
		return nil
	},
})

var _ = backupsRules.define(rule{
	name: "import.beats_nothing_newer", spec: 27, scenario: "restoring", at: atImport, needsHonestDisk: true,
	description: "An owner does not import a key if it has a version that is at least as new, so it never repeats an " +
		"import.",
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
				return fmt.Errorf("%s imported %s from %s with timestamp %s, although it has the write %s with timestamp %s",
					r.names[o.server.index], plan.Key, plan.name(), plan.Time, other, w.order.clock)
			}
		}
		return nil
	},
})

var _ = backupsRules.define(rule{
	name: "restore.ends", spec: 27, scenario: "restoring", at: atSettled,
	description: "No member of a settled cluster has keys left to import.",
	check: func(r *run, _ *observation) error {
		for i, s := range r.servers {
			if f := s.machine.Stats(); r.isMember(i) && f.ToRestore != 0 && !r.hasAbandonedShard() && !r.isConfigChangeStuck() && !r.mayHaveIgnoredForward(r.world.Now()-r.recoveryPeriod()) {
				return fmt.Errorf("%s has imported only %d of %s", r.names[i], f.Restored, words.Counted(int(f.ToRestore), "key"))
			}
		}
		return nil
	},
})

var _ = backupsRules.define(rule{
	name: "restore.precedes_service", spec: 27, scenario: "standard+snapshot", at: atReply,
	description: "A cluster that starts from a snapshot serves no key while an initial member has keys left to import.",
	check: func(r *run, o *observation) error {
		if !r.restoresSnapshot() || !r.plan[o.response.ID-1].Op.AppliesToKey() || !o.status().Succeeded() {
			return nil
		}
		for i, s := range r.servers[:r.scenario.numInitialMembers()] {
			if !r.world.Up(s.id()) || r.impact.removed.Has(s.id()) {
				continue
			}
			if f := s.machine.Stats(); f.Restored < f.ToRestore {
				return fmt.Errorf("%s serves keys, although %s has imported only %d of %d", r.names[o.server.index], r.names[i], f.Restored, f.ToRestore)
			}
		}
		return nil
	},
})

// interruptedRestores holds the servers that lost their disks before they had finished importing.
type interruptedRestores struct{ servers netsim.NodeSet }

var _ = backupsRules.define(rule{
	name: "restore.brings_everything", spec: 27, scenario: "restoring", at: atSettled,
	description: "All owners have each restored key, in the version of the backup or a later one. Imports that were " +
		"lost with a disk are not required.",
	updates: stateUpdates{atBootstrap: func(r *run, _ *observation) { // imports into an earlier cluster were lost with that cluster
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
					if err := r.checkImportIsPresent(&r.plan[number]); err != nil && !r.mayReplicasDisagree(r.plan[number].Key) {
						return err
					}
				}
			}
		}
		return nil
	},
})

// hasRestored reports whether a server has finished all of its imports, regardless of what happened to it later.
func (r *run) hasRestored(server int) bool {
	return !runState[interruptedRestores](r).servers.Has(netsim.NodeID(server)) && r.servers[server].machine.Configuration() != nil && r.servers[server].machine.Stats().ToRestore == 0
}

// checkImportIsPresent returns an error if an owner has neither the imported version of a key nor a newer one.
func (r *run) checkImportIsPresent(o *Operation) error {
	for _, dot := range r.oracle.byKey[r.keyIndex(o.Key)] {
		if r.oracle.isWriteLost(dot) {
			return nil // the lost write may have superseded the import
		}
	}
	slot := shard.SlotOf(o.Key)
	for i, s := range r.servers {
		if !r.isMember(i) || !isSlotAssigned(s.machine, slot) || !new(r.settledSlotsOf(s)).Has(slot) {
			continue
		}
		v := s.machine.Lookup(o.Key)
		if gone := r.droppedTombstone(s, o.Key); gone != nil && gone.order.clock >= o.Time && (v == nil || r.revivesDeletedKey(v.Dot, gone)) {
			continue
		}
		if v == nil || v.Clock() < o.Time {
			return fmt.Errorf("%s was imported by %s with timestamp %s, but %s has %s", o.Key, o.name(), o.Time, r.names[i], describeVersionAndTime(v))
		}
	}
	return nil
}

func describeVersionAndTime(v *store.Version) string {
	if v == nil {
		return "nothing"
	}
	return fmt.Sprintf("%s with timestamp %s", v.Dot, v.Clock())
}
