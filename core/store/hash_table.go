package store

import (
	"encoding/binary"
	"fmt"
	"math/bits"

	"github.com/cespare/xxhash/v2"
)

// hashTable finds the entries of a shelf by their keys, in 12 to 20 bytes per key. A map takes 30 to 60, and a string for each key.
//
// The hash of a key names two buckets, and the key goes into the emptier one. If both are full it goes into a map. The hash
// has no secret, so a client can choose keys that collide. Those end up in the map, which has one: no search looks at more
// than two buckets and the map. The zero value is empty.
type hashTable struct {
	buckets []bucket
	spilled map[string]*entry // fewer than one key in a thousand, unless they are chosen for it
	count   int
}

// bucket fills a cache line.
type bucket struct {
	// tags has 8 bits of each key's hash, which spare a look at nearly all other keys. The last byte counts the keys.
	tags    [bucketSize + 1]uint8
	entries [bucketSize]*entry // nil behind the last key
}

const bucketSize = 7

func (b *bucket) used() uint8 { return b.tags[bucketSize] }

// match compares all tags at once. Bit 8i of the result is set if place i has the tag, and seldom otherwise.
func (b *bucket) match(tag uint8) uint64 {
	const ones = 0x0001010101010101
	x := binary.LittleEndian.Uint64(b.tags[:]) ^ ones*uint64(tag)
	return (x - ones) &^ x >> 7 & ones
}

// bucketsFor is how many buckets some keys need, at five and a half each.
func bucketsFor(keys int) int { return (2*keys + 10) / 11 }

// choices returns the buckets and the tag of a hash. It leaves out the 10 highest bits: they are the slot.
func (t *hashTable) choices(hash uint64) (both [2]*bucket, tag uint8) {
	const width, mask = 23, 1<<23 - 1
	n := uint64(len(t.buckets))
	return [2]*bucket{&t.buckets[hash&mask*n>>width], &t.buckets[hash>>width&mask*n>>width]}, uint8(hash >> (2 * width))
}

// get is the entry of a key, nil if there is none.
func (t *hashTable) get(key string) *entry {
	if t.count == 0 {
		return nil
	}
	both, tag := t.choices(xxhash.Sum64String(key))
	// Both are fetched from memory at the same time.
	for places := both[0].match(tag) | both[1].match(tag)<<1; places != 0; places &= places - 1 {
		bit := bits.TrailingZeros64(places)
		if e := both[bit&1].entries[bit/8]; e != nil && string(e.key()) == key {
			return e
		}
	}
	return t.spilled[key]
}

// add takes an entry whose key is not here. There must be room for it.
func (t *hashTable) add(e *entry) {
	t.count++
	both, tag := t.choices(xxhash.Sum64(e.key()))
	b := both[0]
	if both[1].used() < b.used() {
		b = both[1]
	}
	if i := b.used(); i < bucketSize {
		b.tags[i], b.entries[i], b.tags[bucketSize] = tag, e, i+1
		return
	}
	if t.spilled == nil {
		t.spilled = make(map[string]*entry)
	}
	t.spilled[string(e.key())] = e
}

// remove takes an entry out that is here.
func (t *hashTable) remove(e *entry) {
	t.count--
	both, _ := t.choices(xxhash.Sum64(e.key()))
	for _, b := range both {
		for i, other := range b.entries[:b.used()] {
			if other == e {
				last := b.used() - 1
				b.tags[i], b.entries[i] = b.tags[last], b.entries[last]
				b.entries[last], b.tags[bucketSize] = nil, last
				return
			}
		}
	}
	delete(t.spilled, string(e.key()))
}

// isFull tells whether there is no room for another key.
func (t *hashTable) isFull() bool { return bucketsFor(t.count+1) > len(t.buckets) }

// newHashTable makes a table of the entries in an order of arrival, with room for a number of keys.
func newHashTable(order []arrival, keys int) hashTable {
	t := hashTable{buckets: make([]bucket, bucketsFor(keys))}
	for _, a := range order {
		if a.entry != nil {
			t.add(a.entry)
		}
	}
	return t
}

// check is Store.Check for what the table counts.
func (t *hashTable) check() error {
	held := len(t.spilled)
	for i := range t.buckets {
		held += int(t.buckets[i].used())
	}
	if held != t.count {
		return fmt.Errorf("the table counts %d keys, and holds %d", t.count, held)
	}
	return nil
}
