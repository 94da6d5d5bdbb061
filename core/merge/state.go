// Package merge implements counters and sets as CRDTs: concurrent updates are merged instead of overwriting each
// other (SPEC §25).
//
// A state is based on a plain write of its key, or on no write. Each replica updates only its own share, so a later
// version of a share includes the earlier one. Updates that a quorum decides form one additional share, ordered by
// timestamp.
//
// A set is an observed-remove set without tombstones (Bieniusa and others, 2012). Each element lists the updates that
// inserted it. A state that includes such an update but not the element has removed it.
//
// A plain write resets the key, and discards the updates that did not see it, with two exceptions:
//   - Insertions with a later timestamp are kept, and so are their removals. They apply to the array that was written,
//     or to the empty set if the write left anything else.
//   - A counter with a later decision keeps the value of that decision, which replaces the written value.
//
// # Reading order
//
//	state.go     the state, its updates and its value
//	set.go       the elements of a set, which are compared by JSON value
//	join.go      whether two states can be merged, and merging them
//	encoding.go  the binary encoding
package merge

import (
	"bytes"
	"cmp"
	"math"
	"slices"
	"strconv"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hlc"
)

// Rank orders the plain writes of a key.
type Rank struct {
	Clock   hlc.Time
	Joint   uint64           // identifies the write's transaction or import; else zero
	Replica causal.ReplicaID // zero if Joint is set, since several replicas may then apply the write
}

// Compare returns a negative number if r is earlier than other, zero if they are equal, and a positive number
// otherwise.
func (r Rank) Compare(other Rank) int {
	return cmp.Or(cmp.Compare(r.Clock, other.Clock), cmp.Compare(r.Joint, other.Joint), cmp.Compare(r.Replica, other.Replica))
}

// Kind is the type of a value. If concurrent updates disagree, the greater kind wins.
type Kind uint8

// The kinds.
const (
	Nothing Kind = iota
	Counter
	Set
)

// State is a counter or a set. The zero value has no base write.
type State struct {
	Floor   Rank // rank of the base write, the last known plain write; zero if none
	OnValue bool // the base write left a value
	// Since is the tombstone watermark at which the key was found missing. Deletions up to that time precede this
	// state.
	Since hlc.Time

	// These fields belong to the share of Decided.
	Founded  Kind  // kind of the initial value
	Base     int64 // initial value of a counter
	Absorbed int64 // sum of the other shares, as seen by the last decision

	Writes   causal.Vector // the last included write of each replica
	Shares   []Share       // sorted by author
	Elements []Element     // sorted by text
}

// Mark identifies an update. Either Author is a replica and Seq the sequence number of its write, or Author is
// Decided and Seq the timestamp of the decision. The zero value identifies the base write.
type Mark struct {
	Author causal.ReplicaID
	Seq    uint64
	// Time is the timestamp of an insertion into a set. It is zero in a cluster that still has members on release
	// 0.4.0. In a Share, it is the timestamp of the author's latest insertion, even if that has been removed.
	Time hlc.Time
}

// Decided is the author of all updates that a quorum decides. Each must be applied to a state that includes the
// previous one, which it otherwise undoes.
const Decided causal.ReplicaID = 0

// decidedSet replaces Decided in set updates that have a timestamp. A reset treats them differently from decided
// additions, so the two kinds must not overwrite each other's share if a counter and a set are merged.
const decidedSet causal.ReplicaID = math.MaxUint32

// Share is one author's contribution, up to its last update.
type Share struct {
	Mark
	Kind   Kind
	Amount int64 // the sum of its additions, modulo 2⁶⁴
}

// Element is a member of a set.
type Element struct {
	Text  []byte
	Marks []Mark // the insertions not yet removed, sorted by author
}

// Found returns the state based on a plain value, which is compact JSON text. ok is false unless the value is an
// integer or an array.
func Found(floor Rank, value []byte) (s State, ok bool) {
	s.Floor, s.OnValue = floor, true
	if len(value) > 0 && value[0] == '[' {
		s.Founded = Set
		s.Elements = appendMarked(nil, sortDistinct(split(value)), Mark{})
		return s, true
	}
	if len(value) > len("-9223372036854775808") {
		return s, false
	}
	n, err := strconv.ParseInt(string(value), 10, 64)
	s.Founded, s.Base = Counter, n
	return s, err == nil
}

// split returns the elements of a compact JSON array.
func split(array []byte) (elements [][]byte) {
	elements = make([][]byte, 0, bytes.Count(array, []byte(","))+1)
	depth, begin, quoted := 0, 1, false
	for i := 0; i < len(array); i++ {
		switch b := array[i]; {
		case quoted && b == '\\':
			i++
		case b == '"':
			quoted = !quoted
		case quoted:
		case b == '[' || b == '{':
			depth++
		case depth == 1 && (b == ',' || b == ']'):
			if i > begin {
				elements = append(elements, array[begin:i])
			}
			begin = i + 1
		case b == ']' || b == '}':
			depth--
		}
	}
	return elements
}

// Kind returns the type of the value.
func (s *State) Kind() Kind {
	kind := s.Founded
	for i := range s.Shares {
		kind = max(kind, s.Shares[i].Kind)
	}
	return kind
}

// Sum returns the value of a counter.
func (s *State) Sum() int64 {
	sum := s.Base
	for i := range s.Shares {
		sum += s.Shares[i].Amount
	}
	return sum
}

// Value returns the value as JSON text, or nil if its kind is Nothing.
func (s *State) Value() []byte {
	switch s.Kind() {
	case Counter:
		return strconv.AppendInt(nil, s.Sum(), 10)
	case Set:
		return s.array()
	default:
		return nil
	}
}

// textSize is the length of all elements together.
func (s *State) textSize() (size int) {
	for i := range s.Elements {
		size += len(s.Elements[i].Text)
	}
	return size
}

// DecidedAt returns the timestamp of the last decision, or zero if there is none.
func (s *State) DecidedAt() hlc.Time { return hlc.Time(max(s.last(Decided), s.last(decidedSet))) }

func (s *State) last(author causal.ReplicaID) uint64 {
	if at, found := s.find(author); found {
		return s.Shares[at].Seq
	}
	return 0
}

func (s *State) find(author causal.ReplicaID) (int, bool) {
	return slices.BinarySearchFunc(s.Shares, author, func(share Share, a causal.ReplicaID) int { return cmp.Compare(share.Author, a) })
}

// Touch records an update that does not change the value, and returns the author's share. by must be later than all
// of the author's earlier marks.
func (s *State) Touch(by Mark) *Share {
	at, found := s.find(by.Author)
	if !found {
		s.Shares = slices.Insert(s.Shares, at, Share{})
	}
	share := &s.Shares[at]
	by.Time = max(by.Time, share.Time)
	if share.Mark = by; by.Author == Decided {
		share.Kind, s.Absorbed = s.Kind(), s.Sum()-s.Base-share.Amount
	}
	return share
}

// Add adds to a counter.
func (s *State) Add(by Mark, amount int64) {
	share := s.Touch(by)
	share.Kind, share.Amount = max(share.Kind, Counter), share.Amount+amount
}
