package core_test

import (
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/core"
)

// backup NODE as=LABEL: takes a backup of the node's durable state.
func (s *script) cmdBackup(d directive) {
	n := s.nodes[d.word(0)]
	var records []core.Record
	for _, unit := range n.log[:n.durable] {
		records = append(records, unit...)
	}
	var saved []core.BackupEntry
	scanner := core.BackupScanner{Emit: func(one *core.BackupEntry) error {
		saved = append(saved, *one)
		s.print("%s\n", describeSaved(one))
		return nil
	}}
	records = slices.DeleteFunc(compacted(records), func(r core.Record) bool { return len(r.Value) == 0 })
	for _, r := range records {
		if err := scanner.Add(r); err != nil {
			d.fail("%v", err)
		}
	}
	if err := scanner.Finish(); err != nil {
		d.fail("%v", err)
	}
	s.saved[d.option("as")] = saved
}

func describeSaved(saved *core.BackupEntry) string {
	text := keyName(saved.Key) + "=" + string(saved.Value)
	if saved.Deleted {
		text = keyName(saved.Key) + " deleted"
	}
	return text + " at " + clockText(saved.Time)
}

// restore NODE from=LABEL,… view=a,b,c [shards=S] [max-waiting=N] [window-bytes=N] [manual] [cut] [snapshot]:
// boots a node with backups to import; with cut, only half of the restore's records were written. With snapshot, they
// count as the backup of a whole cluster.
func (s *script) cmdRestore(d directive) {
	name := d.word(0)
	var units [][]core.Record
	for label := range strings.SplitSeq(d.option("from"), ",") {
		for i := range s.saved[label] {
			units = append(units, []core.Record{core.ImportRecord(uint64(len(units)+1), &s.saved[label][i])})
		}
	}
	end := core.EndOfImportRecords
	if d.has("snapshot") {
		end = core.EndOfSnapshotImportRecords
	}
	units = append(units, end(uint64(len(units))))
	if d.has("cut") {
		units = units[:len(units)/2]
	}
	if !slices.Contains(s.names, name) {
		s.names = append(s.names, name)
		slices.Sort(s.names)
	}
	config := core.Config{Address: name, View: strings.Split(d.option("view"), ","), ShardCount: d.number("shards"), KeepTombstones: !d.has("collects")}
	config.MaxWaiting, config.Limits.WindowBytes = d.number("max-waiting"), d.number("window-bytes")
	s.nodes[name] = &node{name: name, config: config, manual: d.has("manual"), boots: s.boots(name)}
	s.cluster.boot(name, units, core.Position(len(units)))
}

// boots returns how often a node has started.
func (s *script) boots(name string) byte {
	if n := s.nodes[name]; n != nil {
		return n.boots
	}
	return 0
}

// restoring [NODE…]: prints the progress of imports.
func (s *script) cmdRestoring(d directive) {
	for _, name := range s.chosen(d) {
		f := s.nodes[name].machine.Stats()
		s.print("%s: %d of %d\n", name, f.Restored, f.ToRestore)
	}
}
