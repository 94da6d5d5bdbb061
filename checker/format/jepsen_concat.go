package format

import (
	"slices"

	"github.com/sequitur-kv/sequitur/checker"
)

// putAndAppendedStringsByKey tracks the strings written to each key in Jepsen workloads in which a get returns the
// value of the last put concatenated with all later appends.
type putAndAppendedStringsByKey map[string]*putAndAppendedStrings

// putAndAppendedStrings holds the strings that were put or appended to one key.
type putAndAppendedStrings struct {
	appended bool
	known    map[string]bool
	lengths  []int // of the known ones, ascending
}

// recordWrite records the string that an operation put or appended.
func (j putAndAppendedStringsByKey) recordWrite(op *checker.Operation) {
	if op.Kind == checker.Read || op.Version == "" {
		return
	}
	p := j[op.Key]
	if p == nil {
		p = &putAndAppendedStrings{known: make(map[string]bool)}
		j[op.Key] = p
	}
	p.appended, p.known[op.Version] = p.appended || op.Kind == checker.Append, true
	if i, found := slices.BinarySearch(p.lengths, len(op.Version)); !found {
		p.lengths = slices.Insert(p.lengths, i, len(op.Version))
	}
}

// splitIntoParts splits text into known parts, and reports whether that split is unique. A remainder that was never
// written becomes the last element, which the checker then reports as a read of a value that was never written.
func (p *putAndAppendedStrings) splitIntoParts(text string) (list checker.List, unique bool) {
	// For each prefix of the text: the length of its last part, and whether other splits exist.
	type prefix struct {
		last    int
		several bool
	}
	prefixes, longest := make([]prefix, len(text)+1), 0
	for start := range prefixes {
		if start > 0 && prefixes[start].last == 0 {
			continue
		}
		longest = start
		for _, length := range p.lengths {
			end := start + length
			switch {
			case end > len(text) || !p.known[text[start:end]]:
			case prefixes[end].last == 0:
				prefixes[end] = prefix{length, prefixes[start].several}
			default:
				prefixes[end].several = true
			}
		}
	}
	var elements []string
	if longest < len(text) {
		elements = append(elements, text[longest:])
	}
	for end := longest; end > 0; end -= prefixes[end].last {
		elements = append(elements, text[end-prefixes[end].last:end])
	}
	slices.Reverse(elements)
	return checker.NewList(elements...), !prefixes[longest].several
}
