package hidden_test

import (
	"bytes"
	"testing"

	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/merge"
	"github.com/sequitur-kv/sequitur/core/store"
)

// Versions that differ only in their values must be equal once they are masked.
func TestMaskedMetadataRevealsNoValue(t *testing.T) {
	mask := hidden.Mask(func([]byte) []byte { return nil })
	counter := func(s merge.State) store.Metadata {
		s.Floor.Clock, s.OnValue, s.Founded = 1, true, merge.Counter
		return store.Metadata{State: merge.Append(nil, &s)}
	}
	for name, metadataOf := range map[string]func(secret uint64) store.Metadata{
		"import":               func(secret uint64) store.Metadata { return store.Metadata{Joint: secret} },
		"counter on an import": func(secret uint64) store.Metadata { return counter(merge.State{Floor: merge.Rank{Joint: secret}}) },
		"decided counter":      func(secret uint64) store.Metadata { return counter(merge.State{Absorbed: int64(secret)}) },
	} {
		masked := func(secret uint64) []byte {
			notes := metadataOf(secret)
			return []byte(mask.Version(store.Version{Key: "k", Notes: notes.Encode()}).Notes)
		}
		if a, b := masked(3_000_000_001), masked(3_000_000_002); !bytes.Equal(a, b) {
			t.Errorf("%s: the masked metadata %x and %x differ", name, a, b)
		}
	}
}

func TestMaskKeepsTheNonceOfATransaction(t *testing.T) {
	notes := store.Metadata{Joint: 1<<60 | 1}
	v := hidden.Mask(func([]byte) []byte { return nil }).Version(store.Version{Key: "k", Notes: notes.Encode()})
	if got := v.Metadata().Joint; got != notes.Joint {
		t.Errorf("got the nonce %x, want %x", got, notes.Joint)
	}
}
