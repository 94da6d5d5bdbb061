package wire_test

import (
	"bytes"
	"errors"
	"math"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"pgregory.net/rapid"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/token"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	_ "github.com/sequitur-kv/sequitur/internal/test/seeded"
)

func drawVector(t *rapid.T) (v causal.Vector) {
	for range rapid.IntRange(0, 4).Draw(t, "dots") {
		v = v.Raise(causal.Dot{
			Replica: causal.ReplicaID(rapid.Uint32Range(1, 1<<32-2).Draw(t, "replica")), Seq: rapid.Uint64Min(1).Draw(t, "seq"),
		})
	}
	return v
}

func drawContext(t *rapid.T) causal.Context {
	return causal.Context{Epoch: rapid.Uint64().Draw(t, "epoch"), Clock: hlc.Time(rapid.Uint64().Draw(t, "clock")), Vector: drawVector(t)}
}

func drawBytes(t *rapid.T) []byte { return rapid.SliceOfN(rapid.Byte(), 0, 20).Draw(t, "bytes") }

func drawVersions(t *rapid.T) (versions []store.Version) {
	for range rapid.IntRange(0, 3).Draw(t, "versions") {
		v := store.Version{
			Key: rapid.StringN(0, 8, -1).Draw(t, "key"), Deleted: rapid.Bool().Draw(t, "deleted"),
			Dot: causal.Dot{Replica: 3, Seq: rapid.Uint64Min(1).Draw(t, "number")}, TTL: rapid.Uint32Max(9).Draw(t, "ttl"),
		}
		context := drawContext(t)
		context.Vector = context.Vector.Raise(v.Dot)
		v.Context = causal.Pack(context)
		if !v.Deleted {
			v.Value = drawBytes(t)
		}
		versions = append(versions, v)
	}
	return versions
}

func drawSet(t *rapid.T) (s shard.Set) {
	start := rapid.IntRange(0, shard.Slots-1).Draw(t, "slot")
	for slot := start; slot < min(start+rapid.IntRange(0, 200).Draw(t, "slots"), shard.Slots); slot++ {
		s.Add(shard.Slot(slot))
	}
	return s
}

func drawFounding(t *rapid.T) view.BootstrapProposal {
	f := view.BootstrapProposal{ShardCount: rapid.IntRange(1, shard.MaxShards).Draw(t, "shards")}
	for _, address := range []string{"a:1", "b:1", "c:1"}[:rapid.IntRange(1, 3).Draw(t, "founders")] {
		founder := view.InitialMember{Address: address, Life: view.IncarnationID(rapid.Uint64().Draw(t, "life"))}
		copy(founder.Key[:], rapid.SliceOfN(rapid.Byte(), 16, 16).Draw(t, "key"))
		f.Founders = append(f.Founders, founder)
	}
	return f
}

