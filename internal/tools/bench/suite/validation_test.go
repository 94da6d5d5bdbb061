//go:build !js && !wasip1

package suite

import (
	"bufio"
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/internal/test/nodeproc"
)

// serve starts a fake server, and returns a system that can connect to it.
func serve(t *testing.T, handler http.HandlerFunc) (e *systemUnderTest, address string) {
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	e = &systemUnderTest{options: tiny(t)}
	t.Cleanup(e.cleanup)
	return e, server.Listener.Addr().String()
}

// expect checks that err contains want, or is nil if want is empty.
func expect(t *testing.T, err error, want string) {
	t.Helper()
	if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
		t.Errorf("the error is %v, want %q", err, want)
	}
}

func TestThroughputCountsOnlyCorrectResponses(t *testing.T) {
	for name, test := range map[string]struct {
		status     int
		body, want string
	}{
		"honest":      {200, plainValue, ""},
		"refusal":     {503, plainValue, "response 503"},
		"wrong value": {200, "other", "does not contain " + plainValue},
		"no body":     {204, "", "does not contain " + plainValue},
	} {
		t.Run(name, func(t *testing.T) {
			var responses atomic.Int64
			e, address := serve(t, func(w http.ResponseWriter, _ *http.Request) {
				if responses.Add(1) != 3 {
					fmt.Fprint(w, plainValue)
					return
				}
				w.WriteHeader(test.status)
				fmt.Fprint(w, test.body)
			})
			next, err := throughputBench{connections: 4}.newRoundFunc(e, address, [][]byte{rawRequest("GET", "/", "", "")}, plainValue, nil)
			if err != nil {
				t.Fatal(err)
			}
			out, err := next(e.roundTime)
			if expect(t, err, test.want); err == nil && int64(out.done) != responses.Load() {
				t.Errorf("%d responses count as %d", responses.Load(), out.done)
			}
		})
	}
}

func TestAcknowledgedWritesMustBeApplied(t *testing.T) {
	for made, want := range map[int64]string{10: "", 9: "10 writes were acknowledged, but 9 were applied"} {
		var have atomic.Int64
		e, address := serve(t, func(w http.ResponseWriter, _ *http.Request) {
			fmt.Fprintf(w, `{"have":{"1":%d,"2":50}}`, have.Load())
		})
		s := &cluster{ctx: e.ctx, Cluster: nodeproc.Cluster{Addresses: []string{address}}}
		_, err := s.withReplicationCheck(func(time.Duration) (roundResult, error) {
			have.Add(made)
			return roundResult{done: 10}, nil
		})(e.roundTime)
		expect(t, err, want)
	}
}

// fakeCounter serves one key. If trick is set, it handles the first write whose condition holds.
type fakeCounter struct {
	mu                 sync.Mutex
	n, held, responses int
	extra              int // added by trick; visible after the next write
	trick              func(f *fakeCounter, w http.ResponseWriter)
	unconditional      bool
	stuck              bool // every condition fails
}

func (f *fakeCounter) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	f.mu.Lock()
	defer f.mu.Unlock()
	var body struct{ Value int }
	_ = json.NewDecoder(r.Body).Decode(&body) // a GET has no body
	status := http.StatusOK
	switch tag := r.Header.Get("If-Match"); {
	case tag == "":
	case f.stuck || tag != fmt.Sprintf(`"%d"`, f.n) && !f.unconditional:
		status = http.StatusPreconditionFailed
	case f.trick != nil && f.held == 0:
		f.held++
		w.Header().Set("ETag", tag)
		f.trick(f, w)
		return
	default:
		f.n, f.held, f.responses = body.Value+f.extra, f.held+1, f.responses+1
		f.extra = 0
	}
	w.Header().Set("ETag", fmt.Sprintf(`"%d"`, f.n))
	w.WriteHeader(status)
	fmt.Fprintf(w, `{"value":%d}`, f.n)
}

