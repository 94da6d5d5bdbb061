package checker

import (
	"cmp"
	"io"
	"strconv"
	"strings"
)

// Explain writes a description of the result: for each key, its final version and the write that should have won. h
// must be the history that was checked. It returns the writer's error, if any.
func (l LostWritesResult) Explain(w io.Writer, h History) error {
	var b strings.Builder
	switch l.Status {
	case Holds:
		b.WriteString("no write was lost\n")
	case Undecided:
		b.WriteString("whether a write was lost is undecided: " + cmp.Or(l.Reason, "nothing was checked") + "\n")
	case Violated:
		b.WriteString("the final state contradicts the writes: " + formatCount(len(l.Losses), "key") + "\n\n")
		for i, loss := range l.Losses {
			if i == maxShown {
				b.WriteString("  … and " + formatInt(int64(len(l.Losses)-i)) + " more\n")
				break
			}
			loss.explain(&b, h)
		}
	}
	_, err := io.WriteString(w, b.String())
	return err
}

func (l Loss) explain(b *strings.Builder, h History) {
	s := newOperationFormatter(h, sortedUniqueOperations([]int{l.Kept, l.Lost}))
	left := "nothing"
	if l.Final.Version != "" {
		left = "version " + truncateText(l.Final.Version)
	}
	if l.Kept != None {
		left = s.formatWriteAsNoun(l.Kept) + " of session " + s.sessionName(l.Kept) + s.locationSuffix(l.Kept)
	}
	b.WriteString("  key " + truncateText(l.Key) + " ended with " + left)
	switch l.Cause {
	case UnknownVersion:
		b.WriteString(", but no write that may have happened created it\n")
		return
	case CausallyOlder:
		b.WriteString(", which a causally later write replaced:\n")
	case LowerStamp:
		b.WriteString(", although a write with a greater stamp happened:\n")
	case HoldsNothing:
		b.WriteString(", although a write happened and no delete came after it:\n")
	}
	b.WriteString("    session " + s.sessionName(l.Lost) + " " + s.describeWrite(l.Lost) + s.locationSuffix(l.Lost))
	if stamp := h.Operations[l.Lost].Stamp; l.Cause == LowerStamp && !stamp.IsZero() {
		b.WriteString(", stamp " + stamp.String())
		if !l.Final.Stamp.IsZero() {
			b.WriteString("; the final version has " + l.Final.Stamp.String())
		}
	}
	if l.Observer != None {
		b.WriteString(", and session " + s.sessionName(l.Observer) + " read it" + s.locationPhrase(l.Observer, "from"))
	}
	b.WriteString("\n")
}

// String returns the fields Clock and Tie of the stamp, separated by a dot.
func (s Stamp) String() string {
	return strconv.FormatUint(s.Clock, 10) + "." + strconv.FormatUint(s.Tie, 10)
}
