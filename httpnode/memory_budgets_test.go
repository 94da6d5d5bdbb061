package httpnode

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/httpnode/internal/watch"
)

func wantNothingReserved(t *testing.T, n *Node) {
	t.Helper()
	if b := &n.clients.memoryBudgets; b.bodies.Used() != 0 || b.decoded.Used() != 0 || b.responses.Used() != 0 || b.events.Used() != 0 {
		t.Errorf("still reserved: %d for bodies, %d for decoded requests, %d for responses, %d for events",
			b.bodies.Used(), b.decoded.Used(), b.responses.Used(), b.events.Used())
	}
}

// TestLargeWritesWait checks that a write keeps its reservation while the machine has it, and that others wait for that.
func TestLargeWritesWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		arrived := make(chan struct{}, 10)
		n := fakeNode(t, &fakeMachine{onStep: func(input core.Input, _ *core.Output) {
			if input.Kind == core.InputRequest {
				arrived <- struct{}{}
			}
		}}, Config{MaxMemory: 96 << 20})
		var clients sync.WaitGroup
		post := func(body string) (*httptest.ResponseRecorder, context.CancelFunc) {
			ctx, cancel := context.WithCancel(t.Context())
			w := httptest.NewRecorder()
			clients.Go(func() {
				n.Handler().ServeHTTP(w, httptest.NewRequestWithContext(ctx, "POST", keyX, strings.NewReader(body)))
			})
			synctest.Wait()
			return w, cancel
		}
		wantArrived := func(want int) {
			t.Helper()
			if synctest.Wait(); len(arrived) != want {
				t.Errorf("the machine has got %d requests, want %d", len(arrived), want)
			}
		}
		large := `{"remove":[` + sequence("%d", 500_000) + `]}`
		_, cancelFirst := post(large)
		_, cancelSecond := post(large)
		third, cancelThird := post(large)
		wantArrived(1)
		_, cancelSmall := post(`{"add":1}`)
		wantArrived(2)
		cancelFirst()
		wantArrived(3)
		time.Sleep(memoryTimeout)
		wantArrived(3)
		cancelSecond()
		cancelThird()
		cancelSmall()
		clients.Wait()
		wantJSON(t, third, 503, `{"error":"Too many large requests are in progress; try again later","message":"Error in POST"}`)
		wantNothingReserved(t, n)
	})
}

// TestNestingBudget checks that a short body needs the budget if it is deeply nested.
func TestNestingBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := realNode(t, Config{})
		put := func(value string) int { return do(n.Handler(), "PUT", keyX, `{"value":`+value+`}`).Code }
		nested := strings.Repeat("[", 5000) + strings.Repeat("]", 5000)
		var held int64
		n.clients.decoded.TryAcquire(&held, n.clients.decoded.Limit)
		if flat, deep := put(strings.Repeat("1", len(nested))), put(nested); flat != 201 || deep != 503 {
			t.Errorf("with a full budget, a flat value got %d and a nested one %d, want 201 and 503", flat, deep)
		}
		if n.clients.decoded.ReleaseReserved(&held); put(nested) != 400 {
			t.Error("the depth of a nested value was not checked with a free budget")
		}
		wantNothingReserved(t, n)
	})
}

// TestResponseBudget checks that an exhausted budget rejects only the responses that need it.
func TestResponseBudget(t *testing.T) {
	n := realNode(t, Config{})
	n.clients.responses.Limit = 1 << 20
	value := `"` + strings.Repeat("x", 2*maxBufferedBytes) + `"`
	do(n.Handler(), "PUT", keyX, `{"value":`+value+`}`)
	var fields []string
	for i := range 2 * maxFreeHeaderFields {
		fields = append(fields, "X-"+strconv.Itoa(i), "")
	}
	for _, test := range []struct {
		method, target, body string
		header               []string
		status               int
		reserves             bool
	}{
		{"GET", keyX, "", nil, 200, false},
		{"PUT", keyX, `{"value":1}`, []string{ifNoneMatch, "*"}, 412, false},
		{"GET", keyX, "", fields, 200, true},
		{"POST", keyX, `{"add":1}`, nil, 409, true},
		{"POST", listingPath, `{"changes":[{"key":"x","add":1}]}`, nil, 409, true},
		{"GET", listingPath + "?key=x", "", nil, 200, true},
		{"GET", listingPath + "?values=true", "", nil, 200, true},
	} {
		for _, full := range []bool{false, true} {
			var held int64
			want := test.status
			if full && n.clients.responses.TryAcquire(&held, n.clients.responses.Limit) && test.reserves {
				want = http.StatusServiceUnavailable
			}
			w := do(n.Handler(), test.method, test.target, test.body, test.header...)
			length := cmp.Or(w.Header().Get("Content-Length"), strconv.Itoa(w.Body.Len()))
			if w.Code != want || !json.Valid(w.Body.Bytes()) || length != strconv.Itoa(w.Body.Len()) ||
				strings.Contains(w.Body.String(), `"value":`+value) != (want == test.status) {
				t.Errorf("%s %s, budget full %t: %d with length %s, want %d: %.200s", test.method, test.target, full, w.Code, length, want, w.Body)
			}
			n.clients.responses.ReleaseReserved(&held)
			wantNothingReserved(t, n)
		}
	}
}

