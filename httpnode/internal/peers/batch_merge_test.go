package peers

import (
	"bytes"
	"fmt"
	"log/slog"
	"net/http/httptest"
	"slices"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// writeBatch returns a batch of the writes in (from, to].
func writeBatch(from, to uint64, size int) *wire.Message {
	b := &wire.Batch{Replica: 3, From: from, To: to}
	b.Slots.Add(7)
	for seq := from + 1; seq <= to; seq++ {
		dot := causal.Dot{Replica: 3, Seq: seq}
		b.Writes = append(b.Writes, store.Version{
			Key: fmt.Sprint("key", seq), Dot: dot, Context: causal.Pack(causal.Context{Clock: 1, Vector: causal.Vector{dot}}), Value: make([]byte, size),
		})
	}
	return &wire.Message{Cluster: 1, Epoch: 1, From: 1, To: 2, Body: b}
}

// TestJoin checks which messages are merged with a batch of the writes 1 to 10.
func TestJoin(t *testing.T) {
	other := func(change func(m *wire.Message, b *wire.Batch)) *wire.Message {
		m := writeBatch(10, 20, 1)
		change(m, m.Body.(*wire.Batch))
		return m
	}
	for _, test := range []struct {
		name string
		rest []*wire.Message
		want int // number of merged messages
	}{
		{"nothing", nil, 1},
		{"the next ones", []*wire.Message{writeBatch(10, 20, 1), writeBatch(20, 30, 1)}, 3},
		{"the next one, then a gap", []*wire.Message{writeBatch(10, 20, 1), writeBatch(21, 30, 1)}, 2},
		{"the same again", []*wire.Message{writeBatch(0, 10, 1)}, 1},
		{"no batch", []*wire.Message{heartbeat(1), writeBatch(10, 20, 1)}, 1},
		{"another cluster", []*wire.Message{other(func(m *wire.Message, _ *wire.Batch) { m.Cluster++ })}, 1},
		{"another epoch", []*wire.Message{other(func(m *wire.Message, _ *wire.Batch) { m.Epoch++ })}, 1},
		{"another sender", []*wire.Message{other(func(m *wire.Message, _ *wire.Batch) { m.From++ })}, 1},
		{"another target", []*wire.Message{other(func(m *wire.Message, _ *wire.Batch) { m.To++ })}, 1},
		{"another stream", []*wire.Message{other(func(_ *wire.Message, b *wire.Batch) { b.Replica++ })}, 1},
		{"other slots", []*wire.Message{other(func(_ *wire.Message, b *wire.Batch) { b.Slots = shard.Set{} })}, 1},
		{"up to the bound", []*wire.Message{writeBatch(10, maxMergedWrites, 1), writeBatch(maxMergedWrites, maxMergedWrites+1, 1)}, 2},
		{"above the bound", []*wire.Message{writeBatch(10, maxMergedWrites+1, 1)}, 1},
		{"large ones", []*wire.Message{writeBatch(10, 12, maxMergedBytes/2)}, 1},
	} {
		t.Run(test.name, func(t *testing.T) {
			messages := []queuedMessage{{writeBatch(0, 10, 1), estimateSize(writeBatch(0, 10, 1))}}
			for _, m := range test.rest {
				messages = append(messages, queuedMessage{m, estimateSize(m)})
			}
			var before, want []byte
			for _, q := range messages {
				before = wire.Append(before, q.message)
			}
			var j batchMerger
			got, n := j.merge(messages)
			if n != test.want {
				t.Fatalf("joined %d, want %d", n, test.want)
			}
			last := messages[n-1].message.Body.(*wire.Batch)
			want = wire.Append(nil, writeBatch(0, last.To, 1))
			if text := wire.Append(nil, got); !bytes.Equal(text, want) {
				t.Errorf("got  %+v\nwant %+v", got.Body, writeBatch(0, last.To, 1).Body)
			}
			var after []byte
			for _, q := range messages {
				after = wire.Append(after, q.message)
			}
			if !bytes.Equal(before, after) {
				t.Error("the messages were changed: other peers get them too")
			}
		})
	}
}

// TestTransportMerges sends the same writes to two peers, with a heartbeat among them.
func TestTransportMerges(t *testing.T) {
	const writes = 3 * maxMergedWrites
	tr := newTransport("a:1", slog.New(slog.DiscardHandler))
	var peers []string
	var received [2][]*wire.Message
	for i := range received {
		n := fakeNode(t, func(m *wire.Message) { received[i] = append(received[i], m) })
		server := httptest.NewServer(n)
		defer server.Close()
		peers = append(peers, server.Listener.Addr().String())
	}
	for seq := range uint64(writes) {
		m := writeBatch(seq, seq+1, 1)
		for _, peer := range peers {
			tr.Queue(peer, m)
			if seq == 9 {
				tr.Queue(peer, heartbeat(9))
			}
		}
	}
	tr.Flush()
	tr.senders.Wait()
	for _, f := range tr.Stats() {
		if f.Sent != writes+1 || f.Bodies != 1 || f.Dropped != 0 {
			t.Errorf("%d messages in %d bodies, %d dropped", f.Sent, f.Bodies, f.Dropped)
		}
	}
	tr.Close(time.Second)
	for i := range received {
		var counts []int
		var seq uint64
		for _, m := range received[i] {
			b, ok := m.Body.(*wire.Batch)
			if !ok {
				counts = append(counts, 0)
				continue
			}
			counts = append(counts, len(b.Writes))
			for _, v := range b.Writes {
				if seq++; v.Dot.Seq != seq {
					t.Fatalf("peer %d got write %v as number %d", i, v.Dot, seq)
				}
			}
		}
		if want := []int{10, 0, maxMergedWrites, maxMergedWrites, maxMergedWrites - 10}; !slices.Equal(counts, want) {
			t.Errorf("peer %d got batches of %v writes, want %v", i, counts, want)
		}
	}
}