func TestCounterEqualsSuccesses(t *testing.T) {
	fake := func(status int, code string, added int) *fakeCounter {
		return &fakeCounter{trick: func(f *fakeCounter, w http.ResponseWriter) {
			f.extra = added
			w.WriteHeader(status)
			fmt.Fprintf(w, `{"code":%q}`, code)
		}}
	}
	for name, test := range map[string]struct {
		fake *fakeCounter
		want string
	}{
		"honest":                {&fakeCounter{}, ""},
		"refuses":               {fake(503, "unavailable", 0), ""},
		"does not know":         {fake(503, "unknown", 1), ""},
		"refuses, and writes":   {fake(503, "unavailable", 1), "a counter is"},
		"drops a write":         {fake(200, "", 0), "a counter is"},
		"fails":                 {fake(500, "", 0), "response 500"},
		"ignores the condition": {&fakeCounter{unconditional: true}, "a counter is"},
		"never writes":          {&fakeCounter{stuck: true}, "no request succeeded"},
	} {
		t.Run(name, func(t *testing.T) {
			e, address := serve(t, test.fake.ServeHTTP)
			var counters []counterClient
			for range 4 {
				c, err := e.connect(address)
				if err != nil {
					t.Fatal(err)
				}
				counters = append(counters, &sequiturCASCounter{rawClient: c, path: "/n"})
			}
			next, err := compareAndSwapBench{clients: 4, keys: 1}.newRoundFunc(counters, func() error { return nil })
			if err != nil {
				t.Fatal(err)
			}
			out, err := next(e.roundTime)
			test.fake.mu.Lock()
			defer test.fake.mu.Unlock()
			if expect(t, err, test.want); err == nil && (out.done != test.fake.responses || out.done+out.rejected != test.fake.held) {
				t.Errorf("%d successes and %d rejections are counted; %d of %d writes succeeded", out.done, out.rejected, test.fake.responses, test.fake.held)
			}
		})
	}
}

func TestWatcherMustReceiveEvent(t *testing.T) {
	for name, test := range map[string]struct {
		status    int
		key, want string // key in the event; "" means the written key
	}{
		"honest":      {201, "", ""},
		"another key": {201, watchedKey(0), "no watch event for " + watchedKey(1)},
		"refusal":     {503, "", "response 503"},
	} {
		t.Run(name, func(t *testing.T) {
			written := make(chan string, 1)
			written <- "first"
			e, address := serve(t, func(w http.ResponseWriter, r *http.Request) {
				if r.Method == http.MethodPut {
					written <- cmp.Or(test.key, strings.TrimPrefix(r.URL.Path, keysPath))
					w.WriteHeader(test.status)
					return
				}
				for {
					select {
					case key := <-written:
						fmt.Fprintf(w, ": age-ms 1\n\nid: x\ndata: {\"entries\":[{\"key\":%q}]}\n\n", key)
						w.(http.Flusher).Flush()
					case <-r.Context().Done():
						return
					}
				}
			})
			w, err := connectWriterAndWatcher(e, address, address)
			if err != nil {
				t.Fatal(err)
			}
			limit := requestTimeout
			if test.key != "" {
				limit = 50 * time.Millisecond
			}
			_, err = w.newRoundFunc(e, limit)(e.roundTime)
			expect(t, err, test.want)
		})
	}
}

func TestRedisErrorReplies(t *testing.T) {
	for reply, want := range map[string]string{"+OK\r\n": "", "*2\r\n:1\r\n$2\r\nOK\r\n": "", "-ERR OK\r\n": "-ERR", "$-1\r\n": "$-1"} {
		c := &rawClient{reader: bufio.NewReader(strings.NewReader(reply))}
		if expect(t, readRedisReply(c), want); want == "" && string(c.body) != "OK" {
			t.Errorf("%q is read as %q", reply, c.body)
		}
	}
}
