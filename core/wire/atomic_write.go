package wire

import (
	"bytes"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hlc"
)

// Write is an atomic set of changes to one or more keys. Its encoding is the value of an OpChange request.
type Write struct {
	// ID is the idempotency key, or "". A retry with the same ID gets the original response. If there is one change,
	// the ID is scoped to its key.
	ID string
	// Client is the name of the authenticated client, or "". Each client has its own idempotency keys.
	Client string
	// Credential is a hash of the secret that the client has sent, or zero. Unlike Client, it does not depend on the
	// node's settings. Writes that have the same Client or the same nonzero Credential share their idempotency keys.
	Credential uint64
	// Alone makes the write plain instead of a command, unless one of its keys is guarded. It must be false if
	// NeedsQuorum reports true.
	Alone   bool
	Changes []Change // 1 to MaxChanges, with distinct keys

	// Deadline is the time from which this request must not be applied, in Unix milliseconds, or zero. It needs an ID on
	// a stream with an end.
	Deadline int64
	// Releases takes the place of Changes in a request that lets the records of streams expire at Deadline.
	Releases []StreamRelease
}

// GeneratedIDPrefix begins an idempotency key that a client library has generated for the retries of one call. Such a
// key is kept for at most MaxGeneratedIDWindow, however long other keys are kept.
const GeneratedIDPrefix = "sequitur-auto-"

// StreamIDPrefix begins a generated idempotency key that names a call on a stream. It is followed by the stream's random
// name of at least 22 letters and digits, a dot, and the call's decimal number, from 1. A client makes the calls of a
// stream one at a time with increasing numbers, so the record of a call replaces all earlier records.
//
// A hyphen and a time in Unix milliseconds may follow the name. The stream then ends at that time: its record expires,
// and its calls are late.
const StreamIDPrefix = GeneratedIDPrefix + "s."

// MaxGeneratedIDWindow is the longest time for which an idempotency key with GeneratedIDPrefix is kept.
const MaxGeneratedIDWindow = 5 * time.Minute

// MaxChanges is the maximum number of keys in one atomic write.
const MaxChanges = 128

// Limits for Change.Previous. They are small because the idempotency record of a write holds its previous values.
const (
	MaxPreviousBytes   = 4 << 10 // of the JSON text of one value
	MaxPreviousChanges = 16      // in one write
)

// MaxCount limits the absolute value of a counter and of an increment. All JSON parsers represent integers up to it
// exactly.
const MaxCount = 1<<53 - 1

// MaxTicket is the highest value of Change.Ticket.
const MaxTicket = math.MaxInt64

// Action is the operation of a Change. The zero value is invalid.
type Action uint8

// The actions.
const (
	Check   Action = iota + 1 // only checks the conditions
	Put                       // writes Value
	Delete                    // deletes the key
	Add                       // adds Amount to an integer; a missing key counts as 0
	Amend                     // removes Remove from a set, then adds Insert; a missing key counts as empty
	Acquire                   // creates a lease with the holder Value (see LeaseValue); the key must not exist
	Wait                      // waits in the queue for a lease, and writes nothing; must be the only change
	Leave                     // leaves that queue; must be the only change
	Touch                     // makes the key expire after TTL, and keeps its value; a missing key stays missing
	actionEnd
)

// Change is the operation of a write on one key, with its conditions.
type Change struct {
	Key    string
	Action Action
	Value  []byte // Put, Acquire: compact JSON text

	// TTL is the number of seconds after which the key is deleted. With 0, the value of a Put never expires. Add and
	// Amend keep the expiry time that the key already has, unless Refresh is set. A Put keeps it if KeepTTL is set.
	TTL     uint32
	Refresh bool
	KeepTTL bool

	Amount int64   // Add
	Bounds *Bounds // Add: limits for the sum, or nil

	Insert, Remove [][]byte // Amend: elements as compact JSON text, which are compared by value

	Ticket uint64 // Wait, Leave: the place in the queue, from an earlier Effect; zero for a new one

	If    Condition
	Lease uint64 // if not 0, the key must be a lease with this fencing token

	// The following fields need release 0.7.0.
	Revision hlc.Time // if not 0, the key must exist, and its version must have this timestamp
	Previous bool     // Put, Delete: return the replaced value, or fail with StatusUnfit if it exceeds MaxPreviousBytes
}

// Bounds is the inclusive range in which a counter must lie after an increment.
type Bounds struct{ Min, Max int64 }

// IsUpdate reports whether the change updates a counter or a set.
func (c *Change) IsUpdate() bool { return c.Action == Add || c.Action == Amend }

