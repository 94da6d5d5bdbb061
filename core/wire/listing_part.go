package wire

import (
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hlc"
)

// ListingPart is one response to a Listing; a long listing takes several. Next iterates over its entries. A part may
// have fewer entries than requested, or none, even if it is not the last.
type ListingPart struct {
	Up   string // the next query's After (with Reverse, its End): the last key covered, or the cursor of a Since query
	Last bool   // no parts follow

	Pending [][]byte // transaction intents on the part's keys, each an encoded hidden.Pending
	Traces  byte     // Since queries: the owner's store.VersionKinds, if it has seen more than idempotency records

	entries codec.Reader
}

// Entry is one key in a ListingPart.
type Entry struct {
	Key, Value []byte   // Value is JSON text, or empty
	Expires    hlc.Time // when the key expires; zero: it does not

	// The following fields are set only in the response to a query for changes (Listing.Since). Once the minimum
	// release is 0.7.0, every key that is listed with its value has a Clock too.
	Deleted bool       // deleted or expired
	Clock   hlc.Time   // timestamp of the write, which is its revision
	Dot     causal.Dot // identifies the write
	Guarded bool       // see store.Version.IsGuarded; only for a query with Listing.Records, and needs release.Guards

	// Context is the context of the version, for a query with Listing.Shared. Expires is then also set for an expired key.
	Context causal.Packed
}

// The kinds of entries in an encoded listing response. Each entry is encoded as its kind (one byte), the fields that
// the constant's comment names, and then its key.
const (
	entryNone byte = iota // the end of the part
	entryPlain
	entryExpires  // expiry
	entryChanged  // timestamp, dot and expiry
	entryDeleted  // timestamp and dot
	entryPending  // no key: an item of ListingPart.Pending. This kind and the next follow all keys
	entryTraces   // no key: ListingPart.Traces
	entryShared   // whether it is deleted, timestamp, dot, expiry and context
	entryRevision // timestamp and expiry
	entryGuarded  // as entryChanged
)

// AppendEntry appends the encoding of one key and its value to a listing response. value is JSON text, or empty.
func AppendEntry(buf []byte, key string, value []byte, expires hlc.Time) []byte {
	if expires == 0 {
		buf = append(buf, entryPlain)
	} else {
		buf = codec.AppendUint(append(buf, entryExpires), uint64(expires))
	}
	return codec.AppendBytes(codec.AppendString(buf, key), value)
}

// AppendEntryWithRevision is like AppendEntry, and adds Entry.Clock unless revision is zero. That needs release 0.7.0.
func AppendEntryWithRevision(buf []byte, key string, value []byte, expires, revision hlc.Time) []byte {
	if revision == 0 {
		return AppendEntry(buf, key, value, expires)
	}
	buf = codec.AppendUint(append(buf, entryRevision), uint64(revision))
	buf = codec.AppendUint(buf, uint64(expires))
	return codec.AppendBytes(codec.AppendString(buf, key), value)
}

// AppendChange appends the encoding of one changed key to the response to a query for changes (Listing.Since).
func AppendChange(buf []byte, e *Entry) []byte {
	if len(e.Context) > 0 {
		buf = codec.AppendBool(append(buf, entryShared), e.Deleted)
		buf = appendDot(codec.AppendUint(buf, uint64(e.Clock)), e.Dot)
		buf = causal.AppendPacked(codec.AppendUint(buf, uint64(e.Expires)), e.Context)
		return codec.AppendBytes(codec.AppendBytes(buf, e.Key), e.Value)
	}
	kind := entryChanged
	if e.Deleted {
		kind = entryDeleted
	} else if e.Guarded {
		kind = entryGuarded
	}
	buf = appendDot(codec.AppendUint(append(buf, kind), uint64(e.Clock)), e.Dot)
	if !e.Deleted {
		buf = codec.AppendUint(buf, uint64(e.Expires))
	}
	return codec.AppendBytes(codec.AppendBytes(buf, e.Key), e.Value)
}

// AppendIntent appends one transaction intent, an element of ListingPart.Pending, to an encoded part. Call it after the
// last key.
func AppendIntent(buf, pending []byte) []byte {
	return codec.AppendBytes(append(buf, entryPending), pending)
}

// AppendVersionKinds appends ListingPart.Traces, the bit set of the special kinds of versions that the node has seen,
// to an encoded listing response. Call it after the last key.
func AppendVersionKinds(buf []byte, traces byte) []byte { return append(buf, entryTraces, traces) }

// AppendPartEnd appends the end of an encoded part, with its fields Up and Last. Call it after the last entry.
func AppendPartEnd(buf []byte, up string, last bool) []byte {
	return codec.AppendBool(codec.AppendString(append(buf, entryNone), up), last)
}

// ReadPart validates and decodes a part. The result aliases data. The error is codec.ErrMalformed.
func ReadPart(data []byte) (p ListingPart, err error) {
	r := codec.NewReader(data)
	p.entries = r
	keys := r // positioned after the last key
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

// Next returns the next entry, which aliases the data passed to ReadPart.
func (p *ListingPart) Next() (e Entry, ok bool) { return readEntry(&p.entries) }

func readEntry(r *codec.Reader) (e Entry, ok bool) {
	switch kind := r.Byte(); kind {
	case entryNone, entryPending, entryTraces:
		return Entry{}, false
	case entryChanged, entryDeleted, entryGuarded:
		e.Deleted = kind == entryDeleted
		e.Guarded = kind == entryGuarded
		e.Clock = hlc.Time(r.Uint())
		e.Dot = readDot(r)
		if !e.Deleted {
			e.Expires = hlc.Time(r.Uint())
		}
	case entryShared:
		e.Deleted = r.Bool()
		e.Clock = hlc.Time(r.Uint())
		e.Dot = readDot(r)
		e.Expires = hlc.Time(r.Uint())
		e.Context = causal.BorrowPacked(r)
	case entryRevision:
		e.Clock = readRevision(r)
		e.Expires = hlc.Time(r.Uint())
	case entryPlain:
	case entryExpires:
		e.Expires = hlc.Time(r.Uint())
		if e.Expires == 0 {
			r.Fail()
		}
	default:
		r.Fail()
	}
	e.Key = r.Bytes()
	e.Value = r.Bytes()
	return e, r.Err() == nil
}