// bodies returns a generator for each kind of message.
func bodies() []func(t *rapid.T) wire.Body {
	number := func(t *rapid.T) uint64 { return rapid.Uint64().Draw(t, "number") }
	return []func(t *rapid.T) wire.Body{
		func(t *rapid.T) wire.Body {
			return &wire.Hello{Address: "a:1", Challenge: number(t), View: []string{"a:1", "b:1"}, ShardCount: rapid.IntRange(0, 9).Draw(t, "count")}
		},
		func(t *rapid.T) wire.Body {
			w := &wire.Welcome{Address: "b:1", Challenge: number(t), Key: view.SecretShare{7}, View: []string{"a:1"}, Formed: rapid.Bool().Draw(t, "formed")}
			if w.Formed {
				w.Store, w.Decides, w.Missing = drawBytes(t), rapid.Bool().Draw(t, "decides"), rapid.String().Draw(t, "missing")
			}
			return w
		},
		func(t *rapid.T) wire.Body {
			b := &wire.Notice{Serial: drawSerial(t), Wall: number(t), Stamp: wire.StampAt(number(t)), Sent: wire.StampAt(number(t)), Asked: rapid.Bool().Draw(t, "asked"), Stopping: rapid.Bool().Draw(t, "stopping"), Parted: rapid.Bool().Draw(t, "parted")}
			if b.Serial.Boot != 0 {
				b.SeenBoot, b.SeenForward = number(t), number(t)
			}
			return b
		},
		func(t *rapid.T) wire.Body { return &wire.BootstrapVote{Founding: drawFounding(t)} },
		func(t *rapid.T) wire.Body {
			b := &wire.Heartbeat{Serial: drawSerial(t), Have: drawCoverage(t), Copied: number(t), ToCopy: number(t), Full: rapid.Bool().Draw(t, "full")}
			b.Restoring = !b.Full && rapid.Bool().Draw(t, "restoring")
			if b.Serial.Boot != 0 {
				b.Health = drawHealth(t)
			}
			return b
		},
		func(t *rapid.T) wire.Body {
			return &wire.Batch{Replica: 3, From: number(t), To: number(t), Slots: drawSet(t), Writes: drawVersions(t)}
		},
		func(t *rapid.T) wire.Body { return &wire.Deferral{Slots: drawSet(t)} },
		func(t *rapid.T) wire.Body { return &wire.MissingWrite{Dot: causal.Dot{Replica: 3, Seq: number(t)}} },
		func(t *rapid.T) wire.Body {
			pull := &wire.Pull{Transfer: number(t), Full: rapid.Bool().Draw(t, "full"), Slots: drawSet(t), Have: drawVector(t), Cursor: number(t)}
			pull.Bytes = rapid.IntRange(0, 1<<20).Draw(t, "bytes")
			if boot := number(t); pull.Full && pull.Cursor == 0 {
				pull.Watermark = hlc.Time(boot)
			} else {
				pull.Boot = boot
			}
			return pull
		},
		func(t *rapid.T) wire.Body {
			return &wire.State{
				Transfer: number(t), Asked: number(t), First: rapid.Bool().Draw(t, "first"), Last: rapid.Bool().Draw(t, "last"),
				Boot: number(t), Cursor: number(t), Keys: number(t), Whole: drawSet(t), To: drawCoverage(t), Versions: drawVersions(t),
			}
		},
		func(t *rapid.T) wire.Body {
			f := &wire.Forward{
				Counter: number(t), Request: number(t), Final: rapid.Bool().Draw(t, "final"),
				Op:  rapid.SampledFrom([]wire.Op{wire.OpGet, wire.OpPut, wire.OpDelete, wire.OpKeyCount, wire.OpList}).Draw(t, "op"),
				Key: rapid.String().Draw(t, "key"), Value: drawBytes(t), Shard: shard.ID(rapid.Uint32Max(1<<31-1).Draw(t, "shard")), Context: drawContext(t),
			}
			if f.Op.Writes() {
				f.Time = hlc.Time(rapid.Uint64().Draw(t, "time"))
				f.Guarded = f.Time != 0 && rapid.Bool().Draw(t, "guarded")
				if rapid.Bool().Draw(t, "stamped") {
					f.Shard, f.Sent = 0, wire.StampAt(number(t))
				}
			}
			if f.Op == wire.OpPut {
				f.TTL = rapid.Uint32Max(9).Draw(t, "ttl")
			}
			if f.Op.Writes() && rapid.Bool().Draw(t, "conditional") {
				f.If = wire.Condition{Asked: true, Not: rapid.Bool().Draw(t, "not"), Tags: make([]wire.Tag, rapid.IntRange(0, 3).Draw(t, "tags"))}
				for i := range f.If.Tags {
					f.If.Tags[i] = wire.TagOf(drawBytes(t))
				}
				f.Client = view.IncarnationID(number(t))
			}
			switch f.Op {
			case wire.OpKeyCount:
				f.Value = nil
			case wire.OpList:
				f.Value = wire.AppendListing(nil, drawListing(t))
			}
			return f
		},
		func(t *rapid.T) wire.Body {
			b := &wire.Reply{
				Counter: rapid.Uint64Range(1, math.MaxUint64-1).Draw(t, "counter"), Status: rapid.SampledFrom([]wire.Status{wire.StatusFound, wire.StatusAnswered, wire.StatusMoved, wire.StatusUnknown, wire.StatusFull, wire.StatusUnmet}).Draw(t, "status"),
				Value: drawBytes(t), Context: causal.Pack(drawContext(t)), Clock: hlc.Time(number(t)), Dot: causal.Dot{Replica: 1, Seq: number(t)},
			}
			if text := rapid.String().Draw(t, "reason"); b.Status == wire.StatusAnswered {
				b.Have, b.Count = []byte(text), number(t)
			} else {
				b.Reason, b.Count = text, number(t)
				b.Expires = hlc.Time(number(t))
			}
			return b
		},
		func(t *rapid.T) wire.Body {
			b := &wire.DurabilityReport{
				Have: drawCoverage(t), Promise: hlc.Time(number(t)), Ready: rapid.Bool().Draw(t, "ready"), Wanted: rapid.Bool().Draw(t, "wanted"),
				Asked: rapid.Bool().Draw(t, "asked"), Watermark: drawContext(t), Serial: drawSerial(t),
			}
			if b.Serial.Boot != 0 {
				b.InReplyTo = drawSerial(t)
			}
			return b
		},
		func(t *rapid.T) wire.Body { return &wire.Proxy{Address: "c:1", After: view.IncarnationID(number(t))} },
		func(t *rapid.T) wire.Body { return &wire.Enter{Address: "c:1", Instead: view.IncarnationID(number(t))} },
		func(t *rapid.T) wire.Body { return &wire.Configuration{Encoded: drawBytes(t)} },
		func(t *rapid.T) wire.Body { return &wire.Raft{Payload: drawBytes(t)} },
		func(t *rapid.T) wire.Body { return &wire.Propose{Entry: drawBytes(t)} },
		drawLogMessage, drawLogMessage, drawLogMessage,
	}
}