// IsQueueing reports whether the change concerns only the queue for a lease.
func (c *Change) IsQueueing() bool { return c.Action == Wait || c.Action == Leave }

// KeepsValueOrExpiry reports whether the change is a Touch or has KeepTTL.
func (c *Change) KeepsValueOrExpiry() bool { return c.Action == Touch || c.KeepTTL }

// NeedsQuorum reports whether the change depends on the key's current value, so that only the shard's log can
// decide it.
func (c *Change) NeedsQuorum() bool {
	hasCondition := c.If.Asked || c.Lease != 0 || c.Revision != 0 || c.Bounds != nil || c.Action == Check || c.Action == Acquire
	return hasCondition || c.Previous || c.IsUpdate() && c.TTL != 0 || c.IsQueueing() || c.KeepsValueOrExpiry()
}

// ReadsKey reports whether the effect of the change depends on the key's state. A command that makes such a change guards
// the key.
func (c *Change) ReadsKey() bool { return c.NeedsQuorum() || c.IsUpdate() }

// NeedsQuorum reports whether the write cannot be plain. Such a write must not set Alone.
func (w *Write) NeedsQuorum() bool {
	isTransaction := len(w.Changes) > 1
	return w.ID != "" || slices.ContainsFunc(w.Changes, func(c Change) bool { return c.NeedsQuorum() || isTransaction && c.IsUpdate() })
}

// LeaseValue returns the value of a lease key, such as {"number":7,"holder":"ada"}. number is the fencing token.
func LeaseValue(number uint64, holder []byte) []byte {
	return append(append(leaseValuePrefix(number), holder...), '}')
}

const leaseValueStart = `{"number":`

// IsLeaseValue reports whether value begins like the value of a lease.
func IsLeaseValue(value []byte) bool { return bytes.HasPrefix(value, []byte(leaseValueStart)) }

// leaseValuePrefix returns the start of the JSON value of a lease with the given fencing token, up to the holder.
func leaseValuePrefix(number uint64) []byte {
	return append(strconv.AppendUint([]byte(leaseValueStart), number, 10), `,"holder":`...)
}

// ConditionsHold reports whether the conditions of the change hold for a key in the given state. It does not check
// Bounds or Revision.
func (c *Change) ConditionsHold(exists bool, value []byte) bool {
	if c.Lease != 0 {
		prefix := leaseValuePrefix(c.Lease)
		if !exists || len(value) < len(prefix) || string(value[:len(prefix)]) != string(prefix) {
			return false
		}
	}
	return (c.Action != Acquire || !exists) && (!c.If.Asked || c.If.Holds(exists, value))
}

// AcceptsRevision reports whether the change may be applied to a key with the given revision, which is zero if the key
// does not exist.
func (c *Change) AcceptsRevision(current hlc.Time) bool {
	return c.Revision == 0 || c.Revision == current
}

// UnfitReason explains why the change has failed with StatusUnfit on value, which is nil if the key does not exist.
func (c *Change) UnfitReason(value []byte, maxSetBytes int) string {
	switch {
	case c.Previous:
		return "Cannot return the previous value: its JSON text exceeds the limit of " + strconv.Itoa(MaxPreviousBytes) +
			" bytes. Read the key, and then write it with if-revision"
	case c.Action == Add:
		return "Cannot add: the current value must be an integer, and the sum must be within ±9007199254740991"
	case len(value) > 0 && value[0] != '[':
		return "Cannot change the set: the current value must be an array"
	default:
		return "Cannot change the set: its JSON text would exceed the limit of " + strconv.Itoa(maxSetBytes) +
			" bytes. For a larger collection, write one key per element under a common prefix, and list that prefix"
	}
}

// AppendWrite appends the encoding of w.
func AppendWrite(buf []byte, w *Write) []byte {
	buf = appendFlags(codec.AppendString(buf, w.ID), w.Alone, w.Deadline != 0)
	if w.Deadline != 0 {
		buf = AppendReleases(codec.AppendUint(buf, uint64(w.Deadline)), w.Releases)
	}
	buf = codec.AppendUint(buf, uint64(len(w.Changes)))
	for i := range w.Changes {
		buf = AppendChangeOfKey(buf, &w.Changes[i])
	}
	if w.Client != "" || w.Credential != 0 {
		buf = codec.AppendString(buf, w.Client)
	}
	if w.Credential != 0 {
		buf = codec.AppendFixed64(buf, w.Credential)
	}
	return buf
}

