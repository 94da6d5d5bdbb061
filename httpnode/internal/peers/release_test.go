package peers

import (
	"bytes"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// TestOutdatedPeers checks that no messages are exchanged with a peer below the minimum release, until it is upgraded.
func TestOutdatedPeers(t *testing.T) {
	fed := 0
	n := fakeNode(t, func(*wire.Message) { fed++ })
	n.transport.cancel() // prevent dialing
	n.transport.Queue("peer:1", heartbeat(0))
	frame, _ := AppendFrame(nil, heartbeat(1))
	for _, test := range []struct {
		minimum      release.Number
		runs, reason string
	}{
		{0, "0.7.0", ""},
		{0, "", "0.3.0 or earlier"},
		{0, "0.6.0", "stop all nodes"},
		{release.V080, "0.7.0", "needs 0.8.0 or later"},
		{release.V080, "0.8.0", ""},
	} {
		n.transport.SetMinRelease(test.minimum)
		r := httptest.NewRequest("POST", Path, bytes.NewReader(frame))
		r.Header.Set(FromHeader, "peer:1")
		r.Header.Set(ReleaseHeader, test.runs)
		fed = 0
		err := n.receiver.Receive(httptest.NewRecorder(), r)
		if accepted := test.reason == ""; accepted != (fed == 1) || accepted != (err == nil) || !strings.Contains(fmt.Sprint(err), test.reason) {
			t.Errorf("%+v: %d messages were fed, error: %v", test, fed, err)
		}
	}
}

// TestUnknownKindsAreSkipped checks that unknown messages from a newer release are skipped.
func TestUnknownKindsAreSkipped(t *testing.T) {
	var epochs []uint64
	n := fakeNode(t, func(m *wire.Message) { epochs = append(epochs, m.Epoch) })
	var body []byte
	for epoch, unknown := range []bool{true, false, true, true, false, true} {
		frame, _ := AppendFrame(nil, heartbeat(uint64(epoch)))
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

// TestOutdatedMajority checks that a node explains why it is cut off if most members are outdated, and only then.
func TestOutdatedMajority(t *testing.T) {
	n := fakeNode(t, func(*wire.Message) {})
	n.transport.cancel() // prevent dialing
	c := &view.Configuration{Members: []view.Member{{Address: "self:1"}, {Address: "a:1"}, {Address: "b:1"}}}
	runs := map[string]release.Number{"self:1": release.Current}
	isUp := func(i int) bool { return runs[c.Members[i].Address] == release.Current }
	for other, want := range map[release.Number]string{release.V060: "rejects a:1, b:1", release.Current: ""} {
		for address, number := range map[string]release.Number{"a:1": release.V060, "b:1": other} {
			runs[address] = number
			n.transport.Queue(address, heartbeat(0))
			n.transport.RecordMessageFrom(address, number)
		}
		got := n.transport.RejectedByPeersReason(c, isUp)
		if !strings.Contains(got, want) || (want != "") != strings.Contains(got, "stop all nodes") {
			t.Errorf("with peers of 0.6.0 and %v, the reason is %q, want %q", other, got, want)
		}
	}
}