// drawCoverage generates a coverage of up to three parts.
func drawCoverage(t *rapid.T) causal.Coverage {
	var c causal.Coverage
	for range rapid.IntRange(0, 3).Draw(t, "parts") {
		slots := drawSet(t)
		c = c.AddSlots(&slots)
		for _, dot := range drawVector(t) {
			c, _ = c.Raise(&slots, 0, dot)
		}
	}
	return c
}

func drawMessage(t *rapid.T) *wire.Message {
	all := bodies()
	millis := rapid.OneOf(rapid.Just[int64](0), rapid.Int64Range(1, 1<<48-1))
	return &wire.Message{
		Cluster: token.ClusterID(rapid.Uint64().Draw(t, "cluster")), Epoch: rapid.Uint64().Draw(t, "epoch"),
		From: view.IncarnationID(rapid.Uint64Min(1).Draw(t, "from")), To: view.IncarnationID(rapid.Uint64Min(1).Draw(t, "to")),
		Body: all[rapid.IntRange(0, len(all)-1).Draw(t, "kind")](t), Route: drawRoute(t),
		Times: wire.Times{
			Reached: millis.Draw(t, "reached"),
			Passed:  millis.Draw(t, "passed"),
			Latest:  millis.Draw(t, "latest"),
			Clock:   hlc.At(millis.Draw(t, "clock")),
		},
	}
}

// drawSerial picks a serial, which may be zero.
func drawSerial(t *rapid.T) wire.Serial {
	if rapid.Bool().Draw(t, "numbered") {
		return wire.Serial{Boot: rapid.Uint64Min(1).Draw(t, "boot"), Counter: rapid.Uint64().Draw(t, "counter")}
	}
	return wire.Serial{}
}

func TestRoundTrip(t *testing.T) {
	sets := cmp.Comparer(func(a, b shard.Set) bool { return a == b })
	rapid.Check(t, func(t *rapid.T) {
		m := drawMessage(t)
		data := wire.Append(nil, m)
		got, err := wire.Decode(data)
		if err != nil {
			t.Fatalf("%T: %v", m.Body, err)
		}
		again := wire.Append(nil, got)
		for i := range data {
			data[i] = 0xff // the message must not share memory with the bytes
		}
		if diff := cmp.Diff(m, got, cmpopts.EquateEmpty(), sets); diff != "" {
			t.Fatalf("%T (-sent +received):\n%s", m.Body, diff)
		}
		if fresh := wire.Append(nil, m); !bytes.Equal(again, fresh) {
			t.Fatalf("%T is written as %x and as %x", m.Body, fresh, again)
		}
	})
}

func TestSharedEncoding(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m := drawMessage(t)
		data := wire.Append(nil, m)
		head, value, tail := wire.AppendShared(nil, m)
		if got := bytes.Join([][]byte{head, value, tail}, nil); !bytes.Equal(got, data) {
			t.Fatalf("%T is written as %x, want %x", m.Body, got, data)
		}
		if got, err := wire.DecodeShared(data); err != nil || !bytes.Equal(wire.Append(nil, got), data) {
			t.Fatalf("%T is read as %+v, %v", m.Body, got, err)
		}
	})
}