// A read of several keys may exceed every budget, also while other quorum reads are in progress. One that does not fit
// beside the data can be retried.
func TestLargeReads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := realNode(t, Config{Machine: core.Config{MaxReplyBytes: 250_000}})
		target := listingPath + "?"
		for i := range 5 {
			key := strconv.Itoa(i)
			do(n.Handler(), "PUT", keyPathPrefix+key, `{"value":`+strings.Repeat("1", 500_000)+`}`)
			target += "key=" + key + "&"
		}
		synctest.Wait()
		n.engine.memory.limit = 32 << 20
		n.engine.memory.collect = func() {}
		for _, test := range []struct {
			quorum string
			live   uint64
			want   int
		}{{"false", 4 << 20, 200}, {"true", 4 << 20, 503}, {"true", 3 << 20, 200}} {
			n.engine.memory.gauge = func() (uint64, uint64) { return test.live, 1 }
			for _, others := range []int64{0, n.clients.firstReads.Limit} {
				var held int64
				n.clients.firstReads.TryAcquire(&held, others)
				if w := do(n.Handler(), "GET", target+"quorum="+test.quorum, ""); w.Code != test.want {
					t.Errorf("%+v: status %d", test, w.Code)
				}
				n.clients.firstReads.ReleaseReserved(&held)
			}
		}
		wantNothingReserved(t, n)
	})
}

func TestRoomForReplies(t *testing.T) {
	for _, test := range []struct{ limit, read, collections int }{{0, 32, 0}, {512, 32, 0}, {128, 4, 0}, {128, 16, 1}} {
		m := newMemoryMonitor(uint64(test.limit) << 20)
		got := 0
		m.collect = func() { got++ }
		step := hidden.Step{Kind: hidden.Read, Keys: []string{"x"}, Query: hidden.Query{Epoch: 1, Bytes: test.read << 20}}
		read := &wire.Message{Body: &wire.Forward{Op: wire.OpGet, Value: step.Encode()}}
		m.makeRoomForReplies([]*wire.Message{{Body: new(wire.Reply)}, read, read})
		if got != test.collections {
			t.Errorf("%+v, in MiB: got %d collections", test, got)
		}
	}
}

func TestRoomForRead(t *testing.T) {
	for _, test := range []struct{ limit, live, want uint64 }{{0, 900, 32}, {512, 300, 32}, {256, 139, 32}, {128, 60, 22}, {128, 120, 8}} {
		m := newMemoryMonitor(test.limit << 20)
		m.collect = func() {}
		m.gauge = func() (uint64, uint64) { return test.live << 20, 1 }
		if got := m.roomForRead(maxSnapshotBytes) >> 20; got != int(test.want) {
			t.Errorf("%+v, in MiB: got %d", test, got)
		}
	}
}

// TestOverloadDoesNotEndSnapshot rejects the first three attempts of a query.
func TestOverloadDoesNotEndSnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		statuses := []wire.Status{wire.StatusOverloaded, wire.StatusOverloaded, wire.StatusOverloaded, wire.StatusAnswered}
		n := fakeNode(t, &fakeMachine{onStep: func(input core.Input, out *core.Output) {
			if input.Kind == core.InputRequest {
				out.Replies = append(out.Replies, core.Response{ID: input.Request.ID, Status: statuses[0]})
				statuses = statuses[1:]
			}
		}}, Config{})
		s := clusterSnapshot{engine: n.engine}
		if r := s.submit(t.Context(), core.Request{Op: wire.OpList}, time.Second); r.Status != wire.StatusAnswered {
			t.Errorf("the status is %v", r.Status)
		}
	})
}

