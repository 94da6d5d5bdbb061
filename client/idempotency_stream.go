package client

import (
	"crypto/rand"
	"strconv"
	"sync"

	"github.com/sequitur-kv/sequitur/core/shard"
)

// keyStream generates the idempotency keys of consecutive calls. It carries one call at a time, so each key implies
// that the previous call is complete, and that its record can be dropped.
type keyStream struct {
	prefix string
	slot   shard.Slot // where its record is kept
	calls  uint64
}

// nextKey returns the idempotency key for the stream's next call.
func (k *keyStream) nextKey() string {
	k.calls++
	return k.prefix + strconv.FormatUint(k.calls, 10)
}

// streamPool holds the idle streams of a Store. A stream has a record in every slot that it writes, so each stream
// serves one slot. The streams of a slot form a stack, so that as few as possible are in use.
type streamPool struct {
	mu   sync.Mutex
	idle map[shard.Slot][]*keyStream
}

// take returns a stream of the slot that carries no call.
func (p *streamPool) take(slot shard.Slot) *keyStream {
	p.mu.Lock()
	defer p.mu.Unlock()
	idle := p.idle[slot]
	if len(idle) == 0 {
		return &keyStream{prefix: generatedKeyPrefix + "s." + rand.Text() + ".", slot: slot}
	}
	p.idle[slot] = idle[:len(idle)-1]
	return idle[len(idle)-1]
}

// put returns a stream to the pool. Its call must have a definite result.
func (p *streamPool) put(k *keyStream) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.idle == nil {
		p.idle = make(map[shard.Slot][]*keyStream)
	}
	p.idle[k.slot] = append(p.idle[k.slot], k)
}
