package hidden

import (
	"bytes"
	"math"
	"math/bits"

	"github.com/sequitur-kv/sequitur/core/merge"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// Mask is a function that redacts a value. Its methods apply it to every value in an encoding, which stays
// well-formed. They also drop amounts, bounds, fingerprints and the elements of a set's state. No method modifies its
// argument.
type Mask func(value []byte) []byte

// Version masks a version of any key.
func (m Mask) Version(v store.Version) store.Version {
	switch kind := store.SystemKeyKind(v.Key); {
	case kind == 0 || v.Deleted:
		v.Value = m(v.Value)
	case kind == store.KindReceipt:
		v.Value = m.receipts(v.Value)
	case kind == store.KindStream:
		v.Value = m.streamRecord(StreamRecordOf(&v)).Encode()
	case kind == store.KindNames: // it has no values
	case kind == store.KindIntent:
		intent := IntentOf(&v)
		intent.Next = m.Version(intent.Next)
		v.Value = intent.Encode()
	case kind == store.KindTable:
		table := store.TransactionTableOf(&v)
		table.Open = m.Versions(table.Open)
		v.Value = table.Encode()
	case kind == store.KindDecision || kind == store.KindOutcome:
		d := m.decision(DecisionOf(v.Value))
		v.Value = AppendDecision(nil, &d)
	default:
		v.Value = m(v.Value)
	}
	notes := v.Metadata()
	notes.Joint = blurredJoint(notes.Joint)
	if notes.Receipts = m.receipts(notes.Receipts); notes.State != nil {
		state := v.State()
		state.Base, state.Absorbed, state.Elements, state.Floor.Joint = 0, 0, nil, blurredJoint(state.Floor.Joint)
		for i := range state.Shares {
			state.Shares[i].Amount = 0
		}
		notes.State = merge.Append(nil, &state)
	}
	v.Notes = notes.Encode()
	return v
}

// Versions masks each of versions.
func (m Mask) Versions(versions []store.Version) []store.Version {
	masked := make([]store.Version, len(versions))
	for i := range versions {
		masked[i] = m.Version(versions[i])
	}
	return masked
}

// Request masks the value of a request or a forward.
func (m Mask) Request(op wire.Op, value []byte) []byte {
	switch op {
	case wire.OpPut:
		return m(value)
	case wire.OpChange:
		w, err := wire.ReadWrite(value)
		if err != nil {
			return nil
		}
		for i := range w.Changes {
			m.change(&w.Changes[i])
		}
		return wire.AppendWrite(nil, &w)
	case wire.OpStep:
		s, err := ReadStep(value)
		if err != nil {
			return nil
		}
		m.change(&s.Change)
		for i := range s.Changes {
			m.change(&s.Changes[i])
		}
		s.Print, s.Digest, s.Proposal = blurred(s.Print), s.Digest.blurred(), m.decision(s.Proposal)
		return s.Encode()
	default:
		return value
	}
}

// Reply masks the value of a reply other than a wire.ListingPart. A reply does not name its operation, but outcomes and
// decisions begin with a byte that cannot start JSON text.
func (m Mask) Reply(value []byte) []byte {
	if len(value) == 0 || value[0] > 1 {
		return m(value)
	}
	if d := DecisionOf(value); bytes.Equal(AppendDecision(nil, &d), value) {
		d = m.decision(d)
		return AppendDecision(nil, &d)
	}
	return m.outcome(value)
}

// Pending masks an item of wire.ListingPart.Pending.
func (m Mask) Pending(item []byte) []byte {
	p, err := ReadPending(item)
	if err != nil {
		return nil
	}
	if p.Intent = m.Version(p.Intent); p.Current != nil {
		*p.Current = m.Version(*p.Current)
	}
	return p.Encode()
}

// change masks a change that was just read, in place.
func (m Mask) change(c *wire.Change) {
	c.Value, c.Amount = m(c.Value), 0
	if c.Bounds != nil {
		*c.Bounds = wire.Bounds{Min: -wire.MaxCount, Max: wire.MaxCount}
	}
	for _, elements := range [...][][]byte{c.Insert, c.Remove} {
		for i := range elements {
			elements[i] = m(elements[i])
		}
	}
}

func (m Mask) receipts(list []byte) (masked []byte) {
	for _, first, rest := Next(list); len(first) > 0; _, first, rest = Next(rest) {
		r := m.receipt(ReadReceipt(first))
		masked = AppendReceipt(masked, &r)
	}
	return masked
}

func (m Mask) receipt(r Receipt) Receipt {
	r.Print, r.Digest, r.Effect.Value = blurred(r.Print), r.Digest.blurred(), m(r.Effect.Value)
	return r
}

func (m Mask) streamRecord(s StreamRecord) StreamRecord {
	switch {
	case s.IsTransaction:
		d := m.decision(DecisionOf(s.Result))
		s.Result = AppendDecision(nil, &d)
	case !s.IsReleased():
		s.Result = NewStreamReceipt(s.Number, m.receipt(s.Receipt())).Result
	}
	return s
}

func (m Mask) decision(d Decision) Decision {
	d.Print, d.Digest, d.Outcome = blurred(d.Print), d.Digest.blurred(), m.outcome(d.Outcome)
	return d
}

func (m Mask) outcome(encoded []byte) []byte {
	o, err := wire.ReadOutcome(encoded)
	if err != nil {
		return nil
	}
	for i := range o.Effects {
		o.Effects[i].Value = m(o.Effects[i].Value)
	}
	return wire.AppendOutcome(nil, &o)
}

// blurred keeps of a fingerprint the length of its encoding. The rest would let a short value be guessed.
func blurred(fingerprint uint32) uint32 { return uint32(uint64(1) << bits.Len32(fingerprint) >> 1) }

// blurredJoint blurs the store.Metadata.Joint of an import, which is a 32-bit checksum of its value plus one. It keeps
// the random 64-bit nonce of a transaction.
func blurredJoint(joint uint64) uint64 {
	if joint > 1<<32 {
		return joint
	}
	return uint64(blurred(uint32(min(joint, math.MaxUint32))))
}

// blurred keeps of a digest only whether it is zero.
func (d Digest) blurred() Digest {
	if d == (Digest{}) {
		return d
	}
	return Digest{1}
}
