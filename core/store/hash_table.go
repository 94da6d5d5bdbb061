package store

import (
	"encoding/binary"
	"fmt"
	"math/bits"

	"github.com/cespare/xxhash/v2"
)

// hashTable finds the entries of a slot table by key, using 12 to 20 bytes per key. A Go map would use 30 to 60, plus
// a string per key.
//
// The hash of a key selects two buckets, and the key goes into the emptier one. If both are full, it spills into a map.
// The hash has no secret seed, so a client can choose colliding keys. These end up in the map, whose hash is randomly
// seeded, so no lookup examines more than two buckets and the map. The zero value is empty.
type hashTable struct {
	buckets []bucket
	spilled map[string]*entry // fewer than one key in a thousand, unless keys are chosen to collide
	count   int
}

// bucket holds up to bucketSize entries of a hashTable. It has the size of a CPU cache line.
type bucket struct {
	// tags holds 8 bits of each key's hash, which avoids comparing nearly all other keys. The last byte is the number
	// of keys.
	tags    [bucketSize + 1]uint8
	entries [bucketSize]*entry // nil after the last key
}

const bucketSize = 7

func (b *bucket) keyCount() uint8 { return b.tags[bucketSize] }

// matchTag compares tag with the hash tags of all keys in the bucket at once. Bit 8i of the result is set if tag i
// matches, with rare false positives.
func (b *bucket) matchTag(tag uint8) uint64 {
	const ones = 0x0001010101010101
	x := binary.LittleEndian.Uint64(b.tags[:]) ^ ones*uint64(tag)
	return (x - ones) &^ x >> 7 & ones
}

// bucketsFor returns the number of buckets needed for keys, at 5.5 keys per bucket.
func bucketsFor(keys int) int { return (2*keys + 10) / 11 }

// candidateBuckets returns the two buckets in which a key with the given hash may be stored, and its 8-bit tag. It
// ignores the 10 highest bits of the hash, which select the slot.
func (t *hashTable) candidateBuckets(hash uint64) (both [2]*bucket, tag uint8) {
	const width, mask = 23, 1<<23 - 1
	n := uint64(len(t.buckets))
	return [2]*bucket{&t.buckets[hash&mask*n>>width], &t.buckets[hash>>width&mask*n>>width]}, uint8(hash >> (2 * width))
}

// get returns the entry of key, or nil.
func (t *hashTable) get(key string) *entry {
	if t.count == 0 {
		return nil
	}
	both, tag := t.candidateBuckets(xxhash.Sum64String(key))
	// Search both buckets in one loop, so that the CPU can wait for their cache misses in parallel.
	for places := both[0].matchTag(tag) | both[1].matchTag(tag)<<1; places != 0; places &= places - 1 {
		bit := bits.TrailingZeros64(places)
		if e := both[bit&1].entries[bit/8]; e != nil && string(e.key()) == key {
			return e
		}
	}
	return t.spilled[key]
}

// add inserts an entry whose key is not in the table. The table must not be full.
func (t *hashTable) add(e *entry) {
	t.count++
	both, tag := t.candidateBuckets(xxhash.Sum64(e.key()))
	b := both[0]
	if both[1].keyCount() < b.keyCount() {
		b = both[1]
	}
	if i := b.keyCount(); i < bucketSize {
		b.tags[i], b.entries[i], b.tags[bucketSize] = tag, e, i+1
		return
	}
	if t.spilled == nil {
		t.spilled = make(map[string]*entry)
	}
	t.spilled[string(e.key())] = e
}

// remove deletes an entry that is in the table.
func (t *hashTable) remove(e *entry) {
	t.count--
	both, _ := t.candidateBuckets(xxhash.Sum64(e.key()))
	for _, b := range both {
		for i, other := range b.entries[:b.keyCount()] {
			if other == e {
				last := b.keyCount() - 1
				b.tags[i], b.entries[i] = b.tags[last], b.entries[last]
				b.entries[last], b.tags[bucketSize] = nil, last
				return
			}
		}
	}
	delete(t.spilled, string(e.key()))
}

// isFull reports whether the table must grow before another key is added.
func (t *hashTable) isFull() bool { return bucketsFor(t.count+1) > len(t.buckets) }

// newHashTable returns a hash table that holds the entries listed in order, and has space for the given number of keys.
func newHashTable(order []arrival, keys int) hashTable {
	t := hashTable{buckets: make([]bucket, bucketsFor(keys))}
	for _, a := range order {
		if a.entry != nil {
			t.add(a.entry)
		}
	}
	return t
}

// checkInvariants returns an error if the table's count differs from the number of keys that it holds.
func (t *hashTable) checkInvariants() error {
	held := len(t.spilled)
	for i := range t.buckets {
		held += int(t.buckets[i].keyCount())
	}
	if held != t.count {
		return fmt.Errorf("hash table counts %d keys, but holds %d", t.count, held)
	}
	return nil
}
