package core

import (
	"encoding/binary"
	"slices"

	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// dedupWindow remembers which forwarded writes from one sender have been accepted, so that none is executed twice. It
// covers a sliding window of request numbers. A write whose number is older than the window is silently dropped, since
// its sender will have given up.
type dedupWindow struct {
	life         view.IncarnationID
	highest      uint64
	window       uint64   // number of counters tracked, up to highest
	acceptedBits []uint64 // bit ring indexed by counter modulo window; grows on demand

	replies []sentReply // ring indexed by counter modulo Limits.Replies; grows on demand, and is not persisted
}

// sentReply is the reply to a forwarded write. It may get lost, so it is repeated for a duplicate of the write.
type sentReply struct {
	reply *wire.Reply
	after Position

	// These identify the write. A sender whose disk has lost data may use the counter for another one.
	key     string
	request uint64
	sent    wire.Stamp
}

// forwardDeduplicator holds a dedupWindow for each incarnation that forwards writes to this node.
type forwardDeduplicator struct {
	*journal
	windows []*dedupWindow
}

func newDedupWindow(life view.IncarnationID, window int) *dedupWindow {
	return &dedupWindow{life: life, window: uint64(window)}
}

// windowFor returns the deduplication window for the writes that sender forwards, creating it if necessary.
func (d *forwardDeduplicator) windowFor(sender view.IncarnationID) *dedupWindow {
	for _, e := range d.windows {
		if e.life == sender {
			return e
		}
	}
	e := newDedupWindow(sender, d.config.Limits.Executed)
	d.windows = append(d.windows, e)
	return e
}

// forgetEnded removes the windows of the incarnations that have ended in c.
func (d *forwardDeduplicator) forgetEnded(c *view.Configuration) {
	d.windows = slices.DeleteFunc(d.windows, func(e *dedupWindow) bool { return c.HasEnded(e.life) })
}

// highestAccepted returns the highest counter of the sender's forwarded writes that this node has accepted, or zero.
func (d *forwardDeduplicator) highestAccepted(sender view.IncarnationID) uint64 {
	for _, e := range d.windows {
		if e.life == sender {
			return e.highest
		}
	}
	return 0
}

// bitForCounter returns the word of acceptedBits that holds the bit for counter, and the mask of that bit.
func (w *dedupWindow) bitForCounter(counter uint64) (word *uint64, bit uint64) {
	place := counter % w.window
	if lacks := int(place/64) + 1 - len(w.acceptedBits); lacks > 0 {
		w.acceptedBits = append(w.acceptedBits, make([]uint64, lacks)...)
	}
	return &w.acceptedBits[place/64], 1 << (place % 64)
}

func (w *dedupWindow) isTooOld(counter uint64) bool { return counter+w.window <= w.highest }

// wasAccepted reports whether the forwarded write with the given number has already been accepted. The number must not
// be older than the deduplication window.
func (w *dedupWindow) wasAccepted(counter uint64) bool {
	word, bit := w.bitForCounter(counter)
	return counter <= w.highest && *word&bit != 0
}

// markAccepted records that the forwarded write with the given number was accepted. It ignores a number that is older
// than the deduplication window.
func (w *dedupWindow) markAccepted(counter uint64) {
	if w.isTooOld(counter) {
		return
	}
	// Clear the bits of the request numbers that drop out of the sliding window.
	for next := w.highest + 1; next <= min(counter, w.highest+w.window); next++ {
		word, bit := w.bitForCounter(next)
		*word &^= bit
	}
	w.highest = max(w.highest, counter)
	word, bit := w.bitForCounter(counter)
	*word |= bit
}

// keepReply remembers the reply to the forwarded write c, unless it is large.
func (d *forwardDeduplicator) keepReply(c *call, reply *wire.Reply, after Position) {
	if len(reply.Value) > d.config.Limits.ReplyBytes {
		return
	}
	w, at := d.windowFor(c.forwarder), int(c.counter%uint64(d.config.Limits.Replies))
	if lacks := at + 1 - len(w.replies); lacks > 0 {
		w.replies = append(w.replies, make([]sentReply, lacks)...)
	}
	w.replies[at] = sentReply{reply: reply, after: after, key: c.key, request: c.origin, sent: c.sent}
}

// replyTo returns the reply to a forwarded write. It returns nil if the write is still in progress, or if its reply was
// not kept.
func (d *forwardDeduplicator) replyTo(sender view.IncarnationID, f *wire.Forward) *sentReply {
	w, at := d.windowFor(sender), int(f.Counter%uint64(d.config.Limits.Replies))
	if at >= len(w.replies) {
		return nil
	}
	r := &w.replies[at]
	if r.reply == nil || r.reply.Counter != f.Counter || r.key != f.Key || r.request != f.Request || r.sent != f.Sent {
		return nil
	}
	return r
}

// persistAccepted records on disk that a forwarded write was accepted. The records form a ring buffer, so this
// overwrites the record of an older request number. If the write's number has dropped out of the deduplication window
// while the write was waiting, its record would replace a newer one. In that case persistAccepted records the highest
// number instead, which also prevents the write from running again.
func (d *forwardDeduplicator) persistAccepted(sender view.IncarnationID, counter uint64) Position {
	if d.config.Volatile {
		return d.markDirty()
	}
	if taken := d.windowFor(sender); taken.isTooOld(counter) {
		counter = taken.highest
	}
	var idBuf, valueBuf [2 * binary.MaxVarintLen64]byte
	id := codec.AppendUint(codec.AppendFixed64(idBuf[:0], uint64(sender)), counter%uint64(d.config.Limits.Executed))
	return d.addRecord(recordExecutedForward, id, codec.AppendUint(valueBuf[:0], counter))
}
