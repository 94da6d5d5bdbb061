package migrate_test

import (
	"encoding/hex"
	"errors"
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/migrate"
)

// messageHeader is the encoded header after the kind, for all messages below.
const messageHeader = "00000000000000070100000000000000010000000000000002"

// withHeader returns the message whose kind and body are given in hexadecimal.
func withHeader(t *testing.T, kindAndBody string) []byte {
	data, err := hex.DecodeString("01" + kindAndBody[:2] + messageHeader + kindAndBody[2:])
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// TestMessage decodes each body in the encoding of release 0.3.0, and in the current one.
func TestMessage(t *testing.T) {
	none := causal.Pack(causal.Context{})
	for _, test := range []struct {
		body     wire.Body
		original string // the kind, and the body
	}{
		{&wire.Pull{Transfer: 3, Full: true, Watermark: 9}, "060301800800000000000000000900"},
		{&wire.Pull{Transfer: 3, Full: true, Boot: 8, Cursor: 4}, "060301800800000000000000000804"},
		{&wire.Forward{Counter: 5, Op: wire.OpKeyCount, Shard: 2}, "080500000400000200000000"},
		{&wire.Forward{Counter: 5, Op: wire.OpList, Shard: 2, Value: wire.AppendListing(nil, &wire.Listing{Epoch: 1, Limit: 7})}, "0805000004000501000007000200000000"},
		{&wire.Forward{Counter: 5, Op: wire.OpPut, Key: "k", Value: []byte("1"), Sent: wire.StampAt(6), TTL: 60}, "080500000f016b01318680808008000000003c"},
		{&wire.Forward{Counter: 5, Op: wire.OpDelete, Key: "k", If: wire.Condition{Asked: true, Not: true}, Client: 4}, "0805000010016b000000000000030100000000000000000400"},
		{&wire.Reply{Counter: 5, Status: wire.StatusFound, Value: []byte("1"), Context: none, Expires: 77}, "09050101310000000000004d00"},
		{&wire.Reply{Counter: 5, Status: wire.StatusAnswered, Context: none, Count: 12, Have: []byte{0}}, "090506000000000000000c0100"},
		{&wire.Reply{Counter: 5, Status: wire.StatusRefused, Context: none, Reason: "no"}, "09050f0000000000000000026e6f"},
		{&wire.DurabilityReport{Promise: 9, Ready: true, Asked: true}, "080000000408686f6c64696e67730800090100010000000000000000"},
		{&wire.Notice{Wall: 1000, Stamp: wire.StampAt(6), Stopping: true}, "09ffffffffffffffffff01060be8078680808008000001000000000000000000"},
		{&wire.Release{Number: 4, Asked: true}, "09feffffffffffffffff01060204010000000000000000"},
	} {
		want := &wire.Message{Cluster: 7, Epoch: 1, From: 1, To: 2, Body: test.body}
		for _, data := range [][]byte{withHeader(t, test.original), wire.Append(nil, want)} {
			for end := range data {
				if _, err := migrate.Message(data[:end]); !errors.Is(err, codec.ErrMalformed) {
					t.Errorf("the first %d bytes of %x: got %v, want a malformed message", end, data, err)
				}
			}
			if _, err := migrate.Message(append(data, 0)); !errors.Is(err, codec.ErrMalformed) {
				t.Errorf("%x and one more byte: got %v, want a malformed message", data, err)
			}
			got, err := migrate.Message(data)
			clear(data) // the message must not share memory with it
			if diff := cmp.Diff(want, got, cmpopts.EquateEmpty(), cmp.Comparer(func(a, b shard.Set) bool { return a == b })); err != nil || diff != "" {
				t.Errorf("%s: %v (-want +got):\n%s", test.original, err, diff)
			}
		}
	}
}

func TestMessageErrors(t *testing.T) {
	for _, test := range []struct {
		name    string
		encoded string
		want    error
	}{
		{"embedded leader lease", "0800000004076d616e646174650f0000000000000001020304050106000000000000", migrate.ErrLeaderLease},
		{"leader lease", "14000000000000000102030405010600", migrate.ErrLeaderLease},
		{"reply of 0.1.0 to a durability report", "090006000000000000000700", migrate.ErrNotUnderstood},
		{"kind of a later release", "ff", wire.ErrUnknownKind},
		{"operation that is not forwarded", "080500000500000200000000", codec.ErrMalformed},
		{"listing that is not a key count", "080500000e00000200000000", codec.ErrMalformed},
		{"expiring write without a time to live", "080500000f016b013186808080080000000000", codec.ErrMalformed},
		{"reply without a status", "090500000000000000000000", codec.ErrMalformed},
	} {
		if _, err := migrate.Message(withHeader(t, test.encoded)); !errors.Is(err, test.want) {
			t.Errorf("%s: got %v, want %v", test.name, err, test.want)
		}
	}
}

// Only key counts carry embedded messages, so a client may use "holdings" or "mandate" as a key.
func TestKeysThatNameMessages(t *testing.T) {
	for _, key := range []string{"holdings", "mandate"} {
		got, err := migrate.Message(withHeader(t, fmt.Sprintf("08050000%02x%02x%x000000000000", byte(wire.OpGet), len(key), key)))
		if err != nil {
			t.Fatalf("%s: %v", key, err)
		}
		if f, ok := got.Body.(*wire.Forward); !ok || f.Key != key {
			t.Errorf("a read of %s arrives as %+v", key, got.Body)
		}
	}
}
