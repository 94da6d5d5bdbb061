package recording

import (
	"bytes"
	"testing"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// TestHiddenPartsKeepAllButValues: a replay compares the lengths of answers, also of those with changes.
func TestHiddenPartsKeepAllButValues(t *testing.T) {
	part := func(value string) []byte {
		dot := causal.Dot{Replica: 1, Seq: 2}
		buf := wire.AppendEntry(nil, "listed", []byte(value), 7)
		buf = wire.AppendChange(buf, &wire.Entry{Key: []byte("changed"), Value: []byte(value), Clock: 5, Dot: dot, Expires: 7})
		buf = wire.AppendChange(buf, &wire.Entry{Key: []byte("deleted"), Deleted: true, Clock: 5, Dot: dot})
		return wire.AppendEnd(buf, "up", true)
	}
	if got, want := hidePart(part(`"secret"`)), part(`"xxxxxx"`); !bytes.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
}
