package recording

import (
	"bytes"
	"testing"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// TestHiddenPartsKeepAllButValues checks that redaction changes only values. A replay compares the lengths of
// responses, including those with watch events.
func TestHiddenPartsKeepAllButValues(t *testing.T) {
	part := func(value string) []byte {
		dot := causal.Dot{Replica: 1, Seq: 2}
		buf := wire.AppendEntry(nil, "listed", []byte(value), 7)
		buf = wire.AppendEntryWithRevision(buf, "with a revision", []byte(value), 7, 5)
		buf = wire.AppendChange(buf, &wire.Entry{Key: []byte("changed"), Value: []byte(value), Clock: 5, Dot: dot, Expires: 7})
		buf = wire.AppendChange(buf, &wire.Entry{Key: []byte("deleted"), Deleted: true, Clock: 5, Dot: dot})
		current := store.Version{Key: "pending", Value: []byte(value), Dot: dot, Context: causal.Pack(causal.Context{Clock: 5, Vector: causal.Vector{dot}})}
		intent, kept := hidden.Intent{Writes: true, Next: current}, current
		kept.Key, kept.Value = hidden.IntentKey(current.Key, 1), intent.Encode()
		buf = wire.AppendVersionKinds(wire.AppendIntent(buf, (&hidden.Pending{Intent: kept, Current: &current}).Encode()), 2)
		return wire.AppendPartEnd(buf, "up", true)
	}
	if got, want := redactListingPart(newMask(core.Config{}), part(`"secret"`)), part(`"xxxxxx"`); !bytes.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
}
