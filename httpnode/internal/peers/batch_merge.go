package peers

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// Limits on the size of a message that merges several replication batches. A receiver buffers at most
// core.Config.MaxBuffered writes per replication stream, so one message must hold only a small fraction of that.
const (
	maxMergedWrites = 64       // writes
	maxMergedBytes  = 64 << 10 // estimated size
)

// batchMerger merges consecutive batches of a replication stream. The machine sends each write separately, and one
// message with many writes is cheaper for the receiver. The zero value is ready to use.
type batchMerger struct {
	message wire.Message
	batch   wire.Batch
	writes  []store.Version
}

// merge combines as many replication batches from the start of messages as possible into one message. It returns that
// message, which is valid until the next call, and the number of messages that it replaces.
func (m *batchMerger) merge(messages []queuedMessage) (_ *wire.Message, n int) {
	first := messages[0].message
	last, ok := first.Body.(*wire.Batch)
	if !ok {
		return first, 1
	}
	writes, weight := len(last.Writes), messages[0].size
	for n = 1; n < len(messages); n++ {
		next, ok := asMergeableBatch(first, last, messages[n].message)
		if !ok {
			break
		}
		writes, weight = writes+len(next.Writes), weight+messages[n].size
		if writes > maxMergedWrites || weight > maxMergedBytes {
			break
		}
		last = next
	}
	if n == 1 {
		return first, 1
	}
	m.message, m.batch = *first, *first.Body.(*wire.Batch)
	m.message.Body = &m.batch
	m.writes = m.writes[:0]
	for _, q := range messages[:n] {
		m.writes = append(m.writes, q.message.Body.(*wire.Batch).Writes...)
	}
	m.batch.To, m.batch.Writes = last.To, m.writes
	return &m.message, n
}

// releaseBuffers drops the references to the merged writes.
func (m *batchMerger) releaseBuffers() { clear(m.writes[:cap(m.writes)]) }

// asMergeableBatch returns the replication batch in message, and reports whether it can be merged with the preceding
// batches. That requires that message has the same header as first, the first of the merged messages, and that its
// writes directly follow those of the batch last in the same replication stream.
func asMergeableBatch(first *wire.Message, last *wire.Batch, message *wire.Message) (*wire.Batch, bool) {
	next, ok := message.Body.(*wire.Batch)
	if !ok || next.Replica != last.Replica || next.From != last.To || next.Slots != last.Slots {
		return nil, false
	}
	return next, message.Cluster == first.Cluster && message.Epoch == first.Epoch &&
		message.From == first.From && message.To == first.To && isSameRoute(message.Route, first.Route)
}

// isSameRoute compares routes by content, because a relay decodes the route of each message separately.
func isSameRoute(a, b *wire.Route) bool {
	return a == b || a != nil && b != nil && slices.Equal(a.Via, b.Via)
}
