// Package merge is the state of a counter or a set: values whose concurrent changes join, instead of one replacing the other.
//
// A state is founded on a plain write of its key, or on nothing. Each replica changes only its own share, so the later of two
// shares has all of the earlier one. The decisions of all leaseholders make one further share, ordered by their times. So a
// decision that never got its quorum loses against the next one, and the repetition of a write does not count twice.
//
// A plain write begins anew, and ends the shares that do not know of it. The exception is a counter with a later decision: the
// value of that decision stays. So the unconfirmed write of an earlier leaseholder cannot undo confirmed additions.
//
// A set is an observed-remove set without tombstones (Bieniusa and others, 2012). An element names the changes that inserted
// it. A state that has such a change and lacks the element has removed it.
//
//	state.go     the state, its changes and its value
//	join.go      which of two states lives, and what they come to together
//	encoding.go  its bytes
package merge

import (
	"bytes"
	"cmp"
	"slices"
	"strconv"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hlc"
)

// Rank orders the plain writes of a key.
type Rank struct {
	Clock   hlc.Time
	Joint   uint64           // names the write of several keys that this is a part of; else zero
	Replica causal.ReplicaID // zero with Joint: any replica may make such a part
}

// Compare is negative if r is the earlier one.
func (r Rank) Compare(other Rank) int {
	return cmp.Or(cmp.Compare(r.Clock, other.Clock), cmp.Compare(r.Joint, other.Joint), cmp.Compare(r.Replica, other.Replica))
}

// Kind is what a value is. If concurrent changes disagree, the greater kind shows.
type Kind uint8

// The kinds.
const (
	Nothing Kind = iota
	Counter
	Set
)

// State is a counter or a set. The zero value is founded on nothing.
type State struct {
	Floor   Rank // of the last plain write that it knows; zero: none was there
	OnValue bool // that write has left a value
	// Since is the watermark under which the key was found missing. Deletions up to that time were before this state.
	Since hlc.Time

	// These belong to the share of the leaseholders.
	Founded  Kind  // of the value that the state began with
	Base     int64 // that value, of a counter
	Absorbed int64 // the sum of the other shares, as the last decision has seen them

	Writes   causal.Vector // the last write of each replica that went into the state
	Shares   []Share       // by author
	Elements []Element     // by text
}

// Mark names a change. The author is a replica, and Seq the number of its write. Or the author is Decided, and Seq the time of the
// decision. The zero value names the plain write that a state is founded on.
type Mark struct {
	Author causal.ReplicaID
	Seq    uint64
}

// Decided is the author of what leaseholders decide.
const Decided causal.ReplicaID = 0

// Share is what one author has done, up to its last change.
type Share struct {
	Mark
	Kind   Kind
	Amount int64 // the sum of its additions, modulo 2⁶⁴
}

// Element is a member of a set.
type Element struct {
	Text  []byte
	Marks []Mark // of the insertions that nobody has removed, by author
}

// Found makes a state of a plain value, compact JSON text. ok is false unless that is a whole number or an array.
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

// Kind is what the value is.
func (s *State) Kind() Kind {
	kind := s.Founded
	for i := range s.Shares {
		kind = max(kind, s.Shares[i].Kind)
	}
	return kind
}

// Sum is the value of a counter.
func (s *State) Sum() int64 {
	sum := s.Base
	for i := range s.Shares {
		sum += s.Shares[i].Amount
	}
	return sum
}

// Value is the JSON text of the value; nil for Nothing.
func (s *State) Value() []byte {
	switch s.Kind() {
	case Counter:
		return strconv.AppendInt(nil, s.Sum(), 10)
	case Set:
		text := append(make([]byte, 0, s.textSize()+len(s.Elements)+len("[]")), '[')
		for i := range s.Elements {
			if i > 0 {
				text = append(text, ',')
			}
			text = append(text, s.Elements[i].Text...)
		}
		return append(text, ']')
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

// DecidedAt is the time of the last decision; zero for none.
func (s *State) DecidedAt() hlc.Time { return hlc.Time(s.last(Decided)) }

func (s *State) last(author causal.ReplicaID) uint64 {
	if at, found := s.find(author); found {
		return s.Shares[at].Seq
	}
	return 0
}

func (s *State) find(author causal.ReplicaID) (int, bool) {
	return slices.BinarySearchFunc(s.Shares, author, func(share Share, a causal.ReplicaID) int { return cmp.Compare(share.Author, a) })
}

// Touch makes a change that leaves the value as it is. Its mark must be later than all of its author.
func (s *State) Touch(by Mark) *Share {
	at, found := s.find(by.Author)
	if !found {
		s.Shares = slices.Insert(s.Shares, at, Share{})
	}
	share := &s.Shares[at]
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

// Amend takes elements out of a set, and then puts others in.
func (s *State) Amend(by Mark, insert, remove [][]byte) {
	s.Touch(by).Kind = Set
	gone := make([]bool, len(s.Elements)) // a long list of removals is not copied
	for _, texts := range [...][][]byte{insert, remove} {
		for _, text := range texts {
			if at, found := slices.BinarySearchFunc(s.Elements, text, func(e Element, text []byte) int { return bytes.Compare(e.Text, text) }); found {
				gone[at] = true
			}
		}
	}
	kept := s.Elements[:0]
	for i, e := range s.Elements {
		if !gone[i] {
			kept = append(kept, e)
		}
	}
	s.Elements = appendMarked(kept, sortDistinct(slices.Clone(insert)), by)
	slices.SortFunc(s.Elements, func(a, b Element) int { return bytes.Compare(a.Text, b.Text) })
}

// sortDistinct sorts texts in place and drops duplicates.
func sortDistinct(texts [][]byte) [][]byte {
	slices.SortFunc(texts, bytes.Compare)
	return slices.CompactFunc(texts, bytes.Equal)
}

// appendMarked appends an element with one mark for each text.
func appendMarked(elements []Element, texts [][]byte, by Mark) []Element {
	elements = slices.Grow(elements, len(texts))
	marks := slices.Repeat([]Mark{by}, len(texts))
	for i, text := range texts {
		elements = append(elements, Element{Text: text, Marks: marks[i : i+1 : i+1]})
	}
	return elements
}
