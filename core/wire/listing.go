package wire

import (
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
)

// Listing asks for a part of the keys of a shard, in the order of their bytes. It is the value of an OpList.
type Listing struct {
	Epoch  uint64 // of the configuration that the shard is one of: parts of different layouts make no whole
	Prefix string // that the keys begin with
	After  string // the keys are greater than this one
	Limit  int    // at most so many
	Values bool   // bring the values, too

	Keys  []string // if there are any: these alone, in the order of their bytes
	Since *Since   // if it is not nil: what has changed, in any order

	// Decisions asks instead which of the decisions that Keys names are commits: see package hidden. Since says nothing then.
	Decisions bool
}

// Since asks for changes: the current versions that somebody lacks, deletions too. After is then where the last part ended, or
// nothing.
type Since struct {
	Epoch   uint64        // whoever had retired then has no changes; zero: nothing is known, and all keys that exist are wanted
	Vector  causal.Vector // what is known of the others
	Expired hlc.Time      // up to when it is known which keys have expired
	Wait    bool          // answer as soon as there is any, or after a while
}

// The optional fields that follow a question.
const (
	listingKeys = 1 << iota
	listingSince
	listingDecisions
	listingEnd
)

// AppendListing appends the encoding of l, which is never empty.
func AppendListing(buf []byte, l *Listing) []byte {
	buf = codec.AppendUint(buf, l.Epoch)
	buf = codec.AppendString(buf, l.Prefix)
	buf = codec.AppendString(buf, l.After)
	buf = codec.AppendUint(buf, uint64(l.Limit))
	buf = codec.AppendBool(buf, l.Values)
	more := byte(0)
	if len(l.Keys) > 0 {
		more |= listingKeys
	}
	if l.Since != nil {
		more |= listingSince
	}
	if l.Decisions {
		more |= listingDecisions
	}
	if more == 0 {
		return buf
	}
	buf = append(buf, more)
	if len(l.Keys) > 0 {
		buf = codec.AppendUint(buf, uint64(len(l.Keys)))
		for _, key := range l.Keys {
			buf = codec.AppendString(buf, key)
		}
	}
	if s := l.Since; s != nil {
		buf = causal.AppendVector(codec.AppendUint(buf, s.Epoch), s.Vector)
		buf = codec.AppendBool(codec.AppendUint(buf, uint64(s.Expired)), s.Wait)
	}
	return buf
}

// ReadListing reads what AppendListing wrote. The error is codec.ErrMalformed.
func ReadListing(data []byte) (l Listing, err error) {
	r := codec.NewReader(data)
	l = Listing{Epoch: r.Uint(), Prefix: r.String(), After: r.String(), Limit: int(r.UintMax(1 << 30)), Values: r.Bool()}
	if r.Err() != nil || r.Remaining() == 0 {
		return l, r.Close()
	}
	more := r.Byte()
	if more == 0 || more >= listingEnd {
		r.Fail()
	}
	l.Decisions = more&listingDecisions != 0
	if more&listingKeys != 0 {
		n := r.Count(1)
		if n == 0 {
			r.Fail()
		}
		for l.Keys = make([]string, 0, n); n > 0 && r.Err() == nil; n-- {
			l.Keys = append(l.Keys, r.String())
		}
	}
	if more&listingSince != 0 {
		l.Since = &Since{Epoch: r.Uint(), Vector: causal.ReadVector(&r, nil), Expired: hlc.Time(r.Uint()), Wait: r.Bool()}
	}
	return l, r.Close()
}

// Asks tells whether a key is asked for, as far as that depends on the key alone.
func (l *Listing) Asks(key string) bool {
	if shard.IsHidden(key) {
		return false
	}
	if len(l.Keys) > 0 {
		_, found := slices.BinarySearch(l.Keys, key)
		return found
	}
	return strings.HasPrefix(key, l.Prefix)
}

