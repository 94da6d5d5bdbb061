package wire_test

import (
	"errors"
	"math"
	"testing"

	"pgregory.net/rapid"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// maxTerm is the last term that a decoder accepts. The ids of the term after it still fit into 64 bits.
const maxTerm = math.MaxUint64/wire.IDsPerTerm - 2

// drawLogMessage generates any of the messages between the voters of a shard's log.
func drawLogMessage(t *rapid.T) wire.Body {
	number := func() uint64 { return rapid.Uint64().Draw(t, "number") }
	flag := func() bool { return rapid.Bool().Draw(t, "flag") }
	header := wire.LogHeader{Log: causal.ReplicaID(rapid.Uint32().Draw(t, "log")), Term: rapid.Uint64Max(maxTerm).Draw(t, "term")}
	switch rapid.IntRange(0, 2).Draw(t, "log message") {
	case 0:
		return &wire.LogVote{LogHeader: header, Last: number(), Time: hlc.Time(number()), Response: flag(), Granted: flag()}
	case 1:
		return &wire.LogAck{LogHeader: header, Leader: view.IncarnationID(number()), Match: number(), Barrier: number(), Have: drawCoverage(t)}
	}
	b := &wire.LogAppend{LogHeader: header, Commit: number(), Barrier: number()}
	if flag() {
		id := rapid.Uint64Min(1).Draw(t, "id")
		b.Entry = &wire.LogEntry{
			Prev: rapid.Uint64Max(id-1).Draw(t, "previous"), ID: id, Time: hlc.Time(number()), Needs: drawCoverage(t), Versions: drawVersions(t),
		}
	}
	return b
}

func TestLogRangesAreChecked(t *testing.T) {
	for name, body := range map[string]wire.Body{
		"term whose ids overflow":      &wire.LogVote{LogHeader: wire.LogHeader{Term: maxTerm + 1}},
		"entry without an id":          &wire.LogAppend{Entry: &wire.LogEntry{}},
		"entry that follows itself":    &wire.LogAppend{Entry: &wire.LogEntry{Prev: 5, ID: 5}},
		"entry before its predecessor": &wire.LogAppend{Entry: &wire.LogEntry{Prev: 6, ID: 5}},
	} {
		if _, err := wire.Decode(wire.Append(nil, &wire.Message{From: 1, To: 2, Body: body})); !errors.Is(err, codec.ErrMalformed) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
