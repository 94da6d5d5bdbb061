package main

import (
	"cmp"
	"slices"
	"strings"
)

// textEdits is a list of edits to a text. The range of each edit either lies within that of an earlier edit, or does
// not overlap it.
type textEdits []textEdit

type textEdit struct {
	at         int
	removes    int // bytes
	closesWrap bool
	order      int
	text       string
}

func (e *textEdits) wrap(begin, end int, before, after string) {
	order := len(*e)
	*e = append(*e, textEdit{at: begin, order: order, text: before}, textEdit{at: end, closesWrap: true, order: order, text: after})
}

func (e *textEdits) replace(at, removes int, text string) {
	*e = append(*e, textEdit{at: at, removes: removes, order: len(*e), text: text})
}

// apply returns text with all edits applied.
func (e textEdits) apply(text string) string {
	slices.SortStableFunc(e, func(a, b textEdit) int {
		switch {
		case a.at != b.at:
			return cmp.Compare(a.at, b.at)
		case a.closesWrap != b.closesWrap:
			if a.closesWrap {
				return -1
			}
			return 1
		case a.closesWrap:
			return cmp.Compare(b.order, a.order)
		}
		return cmp.Compare(a.order, b.order)
	})
	var b strings.Builder
	at := 0
	for _, e := range e {
		b.WriteString(text[at:e.at])
		b.WriteString(e.text)
		at = e.at + e.removes
	}
	b.WriteString(text[at:])
	return b.String()
}
