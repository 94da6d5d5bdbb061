package noderules

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
)

// repairInterval is the average number of steps with records between two repairs of a process.
const repairInterval = 256

// DiskRepair rewrites a node's records while the node keeps working, as kvnode does if its disk is damaged.
type DiskRepair struct {
	Scan       *core.RecordScan // nil between repairs
	BatchBytes int
	Records    map[string]string
}

var _ = define(harness.DurabilityRules, harness.Rule{
	Name: "disk.repair_equals_records", Spec: 29, At: harness.AtRecord, Severity: harness.SeverityMinor,
	Description: "The records that a repair rewrites from a node's memory, over several steps, equal those on its disk.",
	Check: func(r *harness.Run, o *harness.Observation) error {
		s := o.Server
		repair := harness.ProcessState[DiskRepair](s)
		if repair.Scan == nil && s.IsSampled(repairInterval) {
			*repair = DiskRepair{Scan: s.Machine.ScanRecords(nil, []byte{0xFF}), BatchBytes: 16, Records: make(map[string]string)}
		}
		if repair.Scan == nil || !repair.advance(&r.Output) {
			return nil
		}
		if key, ok := repair.findDifference(s); ok {
			return fmt.Errorf("a repair of the disk of %s would change the record %q to %x", r.Names[s.Index], key, repair.Records[key])
		}
		return nil
	},
})

// advance applies the records of a step and one batch, and reports whether the repair is complete.
func (d *DiskRepair) advance(out *core.Output) bool {
	if out.Forget {
		maps.DeleteFunc(d.Records, func(key, _ string) bool { return !core.SurvivesForget([]byte(key)) })
	}
	batch, done, err := d.Scan.Next(d.BatchBytes)
	for _, record := range slices.Concat(out.Records, batch) {
		d.Records[string(record.Key)] = string(record.Value)
	}
	d.BatchBytes += d.BatchBytes / 2
	if done || err != nil {
		d.Scan = nil
	}
	return done
}

// findDifference returns the lowest key whose rewritten record cannot take the place of the one on the server's disk.
func (d *DiskRepair) findDifference(s *harness.Server) (lowest string, found bool) {
	stored := make(map[string]string)
	for _, record := range s.AllRecords() {
		stored[string(record.Key)] = string(record.Value)
	}
	for _, records := range []map[string]string{stored, d.Records} {
		for key := range records {
			if !canReplace(s, key, stored[key], d.Records[key]) && (!found || key < lowest) {
				lowest = key
				found = true
			}
		}
	}
	return lowest, found
}

func canReplace(s *harness.Server, key, stored, rewritten string) bool {
	scanned := core.Record{Key: []byte(key), Value: []byte(rewritten)}
	switch {
	case stored == rewritten || !core.IsScannedRecord([]byte(key)):
		return true
	case scanned.IsCold(): // the repair copies the stored record
		return scanned.Matches([]byte(stored))
	case key[0] == harness.RecordVersion: // the records of dropped slots are about to be deleted
		held := s.Machine.Applied().Slots()
		return rewritten == "" && !held.Has(shard.SlotOf(key[1:]))
	case key[0] == harness.RecordExecuted: // the stored write must not run again
		id := codec.NewReader([]byte(key[1:]))
		known := cmp.Or(s.Adopted, s.Run.Known.Newest) // a deleted node no longer has its configuration
		hasEnded := known != nil && known.HasEnded(view.IncarnationID(id.Fixed64()))
		return stored == "" || hasEnded || counterIn(rewritten) >= counterIn(stored)+uint64(s.Settings.Limits.WithDefaults().Executed)
	default:
		return false
	}
}

func counterIn(value string) uint64 {
	r := codec.NewReader([]byte(value))
	return r.Uint()
}
