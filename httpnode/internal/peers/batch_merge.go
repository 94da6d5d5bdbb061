package peers

import (
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// Limits of a merged batch. A receiver buffers at most core.Config.MaxBuffered writes per stream, so one batch must
// be a small fraction of that.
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

// merge merges as many leading messages as possible, and returns the result and their number. The result is valid
// until the next call.
func (j *batchMerger) merge(messages []queued) (_ *wire.Message, n int) {
	first := messages[0].message
	last, ok := first.Body.(*wire.Batch)
	if !ok {
		return first, 1
	}
	writes, weight := len(last.Writes), messages[0].size
	for n = 1; n < len(messages); n++ {
		next, ok := continues(first, last, messages[n].message)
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
	j.message, j.batch = *first, *first.Body.(*wire.Batch)
	j.message.Body = &j.batch
	j.writes = j.writes[:0]
	for _, q := range messages[:n] {
		j.writes = append(j.writes, q.message.Body.(*wire.Batch).Writes...)
	}
	j.batch.To, j.batch.Writes = last.To, j.writes
	return &j.message, n
}

// releaseBuffers drops the references to the merged writes.
func (j *batchMerger) releaseBuffers() { clear(j.writes[:cap(j.writes)]) }

// continues returns the batch in message, and reports whether it has the same header as first and starts where last
// ends in the same stream.
func continues(first *wire.Message, last *wire.Batch, message *wire.Message) (*wire.Batch, bool) {
	next, ok := message.Body.(*wire.Batch)
	if !ok || next.Replica != last.Replica || next.From != last.To || next.Slots != last.Slots {
		return nil, false
	}
	return next, message.Cluster == first.Cluster && message.Epoch == first.Epoch &&
		message.From == first.From && message.To == first.To
}
