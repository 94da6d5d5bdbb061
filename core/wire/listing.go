package wire

import (
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
)

// Listing is a query for some of a shard's keys, in byte order. It is the value of an OpList.
type Listing struct {
	Epoch  uint64 // configuration epoch of the requester; responses from different layouts cannot be combined
	Prefix string // only keys with this prefix
	After  string // only keys greater than this one
	Limit  int    // maximum number of keys; with Since, a factor for the usual size of a part, or 0
	Values bool   // include the values

	// End and Reverse need release 0.6.0, and do not apply to Keys.
	End     string // if not empty, only keys less than this one
	Reverse bool   // descending order; ignored with Since

	Keys  []string      // if not empty, only these keys; sorted
	Since *ChangesSince // if not nil, query recent writes instead, in any order

	// If Decisions is true, Keys holds the system keys of transaction decisions (see package hidden), and the response
	// lists those that are commits. Since is then ignored.
	Decisions bool

	// Records adds the idempotency records to the changes of a query with Since and without Keys. It needs release 0.6.0.
	Records bool

	// Scale is a factor for the usual size of a part of keys, or 0. It is ignored with Since, and needs release 0.6.0.
	Scale int

	// Filter, if not empty, takes the place of Prefix and Keys in a query with Since. It needs release 0.7.0.
	Filter Filter
	// Shared marks the query with a Filter that all watchers of a node share. Its entries have contexts, and it ends the
	// node's previous query of this kind, if that is still waiting.
	Shared bool

	// Delimiter, if not empty, makes the query a directory listing. Keys that agree up to the first Delimiter after Prefix
	// form a child, of which a part may list only one key. It does not apply to Keys or Since, and needs release 0.7.0.
	Delimiter string

	// Partial lets an owner respond although it may have dropped writes for lack of space. It needs release 0.7.0.
	Partial bool
}

// ChangesSince turns a Listing into a query for changes: it selects the current versions, including deletions, that the
// requester has not seen. Listing.After is then the cursor from the previous part, or empty.
type ChangesSince struct {
	Epoch   uint64        // writes of replicas retired by this epoch are known; zero requests all existing keys
	Vector  causal.Vector // the known writes of the other replicas
	Expired hlc.Time      // expiries up to this time are known
	Wait    bool          // long poll: respond at the first new write, or after a timeout
}

// Flags in the byte that follows the limit of an encoded Listing.
const (
	listingValues = 1 << iota
	listingPartial
)

// Flags for the optional fields at the end of an encoded Listing.
const (
	listingKeys = 1 << iota
	listingSince
	listingDecisions
	listingRange
	listingRecords
	listingScale
	listingFilter
	listingDelimiter
)

// AppendListing appends the encoding of l, which is never empty.
func AppendListing(buf []byte, l *Listing) []byte {
	buf = codec.AppendUint(buf, l.Epoch)
	buf = codec.AppendString(buf, l.Prefix)
	buf = codec.AppendString(buf, l.After)
	buf = codec.AppendUint(buf, uint64(l.Limit))
	options := byte(0)
	if l.Values {
		options |= listingValues
	}
	if l.Partial {
		options |= listingPartial
	}
	buf = append(buf, options)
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
	if l.End != "" || l.Reverse {
		more |= listingRange
	}
	if l.Records {
		more |= listingRecords
	}
	if l.Scale > 0 {
		more |= listingScale
	}
	if len(l.Filter) > 0 {
		more |= listingFilter
	}
	if l.Delimiter != "" {
		more |= listingDelimiter
	}
	if more == 0 {
		return buf
	}
	buf = append(buf, more)
	if len(l.Keys) > 0 {
		buf = codec.AppendStrings(buf, l.Keys)
	}
	if s := l.Since; s != nil {
		buf = causal.AppendVector(codec.AppendUint(buf, s.Epoch), s.Vector)
		buf = codec.AppendBool(codec.AppendUint(buf, uint64(s.Expired)), s.Wait)
	}
	if more&listingRange != 0 {
		buf = codec.AppendBool(codec.AppendString(buf, l.End), l.Reverse)
	}
	if l.Scale > 0 {
		buf = codec.AppendUint(buf, uint64(l.Scale))
	}
	if len(l.Filter) > 0 {
		buf = codec.AppendBool(appendFilter(buf, l.Filter), l.Shared)
	}
	if l.Delimiter != "" {
		buf = codec.AppendString(buf, l.Delimiter)
	}
	return buf
}

// ReadListing decodes the output of AppendListing. The error is codec.ErrMalformed.
func ReadListing(data []byte) (l Listing, err error) {
	r := codec.NewReader(data)
	l = Listing{Epoch: r.Uint(), Prefix: r.String(), After: r.String(), Limit: int(r.UintMax(1 << 30))}
	options := r.UintMax(listingValues | listingPartial)
	l.Values = options&listingValues != 0
	l.Partial = options&listingPartial != 0
	if r.Err() != nil || r.Remaining() == 0 {
		return l, r.Close()
	}
	more := r.Byte()
	if more == 0 {
		r.Fail()
	}
	l.Decisions = more&listingDecisions != 0
	l.Records = more&listingRecords != 0
	if more&listingKeys != 0 {
		l.Keys = r.Strings()
		if len(l.Keys) == 0 {
			r.Fail()
		}
	}
	if more&listingSince != 0 {
		l.Since = &ChangesSince{Epoch: r.Uint(), Vector: causal.ReadVector(&r, nil), Expired: hlc.Time(r.Uint()), Wait: r.Bool()}
	}
	if more&listingRange != 0 {
		l.End = r.String()
		l.Reverse = r.Bool()
		if l.End == "" && !l.Reverse {
			r.Fail()
		}
	}
	if more&listingScale != 0 {
		l.Scale = int(r.UintMax(1 << 30))
		if l.Scale == 0 {
			r.Fail()
		}
	}
	if more&listingFilter != 0 {
		l.Filter = readFilter(&r)
		l.Shared = r.Bool()
	}
	if more&listingDelimiter != 0 {
		l.Delimiter = r.String()
		if l.Delimiter == "" {
			r.Fail()
		}
	}
	return l, r.Close()
}

// Selection returns l.Filter or, if that is empty, the filter for l.Keys or l.Prefix.
func (l *Listing) Selection() Filter {
	if len(l.Filter) > 0 {
		return l.Filter
	}
	return NewFilter(l.Prefix, l.Keys)
}

// SelectsKey reports whether the listing selects key: whether key is in Filter or Keys or, if both are empty, starts with
// Prefix and precedes End. System keys never match.
func (l *Listing) SelectsKey(key string) bool {
	if shard.IsSystemKey(key) {
		return false
	}
	if len(l.Filter) > 0 {
		return l.Filter.Selects(key)
	}
	if len(l.Keys) > 0 {
		_, found := slices.BinarySearch(l.Keys, key)
		return found
	}
	return strings.HasPrefix(key, l.Prefix) && (l.End == "" || key < l.End)
}

// PartCovers reports whether key is selected, and within the part of a listing of keys that has the given fields Up and
// Last.
func (l *Listing) PartCovers(key, up string, last bool) bool {
	reached := key <= up
	if l.Reverse && len(l.Keys) == 0 {
		reached = up != "" && key >= up
	}
	return l.SelectsKey(key) && key > l.After && (last || reached)
}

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
	case entryChanged, entryDeleted:
		e.Deleted = kind == entryDeleted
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
