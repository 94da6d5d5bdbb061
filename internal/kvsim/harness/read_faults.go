package harness

import (
	"bytes"
	"slices"

	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
	"github.com/sequitur-kv/sequitur/netsim"
)

// The file faults of netsim apply to loads:
//
//   - FailFiles makes the disk repeat a read. With a probability of 1, reads hang until the fault ends.
//   - FlipBit makes one read of a record fail, or return a wrong value.
//   - LoseWrite damages the record that is being read. It stays unreadable until it is written again.

// ReadFaults is the name of the modifier that adds these faults to those of ColdValues.
const ReadFaults = "read-faults"

var readFaultKinds = kinds{netsim.FailFiles, netsim.FlipBit, netsim.LoseWrite}

func enableReadFaults(s *Cluster) {
	enableColdValues(s)
	s.ExtraFaults = append(s.ExtraFaults, readFaults)
	s.RequireProbes(probeLoadStalled, probeLoadFailed)
}

// readFaults generates faults for the reads of one node or of all.
func readFaults(s *Cluster, seed netsim.Seed) (schedule netsim.Schedule) {
	draw := seed.Stream("read faults")
	for range 2 + draw.Below(6) {
		f := netsim.Fault{
			Kind:   readFaultKinds[draw.Below(uint64(len(readFaultKinds)))],
			Nodes:  netsim.Nodes(netsim.NodeID(draw.Below(uint64(s.Servers)))),
			Chance: ratio(1, 1+uint32(draw.Below(3))),
			For:    draw.Between(s.ChaosEnd/20, s.ChaosEnd/2),
		}
		f.At = draw.Between(0, s.ChaosEnd-f.For)
		if draw.Below(4) == 0 {
			f.Nodes = netsim.FirstNodes(s.Servers)
		}
		schedule = append(schedule, f)
	}
	return schedule
}

// damagedRecords holds the former contents of a node's unreadable records, by their keys. It outlives the process.
type damagedRecords map[string][]byte

// Damage makes the durable record of a key unreadable.
func (s *Server) Damage(key string) {
	SetMapEntry(&s.damaged, VersionKey(key), s.Readable.Durable[VersionKey(key)])
}

// readDurable returns the result of reading a durable record.
func (s *Server) readDurable(key string, load *pendingLoad, outbox *shell.Outbox) []byte {
	value := s.Readable.Durable[key]
	if len(value) == 0 {
		return nil
	}
	if key[0] == RecordVersion && outbox.DiskFails(netsim.LoseWrite) {
		s.Damage(key[1:])
	}
	switch {
	case s.isDamaged(key):
		value = nil
		outbox.Probe(probeLoadDamaged)
	case !outbox.DiskFails(netsim.FlipBit):
		if load.ID >= s.failedReads[key] { // an earlier load that has hung may be for another version
			delete(s.failedReads, key)
		}
		return value
	case key[0] == RecordVersion && load.draw.Below(2) == 0:
		value = withWrongValue(value, &load.draw)
	default:
		value = nil
	}
	outbox.Probe(probeLoadFailed)
	SetMapEntry(&s.failedReads, key, max(load.ID, s.failedReads[key]))
	SetMapEntry(&s.readFailedAt, key, s.Run.World.Now())
	return value
}

// withWrongValue returns a copy of a version's record in which one bit of the value differs.
func withWrongValue(record []byte, draw *netsim.Stream) []byte {
	reader := codec.NewReader(record)
	v := store.ReadVersion(&reader)
	if len(v.Value) == 0 {
		return nil
	}
	v.Value = bytes.Clone(v.Value)
	v.Value[draw.Below(uint64(len(v.Value)))] ^= 1
	return store.AppendVersion(nil, &v)
}

// MayAwaitSibling reports whether the machine has had reason, in its latest step, to request a value from a sibling.
func (s *Server) MayAwaitSibling() bool { return s.Input.Mono < s.fetchesUntil }

// trackFetches must be called before each step. A fetch outlasts an overwrite of its key until it times out, after a
// little more than HeartbeatInterval. A pause restarts that timeout.
func (s *Server) trackFetches(now netsim.Clock) {
	if s.failedReads == nil {
		return
	}
	wasPaused := now.Mono.Duration()-s.Waits.Wake > pauseThreshold
	if s.hasUnreadableValue() || wasPaused && s.MayAwaitSibling() {
		s.fetchesUntil = now.Mono.Duration() + 2*s.Settings.HeartbeatInterval
	}
}

// hasUnreadableValue reports whether the latest read of one of the cold values has failed.
func (s *Server) hasUnreadableValue() bool {
	for record := range s.failedReads {
		v := s.Machine.Lookup(record[1:])
		if v != nil && v.IsCold() {
			return true
		}
	}
	return false
}

// isDamaged reports whether a durable record is unreadable. The final checks need every value, so damage that no
// sibling can repair ends with the other faults.
func (s *Server) isDamaged(key string) bool {
	return s.hasDamage(key) && (!s.Run.Impact.healed || s.siblingCanRepair(key))
}

func (s *Server) hasDamage(key string) bool {
	former, ok := s.damaged[key]
	return ok && bytes.Equal(former, s.Readable.Durable[key])
}

// siblingCanRepair reports whether another owner has an intact record of the same version.
func (s *Server) siblingCanRepair(record string) bool {
	r := s.Run
	key := record[1:]
	own := s.DurableVersion(key)
	return slices.ContainsFunc(r.Servers, func(other *Server) bool {
		if other == nil || other.Index == s.Index || !r.IsMember(other.Index) || other.hasDamage(record) {
			return false
		}
		v := other.Machine.Lookup(key)
		isOwner := HoldsSlotAtStage(r.Known.Newest, other.Life, shard.SlotOf(key), view.Serving)
		return isOwner && v != nil && v.Dot == own.Dot && v.ValueHash() == own.ValueHash()
	})
}
