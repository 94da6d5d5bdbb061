package hidden

import (
	"bytes"

	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/store"
)

// Query is the content of a Step of the kind Read, besides its Keys.
type Query struct {
	Epoch uint64 // the leader's configuration must have this epoch
	// Bytes limits the size of the keys and values in the reply. If it is zero, the reply has only a Reading.
	Bytes int
	// Hold, if not zero, identifies a read that delays writes to its keys. The query for its values begins the delay,
	// and the one without ends it.
	Hold uint64
	// Renews marks a query that reads nothing, and only prolongs the delay if it has not ended.
	Renews bool
	// Prefix applies to a query without keys, which waits for the transactions that have locked keys with this prefix.
	Prefix string
	// After and End limit these keys further, as in a store.Range.
	After, End string
}

// Range returns the keys of the page for which a query without keys is sent.
func (q *Query) Range() store.Range {
	return store.Range{Prefix: q.Prefix, After: q.After, End: q.End}
}

// The flags of an encoded Query.
const (
	queryRenews = 1 << iota
	queryHasBounds
)

func appendQuery(buf []byte, q *Query) []byte {
	flags := byte(0)
	if q.Renews {
		flags |= queryRenews
	}
	if q.After != "" || q.End != "" {
		flags |= queryHasBounds
	}
	buf = codec.AppendUint(codec.AppendUint(buf, q.Epoch), uint64(q.Bytes))
	buf = append(codec.AppendUint(buf, q.Hold), flags)
	buf = codec.AppendString(buf, q.Prefix)
	if flags&queryHasBounds != 0 {
		buf = codec.AppendString(codec.AppendString(buf, q.After), q.End)
	}
	return buf
}

func readQuery(r *codec.Reader) Query {
	q := Query{Epoch: r.Uint(), Bytes: int(r.UintMax(1 << 30)), Hold: r.Uint()}
	flags := r.UintMax(queryRenews | queryHasBounds)
	q.Renews = flags&queryRenews != 0
	q.Prefix = r.String()
	if flags&queryHasBounds != 0 {
		q.After = r.String()
		q.End = r.String()
		if q.After == "" && q.End == "" {
			r.Fail()
		}
	}
	return q
}

// Reading identifies the state in which a leader has found the keys of a Read.
type Reading struct {
	Versions []byte // identifies the version of each key
	Next     uint64 // the next sequence number of the log
	// Collected is zero if every key has a version. Otherwise it is the highest sequence number of the log whose
	// tombstone may have been dropped.
	Collected uint64
	// Unsettled reports that a transaction without a quorum has an intent on one of the keys.
	Unsettled bool
}

// Confirms reports whether no key has changed between an earlier reading of the same log and r.
func (r *Reading) Confirms(earlier *Reading) bool {
	return bytes.Equal(r.Versions, earlier.Versions) && r.Collected < earlier.Next
}

// Encode returns the encoding of r.
func (r *Reading) Encode() []byte {
	buf := codec.AppendUint(codec.AppendBytes(nil, r.Versions), r.Next)
	return codec.AppendBool(codec.AppendUint(buf, r.Collected), r.Unsettled)
}

// ReadingOf decodes the output of Encode. Malformed data gives a Reading that no other one confirms.
func ReadingOf(data []byte) Reading {
	r := codec.NewReader(data)
	reading := Reading{Versions: r.Bytes(), Next: r.Uint(), Collected: r.Uint(), Unsettled: r.Bool()}
	if r.Close() != nil {
		return Reading{Unsettled: true}
	}
	return reading
}
