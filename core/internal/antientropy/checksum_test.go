package antientropy

import (
	"testing"

	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

func TestChecksumsRevealDifferences(t *testing.T) {
	mine := write(2, "k", "1")
	expiring := write(2, "k", "1")
	expiring.TTL = 1
	for _, test := range []struct {
		name         string
		mine, theirs *store.Version
		want         int
	}{
		{"equal", mine, mine, 0},
		{"missing", nil, mine, 1},
		{"value", mine, write(2, "k", "2"), 1},
		{"dot", mine, write(3, "k", "1"), 1},
		{"expiry", mine, expiring, 1},
		{"tombstone above the watermark", nil, write(2, "k", ""), 1},
		{"tombstone at the watermark", nil, write(1, "k", ""), 0},
	} {
		request := &wire.Checksums{Slots: slotOf("k"), Watermark: upTo(1)}
		request.Sums = checksums(newReplica(3, test.mine).Store, request, 1)
		if got := len(Respond(newReplica(3, test.theirs).Store, request, 100, 100).Versions); got != test.want {
			t.Errorf("%s: the response has %d versions, want %d", test.name, got, test.want)
		}
	}
}

func TestResponseIsBounded(t *testing.T) {
	const keys, plenty = 500, 1 << 20
	sibling := newReplica(keys, writes(keys)...).Store
	request := &wire.Checksums{Slots: allSlots}
	request.Sums = checksums(newReplica(keys, writes(keys-1)...).Store, request, keys/keysPerBucket)
	if n := len(Respond(sibling, request, plenty, plenty).Versions); n == 0 || n > 2*keysPerBucket {
		t.Errorf("one missing key causes a response with %d versions, want one bucket", n)
	}
	if r := Respond(sibling, request, plenty, 1); len(r.Versions) != 1 || r.Next == 0 {
		t.Errorf("a response of one byte has %d versions, and continues at %d", len(r.Versions), r.Next)
	}
	if r := Respond(sibling, request, 10, plenty); len(r.Versions) != 0 || r.MaxSlots == 0 {
		t.Errorf("a request for too many keys gets %d versions, and a limit of %d slots", len(r.Versions), r.MaxSlots)
	}
}
