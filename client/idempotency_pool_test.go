package client

import (
	"testing"

	"github.com/sequitur-kv/sequitur/core/hidden"
)

func TestCopiesOfStreamHaveDifferentKeys(t *testing.T) {
	original := newKeyStream(0, 0, 0)
	seen := map[string]bool{original.nextKey(): true}
	for range 100 {
		resumed := *original
		key := resumed.nextKey()
		if seen[key] {
			t.Fatalf("two copies have the key %s", key)
		}
		seen[key] = true
	}
}

func TestStreamEndsBeforeItsNumberOverflows(t *testing.T) {
	var pool streamPool
	var last hidden.StreamCall
	streams := 0
	for range 150_000 {
		stream := pool.take(0, 0, 0)
		call := hidden.StreamCallOf(stream.nextKey())
		pool.put(stream)
		if call.Stream != last.Stream {
			streams++
		} else if call.Number <= last.Number {
			t.Fatalf("the number %d follows %d", call.Number, last.Number)
		}
		last = call
	}
	if streams != 3 {
		t.Errorf("150,000 calls took %d streams, want 3", streams)
	}
}
