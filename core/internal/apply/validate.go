package apply

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// InvalidWriteReason returns the reason why the write w is invalid, or "" if it is valid. err is the error from
// decoding w.
func InvalidWriteReason(w *wire.Write, err error) string {
	if err != nil {
		return "The write is malformed"
	}
	previous := 0
	for i := range w.Changes {
		if w.Changes[i].Previous {
			previous++
		}
		key := w.Changes[i].Key
		if shard.IsSystemKey(key) {
			return ReservedKey
		}
		if w.Changes[i].IsQueueing() && len(w.Changes) > 1 {
			return "A transaction cannot wait for a lease"
		}
		if slices.ContainsFunc(w.Changes[:i], func(c wire.Change) bool { return c.Key == key }) {
			return fmt.Sprintf("The key %q appears in more than one change", key)
		}
	}
	if previous > wire.MaxPreviousChanges {
		return fmt.Sprintf("%d changes request their previous value; the limit is %d", previous, wire.MaxPreviousChanges)
	}
	if len(w.Releases) == 0 && w.Alone && w.NeedsQuorum() {
		return "The write needs a quorum, so it cannot use w=1"
	}
	return ""
}
