package main

import (
	"cmp"
	"slices"
	"strings"
)

// edits is a list of edits to a text. Each is either nested in or disjoint from the earlier ones.
type edits []edit

type edit struct {
	at      int
	removes int // bytes
	ends    bool
	order   int
	text    string
}

func (e *edits) wrap(begin, end int, before, after string) {
	order := len(*e)
	*e = append(*e, edit{at: begin, order: order, text: before}, edit{at: end, ends: true, order: order, text: after})
}

func (e *edits) replace(at, removes int, text string) {
	*e = append(*e, edit{at: at, removes: removes, order: len(*e), text: text})
}

// apply returns the text with all changes.
func (e edits) apply(text string) string {
	slices.SortStableFunc(e, func(a, b edit) int {
		switch {
		case a.at != b.at:
			return cmp.Compare(a.at, b.at)
		case a.ends != b.ends:
			if a.ends {
				return -1
			}
			return 1
		case a.ends:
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
