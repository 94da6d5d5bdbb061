package merge

import (
	"bytes"
	"slices"

	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/internal/jsonvalue"
)

// A state keeps each element as it was spelled, and merges by text, as release 0.4.0 does. So it can hold several
// spellings of one value. An update replaces or removes them all, and the array shows one.

// respellings returns the indexes of the elements by their jsonvalue.Key. It omits those whose text is their key, such
// as most strings, because findText finds them.
func (s *State) respellings() map[string][]int {
	indexes := make(map[string][]int)
	for i, e := range s.Elements {
		if key := jsonvalue.Key(e.Text); !bytes.Equal(key, e.Text) {
			indexes[string(key)] = append(indexes[string(key)], i)
		}
	}
	return indexes
}

func (s *State) findText(text []byte) (at int, found bool) {
	return slices.BinarySearchFunc(s.Elements, text, func(e Element, text []byte) int { return bytes.Compare(e.Text, text) })
}

// match reports for each element whether its value is in one of the lists, and returns the number of such values.
func (s *State) match(lists ...[][]byte) (listed []bool, values int) {
	listed, respellings := make([]bool, len(s.Elements)), s.respellings()
	for _, texts := range lists {
		for _, text := range texts {
			key := jsonvalue.Key(text)
			equal := respellings[string(key)]
			delete(respellings, string(key))
			if at, found := s.findText(key); found && !listed[at] {
				equal = append(equal, at)
			}
			for _, at := range equal {
				listed[at] = true
			}
			values += min(1, len(equal))
		}
	}
	return listed, values
}

// Count returns how many distinct values among texts are in the set.
func (s *State) Count(texts [][]byte) int {
	_, values := s.match(texts)
	return values
}

// array returns the set as JSON text. A set that only release 0.4.0 has written keeps all spellings, as it
// did then.
func (s *State) array() []byte {
	text := append(make([]byte, 0, s.textSize()+len(s.Elements)+len("[]")), '[')
	byValue, shown := s.hasTimes(), make(map[string]bool)
	for _, e := range s.Elements {
		if key := jsonvalue.Key(e.Text); byValue && !bytes.Equal(key, e.Text) {
			if _, found := s.findText(key); found || shown[string(key)] {
				continue
			}
			shown[string(key)] = true
		}
		if len(text) > 1 {
			text = append(text, ',')
		}
		text = append(text, e.Text...)
	}
	return append(text, ']')
}

// Amend removes elements from a set and then inserts others.
func (s *State) Amend(by Mark, insert, remove [][]byte) {
	if by.Author == Decided && by.Time != 0 {
		by.Author = decidedSet
	}
	if len(insert) == 0 {
		by.Time = 0 // a removal alone does not survive a reset
	}
	s.Touch(by).Kind = Set
	gone, _ := s.match(insert, remove)
	kept := s.Elements[:0]
	for i, e := range s.Elements {
		if !gone[i] {
			kept = append(kept, e)
		}
	}
	s.Elements = appendMarked(kept, sortDistinct(slices.Clone(insert)), by)
	slices.SortFunc(s.Elements, func(a, b Element) int { return bytes.Compare(a.Text, b.Text) })
}

// InsertedBefore reports whether all shares of s have insertions, and all of these are earlier than t.
func (s *State) InsertedBefore(t hlc.Time) bool {
	return !slices.ContainsFunc(s.Shares, func(share Share) bool { return share.Time == 0 || share.Time >= t })
}

// DropBase removes the elements that only the base write has inserted.
func (s *State) DropBase() { s.dropInsertions(func(m Mark) bool { return m == Mark{} }) }

// dropInsertions undoes the selected insertions. It does not modify memory that other states share.
func (s *State) dropInsertions(selected func(Mark) bool) {
	var elements []Element
	for _, e := range s.Elements {
		if e.Marks = slices.DeleteFunc(slices.Clone(e.Marks), selected); len(e.Marks) > 0 {
			elements = append(elements, e)
		}
	}
	s.Elements = elements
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
