package wire

import (
	"math"
	"slices"
	"strconv"

	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hlc"
)

// Write asks for changes of one key or of several: all of them, or none. It is the value of an OpChange.
type Write struct {
	// ID names the write, so that a repetition gets the first answer; "": none. With one change, the id belongs to its key.
	ID string
	// Alone has the write made without a quorum, even if there is one. It cannot go with a change that NeedsQuorum, nor with an id
	// unless the write is one Put or Delete.
	Alone   bool
	Changes []Change // 1 to MaxChanges, of different keys
}

// MaxChanges bounds the keys of one write.
const MaxChanges = 128

// MaxCount bounds a counter and its additions in both directions: up to here every JSON reader keeps whole numbers exact.
const MaxCount = 1<<53 - 1

// Action is what a change does to its key. The zero value is invalid.
type Action uint8

// The actions.
const (
	Check   Action = iota + 1 // nothing: the key only has to meet the conditions
	Put                       // writes Value
	Delete                    // deletes the key
	Add                       // adds Amount to a whole number; a missing key counts as 0
	Amend                     // takes Remove out of an array, then puts Insert into it; a missing key counts as empty
	Acquire                   // creates the key as a lease of the holder Value, see LeaseValue; the key must not exist
	actionEnd
)

// Change is what a write does to one key, and what has to hold of the key.
type Change struct {
	Key    string
	Action Action
	Value  []byte // Put, Acquire: compact JSON text
	TTL    uint32 // Put, Acquire: seconds after which the key is deleted; 0: never

	Amount int64   // Add
	Bounds *Bounds // Add: that the sum has to keep; nil: none

	Insert, Remove [][]byte // Amend: elements as compact JSON text; equal elements have equal text

	If    Condition
	Lease uint64 // the key must be the lease with this number; 0: it need not
}

// Bounds are the least and the greatest value that an addition may lead to.
type Bounds struct{ Min, Max int64 }

// NeedsQuorum tells whether the change depends on what its key has, so that only the leaseholder can decide on it.
func (c *Change) NeedsQuorum() bool {
	return c.If.Asked || c.Lease != 0 || c.Bounds != nil || c.Action == Check || c.Action == Acquire
}

// NeedsQuorum tells whether the write cannot be made Alone.
func (w *Write) NeedsQuorum() bool {
	merges := func(c Change) bool { return c.Action == Add || c.Action == Amend }
	if slices.ContainsFunc(w.Changes, func(c Change) bool { return c.NeedsQuorum() }) {
		return true
	}
	if len(w.Changes) > 1 {
		return w.ID != "" || slices.ContainsFunc(w.Changes, merges)
	}
	return w.ID != "" && merges(w.Changes[0])
}

// LeaseValue is the value of a key that is a lease: {"number":7,"holder":"ada"}.
func LeaseValue(number uint64, holder []byte) []byte {
	return append(append(leasePrefix(number), holder...), '}')
}

func leasePrefix(number uint64) []byte {
	return append(strconv.AppendUint([]byte(`{"number":`), number, 10), `,"holder":`...)
}

// Holds tells whether the conditions of a change hold of a key with a value, or without one. Bounds are not among them.
func (c *Change) Holds(exists bool, value []byte) bool {
	if c.Lease != 0 {
		prefix := leasePrefix(c.Lease)
		if !exists || len(value) < len(prefix) || string(value[:len(prefix)]) != string(prefix) {
			return false
		}
	}
	return (c.Action != Acquire || !exists) && (!c.If.Asked || c.If.Holds(exists, value))
}

// AppendWrite appends the encoding of w.
func AppendWrite(buf []byte, w *Write) []byte {
	buf = codec.AppendBool(codec.AppendString(buf, w.ID), w.Alone)
	buf = codec.AppendUint(buf, uint64(len(w.Changes)))
	for i := range w.Changes {
		buf = AppendChangeOfKey(buf, &w.Changes[i])
	}
	return buf
}

// ReadWrite reads what AppendWrite wrote; the values alias data. The error is codec.ErrMalformed.
func ReadWrite(data []byte) (w Write, err error) {
	r := codec.NewReader(data)
	w.ID, w.Alone = r.String(), r.Bool()
	w.Changes = make([]Change, r.UintMax(MaxChanges))
	for i := range w.Changes {
		w.Changes[i] = ReadChangeOfKey(&r)
	}
	if len(w.Changes) == 0 {
		r.Fail()
	}
	return w, r.Close()
}

