package wire_test

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// header is the encoded header after the kind, for all messages below.
const header = "00000000000000070100000000000000010000000000000002"

// TestReleasedBytes pins the encoding of each body that has a legacy one, and checks that both encodings are decoded.
// The legacy bytes are those that 0.3.0 writes, and 0.4.0 on a new connection.
func TestReleasedBytes(t *testing.T) {
	none := causal.Pack(causal.Context{})
	for _, test := range []struct {
		body            wire.Body
		legacy, current string // the kind, and the body
	}{
		{&wire.Pull{Transfer: 3, Full: true, Watermark: 9}, "060301800800000000000000000900", "10030180080000000000000000000009"},
		{&wire.Pull{Transfer: 3, Full: true, Boot: 8, Cursor: 4}, "060301800800000000000000000804", "10030180080000000000000000080400"},
		{&wire.Forward{Counter: 5, Op: wire.OpKeyCount, Shard: 2}, "080500000400000200000000", "110500000400000200000000000000"},
		{&wire.Forward{Counter: 5, Op: wire.OpList, Shard: 2, Value: wire.AppendListing(nil, &wire.Listing{Epoch: 1, Limit: 7})}, "0805000004000501000007000200000000", "110500000e000501000007000200000000000000"},
		{&wire.Forward{Counter: 5, Op: wire.OpPut, Key: "k", Value: []byte("1"), Sent: wire.StampAt(6), TTL: 60}, "080500000f016b01318680808008000000003c", "1105000002016b0131000000000086808080083c00"},
		{&wire.Forward{Counter: 5, Op: wire.OpDelete, Key: "k", If: wire.Condition{Asked: true, Not: true}, Client: 4}, "0805000010016b000000000000030100000000000000000400", "1105000003016b00000000000000000101000000000000000004"},
		{&wire.Reply{Counter: 5, Status: wire.StatusFound, Value: []byte("1"), Context: none, Count: 77, Expires: 77}, "09050101310000000000004d00", "12050101310000000000004d00004d"},
		{&wire.Reply{Counter: 5, Status: wire.StatusAnswered, Context: none, Count: 12, Have: []byte{0}}, "090506000000000000000c0100", "120506000000000000000c00010000"},
		{&wire.Reply{Counter: 5, Status: wire.StatusRefused, Context: none, Reason: "no"}, "09050f0000000000000000026e6f", "12050f0000000000000000026e6f0000"},
		{&wire.DurabilityReport{Promise: 9, Ready: true, Asked: true}, "080000000408686f6c64696e67730800090100010000000000000000", "130009010001000000"},
		{&wire.LeaderLease{Owners: 1, Round: 2, Ballot: wire.Ballot{Time: 3, Replica: 4}, Until: 5, Answer: true, Before: 6}, "0800000004076d616e646174650f0000000000000001020304050106000000000000", "14000000000000000102030405010600"},
		{&wire.Notice{Wall: 1000, Stamp: wire.StampAt(6), Stopping: true}, "09ffffffffffffffffff01060be8078680808008000001000000000000000000", "15e807868080800800000100"},
	} {
		m := &wire.Message{Cluster: 7, Epoch: 1, From: 1, To: 2, Body: test.body}
		if got := wire.Append(nil, m); !bytes.Equal(got, withHeader(t, test.current)) {
			t.Errorf("%+v is encoded as %x", test.body, got)
		}
		for _, encoded := range []string{test.legacy, test.current} {
			got, err := wire.Decode(withHeader(t, encoded))
			if diff := cmp.Diff(m, got, cmpopts.EquateEmpty(), cmp.Comparer(func(a, b shard.Set) bool { return a == b })); err != nil || diff != "" {
				t.Errorf("%s: %v (-want +got):\n%s", encoded, err, diff)
			}
		}
	}
}

// withHeader returns the message whose kind and body are given in hexadecimal.
func withHeader(t *testing.T, kindAndBody string) []byte {
	data, err := hex.DecodeString("01" + kindAndBody[:2] + header + kindAndBody[2:])
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// A recording may contain the reply of 0.1.0 to a durability report, which it took for a key count.
func TestNotUnderstood(t *testing.T) {
	for _, data := range [][]byte{withHeader(t, "090006000000000000000700"), wire.Append(nil, &wire.Message{From: 1, To: 2, Body: &wire.NotUnderstood{}})} {
		m, err := wire.Decode(data)
		if err != nil {
			t.Fatal(err)
		}
		if _, ok := m.Body.(*wire.NotUnderstood); !ok {
			t.Errorf("%x is decoded as %T", data, m.Body)
		}
	}
}

// Only key counts carry embedded messages, so a client may use "holdings" or "mandate" as a key.
func TestKeysThatNameMessages(t *testing.T) {
	for _, key := range []string{"holdings", "mandate"} {
		got, err := wire.Decode(withHeader(t, fmt.Sprintf("08050000%02x%02x%x000000000000", byte(wire.OpGet), len(key), key)))
		if err != nil {
			t.Fatalf("%s: %v", key, err)
		}
		if f, ok := got.Body.(*wire.Forward); !ok || f.Key != key {
			t.Errorf("a read of %s arrives as %+v", key, got.Body)
		}
	}
}
