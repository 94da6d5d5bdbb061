package httpnode

import (
	"sync"

	"github.com/sequitur-kv/sequitur/core"
)

// call is a client request that the machine is processing. The engine's mutex guards its fields until done is
// signalled or the response has been observed under the mutex.
type call struct {
	pool      *callPool
	id        core.RequestID
	accepted  bool // the machine has seen the request
	responded bool
	response  core.Response // its Token aliases token
	token     []byte
	done      chan struct{} // capacity 1; signalled if the response arrives after exchange has unlocked
}

// callPool reuses calls. It belongs to one engine, because channels must not cross the bubbles of
// testing/synctest.
type callPool struct{ pool sync.Pool }

func (p *callPool) take() *call {
	if c, ok := p.pool.Get().(*call); ok {
		return c
	}
	return &call{pool: p, done: make(chan struct{}, 1)}
}

// release returns the call to its pool. Its response must not be used afterwards.
func (c *call) release() {
	if cap(c.token) > 4<<10 {
		c.token = nil
	}
	*c = call{pool: c.pool, done: c.done, token: c.token[:0]}
	c.pool.pool.Put(c)
}

// setResponse stores the response and copies its token, which is valid only until the next Step.
func (c *call) setResponse(response *core.Response) {
	c.responded = true
	c.token = append(c.token[:0], response.Token...)
	c.response = *response
	c.response.Token = c.token
}
