// Package gossip implements a replicated counter, as an example of testing your own state machine with netsim. Copy
// the directory and replace the counter.
//
// # Testing your own machine
//
// 1. Choose a message type, here Counts. The world delivers its values, encodes them for the digest and describes
// them in traces.
//
// 2. Write the machine as a netsim.Node with Start, Receive and Wake. It must take time only from the given Clock and
// randomness only from Boot.Random, and act only through the Outbox. Do not use goroutines or locks, and do not range
// over maps.
//
// 3. Decide which state must be durable before it is sent. The counter must never announce a count that a crash could
// lose, so it appends a record first and makes the message wait for that record's position.
//
// 4. Restore the state at boot from the surviving records in Boot.
//
// 5. Report rare events as coverage probes (Outbox.Probe). A sweep can require that they are hit, and they can
// trigger faults.
//
// 6. State the invariant (Invariant) and the condition that must hold after the world has healed (agree in the test).
// See gossip_test.go, where a sweep over seeds with random faults takes twenty lines.
package gossip

import (
	"encoding/binary"
	"fmt"

	"github.com/sequitur-kv/sequitur/netsim"
)

// Counts is both the message and a node's state: the count of each node. Two values merge by taking the maximum of
// each element, which makes this a grow-only counter (Shapiro et al., A comprehensive study of convergent and
// commutative replicated data types, 2011). It tolerates loss, duplication and reordering.
type Counts []uint64

// Counter is one node of the replicated counter.
type Counter struct {
	id     netsim.NodeID
	goal   uint64
	every  netsim.Time
	random netsim.Stream
	counts Counts
	last   netsim.Position
	// sendsBeforeSync enables a classic bug: the node sends a count before it is durable. A test checks that the
	// simulator finds this bug.
	sendsBeforeSync bool
}

// New returns one of the n nodes of a counter. At each interval (every), the node increments its own count, up to goal,
// and sends its counts to a peer.
func New(boot netsim.Boot[Counts], n int, goal uint64, every netsim.Time) *Counter {
	c := &Counter{
		id:     boot.ID,
		goal:   goal,
		every:  every,
		random: netsim.Seed(boot.Random).Stream("gossip"),
		counts: make(Counts, n),
		last:   boot.Position,
	}
	c.counts[c.id] = uint64(len(boot.Records)) // one record per step
	return c
}

// Start sets the timer for the first increment.
func (c *Counter) Start(now netsim.Clock, out *netsim.Outbox[Counts]) {
	out.WakeAt(now.Mono + c.random.Between(1, c.every))
}

// Wake increments the node's own count, unless it has reached the goal, and sends all counts to a random peer.
func (c *Counter) Wake(now netsim.Clock, out *netsim.Outbox[Counts]) {
	out.WakeAt(now.Mono + c.every)
	if c.counts[c.id] < c.goal {
		c.counts[c.id]++
		c.last = out.Append([]byte{1})
		if c.counts[c.id] == c.goal {
			out.Probe("gossip.last_step") // no later step would make up for losing this one
		}
	}
	peer := netsim.NodeID(c.random.Below(uint64(len(c.counts))))
	if peer == c.id {
		return
	}
	after := c.last
	if c.sendsBeforeSync {
		after = 0
	}
	out.Send(peer, append(Counts(nil), c.counts...), after)
}

// Receive merges the counts of another node.
func (c *Counter) Receive(_ netsim.Clock, _ netsim.NodeID, counts Counts, out *netsim.Outbox[Counts]) {
	news := false
	for i, count := range counts {
		if count > c.counts[i] {
			c.counts[i] = count
			news = true
		}
	}
	if !news {
		out.Probe("gossip.nothing_new")
	}
}

// AppendState implements netsim.StateEncoder, so that the counts are included in the hash of the run.
func (c *Counter) AppendState(buf []byte) []byte { return Encode(buf, c.counts) }

// Total returns the sum of all counts known to this node.
func (c *Counter) Total() uint64 {
	var total uint64
	for _, count := range c.counts {
		total += count
	}
	return total
}

// Encode appends the encoding of counts to buf. Use it as netsim.Config.Encode.
func Encode(buf []byte, counts Counts) []byte {
	for _, count := range counts {
		buf = binary.LittleEndian.AppendUint64(buf, count)
	}
	return buf
}

// Invariant checks that no node has a higher count for another node than that node has for itself.
func Invariant(w *netsim.World[Counts]) error {
	for about := range netsim.NodeID(w.Len()) {
		own := w.Node(about).(*Counter).counts[about]
		for by := range netsim.NodeID(w.Len()) {
			if known := w.Node(by).(*Counter).counts[about]; known > own {
				return fmt.Errorf("gossip: node %s has recorded the count %d for node %s, but that node's own count is only %d",
					w.Name(by), known, w.Name(about), own)
			}
		}
	}
	return nil
}
