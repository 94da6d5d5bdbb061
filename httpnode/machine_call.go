package httpnode

import (
	"sync"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/hlc"
)

// machineCall is a request that was submitted to the state machine, with its response once there is one. The engine's
// mutex guards its fields. The submitter may use them without the mutex after it has received from done, or has seen
// the response while holding the mutex.
type machineCall struct {
	pool      *callPool
	id        core.RequestID
	accepted  bool // the machine has seen the request
	responded bool
	response  core.Response // response.Token points into the token buffer below
	token     []byte
	done      chan struct{} // capacity 1; signalled if the response arrives, or the engine halts, while engine.submit waits

	revision hlc.Time // for a request on one key: the revision that it has found or written, or zero

	wantsLeader bool     // see mayNeedLeader
	leader      []string // the value of leaderHeader; nil if there is none

	mutates       bool // a write, or a change of members or shards
	readsSnapshot bool // a query of clusterSnapshot, which is answered even if the data directory was removed

}

// callPool reuses machineCall values. Each engine has its own pool, because a call contains a channel, and
// testing/synctest forbids using a channel outside the test that created it.
type callPool struct{ pool sync.Pool }

func (p *callPool) newCall() *machineCall {
	if c, ok := p.pool.Get().(*machineCall); ok {
		return c
	}
	return &machineCall{pool: p, done: make(chan struct{}, 1)}
}

// release returns the call to its pool. Its response must not be used afterwards.
func (c *machineCall) release() {
	if cap(c.token) > 4<<10 {
		c.token = nil
	}
	*c = machineCall{pool: c.pool, done: c.done, token: c.token[:0]}
	c.pool.pool.Put(c)
}

// setResponse stores the state machine's response in c. It copies the response's causal token, because the state
// machine reuses that buffer for its next input.
func (c *machineCall) setResponse(response *core.Response) {
	c.responded = true
	c.token = append(c.token[:0], response.Token...)
	c.response = *response
	c.response.Token = c.token
}
