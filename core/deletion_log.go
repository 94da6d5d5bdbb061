package core

import (
	"slices"
	"sort"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// deletionOverhead is the memory of a deletion apart from its key, in bytes.
const deletionOverhead = 56

// deletionLog remembers the tombstones that this process has dropped, so that a watcher can resume from a position before
// the watermark (§21). Deletions are numbered batch by batch, and within a batch in the order of their keys.
type deletionLog struct {
	forgotten deletionBound   // covers the dropped tombstones that the log lacks
	batches   []deletionBatch // oldest first
	deletions []deletion
	first     uint64 // the number of deletions[0]
	bytes     int
}

// deletionBound covers a set of dropped tombstones. A watcher that has passed it has seen them all.
type deletionBound struct {
	watermark causal.Context
	expired   hlc.Time // the latest of their expiry times
}

// deletion is the part of a tombstone that a watcher needs.
type deletion struct {
	key            string
	dot            causal.Dot
	clock, expires hlc.Time
}

// deletionBatch describes the deletions of one step.
type deletionBatch struct {
	bound deletionBound // also covers all earlier batches
	end   uint64        // the number after that of its last deletion
	at    time.Duration
}

// overhead returns an upper bound on the memory of b, apart from its deletions.
func (b *deletionBatch) overhead() int {
	return deletionOverhead * (2 + len(b.bound.watermark.Vector)/2)
}

// add appends a dropped tombstone. The caller must call endBatch in the same step.
func (d *deletionLog) add(v *store.Version) {
	d.deletions = append(d.deletions, deletion{key: strings.Clone(v.Key), dot: v.Dot, clock: v.Clock(), expires: v.Expires()})
	d.bytes += deletionOverhead + len(v.Key)
}

func (d *deletionLog) end() uint64 { return d.first + uint64(len(d.deletions)) }

func (d *deletionLog) at(number uint64) *deletion { return &d.deletions[number-d.first] }

// endBatch records that bound covers all deletions so far.
func (d *deletionLog) endBatch(bound deletionBound, now time.Duration) {
	added := d.deletions[d.startOf(len(d.batches))-d.first:]
	slices.SortFunc(added, func(a, b deletion) int { return strings.Compare(a.key, b.key) })
	b := deletionBatch{bound: bound, end: d.end(), at: now}
	d.batches = append(d.batches, b)
	d.bytes += b.overhead()
}

// trim forgets the batches that were added before the given time, and as many more as it takes to fit into maxBytes.
func (d *deletionLog) trim(before time.Duration, maxBytes int) {
	for len(d.batches) > 0 && (d.batches[0].at < before || d.bytes > maxBytes) {
		b := &d.batches[0]
		old := d.deletions[:b.end-d.first]
		for i := range old {
			d.bytes -= deletionOverhead + len(old[i].key)
		}
		clear(old)
		d.bytes -= b.overhead()
		d.forgotten = b.bound
		d.first = b.end
		d.deletions = d.deletions[len(old):]
		d.batches = d.batches[1:]
	}
	if len(d.batches) == 0 {
		d.reset(d.forgotten) // frees the arrays
	}
}

// reset forgets all deletions. bound must cover them.
func (d *deletionLog) reset(bound deletionBound) { *d = deletionLog{forgotten: bound, first: d.end()} }

// firstMissed returns the number of the first deletion that a watcher may lack. precedes reports whether the watcher has
// yet to pass a bound.
func (d *deletionLog) firstMissed(precedes func(*deletionBound) bool) uint64 {
	return d.startOf(sort.Search(len(d.batches), func(i int) bool { return precedes(&d.batches[i].bound) }))
}

// startOf returns the number of the first deletion of the batch with the given index.
func (d *deletionLog) startOf(batch int) uint64 {
	if batch == 0 {
		return d.first
	}
	return d.batches[batch-1].end
}

// seek returns the first number, beginning with the given one, whose key the filter selects. The result is at least
// d.end() if there is none. It passes the other keys by binary search.
func (d *deletionLog) seek(number uint64, filter wire.Filter) uint64 {
	for number < d.end() && !filter.Selects(d.at(number).key) {
		batch := sort.Search(len(d.batches), func(i int) bool { return d.batches[i].end > number })
		rest := d.deletions[number-d.first : d.batches[batch].end-d.first]
		skipped := len(rest)
		next := sort.Search(len(filter), func(i int) bool { return filter[i].Prefix > rest[0].key })
		if next < len(filter) {
			skipped = sort.Search(len(rest), func(i int) bool { return rest[i].key >= filter[next].Prefix })
		}
		number += uint64(skipped)
	}
	return number
}