// TestForwardedValueBudget checks that a value from another shard counts as a copy.
func TestForwardedValueBudget(t *testing.T) {
	var asked []core.Request
	n := fakeNode(t, respondingMachine(core.Response{Status: wire.StatusFound, Shard: 2, Value: []byte(strings.Repeat("1", 2*maxBufferedBytes))}, &asked), Config{})
	n.clients.responses.Limit = 1 << 20
	if w := do(n.Handler(), "GET", keyX, ""); w.Code != http.StatusOK {
		t.Errorf("status %d with a free budget", w.Code)
	}
	n.clients.responses.TryAcquire(new(int64), 1<<20)
	wantJSON(t, do(n.Handler(), "GET", keyX, ""), 503, `{"error":"Too many large requests are in progress; try again later","message":"Error in GET"}`)
}

// TestOversizedInsertion compares the early rejection with the machine's, which gets an insertion that only fits
// into an empty set.
func TestOversizedInsertion(t *testing.T) {
	n := realNode(t, Config{})
	do(n.Handler(), "POST", keyX, `{"insert":["a"]}`)
	largest := `"` + strings.Repeat("x", maxSetBytes-len(`[""]`)) + `"`
	for _, test := range []struct {
		target, format string
		header         []string
		status         int
	}{
		{keyX, `{"insert":[%s]}`, nil, 409},
		{keyX, `{"insert":[%s]}`, []string{ifMatch, "*"}, 409},
		{keyX, `{"insert":[%s]}`, []string{ifNoneMatch, "*"}, 412},
		{listingPath, `{"changes":[{"key":"x","insert":[%s]}]}`, nil, 409},
		{listingPath, `{"changes":[{"key":"y","value":1},{"key":"x","insert":[%s],"if-lease":1}]}`, nil, 412},
	} {
		var bodies [2]string
		for i, elements := range []string{largest, largest + ",1"} {
			w := do(n.Handler(), "POST", test.target, fmt.Sprintf(test.format, elements), test.header...)
			if w.Code != test.status || tokenOf(t, w) == "" {
				t.Errorf("%s: %d %s, want %d with a token", test.format, w.Code, w.Body, test.status)
			}
			bodies[i] = strings.Replace(w.Body.String(), tokenOf(t, w), "", 1) + w.Header().Get("Etag")
		}
		if bodies[0] != bodies[1] {
			t.Errorf("%s:\nthe machine gives %s\nearly             %s", test.format, bodies[0], bodies[1])
		}
	}
	// Duplicates do not count, and removals may be longer than any set.
	for _, step := range [][2]string{
		{`{"insert":[` + largest + `,` + largest + `],"remove":["a"]}`, `[` + largest + `]`},
		{`{"insert":[ ` + sequence(`1,12,[1,2],"1,2]"`, 2*maxSetBytes) + `],"remove":[` + sequence("%d", maxSetBytes) + `,` + largest + `]}`, `["1,2]",1,12,[1,2]]`},
	} {
		if w := do(n.Handler(), "POST", keyX, step[0]); w.Code != http.StatusOK {
			t.Errorf("%.50s: %d %.200s", step[0], w.Code, w.Body)
		}
		if w := do(n.Handler(), "GET", keyX, ""); !strings.Contains(w.Body.String(), `"value":`+step[1]+",") {
			t.Errorf("after %.50s: %.200s", step[0], w.Body)
		}
	}
}

// TestLargeEvent checks that an event which is written in pieces arrives whole, and that the stream keeps no copy of it.
func TestLargeEvent(t *testing.T) {
	var entries []wire.Entry
	var want []string
	for i, size := range []int{1, 4 * maxBufferedBytes, maxBufferedBytes / 2, maxBufferedBytes / 2, 1} {
		value := strings.Repeat(strconv.Itoa(i+1), size)
		entries = append(entries, wire.Entry{Key: []byte("k"), Value: []byte(value)})
		want = append(want, `{"key":"k","value":`+value+`}`)
	}
	w := httptest.NewRecorder()
	s := newEventStream(t.Context(), w, &watchQuery{Query: watch.Query{Values: true}}, &quorumCache{engine: realNode(t, Config{}).engine})
	if !s.Send(watch.Event{Entries: entries, All: true, More: true}) || w.Body.String() != `data: {"all":true,"entries":[`+strings.Join(want, ",")+"],\"more\":true}\n\n" {
		t.Errorf("got an event of %d bytes: %.100s", w.Body.Len(), w.Body)
	}
	if cap(s.appendEvent(nil, &watch.Event{Entries: entries})) > maxPooledBytes {
		t.Error("the buffer has grown too large to be reused")
	}
}