// The caches of Encoder and Decoder must not change their results, and a repeated body must be decoded only once.
func TestRepeated(t *testing.T) {
	sets := cmp.Comparer(func(a, b shard.Set) bool { return a == b })
	rapid.Check(t, func(t *rapid.T) {
		var encoder wire.Encoder
		var decoder wire.Decoder
		messages := []*wire.Message{drawMessage(t), drawMessage(t), drawMessage(t)}
		var last *wire.Message
		var body wire.Body
		for range rapid.IntRange(1, 12).Draw(t, "messages") {
			m := *messages[rapid.IntRange(0, len(messages)-1).Draw(t, "message")]
			m.To = view.IncarnationID(rapid.Uint64Min(1).Draw(t, "receiver"))
			data := encoder.Append(nil, &m)
			if want := wire.Append(nil, &m); !bytes.Equal(data, want) {
				t.Fatalf("%T is written as %x and as %x", m.Body, want, data)
			}
			got, err := decoder.Decode(data)
			if err != nil {
				t.Fatalf("%T: %v", m.Body, err)
			}
			if diff := cmp.Diff(&m, got, cmpopts.EquateEmpty(), sets); diff != "" {
				t.Fatalf("%T (-sent +received):\n%s", m.Body, diff)
			}
			if last != nil && last.Body == m.Body && got.Body != body {
				t.Fatalf("%T is decoded twice", m.Body)
			}
			last, body = &m, got.Body
		}
	})
}

func TestPiecesAreRefused(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		data := wire.Append(nil, drawMessage(t))
		for end := range data {
			if m, err := wire.Decode(data[:end]); err == nil {
				t.Fatalf("the first %d of %d bytes are accepted as %T", end, len(data), m.Body)
			}
		}
		if m, err := wire.Decode(append(data, 0)); !errors.Is(err, codec.ErrMalformed) {
			t.Fatalf("one byte more is accepted as %v: %v", m, err)
		}
	})
}

// The encoding is canonical: changing any byte of a message yields either an error or a different message.
func TestOneEncoding(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		data := wire.Append(nil, drawMessage(t))
		at := rapid.IntRange(0, len(data)-1).Draw(t, "at")
		for _, with := range []byte{0, 1, 0x80, 0xff, data[at] + 1, rapid.Byte().Draw(t, "byte")} {
			changed := bytes.Clone(data)
			changed[at] = with
			if m, err := wire.Decode(changed); err == nil && !bytes.Equal(wire.Append(nil, m), changed) {
				t.Fatalf("%x is read as %T, which is written as %x", changed, m.Body, wire.Append(nil, m))
			}
		}
	})
}

func TestOtherVersionsAreRefused(t *testing.T) {
	data := wire.Append(nil, &wire.Message{From: 1, To: 2, Body: &wire.Heartbeat{}})
	data[0] = wire.Version + 1
	_, err := wire.Decode(data)
	var version *wire.VersionError
	if !errors.As(err, &version) || version.Theirs != wire.Version+1 {
		t.Fatalf("got %v", err)
	}
	if text := err.Error(); !strings.Contains(text, "version 2") || !strings.Contains(text, "version 1") {
		t.Errorf("%q does not name both versions", text)
	}
	for _, kind := range []byte{0, 10, 39, 40, 41, 42, 255} {
		data := bytes.Clone(data)
		data[0], data[1] = wire.Version, kind
		if _, err := wire.Decode(data); !errors.Is(err, codec.ErrMalformed) || errors.Is(err, wire.ErrUnknownKind) != (kind >= 42) {
			t.Errorf("kind %d: %v", kind, err)
		}
	}
	if _, err := wire.Decode(nil); !errors.Is(err, codec.ErrMalformed) {
		t.Errorf("nothing: %v", err)
	}
}

// A node skips a message of a retired kind, like one from a later release.
func TestRetiredKinds(t *testing.T) {
	for _, m := range []*wire.Message{
		{From: 1, To: 2, Body: &wire.Raft{}},
		{From: 1, To: 2, Body: &wire.Raft{}, Times: wire.Times{Passed: 1}},
		{From: 1, To: 2, Body: &wire.Raft{}, Route: &wire.Route{Via: []view.IncarnationID{3}}},
	} {
		data := wire.Append(nil, m)
		at := len(data) - 2 // an extended header ends with the kind, and the body has one byte
		if m.Route == nil && m.Times == (wire.Times{}) {
			at = 1
		}
		for _, kind := range []byte{6, 8, 9, 20} {
			data[at] = kind
			for _, decode := range []func([]byte) (*wire.Message, error){wire.Decode, wire.DecodeShared, new(wire.Decoder).Decode} {
				if _, err := decode(data); !errors.Is(err, wire.ErrUnknownKind) {
					t.Errorf("%x: got %v, want an unknown kind", data, err)
				}
			}
		}
	}
}

