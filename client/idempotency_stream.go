package client

import (
	"crypto/rand"
	"encoding/binary"
	"maps"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/sequitur-kv/sequitur/core/shard"
)

// Processes that resume from one memory snapshot have the same streams, and cannot know it. The number of a call
// therefore rises by a random step, so that their calls never have the same idempotency key. The cluster rejects the
// call of a process that has fallen behind, which then starts new streams.

const (
	streamStepBits  = 48
	maxStreamNumber = 1 << 63 // a stream ends here, after about 65,000 calls
)

// keyStream generates the idempotency keys of consecutive calls. It carries one call at a time, so each key implies
// that the previous call is complete, and that its record can be dropped.
type keyStream struct {
	prefix    string
	slot      shard.Slot // where its record is kept
	number    uint64     // of the latest call
	idleSince time.Time  // when the previous call ended; zero for a new stream
	checksum  uint64     // the exclusive or of the numbers of its calls

	// These are times of the clusterClock, or zero for a stream without an end.
	end      int64 // when its record expires
	deadline int64 // the latest one of its attempts
}

// newKeyStream returns a stream for calls that need their record for the time keep. It lasts twice as long, so that later
// calls can continue it. now is the time of the clusterClock.
func newKeyStream(slot shard.Slot, now int64, keep time.Duration) *keyStream {
	k := &keyStream{slot: slot}
	name := rand.Text()
	if now != 0 {
		k.end = now + 2*keep.Milliseconds()
		name += "-" + strconv.FormatInt(k.end, 10)
	}
	k.prefix = generatedKeyPrefix + "s." + name + "."
	return k
}

// canContinue reports whether an idle stream suits a call. The arguments are those of newKeyStream.
func (k *keyStream) canContinue(now int64, keep time.Duration) bool {
	switch {
	case time.Since(k.idleSince) > generatedKeyWindow: // its record has expired, and it may be from a snapshot
		return false
	case now == 0:
		return k.end == 0
	}
	return k.end >= now+keep.Milliseconds()
}

// nextKey returns the idempotency key for the stream's next call.
func (k *keyStream) nextKey() string {
	var random [8]byte
	_, _ = rand.Read(random[:]) // it never fails; math/rand has its state in memory, which a snapshot would copy
	k.number += 1 + binary.BigEndian.Uint64(random[:])>>(64-streamStepBits)
	k.checksum ^= k.number
	return k.lastKey()
}

func (k *keyStream) lastKey() string { return k.prefix + strconv.FormatUint(k.number, 10) }

// mayBeShared reports whether the stream existed before its current call, so that a copy of the process may have it.
func (k *keyStream) mayBeShared() bool { return !k.idleSince.IsZero() }

// streamPool holds the idle streams of a Store. A stream has a record in every slot that it writes, so each stream
// serves one slot. The streams of a slot form a stack, so that as few as possible are in use.
type streamPool struct {
	mu   sync.Mutex
	idle map[shard.Slot][]*keyStream
}

// take returns a stream that carries no call. The arguments are those of newKeyStream.
func (p *streamPool) take(slot shard.Slot, now int64, keep time.Duration) *keyStream {
	p.mu.Lock()
	defer p.mu.Unlock()
	idle := p.idle[slot]
	for i, k := range slices.Backward(idle) {
		if k.canContinue(now, keep) {
			p.idle[slot] = idle[:i]
			return k
		}
	}
	delete(p.idle, slot)
	return newKeyStream(slot, now, keep)
}

// put returns a stream to the pool. Its call must have a definite result.
func (p *streamPool) put(k *keyStream) {
	if k.number >= maxStreamNumber {
		return
	}
	k.idleSince = time.Now().Round(0) // the monotonic clock may stand still in a snapshot
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.idle == nil {
		p.idle = make(map[shard.Slot][]*keyStream)
	}
	p.idle[k.slot] = append(p.idle[k.slot], k)
}

// removeAll removes the idle streams, and returns them.
func (p *streamPool) removeAll() (streams []*keyStream) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, slot := range slices.Sorted(maps.Keys(p.idle)) {
		streams = append(streams, p.idle[slot]...)
	}
	p.idle = nil
	return streams
}
