package peers

import (
	"bytes"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// TestEncodingFollowsPeerRelease checks that the message encoding follows a peer that is upgraded and downgraded.
func TestEncodingFollowsPeerRelease(t *testing.T) {
	var peerVersion atomic.Value
	bodies := make(chan []byte, 1)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if told := r.Header.Get(ReleaseHeader); err != nil || told != release.Current.String() {
			t.Errorf("the sender names the release %q: %v", told, err)
		}
		if number := peerVersion.Load().(string); number != "" {
			w.Header().Set(ReleaseHeader, number)
		}
		w.WriteHeader(http.StatusNoContent)
		bodies <- body
	}))
	defer server.Close()
	to, tr := server.Listener.Addr().String(), newTransport(testAddress, slog.New(slog.DiscardHandler))
	defer tr.Close(time.Second)
	message := &wire.Message{From: 1, To: 2, Body: &wire.DurabilityReport{Ready: true}}
	for _, process := range []struct {
		runs  string
		forms []release.Number // expected encodings of the first messages
	}{
		{"", []release.Number{0, 0}},
		{"0.4.0", []release.Number{0, release.V040, release.V040}},
		{"", []release.Number{0, 0}},
		{"1.2.3", []release.Number{0, release.V040}},
		{"nonsense", []release.Number{0, 0}},
	} {
		peerVersion.Store(process.runs)
		for i, form := range process.forms {
			tr.send(to, message)
			tr.senders.Wait()
			want, _ := AppendFrame(nil, message, form)
			if got := <-bodies; !bytes.Equal(got, want) {
				t.Errorf("message %d to a process of %q is %x, want %x", i+1, process.runs, got, want)
			}
		}
		server.CloseClientConnections() // simulate the end of the process
		for len(tr.peers[to].link.responses) == 0 {
			time.Sleep(time.Millisecond)
		}
	}
}

// TestUnknownKindsAreSkipped checks that unknown messages from a newer release are skipped.
func TestUnknownKindsAreSkipped(t *testing.T) {
	var epochs []uint64
	n := fakeNode(t, func(m *wire.Message) { epochs = append(epochs, m.Epoch) })
	var body []byte
	for epoch, unknown := range []bool{true, false, true, true, false, true} {
		frame, _ := AppendFrame(nil, heartbeat(uint64(epoch)), release.Current)
		if unknown {
			frame[frameHeader+1] = 200
		}
		body = append(body, frame...)
	}
	n.transport.cancel()                       // prevent dialing
	n.transport.Queue("later:1", heartbeat(0)) // make the peer known
	if _, heard := n.transport.PeerRelease("later:1"); heard {
		t.Error("a peer is heard that has said nothing")
	}
	w, r := httptest.NewRecorder(), httptest.NewRequest("POST", Path, bytes.NewReader(body))
	r.Header.Set(FromHeader, "later:1")
	r.Header.Set(ReleaseHeader, "0.9.1")
	n.ServeHTTP(w, r)
	if w.Code != http.StatusNoContent || !slices.Equal(epochs, []uint64{1, 4}) || n.receiver.Unknown.Load() != 4 {
		t.Errorf("status %d, messages %v, %d passed over", w.Code, epochs, n.receiver.Unknown.Load())
	}
	if got := w.Header().Get(ReleaseHeader); got != release.Current.String() {
		t.Errorf("the answer names the release %q", got)
	}
	if got, heard := n.transport.PeerRelease("later:1"); got.String() != "0.9.1" || !heard {
		t.Errorf("the peer runs %v, heard: %t", got, heard)
	}
}