// Part answers a Listing: entries, which are read one by one. It may have fewer than it was asked for, or none, and more may
// follow all the same.
type Part struct {
	Up   string // all keys up to this one are in this part or before it: the next part begins after it. Of changes: where that begins
	Last bool   // there are no more

	Pending [][]byte // what writes of several keys are about to do to the keys of the part, each a hidden.Pending
	Traces  byte     // of changes: the store.Traces of the owner, if it has met more than receipts

	entries codec.Reader
}

// Entry is a key of a part.
type Entry struct {
	Key, Value []byte   // the value is JSON text, or nothing
	Expires    hlc.Time // when the key expires; zero: it does not

	// Of changes.
	Deleted bool       // or expired
	Clock   hlc.Time   // of the write,
	Dot     causal.Dot // and its name
}

// What an entry of a part begins with.
const (
	entryNone byte = iota // the end of the part
	entryPlain
	entryExpires // the time of that comes first
	entryChanged // so does the write, and when the key expires
	entryDeleted // so does the write
	entryPending // no key: Part.Pending. These and the next kind follow all keys
	entryTraces  // no key: Part.Traces
)

// AppendEntry appends the encoding of a key of a part, with its value, JSON text, or without.
func AppendEntry(buf []byte, key string, value []byte, expires hlc.Time) []byte {
	if expires == 0 {
		buf = append(buf, entryPlain)
	} else {
		buf = codec.AppendUint(append(buf, entryExpires), uint64(expires))
	}
	return codec.AppendBytes(codec.AppendString(buf, key), value)
}

// AppendChange appends the encoding of a key that has changed.
func AppendChange(buf []byte, e *Entry) []byte {
	kind := entryChanged
	if e.Deleted {
		kind = entryDeleted
	}
	buf = appendDot(codec.AppendUint(append(buf, kind), uint64(e.Clock)), e.Dot)
	if !e.Deleted {
		buf = codec.AppendUint(buf, uint64(e.Expires))
	}
	return codec.AppendBytes(codec.AppendBytes(buf, e.Key), e.Value)
}

// AppendPending appends one of Part.Pending to the keys of a part.
func AppendPending(buf, pending []byte) []byte {
	return codec.AppendBytes(append(buf, entryPending), pending)
}

// AppendTraces appends Part.Traces to the keys of a part.
func AppendTraces(buf []byte, traces byte) []byte { return append(buf, entryTraces, traces) }

// AppendEnd finishes a part that begins with its entries.
func AppendEnd(buf []byte, up string, last bool) []byte {
	return codec.AppendBool(codec.AppendString(append(buf, entryNone), up), last)
}

// ReadPart checks a part. It aliases data. The error is codec.ErrMalformed.
func ReadPart(data []byte) (p Part, err error) {
	r := codec.NewReader(data)
	p.entries = r
	keys := r // behind the last key
	for _, ok := readEntry(&r); ok; _, ok = readEntry(&r) {
		keys = r
	}
	if r.Err() != nil {
		return p, r.Err()
	}
	r = keys
	for kind := r.Byte(); kind != entryNone; kind = r.Byte() {
		switch kind {
		case entryPending:
			p.Pending = append(p.Pending, r.Bytes())
		case entryTraces:
			p.Traces = r.Byte()
		default:
			r.Fail()
		}
	}
	p.Up, p.Last = r.String(), r.Bool()
	return p, r.Close()
}

// Next returns the next entry, which aliases what ReadPart was given.
func (p *Part) Next() (e Entry, ok bool) { return readEntry(&p.entries) }

func readEntry(r *codec.Reader) (e Entry, ok bool) {
	switch kind := r.Byte(); kind {
	case entryNone, entryPending, entryTraces:
		return Entry{}, false
	case entryChanged, entryDeleted:
		e.Deleted, e.Clock, e.Dot = kind == entryDeleted, hlc.Time(r.Uint()), readDot(r)
		if !e.Deleted {
			e.Expires = hlc.Time(r.Uint())
		}
	case entryPlain:
	case entryExpires:
		if e.Expires = hlc.Time(r.Uint()); e.Expires == 0 {
			r.Fail()
		}
	default:
		r.Fail()
	}
	e.Key, e.Value = r.Bytes(), r.Bytes()
	return e, r.Err() == nil
}
