package linear

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/checker/internal/timetext"
)

// maxShownChars is how many characters of a user's text are shown.
const maxShownChars = 32

// quoteTruncated returns text quoted, truncated to maxShownChars characters, and with unprintable characters escaped.
func quoteTruncated(text string) string {
	count := 0
	for at := range text {
		if count++; count > maxShownChars {
			return strconv.Quote(text[:at] + "…")
		}
	}
	return strconv.Quote(text)
}

// quoteIfNeeded is like quoteTruncated, but returns a single printable word unchanged.
func quoteIfNeeded(text string) string {
	if quoted := quoteTruncated(text); text == "" || strings.Contains(text, " ") || quoted != `"`+text+`"` {
		return quoted
	}
	return text
}

// timeScale returns the format for some times of the history.
func (t *timeline) timeScale(times ...int64) timetext.Scale {
	return timetext.NewScale(len(t.history.Operations), times...)
}

func formatBytes(bytes int64) string {
	if bytes%(1<<20) == 0 {
		return fmt.Sprintf("%d MiB", bytes>>20)
	}
	return fmt.Sprintf("%d bytes", bytes)
}

// operationLocation returns the source line or index of an operation, for messages.
func (t *timeline) operationLocation(operation int32) string {
	if line := t.history.Operations[operation].Line; line > 0 {
		return fmt.Sprintf("line %d", line)
	}
	return fmt.Sprintf("operation %d", operation)
}

func (t *timeline) sessionName(operation int32) string {
	return quoteIfNeeded(t.history.SessionName(t.history.Operations[operation].Session))
}

// describePartition names the keys of a partition of the history, for messages.
func (t *timeline) describePartition(p historyPartition) string {
	key := t.firstOperation(t.nodes[p.nodes[0]]).Key
	for _, i := range p.nodes {
		for _, op := range t.operations(t.nodes[i]) {
			if op.Key != key {
				return "key " + quoteIfNeeded(key) + " and the keys linked to it by transactions or equal times"
			}
		}
	}
	return "key " + quoteIfNeeded(key)
}
