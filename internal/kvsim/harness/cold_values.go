package harness

import (
	"cmp"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
	"github.com/sequitur-kv/sequitur/netsim"
)

// ColdValues is the name of the modifier that gives the nodes a budget, above which they eject values.
const ColdValues = "cold-values"

func enableColdValues(s *Cluster) {
	s.VariesBudget = true
	s.RequireProbes(ProbeLoadBegun)
}

// HasColdValues reports whether the nodes may eject values.
func (s *Cluster) HasColdValues() bool { return s.VariesBudget || s.Core.StoreBytes > 0 }

// chooseBudget sets the budget of a process, and its limits for cold values. Most processes of a run have the same ones.
func (r *Run) chooseBudget(boot *netsim.Boot[shell.Packet], c *core.Config) {
	if !r.Cluster.VariesBudget {
		return
	}
	draw := r.Seed.Stream("budget of a process", uint64(boot.ID), uint64(boot.Count))
	switch draw.Below(16) {
	case 0:
		return
	case 1, 2:
	default:
		draw = r.Seed.Stream("budget")
	}
	pick := func(choices ...int) int { return choices[draw.Below(uint64(len(choices)))] }
	c.StoreBytes = pick(1, 1, 1+int(draw.Below(200)), 1+int(draw.Below(1000)))
	c.Limits.MinColdBytes = pick(1, 1, 1, 1, 1, 1, 6, 0) // most values have only a few bytes
	c.Limits.Ejected = pick(1, 4, 0)
	c.Limits.LoadBytes = pick(1, 20_000, 0, 0)
	c.Limits.LoadBatch = pick(1, 2, 0)
	if r.Rolling.Orderly && hasFault(r.Schedule, readFaultKinds...) {
		c.Limits.LoadBytes = 0 // as in machineConfig: with a low limit, one hung read gets other requests rejected
	}
}

// openDisk prepares a new process for loads. It returns the records for its machine: in their cold form once the
// budget is used, and in their lost form if they are damaged.
func (s *Server) openDisk(written []core.Record) []core.Record {
	if !s.Run.Cluster.HasColdValues() {
		return written
	}
	s.Readable = newReadableRecords(written)
	if old := s.Run.Servers[s.Index]; old != nil {
		s.damaged = old.damaged
	}
	records := shell.LatestRecords(written)
	used := 0
	for i, record := range records {
		cold := coldForm(record, s.Settings.Limits.WithDefaults().MinColdBytes)
		if len(cold.Value) == 0 {
			continue
		}
		used += len(record.Value)
		switch {
		case s.isDamaged(string(record.Key)):
			records[i] = cold.AsLost()
			SetMapEntry(&s.failedReads, string(record.Key), 0)
		case s.Settings.StoreBytes > 0 && (used > s.Settings.StoreBytes || record.Key[0] == RecordImport):
			records[i] = cold
		}
	}
	return records
}

// coldForm returns the cold form of a record, with an empty value if it has none. Record.AppendCold has a fixed minimum
// size, which few values of the workloads reach, so coldForm encodes the smaller ones itself.
func coldForm(record core.Record, minBytes int) core.Record {
	cold := core.Record{Key: record.Key, Value: record.AppendCold(nil)}
	if cold.IsCold() {
		return cold
	}
	header := func(value []byte) []byte {
		return codec.AppendFixed64(codec.AppendUint([]byte("\x80\x00"), uint64(len(value))), store.ColdValueOf(value).Hash)
	}
	reader := codec.NewReader(record.Value)
	switch {
	case record.Key[0] == RecordVersion:
		v := store.ReadVersion(&reader)
		if v.CanEject(minBytes) {
			cold.Value = header(v.Value)
			v.Value = nil
			cold.Value = store.AppendVersion(cold.Value, &v)
		}
	case core.SurvivesForget(record.Key):
		entry := core.ReadBackupEntry(&reader)
		if reader.Close() == nil && len(entry.Value) >= minBytes && !entry.IsIdempotencyRecord() {
			cold.Value = header(entry.Value)
			entry.Value = nil
			cold.Value = core.AppendBackupEntry(cold.Value, &entry)
		}
	}
	return cold
}

// loweredBudget returns Input.StoreBytes. It lowers the budget in one second of four, as a shell does if its heap grows.
func (s *Server) loweredBudget() int {
	r := s.Run
	if !r.Cluster.VariesBudget || r.Seed.Draw("lowered budget", uint64(s.Index), uint64(r.World.Now()/second))%4 != 0 {
		return 0
	}
	return s.Settings.StoreBytes / 4
}

// ExcessBytes returns the size of the values that the machine has yet to eject. An eighth of the budget is reserved for
// values, however many keys there are.
func (s *Server) ExcessBytes() int64 {
	budget := int64(cmp.Or(s.Input.StoreBytes, s.Settings.StoreBytes))
	if budget == 0 {
		return 0
	}
	usage := s.Machine.Usage()
	return usage.ResidentBytes - max(budget-usage.FixedBytes, budget/8)
}

// VersionKey returns the key of the record that holds the version of a key.
func VersionKey(key string) string { return string(RecordVersion) + key }

// DurableVersion returns the version in the durable record of a key, or nil. It needs Cluster.HasColdValues.
func (s *Server) DurableVersion(key string) *store.Version {
	record := s.Readable.Durable[VersionKey(key)]
	if len(record) == 0 {
		return nil
	}
	reader := codec.NewReader(record)
	return new(store.ReadVersion(&reader))
}

// Lookup is like Machine.Lookup, but takes a cold value from the disk.
func (s *Server) Lookup(key string) *store.Version { return s.WithValue(s.Machine.Lookup(key)) }

// WithValue returns a version of the machine, or a copy with the value from the disk if it is cold.
func (s *Server) WithValue(v *store.Version) *store.Version {
	if v == nil || !v.IsCold() {
		return v
	}
	whole := *v
	whole.Cold = store.ColdValue{}
	if stored := s.DurableVersion(v.Key); stored != nil { // a rule checks that it matches
		whole.Value = stored.Value
	}
	return &whole
}