// The decoder must reject values that are out of range, so that later code need not.
func TestRangesAreChecked(t *testing.T) {
	for name, body := range map[string]wire.Body{
		"no operation":                       &wire.Forward{},
		"unknown operation":                  &wire.Forward{Op: 200},
		"operation that nobody passes on":    &wire.Forward{Op: wire.OpView},
		"read at a time":                     &wire.Forward{Op: wire.OpGet, Time: 1},
		"listing with a condition":           &wire.Forward{Op: wire.OpList, If: wire.Condition{Asked: true}},
		"time without its mark":              &wire.Notice{Stamp: 5},
		"time of sending without its mark":   &wire.Notice{Stamp: wire.StampAt(5), Sent: 5},
		"no status":                          &wire.Reply{},
		"unknown status":                     &wire.Reply{Status: 255},
		"status that is never sent":          &wire.Reply{Status: wire.StatusUnconfirmed},
		"no founders":                        &wire.BootstrapVote{Founding: view.BootstrapProposal{ShardCount: 1}},
		"no shards":                          &wire.BootstrapVote{Founding: view.BootstrapProposal{Founders: []view.InitialMember{{Address: "a"}}}},
		"too many shards":                    &wire.BootstrapVote{Founding: view.BootstrapProposal{ShardCount: shard.MaxShards + 1, Founders: []view.InitialMember{{Address: "a"}}}},
		"founders out of order":              &wire.BootstrapVote{Founding: view.BootstrapProposal{ShardCount: 1, Founders: []view.InitialMember{{Address: "b"}, {Address: "a"}}}},
		"founder twice":                      &wire.BootstrapVote{Founding: view.BootstrapProposal{ShardCount: 1, Founders: []view.InitialMember{{Address: "a"}, {Address: "a"}}}},
		"version that does not cover itself": &wire.Batch{Writes: []store.Version{{Key: "x", Dot: causal.Dot{Replica: 1, Seq: 2}}}},
	} {
		if _, err := wire.Decode(wire.Append(nil, &wire.Message{From: 1, To: 2, Body: body})); !errors.Is(err, codec.ErrMalformed) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// FuzzDecode checks that Decode never panics, and accepts only canonical encodings.
func FuzzDecode(f *testing.F) {
	f.Add(wire.Append(nil, &wire.Message{From: 1, Body: &wire.Hello{Address: "a:1", Challenge: 5, View: []string{"a:1", "b:1"}, ShardCount: 1}}))
	for _, body := range []wire.Body{&wire.Pull{}, &wire.Forward{Op: wire.OpPut, Time: 1, Guarded: true}, &wire.Reply{Status: wire.StatusFound}, &wire.DurabilityReport{}, &wire.Notice{Stamp: wire.StampAt(1)}, &wire.Release{}} {
		f.Add(wire.Append(nil, &wire.Message{From: 1, To: 2, Body: body}))
	}
	for _, body := range []wire.Body{&wire.LogAppend{Entry: &wire.LogEntry{ID: 1e9 + 1}}, &wire.LogAck{Barrier: 1}, &wire.LogVote{Response: true}} {
		f.Add(wire.Append(nil, &wire.Message{From: 1, To: 2, Body: body}))
	}
	for _, example := range healthExamples() {
		f.Add(wire.Append(nil, example.message))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		m, err := wire.Decode(data)
		if err != nil {
			return
		}
		if !bytes.Equal(wire.Append(nil, m), data) {
			t.Fatalf("%x is written as %x", data, wire.Append(nil, m))
		}
	})
}

func TestNames(t *testing.T) {
	seen := map[string]bool{}
	for op := range wire.OpList + 1 {
		seen[op.String()] = true
	}
	for status := range wire.StatusFull + 1 {
		seen["status "+status.String()] = true
	}
	if want := int(wire.OpList) + int(wire.StatusFull) + 2; len(seen) != want {
		t.Errorf("%d names for %d values: %v", len(seen), want, seen)
	}
	if got := wire.StatusFull.String(); got != "disk full" {
		t.Errorf("the last status is called %q", got)
	}
	if got := wire.OpShardMembers.String(); got != "shard members" {
		t.Errorf("the last operation is called %q", got)
	}
}

func TestOptionalFieldsOfWelcome(t *testing.T) {
	zone := view.Location{Zone: "z"}
	for _, want := range []wire.Welcome{{Location: zone}, {Restoring: true}, {Host: "h"}, {Location: zone, Restoring: true, Host: "h"}} {
		encoded := wire.Append(nil, &wire.Message{From: 1, Body: &want})
		m, err := wire.Decode(encoded)
		if err != nil {
			t.Fatalf("%+v: %v", want, err)
		}
		if got := m.Body.(*wire.Welcome); got.Location != want.Location || got.Restoring != want.Restoring || got.Host != want.Host {
			t.Errorf("got %+v, want %+v", got, want)
		}
		if _, err := wire.Decode(append(encoded, 0)); err == nil {
			t.Errorf("%+v is accepted with an empty field at its end", want)
		}
	}
}
