package wire_test

import (
	"errors"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"pgregory.net/rapid"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/wire"
)

func drawListing(t *rapid.T) *wire.Listing {
	l := &wire.Listing{
		Epoch: rapid.Uint64().Draw(t, "epoch"), Prefix: string(drawBytes(t)), After: string(drawBytes(t)),
		Limit: rapid.IntRange(0, 1<<30).Draw(t, "limit"), Values: rapid.Bool().Draw(t, "values"),
		Keys: rapid.SliceOfN(rapid.String(), 0, 3).Draw(t, "keys"), Scale: rapid.IntRange(0, 64).Draw(t, "scale"),
	}
	if rapid.Bool().Draw(t, "range") {
		l.End, l.Reverse = string(drawBytes(t)), rapid.Bool().Draw(t, "reverse")
	}
	if rapid.Bool().Draw(t, "since") {
		l.Since = &wire.ChangesSince{
			Epoch: rapid.Uint64().Draw(t, "known epoch"), Vector: drawVector(t), Expired: hlc.Time(rapid.Uint64().Draw(t, "expired")),
			Wait: rapid.Bool().Draw(t, "wait"),
		}
		l.Records = rapid.Bool().Draw(t, "records")
	}
	if rapid.Bool().Draw(t, "filter") {
		l.Filter = wire.NewFilter(l.Prefix, slices.Sorted(slices.Values(l.Keys)))
		l.Shared = rapid.Bool().Draw(t, "shared")
	}
	return l
}

func TestListingRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		l := drawListing(t)
		data := wire.AppendListing(nil, l)
		if got, err := wire.ReadListing(data); err != nil || !cmp.Equal(got, *l, cmpopts.EquateEmpty()) {
			t.Fatalf("%+v is read as %+v: %v", l, got, err)
		}
		for end := range data {
			if got, err := wire.ReadListing(data[:end]); err == nil && (len(got.Keys) > 0 || got.Since != nil) {
				t.Fatalf("the first %d of %d bytes of a question are another one", end, len(data))
			}
		}
		var want, got []wire.Entry
		var part []byte
		for range rapid.IntRange(0, 4).Draw(t, "keys") {
			e := wire.Entry{Key: drawBytes(t), Value: drawBytes(t), Expires: hlc.Time(rapid.Uint64().Draw(t, "expires"))}
			e.Clock = hlc.Time(rapid.Uint64().Draw(t, "revision"))
			want = append(want, e)
			part = wire.AppendEntryWithRevision(part, string(e.Key), e.Value, e.Expires, e.Clock)
		}
		for range rapid.IntRange(0, 4).Draw(t, "changes") {
			e := wire.Entry{Key: drawBytes(t), Clock: hlc.Time(rapid.Uint64().Draw(t, "clock")), Dot: causal.Dot{Replica: 1, Seq: 7}}
			if e.Deleted = rapid.Bool().Draw(t, "deleted"); !e.Deleted {
				e.Value, e.Expires = drawBytes(t), hlc.Time(rapid.Uint64().Draw(t, "expires"))
			}
			if rapid.Bool().Draw(t, "context") {
				e.Context = causal.Pack(causal.Context{Epoch: 1, Clock: 1, Vector: causal.Vector{e.Dot}})
			} else if !e.Deleted {
				e.Guarded = rapid.Bool().Draw(t, "guarded")
			}
			want = append(want, e)
			part = wire.AppendChange(part, &e)
		}
		up, last := string(drawBytes(t)), rapid.Bool().Draw(t, "last")
		part = wire.AppendPartEnd(part, up, last)
		p, err := wire.ReadPart(part)
		for e, ok := p.Next(); ok; e, ok = p.Next() {
			got = append(got, e)
		}
		if diff := cmp.Diff(want, got, cmpopts.EquateEmpty()); diff != "" || err != nil || p.Up != up || p.Last != last {
			t.Fatalf("up to %q, last %v: %v (-sent +received):\n%s", p.Up, p.Last, err, diff)
		}
		for end := range part {
			if _, err := wire.ReadPart(part[:end]); !errors.Is(err, codec.ErrMalformed) {
				t.Fatalf("the first %d of %d bytes of a part: %v", end, len(part), err)
			}
		}
	})
}
