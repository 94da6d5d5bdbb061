package volume

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/netsim"
)

var memoryRule = Rule{
	Name: "volume.memory_is_bounded",
	Description: "The memory of a node beyond its keys, including the messages that wait for its links, is bounded by its limits. " +
		"With a budget, the values above it and those of a backup count towards that bound. " +
		"It frees the keys that have expired or moved to other nodes within a second.",
}

// freeTime is how long a healthy node may keep a value that it no longer needs.
const freeTime = second

// memoryMeter is the state of the memory rule for one process.
type memoryMeter struct {
	received int           // bytes, since the machine was last measured
	machine  int           // the size of the machine then, beyond its data
	largest  string        // its largest field
	idleAt   []netsim.Time // by peer: when the link will have sent all messages
}

// memoryBound returns how much memory a node may use beyond its data: a fixed amount, the window and the staged slots
// of its transfers, and the buffers of its replication streams.
func (r *run) memoryBound() int {
	const fixed = 216 << 10
	return fixed + 3*r.scale.config.Limits.WindowBytes + (r.Nodes-1)*r.scale.streamBytes()
}

// checkMemory returns an error if the node exceeds memoryBound after a step. The keys of a backup that it has yet to
// import count as data.
func (n *node) checkMemory() error {
	m := &n.memory
	bound := n.run.memoryBound()
	if m.largest == "" || m.received >= bound/4 { // measuring is slow, and a machine cannot grow by much more than it receives
		size := sizeBeyondStore(n.Machine)
		m.received = 0
		m.machine = max(0, size.bytes-n.importBytesInMemory())
		m.largest = size.largest
	}
	queued := n.longestQueue()
	held := m.machine + int(max(0, n.ExcessBytes()))
	if held+queued > bound {
		return fmt.Errorf("holds %s beyond its data (the largest part in Machine.%s), and has %s waiting for a link, want at most %s in total",
			kib(held), m.largest, kib(queued), kib(bound))
	}
	return nil
}

// importBytesInMemory returns how much of its unfinished imports the node may hold.
func (n *node) importBytesInMemory() int {
	const bytesPerKey = 128
	if n.run.isCold {
		return min(n.disk.importBytes, len(n.disk.imports)*bytesPerKey)
	}
	return n.disk.importBytes
}

// longestQueue adds the messages of a step to the queues of the node's links, and returns the bytes in the longest one.
// The others may hold the same values.
func (n *node) longestQueue() int {
	m, now, bandwidth := &n.memory, n.run.world.Now(), netsim.Time(n.run.scale.bandwidth)
	if m.idleAt == nil {
		m.idleAt = make([]netsim.Time, n.run.Nodes)
	}
	for _, sent := range n.Sent {
		m.idleAt[sent.To] = max(m.idleAt[sent.To], now) + netsim.Time(sent.Bytes)*second/bandwidth
	}
	return int(max(0, slices.Max(m.idleAt)-now) * bandwidth / second)
}

// checkFreed returns an error if the node's disk still has values that it has not needed for freeTime. The cluster must
// have been undisturbed for that long.
func (n *node) checkFreed() error {
	expired, surplus, before := 0, 0, n.run.clockAt(n.run.world.Now()-freeTime)
	for key, s := range n.disk.versions {
		switch {
		case s == nil:
		case !n.holds(key):
			surplus++
		case !s.Deleted && s.ExpiredBy(before):
			expired++
		}
	}
	if n.run.isHandingOver() {
		surplus = 0
	}
	// A few may just have arrived from another node.
	if expired+surplus > n.run.scale.config.Limits.Scanned {
		return fmt.Errorf("still has %d values that expired and %d keys that it gave up more than %v ago", expired, surplus, freeTime)
	}
	return nil
}
