package core

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// replicationStream buffers the latest batches from another replica that some slot cannot apply yet, because an earlier
// batch or a dependency from a third replica is missing. When a state transfer has brought a range of slots close to the
// present, these batches take it the rest of the way.
type replicationStream struct {
	replica  causal.ReplicaID
	life     view.IncarnationID
	buffered []*wire.Batch // sorted by From
	slots    shard.Set     // includes the slots of these batches
	count    int           // number of buffered writes; an empty batch counts as one
	size     int           // bytes of their keys and values
}

// versionBytes returns the size of the keys, values and metadata of versions.
func versionBytes(versions []store.Version) (size int) {
	for i := range versions {
		size += len(versions[i].Key) + len(versions[i].Value) + len(versions[i].Notes)
	}
	return size
}

// search returns the index of the first batch that begins at from or later.
func (s *replicationStream) search(from uint64) int {
	at, _ := slices.BinarySearchFunc(s.buffered, from, func(b *wire.Batch, from uint64) int { return cmp.Compare(b.From, from) })
	return at
}

// insert buffers b. It returns false if the buffer has its writes already.
func (s *replicationStream) insert(b *wire.Batch) bool {
	at := s.search(b.From)
	if at < len(s.buffered) && s.buffered[at].From == b.From && s.buffered[at].To >= b.To && s.buffered[at].Slots.Contains(&b.Slots) {
		return false
	}
	if len(s.buffered) == 0 {
		s.slots = b.Slots
	}
	s.buffered, s.slots = slices.Insert(s.buffered, at, b), s.slots.Union(&b.Slots)
	s.count += max(len(b.Writes), 1)
	s.size += versionBytes(b.Writes)
	return true
}

// next returns the first batch for some of slots that ends after the sequence number have, or nil.
func (s *replicationStream) next(have uint64, slots *shard.Set) *wire.Batch {
	if !s.slots.Intersects(slots) {
		return nil
	}
	at := s.search(have)
	for at > 0 && s.buffered[at-1].To > have {
		at--
	}
	for _, b := range s.buffered[at:] {
		if b.To > have && b.Slots.Intersects(slots) {
			return b
		}
	}
	return nil
}

// isOverfull reports whether the buffer has more writes or bytes than the limits. The latest batch may exceed the bytes.
func (s *replicationStream) isOverfull(writes, bytes int) bool {
	return s.count > writes || s.size > bytes && s.size-versionBytes(s.buffered[len(s.buffered)-1].Writes) > bytes
}

func (s *replicationStream) dropOldest() {
	s.count -= max(len(s.buffered[0].Writes), 1)
	s.size -= versionBytes(s.buffered[0].Writes)
	s.buffered[0] = nil
	s.buffered = s.buffered[1:]
}

// checkBuffer returns an error if the stream's buffered batches are out of order, or their cached count or size is
// wrong.
func (s *replicationStream) checkBuffer() error {
	count, size := 0, 0
	for i, b := range s.buffered {
		count += max(len(b.Writes), 1)
		size += versionBytes(b.Writes)
		if !s.slots.Contains(&b.Slots) {
			return fmt.Errorf("replication stream of replica id %d omits slots of the batch from sequence number %d", s.replica, b.From)
		}
		if i > 0 && b.From < s.buffered[i-1].From {
			return fmt.Errorf("replication stream of replica id %d is out of order: the batch from sequence number %d is buffered after the batch from %d", s.replica, b.From, s.buffered[i-1].From)
		}
	}
	if s.count != count || s.size != size {
		return fmt.Errorf("replication stream of replica id %d: buffer counts %d writes and %d bytes, want %d and %d",
			s.replica, s.count, s.size, count, size)
	}
	return nil
}
