package wire_test

import (
	"encoding/hex"
	"errors"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"pgregory.net/rapid"

	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// drawHealth generates a report, or nil.
func drawHealth(t *rapid.T) *wire.Health {
	if rapid.Bool().Draw(t, "healthy") {
		return nil
	}
	quality := rapid.SampledFrom([]wire.LinkQuality{wire.LinkGood, wire.LinkLossy, wire.LinkSilent})
	h := &wire.Health{SyncLatency: time.Duration(rapid.Int64Min(0).Draw(t, "latency")), Impairment: rapid.Byte().Draw(t, "impairment")}
	h.Outranked, h.Isolated = rapid.Bool().Draw(t, "outranked"), rapid.Bool().Draw(t, "isolated")
	h.LowDisk, h.Stalled = rapid.Bool().Draw(t, "low disk"), rapid.Bool().Draw(t, "stalled")
	for _, peer := range rapid.SliceOfN(rapid.Uint64(), 0, 3).Draw(t, "peers") {
		h.Links = append(h.Links, wire.Link{Peer: view.IncarnationID(peer), In: quality.Draw(t, "in"), Out: quality.Draw(t, "out")})
	}
	return h
}

// drawRoute generates a route, or nil.
func drawRoute(t *rapid.T) *wire.Route {
	if rapid.Bool().Draw(t, "direct") {
		return nil
	}
	route := new(wire.Route)
	for _, relay := range rapid.SliceOfN(rapid.Uint64(), 1, 3).Draw(t, "relays") {
		route.Via = append(route.Via, view.IncarnationID(relay))
	}
	return route
}

type healthExample struct {
	name    string
	message *wire.Message
	encoded string // in hexadecimal, with a space between fields
}

// exampleHeader is the cluster, epoch, sender and target of the examples.
const exampleHeader = " 0000000000000007 03 0000000000000001 0000000000000002 "

func healthExamples() []healthExample {
	message := func(route *wire.Route, health *wire.Health) *wire.Message {
		return &wire.Message{Cluster: 7, Epoch: 3, From: 1, To: 2, Route: route, Body: &wire.Heartbeat{Serial: wire.Serial{Boot: 4, Counter: 5}, Health: health}}
	}
	change := func(health *wire.Health) *wire.Message {
		return &wire.Message{Cluster: 7, Epoch: 3, From: 1, To: 2, Body: &wire.HealthChange{Serial: wire.Serial{Boot: 4, Counter: 5}, Health: health}}
	}
	health := &wire.Health{Links: []wire.Link{{Peer: 9, In: wire.LinkSilent, Out: wire.LinkLossy}}, SyncLatency: 250 * time.Millisecond, Impairment: 3}
	route := &wire.Route{Via: []view.IncarnationID{8, 9}}
	const (
		serial = "04 05 00 00"
		report = " 01 0000000000000009 02 01 80e59a77 03 00"
		rest   = " 00 00 00"
	)
	return []healthExample{
		{"heartbeat without a report", message(nil, nil), "01 1a" + exampleHeader + serial + rest},
		{"heartbeat with a report", message(nil, health), "01 1e" + exampleHeader + serial + report + rest},
		{"change of health", change(health), "01 20" + exampleHeader + "04 05 01" + report},
		{"recovery", change(nil), "01 20" + exampleHeader + "04 05 00"},
		{
			"response to a poll of absences", &wire.Message{Cluster: 7, Epoch: 3, From: 1, To: 2, Body: &wire.Absences{Poll: wire.Serial{Boot: 4, Counter: 5}, Overdue: []view.IncarnationID{9}}},
			"01 22" + exampleHeader + "04 05 00 01 0000000000000009",
		},
		{
			"checksums", &wire.Message{Cluster: 7, Epoch: 3, From: 1, To: 2, Body: &wire.Checksums{ID: 4, From: 5, Suspect: true, Sums: []uint64{9}}},
			"01 23" + exampleHeader + "04 8008 05 000000 01 01 0000000000000009",
		},
		{"response to checksums", &wire.Message{Cluster: 7, Epoch: 3, From: 1, To: 2, Body: &wire.Mismatches{ID: 4, Next: 5, MaxSlots: 6}}, "01 24" + exampleHeader + "04 00 05 06 00"},
		{"relayed heartbeat", message(route, health), "01 1f" + exampleHeader + "02 0000000000000008 0000000000000009 1e " + serial + report + rest},
	}
}

func fromHex(t *testing.T, text string) []byte {
	t.Helper()
	data, err := hex.DecodeString(strings.ReplaceAll(text, " ", ""))
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func TestHealthEncodings(t *testing.T) {
	for _, example := range healthExamples() {
		data := fromHex(t, example.encoded)
		if got := wire.Append(nil, example.message); !slices.Equal(got, data) {
			t.Errorf("%s:\n got %x\nwant %x", example.name, got, data)
		}
		got, err := wire.Decode(data)
		if diff := cmp.Diff(example.message, got, cmpopts.EquateEmpty(), cmpopts.EquateComparable(shard.Set{})); diff != "" {
			t.Errorf("%s: %v (-want +got):\n%s", example.name, err, diff)
		}
	}
}

func TestMalformedHealthAndRoutes(t *testing.T) {
	const (
		heartbeat = "01 1e" + exampleHeader + "04 05 00 00 "
		relayed   = "01 1f" + exampleHeader
		relay     = "01 0000000000000008 "
		body      = " 04 05 00 00 00 00 00"
	)
	for _, test := range []struct {
		name, encoded string
		want          error
	}{
		{"valid report", heartbeat + "01 0000000000000009 02 02 00 00 00 00 00 00", nil},
		{"unknown inbound quality", heartbeat + "01 0000000000000009 03 02 00 00 00 00 00 00", codec.ErrMalformed},
		{"unknown outbound quality", heartbeat + "01 0000000000000009 02 03 00 00 00 00 00 00", codec.ErrMalformed},
		{"more links than bytes", heartbeat + "ffffffff0f 00 00 00 00 00", codec.ErrMalformed},
		{"negative latency", heartbeat + "00 " + hex.EncodeToString(codec.AppendUint(nil, math.MaxInt64+1)) + " 00 00 00 00 00", codec.ErrMalformed},
		{"report without a boot number", "01 1e" + exampleHeader + "00 05 00 00 00 00 00 00 00 00 00", codec.ErrMalformed},
		{"valid route", relayed + relay + "1a" + body, nil},
		{"empty route", relayed + "00 1a" + body, codec.ErrMalformed},
		{"more relays than bytes", relayed + "ffffffff0f 1a" + body, codec.ErrMalformed},
		{"route without a kind", relayed + relay + "00" + body, codec.ErrMalformed},
		{"two routes", relayed + relay + "1f" + relay + "1a" + body, codec.ErrMalformed},
		{"route with a kind of a later release", relayed + relay + "7f" + body, wire.ErrUnknownKind},
	} {
		if _, err := wire.Decode(fromHex(t, test.encoded)); !errors.Is(err, test.want) {
			t.Errorf("%s: got %v, want %v", test.name, err, test.want)
		}
	}
}

// A message reaches its target even if its route repeats members or includes the target. No member relays it twice.
func TestRoutesEndAtTheTarget(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		via := rapid.SliceOfN(rapid.SampledFrom([]view.IncarnationID{1, 2, 3, 4, 5, 6}), 1, 5).Draw(t, "via")
		m := &wire.Message{From: 1, To: 2, Route: &wire.Route{Via: via}}
		var visited []view.IncarnationID
		at := via[0]
		for ; m.IsRelayedBy(at); at = m.NextHop(at) {
			if slices.Contains(visited, at) {
				t.Fatalf("the message returns to %d after %v", at, visited)
			}
			visited = append(visited, at)
		}
		isSimple := !slices.Contains(via, m.To) && len(slices.Compact(slices.Sorted(slices.Values(via)))) == len(via)
		if at != m.To || isSimple && !slices.Equal(visited, via) {
			t.Fatalf("the message ends at %d after %v", at, visited)
		}
		if m.IsRelayedBy(7) || (&wire.Message{To: 2}).IsRelayedBy(via[0]) {
			t.Fatal("a member that is not on the route relays the message")
		}
	})
}
