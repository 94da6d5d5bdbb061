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

	// End and Reverse do not apply to Keys.
	End     string // if not empty, only keys less than this one
	Reverse bool   // descending order; ignored with Since

	Keys  []string      // if not empty, only these keys; sorted
	Since *ChangesSince // if not nil, query recent writes instead, in any order

	// If Decisions is true, Keys holds the system keys of transaction decisions (see package hidden), and the response
	// lists those that are commits. Since is then ignored.
	Decisions bool

	// Records adds the idempotency records and Entry.Guarded to the changes of a query with Since and without Keys.
	Records bool

	// Scale is a factor for the usual size of a part, or 0. With Since it is only a hint.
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
