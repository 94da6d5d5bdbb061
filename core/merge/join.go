package merge

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/sequitur-kv/sequitur/core/hlc"
)

// Outlives reports whether s survives a plain write with the given rank. empty is true if that write left the key
// without a value.
func (s *State) Outlives(write Rank, empty bool) bool {
	return write.Compare(s.Floor) <= 0 || empty && write.Clock <= s.Since
}

// Meet prepares a and b for Join: from the state with the earlier Floor, it removes the updates that the base write of
// the other discards. If none would remain, it modifies nothing and returns false, and the other state wins.
func Meet(a, b *State) bool {
	if a.Floor.Compare(b.Floor) > 0 {
		a, b = b, a
	}
	if a.Outlives(b.Floor, !b.OnValue) {
		return true
	}
	earlier := func(m Mark) bool { return m.Time <= b.Floor.Clock }
	shares := slices.DeleteFunc(slices.Clone(a.Shares), func(share Share) bool {
		if share.Author == Decided {
			return share.Kind == Set || hlc.Time(share.Seq) <= b.Floor.Clock
		}
		return earlier(share.Mark)
	})
	if len(shares) == 0 {
		return false
	}
	if shares[0].Author == Decided { // the counter replaces the value of the later base write
		a.Floor, a.OnValue, a.Base, a.Absorbed = b.Floor, b.OnValue, a.Base+a.Absorbed, 0
	}
	a.Shares = shares
	a.dropInsertions(earlier)
	return true
}

// Join merges two states for which Meet returned true. The result shares the texts of their elements.
func Join(a, b *State) State {
	if a.Floor.Compare(b.Floor) < 0 {
		a, b = b, a
	}
	s := State{
		Floor: a.Floor, OnValue: a.OnValue, Since: max(a.Since, b.Since),
		Writes: a.Writes.Clone().RaiseAll(b.Writes), Shares: slices.Clone(a.Shares),
	}
	for _, share := range b.Shares {
		if share.Seq > s.last(share.Author) {
			*s.Touch(share.Mark) = share
		}
	}
	later := a
	if b.last(Decided) > a.last(Decided) {
		later = b
	}
	s.Founded, s.Base, s.Absorbed = later.Founded, later.Base, later.Absorbed
	s.Elements = slices.Grow(s.Elements, max(len(a.Elements), len(b.Elements)))
	for left, right := a.Elements, b.Elements; len(left) > 0 || len(right) > 0; {
		var one, other Element
		order := compareHeads(left, right)
		if order <= 0 {
			one, left = left[0], left[1:]
		}
		if order >= 0 {
			other, right = right[0], right[1:]
		}
		if e := joinElement(a, b, one, other); len(e.Marks) > 0 {
			s.Elements = append(s.Elements, e)
		}
	}
	return s
}

// compareHeads compares the first elements. A list that is at its end comes last.
func compareHeads(left, right []Element) int {
	if len(left) == 0 || len(right) == 0 {
		return cmp.Compare(len(right), len(left))
	}
	return bytes.Compare(left[0].Text, right[0].Text)
}

// joinElement keeps the insertions that neither state has removed. An element missing from a state is the zero
// value. If b has an earlier Floor than a, it has not seen the base write of a, and cannot have removed its elements.
func joinElement(a, b *State, inA, inB Element) Element {
	if slices.Equal(inA.Marks, inB.Marks) {
		return inA
	}
	e := Element{Text: inA.Text}
	if len(inA.Marks) == 0 {
		e.Text = inB.Text
	}
	for _, m := range inA.Marks {
		if m.Seq > b.last(m.Author) || slices.Contains(inB.Marks, m) || m == (Mark{}) && a.Floor != b.Floor {
			e.Marks = append(e.Marks, m)
		}
	}
	for _, m := range inB.Marks {
		if m.Seq > a.last(m.Author) {
			e.Marks = append(e.Marks, m)
		}
	}
	slices.SortFunc(e.Marks, func(x, y Mark) int { return cmp.Compare(x.Author, y.Author) })
	return e
}
