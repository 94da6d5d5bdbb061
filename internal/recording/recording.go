// Package recording writes down all that happens to a machine, and has it happen again: the machine is pure, so it does the same
// again.
//
//	Sequitur recording, format 1⏎
//	item…
//
// The items are compressed (S2). An item is a length, a letter, and what that stands for: h, the header, first and once; r, a record
// that the machine begins with; i, an input; n, the name of a request; d, the digest of everything that the machine has done
// so far; e, why no more follows. A recording of a process that was killed ends anywhere.
package recording

import (
	"encoding/binary"
	"errors"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
)

// Extension is that of the files.
const Extension = ".recording"

const magic = "Sequitur recording, format 1\n"

// Kinds of items.
const (
	headerItem = 'h' // JSON
	recordItem = 'r'
	inputItem  = 'i'
	nameItem   = 'n'
	digestItem = 'd'
	endItem    = 'e'
)

// Errors of reading. The text that wraps them says more.
var (
	ErrForeign = errors.New("recording: not a recording of a node")
	ErrDamaged = errors.New("recording: damaged")
	// ErrDiffers is that of a machine that does something else than the one that was recorded.
	ErrDiffers = errors.New("recording: the machine does something else now")
)

// Header says what a recording begins with.
type Header struct {
	Machine  core.Config
	Position core.Position // of the records that follow
	Records  int
	Time     time.Time // by the clock of the node
	Program  string    // its version: another one may do something else
	Hidden   bool      // values are, but for their length
}

// digest stands for everything that a machine has done.
type digest uint64

func (d *digest) add(v uint64) {
	x := (uint64(*d) ^ v) * 0x9E3779B97F4A7C15
	*d = digest(x ^ x>>32)
}

func (d *digest) observe(out *core.Output) {
	d.add(uint64(out.Position))
	if out.WakeAt == core.Immediately {
		d.add(0) // as in recordings of 0.4.0 and earlier
	} else {
		d.add(uint64(out.WakeAt))
	}
	for i := range out.Sends {
		s := &out.Sends[i]
		d.add(uint64(s.After))
		d.add(uint64(s.Message.To))
		d.add(s.Message.Epoch)
	}
	for i := range out.Replies {
		r := &out.Replies[i]
		d.add(uint64(r.ID))
		d.add(uint64(r.After)<<8 | uint64(r.Status))
		d.add(uint64(r.Dot.Replica)<<40 ^ r.Dot.Seq)
		d.add(uint64(r.Clock))
		d.add(uint64(len(r.Value)))
		if n := len(r.Token); n >= 8 { // it ends with what authenticates it all
			d.add(binary.LittleEndian.Uint64(r.Token[n-8:]))
		}
	}
}

// withApplied is the digest together with what the machine has applied.
func (d digest) withApplied(applied causal.Coverage) uint64 {
	for i := range applied {
		for _, dot := range applied[i].Vector {
			d.add(uint64(dot.Replica)<<40 ^ dot.Seq)
		}
	}
	return uint64(d)
}
