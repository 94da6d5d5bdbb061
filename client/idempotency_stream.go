package client

import (
	"crypto/rand"
	"encoding/binary"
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
}

func newKeyStream(slot shard.Slot) *keyStream {
	return &keyStream{prefix: generatedKeyPrefix + "s." + rand.Text() + ".", slot: slot}
}

// nextKey returns the idempotency key for the stream's next call.
func (k *keyStream) nextKey() string {
	var random [8]byte
	_, _ = rand.Read(random[:]) // it never fails; math/rand has its state in memory, which a snapshot would copy
	k.number += 1 + binary.BigEndian.Uint64(random[:])>>(64-streamStepBits)
	return k.prefix + strconv.FormatUint(k.number, 10)
}

// mayBeShared reports whether the stream existed before its current call, so that a copy of the process may have it.
func (k *keyStream) mayBeShared() bool { return !k.idleSince.IsZero() }

// streamPool holds the idle streams of a Store. A stream has a record in every slot that it writes, so each stream
// serves one slot. The streams of a slot form a stack, so that as few as possible are in use.
type streamPool struct {
	mu   sync.Mutex
	idle map[shard.Slot][]*keyStream
}

// take returns a stream of the slot that carries no call. It does not continue a stream whose record has expired: that
// would save nothing, and the stream may be from a snapshot.
func (p *streamPool) take(slot shard.Slot) *keyStream {
	p.mu.Lock()
	defer p.mu.Unlock()
	idle := p.idle[slot]
	if len(idle) == 0 || time.Since(idle[len(idle)-1].idleSince) > generatedKeyWindow {
		delete(p.idle, slot)
		return newKeyStream(slot)
	}
	p.idle[slot] = idle[:len(idle)-1]
	return idle[len(idle)-1]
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

// discardAll drops the idle streams.
func (p *streamPool) discardAll() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.idle = nil
}
