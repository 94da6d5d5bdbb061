package serve

import (
	"math/bits"
	"math/rand/v2"
	"sync"

	"github.com/sequitur-kv/sequitur/netsim"
)

// maxClients limits the requests that a node has in flight.
const maxClients = 1024

// clientPool holds the clients of a node. Their IDs equal the node's own modulo the number of nodes, so that any node can
// route a response. They begin at a random number, since a machine may remember the requests of an earlier process.
type clientPool[M any] struct {
	first, step netsim.NodeID
	answers     func(request, message M) bool

	mu   sync.Mutex
	all  []*client[M]
	idle []*client[M]
}

// client sends one request at a time.
type client[M any] struct {
	id       netsim.NodeID
	requests int // sent so far

	// clientPool.mu guards these.
	request  M
	response chan M // nil unless the client is waiting
}

func newClientPool[M any](c *Config[M]) *clientPool[M] {
	maxID := int(^uint(0) >> max(1, bits.UintSize-53)) // other languages read the IDs exactly
	ranges := maxID/(c.Nodes*maxClients) - 1
	step := netsim.NodeID(c.Nodes)
	return &clientPool[M]{first: c.ID + step*maxClients*netsim.NodeID(1+rand.IntN(ranges)), step: step, answers: c.Answers}
}

// take returns an idle client, or nil if all are busy.
func (p *clientPool[M]) take() (c *client[M]) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if n := len(p.idle); n > 0 {
		c, p.idle = p.idle[n-1], p.idle[:n-1]
	} else if len(p.all) < maxClients {
		c = &client[M]{id: p.first + p.step*netsim.NodeID(len(p.all))}
		p.all = append(p.all, c)
	}
	return c
}

// await returns the channel on which c gets the response to request.
func (p *clientPool[M]) await(c *client[M], request M) <-chan M {
	p.mu.Lock()
	defer p.mu.Unlock()
	c.request, c.response = request, make(chan M, 1)
	return c.response
}

func (p *clientPool[M]) release(c *client[M]) {
	p.mu.Lock()
	defer p.mu.Unlock()
	*c = client[M]{id: c.id, requests: c.requests}
	p.idle = append(p.idle, c)
}

// deliver passes a message to the client id, if it is the response for which that client is waiting.
func (p *clientPool[M]) deliver(id netsim.NodeID, message M) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if i := int((id - p.first) / p.step); id >= p.first && i < len(p.all) {
		if c := p.all[i]; c.response != nil && p.answers(c.request, message) {
			c.response <- message
			c.response = nil
		}
	}
}
