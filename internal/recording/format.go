// Package recording records the inputs of a node's state machine (core.Machine) and replays them. The machine is
// deterministic, so a replay behaves exactly like the original. A file has this form:
//
//	Sequitur recording, format 1⏎
//	item…
//
// The items are compressed with S2. Each consists of a length, a letter for its kind, and a payload:
//
//	h  the header, which is first and occurs once
//	r  a stored record that the machine starts with
//	b  a change of the memory budget, for the inputs that follow
//	i  an input
//	n  the name of a request
//	d  a digest of all the machine's outputs so far
//	e  the reason why the recording ends
//
// The recording of a killed process may be truncated anywhere.
package recording

import (
	"encoding/binary"
	"errors"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
)

// Extension is the file name extension of recordings.
const Extension = ".recording"

const magic = "Sequitur recording, format 1\n"

// Kinds of items.
const (
	headerItem = 'h' // JSON
	recordItem = 'r'
	budgetItem = 'b'
	inputItem  = 'i'
	nameItem   = 'n'
	digestItem = 'd'
	endItem    = 'e'
)

// Errors from reading a recording. They may be wrapped with details.
var (
	ErrNotRecording = errors.New("recording: the file is not a recording of a node")
	ErrDamaged      = errors.New("recording: the file is damaged")
	// ErrDiverged means that the replayed machine behaves differently from the recorded one.
	ErrDiverged = errors.New("recording: the replay diverges from the recording")
)

// Header describes the initial state of a recording.
type Header struct {
	Machine  core.Config
	Position core.Position // log position of the disk records that follow the header
	Records  int
	Time     time.Time // start of the recording, by the node's clock
	Program  string    // program version; another one may behave differently
	Hidden   bool      // values are redacted, except for their length
}

// outputDigest is a running hash of all outputs of the state machine. A replay compares it with the recorded one, to
// detect divergence.
type outputDigest uint64

// add mixes v into the hash.
func (d *outputDigest) add(v uint64) {
	x := (uint64(*d) ^ v) * 0x9E3779B97F4A7C15
	*d = outputDigest(x ^ x>>32)
}

// addOutput mixes the output of one step of the state machine into the hash.
func (d *outputDigest) addOutput(out *core.Output) {
	d.add(uint64(out.Position))
	if out.WakeAt == core.Immediately {
		d.add(0) // 0.4.0 and earlier used 0 for an immediate wake-up, and their digests must still match
	} else {
		d.add(uint64(out.WakeAt))
	}
	for i := range out.Sends {
		s := &out.Sends[i]
		d.add(uint64(s.After))
		d.add(uint64(s.Message.To))
		d.add(s.Message.Epoch)
	}
	for _, load := range out.Loads {
		d.add(load.ID)
		for i := range load.Records {
			for _, b := range load.Records[i].Key { // a reader may already be setting the value
				d.add(uint64(b))
			}
		}
	}
	for i := range out.Replies {
		r := &out.Replies[i]
		d.add(uint64(r.ID))
		d.add(uint64(r.After)<<8 | uint64(r.Status))
		d.add(uint64(r.Dot.Replica)<<40 ^ r.Dot.Seq)
		d.add(uint64(r.Clock))
		d.add(uint64(len(r.Value)))
		if n := len(r.Token); n >= 8 { // a token ends with its MAC, which covers the rest
			d.add(binary.LittleEndian.Uint64(r.Token[n-8:]))
		}
	}
}

// hashWithVersionVectors combines the hash d of the state machine's outputs with the version vectors of the writes that
// it has applied, and returns the result.
func (d outputDigest) hashWithVersionVectors(applied causal.Coverage) uint64 {
	for i := range applied {
		for _, dot := range applied[i].Vector {
			d.add(uint64(dot.Replica)<<40 ^ dot.Seq)
		}
	}
	return uint64(d)
}
