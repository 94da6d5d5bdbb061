package recording_test

import (
	"bytes"
	"errors"
	"testing"
	"time"

	"github.com/klauspost/compress/s2"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/recording"
)

// An obsolete message keeps its number and its time, and reaches the machine as a wake-up.
func TestObsoleteMessage(t *testing.T) {
	const text = `{"Machine":{"Address":"a:1","View":["a:1"],"ShardCount":1},"Program":"0.4.0"}`
	const kindLeaderLease = 20
	ping := wire.Append(nil, &wire.Message{From: 1, To: 2, Body: &wire.Ping{}})
	lease := bytes.Clone(ping)
	lease[1] = kindLeaderLease

	items := append(append(codec.AppendUint(nil, uint64(len(text))), 'h'), text...)
	for _, message := range [][]byte{lease, ping} {
		input := append([]byte{byte(core.InputMessage), 1, 0, 0}, message...) // 1 ns after the previous input
		items = append(append(codec.AppendUint(items, uint64(len(input))), 'i'), input...)
	}
	file := bytes.NewBufferString("Sequitur recording, format 1\n")
	compressed := s2.NewWriter(file)
	_, err := compressed.Write(items)
	if err := errors.Join(err, compressed.Close()); err != nil {
		t.Fatal(err)
	}

	p, err := recording.NewReplayer(file)
	if err != nil {
		t.Fatal(err)
	}
	type listed struct {
		number   uint64
		mono     time.Duration
		kind     core.InputKind
		obsolete string
	}
	for _, want := range []listed{{1, 1, core.InputWake, "leader lease"}, {2, 2, core.InputMessage, ""}} {
		if err := p.Next(); err != nil {
			t.Fatal(err)
		}
		if got := (listed{p.Number, p.Input.Mono, p.Input.Kind, p.Obsolete}); got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
		if err := p.Step(); err != nil {
			t.Fatal(err)
		}
	}
}
