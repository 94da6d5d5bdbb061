package clients

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/client/storetest"
)

func awaitNoRecords(t *testing.T, node *storetest.Node) {
	t.Helper()
	await(t, "the idempotency records have expired", func() bool {
		r := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+node.Address+"/sequitur/status", nil)
		var status object
		must(t, json.Unmarshal(recordResponse(node, r).Body.Bytes(), &status))
		return status["idempotency-record-bytes"] == 0.0
	})
}

// testReleaseOnClose uses a timeout with which only a release can remove the records in time.
func testReleaseOnClose(t *testing.T, d *driver) {
	node := storetest.Start(t, 1, 1).Nodes[0]
	f := newFaultProxy(t, node)
	c := d.openPinned("a", 140, f.url)
	copies := make(chan *http.Request, 1)
	f.interceptNext(node, func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body) // a truncated body fails the write
		r.Body = io.NopCloser(bytes.NewReader(body))
		late := r.Clone(t.Context())
		late.Body = io.NopCloser(bytes.NewReader(body))
		late.URL.RawQuery = "" // the parameter until would reject it first
		copies <- late
		proxyTo(node, w, r)
	})
	c.do("add", "n", 1).returns(1)
	c.do("add", "n", 1).returns(2)
	c.do("write", list{object{"key": "p", "add": 1}, object{"key": "q", "add": 1}}).succeeds()
	c.do("close").succeeds()
	awaitNoRecords(t, node)
	if body := recordResponse(node, <-copies).Body.String(); !strings.Contains(body, `"code":"unknown"`) {
		t.Errorf("a late copy got %s, want the code unknown", body)
	}
	d.openPinned("b", 20, f.url).do("get", "n").returns(2)
}

// testEndOfStream checks that a client which stays open needs no record for long, and then starts another stream.
func testEndOfStream(t *testing.T, d *driver) {
	node := storetest.Start(t, 1, 1).Nodes[0]
	f := newFaultProxy(t, node)
	c := d.openPinned("a", 3, f.url)
	c.do("add", "n", 1).returns(1)
	awaitNoRecords(t, node)
	c.do("add", "n", 1).returns(2)
	f.wantAttempts(t, "id1", "id2")
}

func testLateAttempt(t *testing.T, d *driver) {
	node := storetest.Start(t, 1, 1).Nodes[0]
	f := newFaultProxy(t, node)
	c := d.openPinned("a", 20, f.url)
	arrivesLate := func(w http.ResponseWriter, r *http.Request) {
		r.Header.Set("Sequitur-Deadline", "1")
		proxyTo(node, w, r)
	}
	lateAt := func(millis string) http.HandlerFunc {
		return func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Sequitur-Time", millis)
			rejection(http.StatusServiceUnavailable, "unknown", "")(w, r)
		}
	}
	f.interceptNext(node, arrivesLate)
	c.do("add", "n", 1).returns(1)
	f.wantAttempts(t, "id1", "id2")

	// The client's time is far behind, as after a suspension. The node corrects it.
	f.interceptNext(node, lateAt("1000"))
	c.do("add", "n", 1).returns(2)

	// After a lost response, another stream would apply the write twice.
	loseThenLateAt := func(millis string) {
		f.set(func(n int64, w http.ResponseWriter, r *http.Request) {
			switch n {
			case 1:
				cutOff(node, -1)(w, r)
			case 2:
				lateAt(millis)(w, r)
			default:
				proxyTo(node, w, r)
			}
		})
	}
	loseThenLateAt(strconv.FormatInt(time.Now().UnixMilli(), 10))
	c.do("add", "n", 1).returns(3)
	f.wantAttempts(t, "id1", "id1", "id1")

	// Once the stream has ended, no retry can learn the outcome.
	loseThenLateAt(strconv.FormatInt(time.Now().Add(time.Hour).UnixMilli(), 10))
	c.do("add", "n", 1).fails("unknown")
	f.wantAttempts(t, "id1", "id1")
}
