package netsim

import (
	"encoding/binary"
	"errors"

	"github.com/cespare/xxhash/v2"
)

// ErrMessageChanged is the violation reported when a node modifies a message after sending it. Setting Config.Clone
// prevents it.
var ErrMessageChanged = errors.New("netsim: the message changed between send and delivery; set Config.Clone, or do not modify a message after sending it")

// The digest of a run (World.Digest) is the hash of a stream of fixed-width fields that describe its events. The
// functions below buffer those fields in w.scratch, which is hashed in batches.

func (w *World[M]) hashEvent(kind eventKind, id NodeID) {
	w.scratch = append(binary.LittleEndian.AppendUint64(w.scratch, uint64(w.now)), byte(kind), byte(id))
}

func (w *World[M]) hashNumber(x uint64) {
	w.scratch = binary.LittleEndian.AppendUint64(w.scratch, x)
}

// hashMessage adds the encoded message to the digest of the run and returns the message's checksum. It returns zero if
// Config.Encode is nil or Config.Frozen is set.
func (w *World[M]) hashMessage(m M) uint64 {
	if w.config.Encode == nil {
		return 0
	}
	start := len(w.scratch)
	w.scratch = w.config.Encode(w.scratch, m)
	if w.config.Frozen {
		return 0
	}
	return xxhash.Sum64(w.scratch[start:])
}

func (w *World[M]) hashSend(from, to NodeID, m M, after Position) uint64 {
	w.hashEvent(outputSend, from)
	w.scratch = append(w.scratch, byte(to))
	w.hashNumber(uint64(after))
	return w.hashMessage(m)
}

// hashDelivery adds a delivered message to the digest. It ends the run if the message has changed since it was sent.
func (w *World[M]) hashDelivery(e *event[M]) {
	w.hashEvent(eventDeliver, e.node)
	w.scratch = append(w.scratch, byte(e.from))
	if w.hashMessage(e.message) != e.sum {
		panic(ErrMessageChanged)
	}
}

func (w *World[M]) hashFault(kind eventKind, f *runningFault) {
	w.hashEvent(kind, NoNode)
	w.scratch = append(w.scratch, byte(f.Kind))
	w.hashNumber(f.touched)
}

// flushDigestBuffer feeds the buffered bytes to the digest's hash once there are at least 4 KiB of them.
func (w *World[M]) flushDigestBuffer() {
	if len(w.scratch) < 4<<10 {
		return
	}
	_, _ = w.hash.Write(w.scratch) // a hash never fails
	w.scratch = w.scratch[:0]
}

// Digest returns a hash that identifies the run so far. It covers the time, node, kind and contents of every event and
// output, the number of events, and the current state of each node that implements StateEncoder. The same configuration
// gives the same digest on every platform.
func (w *World[M]) Digest() uint64 {
	hash := w.hash
	buf := binary.LittleEndian.AppendUint64(nil, w.count)
	buf = binary.LittleEndian.AppendUint64(buf, uint64(w.now))
	for i := range w.nodes {
		if stater, ok := w.nodes[i].node.(StateEncoder); ok {
			start := len(buf)
			buf = stater.AppendState(buf)
			buf = binary.LittleEndian.AppendUint64(buf, uint64(len(buf)-start))
		}
	}
	_, _ = hash.Write(w.scratch)
	_, _ = hash.Write(buf)
	return hash.Sum64()
}