// ReadWrite decodes the output of AppendWrite; the values alias data. The error is codec.ErrMalformed.
func ReadWrite(data []byte) (w Write, err error) {
	r := codec.NewReader(data)
	w.ID = r.String()
	var hasDeadline bool
	w.Alone, hasDeadline = readFlags(&r)
	if hasDeadline {
		w.Deadline = int64(r.UintMax(MaxDeadline))
		w.Releases = ReadReleases(&r)
		if w.Deadline == 0 {
			r.Fail()
		}
	}
	w.Changes = make([]Change, r.UintMax(MaxChanges))
	for i := range w.Changes {
		w.Changes[i] = ReadChangeOfKey(&r)
	}
	if r.Remaining() > 0 {
		w.Client = r.String()
		if w.Client == "" && r.Remaining() == 0 {
			r.Fail()
		}
	}
	if r.Remaining() > 0 {
		w.Credential = r.Fixed64()
		if w.Credential == 0 {
			r.Fail()
		}
	}
	if (len(w.Changes) == 0) == (len(w.Releases) == 0) {
		r.Fail()
	}
	return w, r.Close()
}

// The flags of an encoded Change.
const (
	changeHasCondition = 1 << iota
	changeExpires      // Put: KeepTTL. Add, Amend: TTL and Refresh follow
	changeHasRevision
	changePrevious
	changeFlagsEnd
)

// AppendChangeOfKey appends the canonical encoding of c.
func AppendChangeOfKey(buf []byte, c *Change) []byte {
	buf = append(codec.AppendString(buf, c.Key), byte(c.Action))
	switch c.Action {
	case Put, Acquire:
		buf = codec.AppendUint(codec.AppendBytes(buf, c.Value), uint64(c.TTL))
	case Add:
		buf = codec.AppendBool(codec.AppendInt(buf, c.Amount), c.Bounds != nil)
		if c.Bounds != nil {
			buf = codec.AppendInt(codec.AppendInt(buf, c.Bounds.Min), c.Bounds.Max)
		}
	case Amend:
		buf = appendElements(appendElements(buf, c.Insert), c.Remove)
	case Wait, Leave:
		buf = codec.AppendUint(buf, c.Ticket)
	case Touch:
		buf = codec.AppendUint(buf, uint64(c.TTL))
	case Check, Delete, actionEnd:
	}
	expires := c.IsUpdate() && c.TTL != 0
	buf = appendFlags(buf, c.If.Asked, expires || c.Action == Put && c.KeepTTL)
	if c.Previous {
		buf[len(buf)-1] |= changePrevious
	}
	if c.Revision != 0 {
		buf[len(buf)-1] |= changeHasRevision
		buf = codec.AppendUint(buf, uint64(c.Revision))
	}
	if c.If.Asked {
		buf = AppendCondition(buf, &c.If)
	}
	if expires {
		buf = codec.AppendBool(codec.AppendUint(buf, uint64(c.TTL)), c.Refresh)
	}
	return codec.AppendUint(buf, c.Lease)
}

// ReadChangeOfKey decodes the output of AppendChangeOfKey; the values alias the input.
func ReadChangeOfKey(r *codec.Reader) Change {
	c := Change{Key: r.String(), Action: Action(r.Byte())}
	switch c.Action {
	case Put, Acquire:
		c.Value = r.Bytes()
		c.TTL = uint32(r.UintMax(math.MaxUint32))
	case Add:
		c.Amount = r.Int()
		if r.Bool() {
			c.Bounds = &Bounds{Min: r.Int(), Max: r.Int()}
		}
		if c.Amount > MaxCount || c.Amount < -MaxCount {
			r.Fail()
		}
	case Amend:
		c.Insert = readElements(r)
		c.Remove = readElements(r)
	case Wait, Leave:
		c.Ticket = r.UintMax(MaxTicket)
	case Touch:
		c.TTL = uint32(r.UintMax(math.MaxUint32))
		if c.TTL == 0 {
			r.Fail()
		}
	case Check, Delete:
	default:
		r.Fail()
	}
	flags := r.UintMax(changeFlagsEnd - 1)
	c.Previous = flags&changePrevious != 0
	if c.Previous && c.Action != Put && c.Action != Delete {
		r.Fail()
	}
	if flags&changeHasRevision != 0 {
		c.Revision = readRevision(r)
	}
	if flags&changeHasCondition != 0 {
		c.If = ReadCondition(r)
	}
	expires := flags&changeExpires != 0
	if c.Action == Put {
		c.KeepTTL = expires
	} else if expires {
		c.TTL = uint32(r.UintMax(math.MaxUint32))
		c.Refresh = r.Bool()
		if c.TTL == 0 || !c.IsUpdate() {
			r.Fail()
		}
	}
	c.Lease = r.Uint()
	return c
}

