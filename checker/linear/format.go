package linear

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/checker/internal/timetext"
)

// maxShownChars is how many characters of a user's text are shown.
const maxShownChars = 32

// quote returns a user's text in quotes, clipped, and with escapes for what cannot be printed.
func quote(text string) string {
	count := 0
	for at := range text {
		if count++; count > maxShownChars {
			return strconv.Quote(text[:at] + "…")
		}
	}
	return strconv.Quote(text)
}

// bare is quote, but leaves a single plain word as it is.
func bare(text string) string {
	if quoted := quote(text); text == "" || strings.Contains(text, " ") || quoted != `"`+text+`"` {
		return quoted
	}
	return text
}

// scale returns the format for some times of the history.
func (t *timeline) scale(times ...int64) timetext.Scale {
	return timetext.For(len(t.history.Operations), times...)
}

func size(bytes int64) string {
	if bytes%(1<<20) == 0 {
		return fmt.Sprintf("%d MiB", bytes>>20)
	}
	return fmt.Sprintf("%d bytes", bytes)
}

// place returns the source line or index of an operation, for messages.
func (t *timeline) place(operation int32) string {
	if line := t.history.Operations[operation].Line; line > 0 {
		return fmt.Sprintf("line %d", line)
	}
	return fmt.Sprintf("operation %d", operation)
}

func (t *timeline) session(operation int32) string {
	return bare(t.history.SessionName(t.history.Operations[operation].Session))
}

// subject names a part.
func (t *timeline) subject(p part) string {
	key := t.head(t.nodes[p.nodes[0]]).Key
	for _, i := range p.nodes {
		for _, op := range t.operations(t.nodes[i]) {
			if op.Key != key {
				return "key " + bare(key) + " and the keys that transactions or equal times join to it"
			}
		}
	}
	return "key " + bare(key)
}
