package client

import (
	"crypto/rand"
	"strconv"
	"sync"
)

// keyStream generates the idempotency keys of consecutive calls. It carries one call at a time, so each key implies
// that the previous call is complete, and that its record can be dropped.
type keyStream struct {
	prefix string
	calls  uint64
}

// nextKey returns the idempotency key for the stream's next call.
func (k *keyStream) nextKey() string {
	k.calls++
	return k.prefix + strconv.FormatUint(k.calls, 10)
}

// streamPool holds the idle streams of a Store. It is a stack, so that as few streams as possible are in use.
type streamPool struct {
	mu   sync.Mutex
	idle []*keyStream
}

// take returns a stream that carries no call.
func (p *streamPool) take() *keyStream {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.idle) == 0 {
		return &keyStream{prefix: generatedKeyPrefix + "s." + rand.Text() + "."}
	}
	k := p.idle[len(p.idle)-1]
	p.idle = p.idle[:len(p.idle)-1]
	return k
}

// put returns a stream to the pool. Its call must have a definite result.
func (p *streamPool) put(k *keyStream) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.idle = append(p.idle, k)
}