// AppendChangeOfKey appends the canonical encoding of c.
func AppendChangeOfKey(buf []byte, c *Change) []byte {
	buf = append(codec.AppendString(buf, c.Key), byte(c.Action))
	switch c.Action {
	case Put, Acquire:
		buf = codec.AppendUint(codec.AppendBytes(buf, c.Value), uint64(c.TTL))
	case Add:
		if buf = codec.AppendBool(codec.AppendInt(buf, c.Amount), c.Bounds != nil); c.Bounds != nil {
			buf = codec.AppendInt(codec.AppendInt(buf, c.Bounds.Min), c.Bounds.Max)
		}
	case Amend:
		buf = appendElements(appendElements(buf, c.Insert), c.Remove)
	case Check, Delete, actionEnd:
	}
	if buf = codec.AppendBool(buf, c.If.Asked); c.If.Asked {
		buf = AppendCondition(buf, &c.If)
	}
	return codec.AppendUint(buf, c.Lease)
}

// ReadChangeOfKey reads what AppendChangeOfKey wrote; the values alias the input.
func ReadChangeOfKey(r *codec.Reader) Change {
	c := Change{Key: r.String(), Action: Action(r.Byte())}
	switch c.Action {
	case Put, Acquire:
		c.Value, c.TTL = r.Bytes(), uint32(r.UintMax(math.MaxUint32))
	case Add:
		if c.Amount = r.Int(); r.Bool() {
			c.Bounds = &Bounds{Min: r.Int(), Max: r.Int()}
		}
		if c.Amount > MaxCount || c.Amount < -MaxCount {
			r.Fail()
		}
	case Amend:
		c.Insert, c.Remove = readElements(r), readElements(r)
	case Check, Delete:
	default:
		r.Fail()
	}
	if r.Bool() {
		c.If = ReadCondition(r)
	}
	c.Lease = r.Uint()
	return c
}

func appendElements(buf []byte, elements [][]byte) []byte {
	size := 0
	for _, e := range elements {
		size += 1 + len(e)
	}
	buf = codec.AppendUint(slices.Grow(buf, size), uint64(len(elements)))
	for _, e := range elements {
		buf = codec.AppendBytes(buf, e)
	}
	return buf
}

func readElements(r *codec.Reader) (elements [][]byte) {
	n := r.Count(1)
	for elements = slices.Grow(elements, n); n > 0 && r.Err() == nil; n-- {
		elements = append(elements, r.Bytes())
	}
	return elements
}

// Outcome says what a Write came to. It is the value of the answers StatusAnswered, StatusUnconfirmed, StatusUnmet and StatusUnfit.
type Outcome struct {
	Repeated bool     // an earlier request with the same id has decided this
	Failed   int      // StatusUnmet, StatusUnfit: the index of the change that could not be made
	Effects  []Effect // one for each change; StatusUnmet, StatusUnfit: only that of Failed
}

// Effect is what a change did to its key, or met there.
type Effect struct {
	// Status is StatusCreated, StatusReplaced or StatusDeleted if the key was written. It is StatusFound or StatusNotFound for a
	// Check, and StatusNotFound for a Delete of nothing. It is StatusUnmet or StatusUnfit for a change that failed.
	Status Status
	// Value is the new value after Add and Acquire. After a failure it is what the key has; nil: nothing.
	Value   []byte
	Expires hlc.Time // when the value that was written or met is deleted; zero: never
}

// Failed tells whether the change could not be made.
func (e *Effect) Failed() bool { return e.Status == StatusUnmet || e.Status == StatusUnfit }

// AppendOutcome appends the encoding of o.
func AppendOutcome(buf []byte, o *Outcome) []byte {
	buf = codec.AppendUint(codec.AppendBool(buf, o.Repeated), uint64(o.Failed))
	buf = codec.AppendUint(buf, uint64(len(o.Effects)))
	for i := range o.Effects {
		buf = AppendEffect(buf, &o.Effects[i])
	}
	return buf
}

// ReadOutcome reads what AppendOutcome wrote; the values alias data. The error is codec.ErrMalformed.
func ReadOutcome(data []byte) (o Outcome, err error) {
	r := codec.NewReader(data)
	o = Outcome{Repeated: r.Bool(), Failed: int(r.UintMax(MaxChanges - 1))}
	for n := r.UintMax(MaxChanges); n > 0; n-- {
		o.Effects = append(o.Effects, ReadEffect(&r))
	}
	return o, r.Close()
}

// AppendEffect appends the encoding of e.
func AppendEffect(buf []byte, e *Effect) []byte {
	return codec.AppendUint(codec.AppendBytes(append(buf, byte(e.Status)), e.Value), uint64(e.Expires))
}

// ReadEffect reads what AppendEffect wrote; the value aliases the input.
func ReadEffect(r *codec.Reader) Effect {
	e := Effect{Status: Status(r.Byte()), Value: r.Bytes(), Expires: hlc.Time(r.Uint())}
	if len(e.Value) == 0 {
		e.Value = nil
	}
	return e
}
