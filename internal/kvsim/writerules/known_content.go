package writerules

import (
	"encoding/json"
	"slices"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
)

// knownContent holds the parts of all values that any node has written or proposed, even if they were lost since. A
// renewal, a touch or a removal from a set writes only such parts.
type knownContent map[keyPart]bool

type keyPart struct{ key, part string }

func isSet(value string) bool { return strings.HasPrefix(value, "[") }

// partsOf returns the elements of a set, or else the whole value. All counters have the same part, since a merge can
// yield a sum that no node has written.
func partsOf(value string) []string {
	var elements []json.RawMessage
	if isSet(value) && json.Unmarshal([]byte(value), &elements) == nil {
		parts := make([]string, len(elements))
		for i, element := range elements {
			parts[i] = string(element)
		}
		return parts
	}
	if !strings.HasPrefix(value, `"`) { // most values are strings, for which ParseInt would allocate an error
		if _, err := strconv.ParseInt(value, 10, 64); err == nil {
			return []string{"a counter"}
		}
	}
	return []string{value}
}

// has reports whether all parts of a value are known for its key.
func (k *knownContent) has(key, value string) bool {
	return !slices.ContainsFunc(partsOf(value), func(part string) bool { return !(*k)[keyPart{key, part}] })
}

func (k *knownContent) add(key, value string) {
	for _, part := range partsOf(value) {
		harness.SetMapEntry(k, keyPart{key, part}, true)
	}
}

// addWrite records a new write. The value in an intent counts too, because a write can build on it before it is resolved.
func (k *knownContent) addWrite(o *harness.Observation) {
	switch w := o.NewWrite; store.SystemKeyKind(w.Key) {
	case 0:
		k.add(w.Key, w.Value)
	case store.KindIntent:
		k.addIntent(o.Accepted.Made)
	case store.KindTable:
		for v := range harness.PointersTo(store.TransactionTableOf(o.Accepted.Made).Open) {
			k.addIntent(v)
		}
	}
}

func (k *knownContent) addIntent(v *store.Version) {
	if v != nil && !v.Deleted && store.SystemKeyKind(v.Key) == store.KindIntent {
		next := hidden.IntentOf(v).Next
		k.add(next.Key, string(next.Value))
	}
}