// readRevision reads a timestamp that must not be zero.
func readRevision(r *codec.Reader) hlc.Time {
	revision := hlc.Time(r.Uint())
	if revision == 0 {
		r.Fail()
	}
	return revision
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

// Outcome is the result of a Write. It is the value of a response with StatusAnswered, StatusUnconfirmed, StatusUnmet
// or StatusUnfit.
type Outcome struct {
	Repeated  bool     // replayed from an earlier request with the same idempotency key
	Committed bool     // a quorum decided the write; never set between nodes
	Failed    int      // StatusUnmet, StatusUnfit: index of the change that failed
	Effects   []Effect // one for each change; StatusUnmet, StatusUnfit: only the failed one
}

// Effect is the result of one Change of a Write.
type Effect struct {
	// Status is StatusCreated, StatusReplaced or StatusDeleted if the key was written. It is StatusFound or
	// StatusNotFound for a Check, and StatusNotFound for a Delete or Touch of a missing key. It is StatusUnmet if the
	// condition of the change failed, and StatusUnfit if the key's value has the wrong type or size. For a Wait, it is
	// StatusNotFound if the client should acquire the lease now, and otherwise StatusFound.
	Status Status
	// Value is the new value after Add and Acquire. After a failure it is the key's current value, or nil if there is
	// none. It is a decimal number after Wait (the ticket) and after an Amend with Remove (how many of those elements
	// were in the set). With Change.Previous, it is the value that was replaced or deleted.
	Value   []byte
	Expires hlc.Time // expiry of the value that was written or found; zero: never
	// Revision is the timestamp of the version that was written, or of the value that a Check or a failed change has found.
	// It is zero if there is neither. Only the response to a client has that of a write: replies and idempotency records
	// have a timestamp already.
	Revision hlc.Time
}

func hasRevision(e Effect) bool { return e.Revision != 0 }

// Failed reports whether the change failed.
func (e *Effect) Failed() bool { return e.Status == StatusUnmet || e.Status == StatusUnfit }

// AppendOutcome appends the encoding of o. Any revisions come last, since stored outcomes of earlier releases have none.
func AppendOutcome(buf []byte, o *Outcome) []byte {
	buf = codec.AppendUint(appendFlags(buf, o.Repeated, o.Committed), uint64(o.Failed))
	buf = codec.AppendUint(buf, uint64(len(o.Effects)))
	for i := range o.Effects {
		buf = AppendEffect(buf, &o.Effects[i])
	}
	if slices.ContainsFunc(o.Effects, hasRevision) {
		for i := range o.Effects {
			buf = codec.AppendUint(buf, uint64(o.Effects[i].Revision))
		}
	}
	return buf
}

// ReadOutcome decodes the output of AppendOutcome; the values alias data. The error is codec.ErrMalformed.
func ReadOutcome(data []byte) (o Outcome, err error) {
	r := codec.NewReader(data)
	o.Repeated, o.Committed = readFlags(&r)
	o.Failed = int(r.UintMax(MaxChanges - 1))
	for n := r.UintMax(MaxChanges); n > 0; n-- {
		o.Effects = append(o.Effects, ReadEffect(&r))
	}
	if r.Remaining() > 0 {
		for i := range o.Effects {
			o.Effects[i].Revision = hlc.Time(r.Uint())
		}
		if !slices.ContainsFunc(o.Effects, hasRevision) {
			r.Fail()
		}
	}
	return o, r.Close()
}

// AppendEffect appends the encoding of e, without its Revision.
func AppendEffect(buf []byte, e *Effect) []byte {
	return codec.AppendUint(codec.AppendBytes(append(buf, byte(e.Status)), e.Value), uint64(e.Expires))
}

// ReadEffect decodes the output of AppendEffect; the value aliases the input.
func ReadEffect(r *codec.Reader) Effect {
	e := Effect{Status: Status(r.Byte()), Value: r.Bytes(), Expires: hlc.Time(r.Uint())}
	if len(e.Value) == 0 {
		e.Value = nil
	}
	return e
}

// appendFlags encodes two flags in one byte. Without the second one, that is the encoding of a single bool.
func appendFlags(buf []byte, first, second bool) []byte {
	if buf = codec.AppendBool(buf, first); second {
		buf[len(buf)-1] |= 2
	}
	return buf
}

func readFlags(r *codec.Reader) (first, second bool) {
	flags := r.UintMax(3)
	return flags&1 != 0, flags&2 != 0
}
