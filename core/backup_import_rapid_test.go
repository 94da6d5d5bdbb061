package core_test

import (
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
)

// restorer is a model whose nodes lose their disks, and return with backups of any age.
type restorer struct {
	*model
	backups  [][]core.BackupEntry
	imported past // the contents of the backups restored so far
	restores int
	newer    map[view.IncarnationID]past // the newest versions that each incarnation has held since its boot
	lifeOf   map[string]view.IncarnationID
	made     map[causal.Dot]bool // dots created by imports
	looked   int                 // number of accepted writes examined so far
}

// save takes a backup of a node's disk.
func (m *restorer) save(*rapid.T) {
	n := m.nodes[m.node()]
	var saved []core.BackupEntry
	var records []core.Record
	for _, unit := range n.log[:n.durable] {
		records = append(records, unit...)
	}
	for _, r := range compacted(records) {
		if len(r.Value) == 0 {
			continue
		}
		one, ok, err := core.BackupEntryOf(r)
		if err != nil {
			m.t.Fatal(err)
		}
		if ok {
			saved = append(saved, one)
		}
	}
	m.backups = append(m.backups, saved)
}

// restoreOne waits until the other nodes have all of a node's writes, so that none is lost. It then discards the
// node's disk, and starts a new incarnation with one or two backups.
func (m *restorer) restoreOne(t *rapid.T) {
	if len(m.backups) == 0 {
		t.SkipNow()
	}
	name := m.node()
	m.clearFaults()
	m.advance(time.Minute)
	m.crash(name)
	m.bootFrom(t, name, rapid.IntRange(1, 2).Draw(t, "backups"))
	m.held["*->*"] = true
}

// bootFrom starts a new incarnation that imports count backups.
func (m *restorer) bootFrom(t *rapid.T, name string, count int) {
	var log [][]core.Record
	for range count {
		for _, saved := range rapid.SampledFrom(m.backups).Draw(t, "backup") {
			log = append(log, []core.Record{core.ImportRecord(uint64(len(log)+1), &saved)})
			m.imported.learn(past{saved.Key: rank{clock: saved.Time}})
		}
	}
	if count > 0 {
		log = append(log, core.EndOfImportRecords(uint64(len(log))))
		m.restores++
	}
	m.boot(name, log, core.Position(len(log)))
}

// restoreAll discards all disks and starts a new cluster, in which some nodes import backups. The sessions start
// over.
func (m *restorer) restoreAll(t *rapid.T) {
	if len(m.backups) == 0 {
		t.SkipNow()
	}
	for _, name := range m.names {
		m.crash(name)
	}
	m.inflight, m.newest, m.imported = nil, past{}, past{}
	for i := range m.tokens {
		m.tokens[i], m.knows[i], m.busy[i] = "", past{}, 0
	}
	for _, name := range m.names {
		m.bootFrom(t, name, rapid.IntRange(0, 2).Draw(t, "backups"))
	}
}

// runFreely advances time while all messages are delivered.
func (m *restorer) runFreely(t *rapid.T) {
	delete(m.held, "*->*")
	m.advance(time.Duration(rapid.IntRange(1, 4000).Draw(t, "ms")) * time.Millisecond)
	m.held["*->*"] = true
}

// importsBegin is the lowest request id of an import.
const importsBegin core.RequestID = 1 << 63

// check verifies that no version is replaced by an older one, and that imports keep their original timestamps.
func (m *restorer) check(t *rapid.T) {
	for _, a := range m.accepted[m.looked:] {
		m.made[a.Dot] = a.Request >= importsBegin // the last use of the dot counts: a crash may have undone an earlier one
	}
	m.looked = len(m.accepted)
	for _, name := range m.names {
		machine := m.nodes[name].machine
		if machine == nil {
			// A crash may lose versions that were not durable; no client has seen them.
			clear(m.newer[m.lifeOf[name]])
			continue
		}
		m.lifeOf[name] = machine.Incarnation()
		held := m.newer[machine.Incarnation()]
		if held == nil {
			held = past{}
			m.newer[machine.Incarnation()] = held
		}
		now := past{}
		machine.Versions(func(v *store.Version) bool {
			now[v.Key] = rank{v.Clock(), v.Dot}
			if m.made[v.Dot] && !m.wasSaved(v) {
				t.Fatalf("%s imported %s as of %v, which no backup has", name, v.Key, v.Clock())
			}
			return true
		})
		for key, r := range held {
			if now[key].below(r) {
				t.Fatalf("%s had %s of %v, and has it of %v", name, key, r, now[key])
			}
		}
		held.learn(now)
	}
}

// wasSaved reports whether v matches an entry of some backup.
func (m *restorer) wasSaved(v *store.Version) bool {
	for _, saved := range m.backups {
		for i := range saved {
			if s := &saved[i]; s.Key == v.Key && s.Time == v.Clock() && s.Deleted == v.Deleted {
				return true
			}
		}
	}
	return false
}

// TestRestoresAtRandom makes nodes lose their disks at random, amid other faults, and return with backups of any age.
// No session may see a version go back, and in the end every key of the restored backups must be present.
func TestRestoresAtRandom(t *testing.T) {
	restores := 0
	rapid.Check(t, func(rt *rapid.T) {
		m := &restorer{
			model: newModel(t, rt, true), imported: past{}, newer: map[view.IncarnationID]past{}, lifeOf: map[string]view.IncarnationID{}, made: map[causal.Dot]bool{},
		}
		actions := m.actions()
		actions[""] = m.check
		actions["backup"], actions["restore"], actions["turmoil"] = m.save, m.restoreOne, m.runFreely
		actions["restore all"] = m.restoreAll
		rt.Repeat(actions)
		m.newest.learn(m.imported)
		m.heal()
		m.check(rt)
		for _, name := range m.names {
			if f := m.nodes[name].machine.Stats(); f.ToRestore != 0 {
				rt.Fatalf("%s has restored %d of %d keys after everything healed", name, f.Restored, f.ToRestore)
			}
		}
		restores += m.restores
	})
	if restores == 0 {
		t.Error("nothing was restored")
	}
}
