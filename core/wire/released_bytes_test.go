package wire_test

import (
	"bytes"
	"encoding/hex"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// header is the encoded header after the kind, for all messages below.
const header = "00000000000000070100000000000000010000000000000002"

// TestReleasedBytes pins the encoding of some bodies, which peers of other releases must be able to decode.
func TestReleasedBytes(t *testing.T) {
	none := causal.Pack(causal.Context{})
	for _, test := range []struct {
		body    wire.Body
		encoded string // the kind, and the body
	}{
		{&wire.Pull{Transfer: 3, Full: true, Watermark: 9}, "10030180080000000000000000000009"},
		{&wire.Pull{Transfer: 3, Full: true, Boot: 8, Cursor: 4}, "10030180080000000000000000080400"},
		{&wire.Forward{Counter: 5, Op: wire.OpKeyCount, Shard: 2}, "110500000400000200000000000000"},
		{&wire.Forward{Counter: 5, Op: wire.OpList, Shard: 2, Value: wire.AppendListing(nil, &wire.Listing{Epoch: 1, Limit: 7})}, "110500000e000501000007000200000000000000"},
		{&wire.Forward{Counter: 5, Op: wire.OpPut, Key: "k", Value: []byte("1"), Sent: wire.StampAt(6), TTL: 60}, "1105000002016b0131000000000086808080083c00"},
		{&wire.Forward{Counter: 5, Op: wire.OpDelete, Key: "k", If: wire.Condition{Asked: true, Not: true}, Client: 4}, "1105000003016b00000000000000000101000000000000000004"},
		{&wire.Reply{Counter: 5, Status: wire.StatusFound, Value: []byte("1"), Context: none, Count: 77, Expires: 77}, "12050101310000000000004d00004d"},
		{&wire.Reply{Counter: 5, Status: wire.StatusAnswered, Context: none, Count: 12, Have: []byte{0}}, "120506000000000000000c00010000"},
		{&wire.Reply{Counter: 5, Status: wire.StatusRefused, Context: none, Reason: "no"}, "12050f0000000000000000026e6f0000"},
		{&wire.DurabilityReport{Promise: 9, Ready: true, Asked: true}, "130009010001000000"},
		{&wire.Notice{Wall: 1000, Stamp: wire.StampAt(6), Stopping: true}, "15e807868080800800000100"},
	} {
		want := &wire.Message{Cluster: 7, Epoch: 1, From: 1, To: 2, Body: test.body}
		data := withHeader(t, test.encoded)
		if got := wire.Append(nil, want); !bytes.Equal(got, data) {
			t.Errorf("%+v is encoded as %x", test.body, got)
		}
		got, err := wire.Decode(data)
		if diff := cmp.Diff(want, got, cmpopts.EquateEmpty(), cmp.Comparer(func(a, b shard.Set) bool { return a == b })); err != nil || diff != "" {
			t.Errorf("%s: %v (-want +got):\n%s", test.encoded, err, diff)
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
