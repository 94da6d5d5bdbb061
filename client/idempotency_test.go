package client_test

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sequitur-kv/sequitur/client"
	"github.com/sequitur-kv/sequitur/client/storetest"
)

// More canned responses.
const (
	noQuorum     = `503 {"error":"No quorum","code":"unavailable","needs":"quorum"}`
	noRelease    = `503 {"error":"An earlier release","code":"unavailable","needs":"release"}`
	typeConflict = `409 {"error":"No number","code":"invalid","doesExist":true,"value":"a"}`
	reused       = `422 {"error":"The id is that of another write","code":"invalid"}`
	written      = `200 {"results":[{},{}]}`

	keepsIDs    = `200 {"cluster":"c","repeat-window-seconds":300}`
	hidden      = "403 <html>"
	unsupported = `200 {"address":"a","cluster":"c","repeat-window-seconds":300}`
	twoRegions  = `200 {"cluster":"c","repeat-window-seconds":300,"multi-region-shards":["1"],"nodes":[{"shard-id":"1"}]}`
)

// writeRecorder is a RoundTripper that records writes and responds to each with the next of its lines. The last line
// repeats forever.
type writeRecorder struct {
	mu       sync.Mutex
	statuses []string // responses of /sequitur/nodes, before and after the first write
	lines    []string
	ids      []string
	requests []string // such as "id1 w=all 0s": idempotency key, w, "causal" without quorum=true, and time
	begin    time.Time
}

func (l *writeRecorder) RoundTrip(r *http.Request) (*http.Response, error) {
	line := l.line(r)
	switch line {
	case "silence":
		<-r.Context().Done()
		return nil, r.Context().Err()
	case "broken after 5s":
		time.Sleep(5 * time.Second)
		fallthrough
	case "broken":
		return nil, io.ErrUnexpectedEOF
	case "untrusted":
		return nil, &tls.CertificateVerificationError{Err: errors.New("unknown CA")}
	}
	code, body, _ := strings.Cut(line, " ")
	status, err := strconv.Atoi(code)
	return &http.Response{StatusCode: status, Body: io.NopCloser(strings.NewReader(body))}, err
}

func (l *writeRecorder) line(r *http.Request) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	if r.Method == http.MethodGet {
		return l.statuses[min(len(l.requests), len(l.statuses)-1)]
	}
	var words []string
	for name, values := range r.Header {
		if strings.EqualFold(name, "Idempotency-Key") {
			if !slices.Contains(l.ids, values[0]) {
				l.ids = append(l.ids, values[0])
			}
			words = append(words, fmt.Sprint("id", 1+slices.Index(l.ids, values[0])))
		}
	}
	if w := r.URL.Query().Get("w"); w != "" {
		words = append(words, "w="+w)
	}
	if quorum := r.URL.Query().Get("quorum"); quorum != "true" {
		words = append(words, strings.TrimSuffix("causal quorum="+quorum, " quorum="))
	}
	if r.Header.Get("If-Match") != "" {
		words = append(words, "if-match")
	}
	l.begin = cmp.Or(l.begin, time.Now())
	l.requests = append(l.requests, strings.Join(append(words, time.Since(l.begin).String()), " "))
	return l.lines[min(len(l.requests), len(l.lines))-1]
}

type call func(context.Context, *client.Store) error

func get(ctx context.Context, s *client.Store) error { return errOf(s.Get(ctx, "x", nil)) }

func put(options ...client.Option) call {
	return func(ctx context.Context, s *client.Store) error { return s.Put(ctx, "x", 1, options...) }
}

func add(options ...client.Option) call {
	return func(ctx context.Context, s *client.Store) error { return errOf(s.Add(ctx, "x", 1, options...)) }
}

func write(parts ...client.Part) call {
	return func(ctx context.Context, s *client.Store) error { return errOf(s.Write(ctx, parts...)) }
}

func with(setting client.Consistency, do call) call {
	return func(ctx context.Context, s *client.Store) error { return do(client.WithConsistency(ctx, setting), s) }
}

func errOf[T any](_ T, err error) error { return err }

// TestWriteRetries gives one write a sequence of responses and checks each attempt.
func TestWriteRetries(t *testing.T) {
	absent, own, repeatable := client.IfAbsent(), client.IdempotencyKey("own"), client.Repeatable()
	quorum, noID := client.RequireQuorum(), client.WithoutIdempotencyKey()
	causal := func(do call) call { return with(client.Available, do) }
	values := write(client.Put("a", 1), client.Delete("b"))
	batch := func(ctx context.Context, s *client.Store) error { return s.PutAll(ctx, map[string]any{"x": 1}) }
	for _, test := range []struct {
		name  string
		call  call
		tells []string // nil: the nodes support idempotency keys
		lines []string
		asked string // "…" stands for further attempts like the last one
		want  error
		after time.Duration
	}{
		{"a command is repeated at once", put(absent), nil, []string{"broken", done}, "id1 0s, id1 0s", nil, 0},
		{"a command leaves a slow node", add(), nil, []string{"silence", written}, "id1 0s, id1 4s", nil, 4 * time.Second},
		{"but only once", add(), nil, []string{"silence", busy, "silence"}, "id1 0s, id1 4s, id1 4.05s", client.Unknown, 30 * time.Second},
		{"a wait for replicas is not slow", put(client.WaitForAllReplicas()), nil, []string{"silence"}, "id1 w=all 0s", client.Unknown, 30 * time.Second},
		{"a write with copies is repeated at once", put(client.WaitForAllReplicas()), nil, []string{"502 <html>", tookEffect}, "id1 w=all 0s, id1 w=all 0s", client.TookEffect, 0},
		{"the first answer was 412", put(absent), nil, []string{outcomeUnknown, unmet}, "id1 0s, id1 0s", client.NotMet, 0},
		{"the first answer was 409", add(), nil, []string{outcomeUnknown, typeConflict}, "id1 0s, id1 0s", client.Invalid, 0},
		{"a refusal is no first answer", put(absent), nil, []string{"broken", invalid}, "id1 0s, id1 0s", client.Unknown, 3 * time.Second},
		{"nor is a 503", put(absent), nil, []string{outcomeUnknown, busy}, "id1 0s, id1 …", client.Unknown, 30 * time.Second},
		{"the quorum is gone", add(), nil, []string{outcomeUnknown, noQuorum}, "id1 0s, id1 …", client.Unknown, 10550 * time.Millisecond},
		{"it returns", add(), nil, []string{outcomeUnknown, noQuorum, noQuorum, done}, "id1 0s, id1 …", nil, 50 * time.Millisecond},
		{"the window ends", add(), []string{`200 {"cluster":"c","repeat-window-seconds":4}`}, []string{outcomeUnknown, busy}, "id1 0s, id1 …", client.Unknown, 2550 * time.Millisecond},

		{"a default write is a command", with(client.Default, put()), nil, []string{"broken", done}, "id1 0s, id1 0s", nil, 0},
		{"also across regions", put(), []string{twoRegions}, []string{done}, "id1 0s", nil, 0},
		{"and with w=local", put(client.WaitForLocalMajority()), nil, []string{done}, "id1 w=local 0s", nil, 0},
		{"it looks for a quorum at the other node", put(), nil, []string{noQuorum, done}, "id1 0s, id1 0s", nil, 0},
		{"it fails if no node has one", put(), nil, []string{noQuorum}, "id1 0s, id1 …", client.Unavailable, 30 * time.Second},

		{"a causal write moves on after a rejection", causal(put()), nil, []string{busy, done}, "w=1 causal 0s, w=1 causal 0s", nil, 0},
		{"also for a guarded key", causal(put()), nil, []string{noQuorum, done}, "w=1 causal 0s, w=1 causal 0s", nil, 0},
		{"but not after a lost response", causal(put()), nil, []string{"broken", done}, "w=1 causal 0s", client.Unknown, 3 * time.Second},
		{"nor after an unknown outcome", causal(add()), nil, []string{outcomeUnknown, done}, "w=1 causal 0s", client.Unknown, time.Second},
		{"a node may forward it just before it dies", causal(put()), nil, []string{"broken after 5s"}, "w=1 causal 0s", client.Unknown, 6 * time.Second},
		{"nor is a repeatable one sent again", causal(put(repeatable)), nil, []string{"broken", done}, "w=1 causal 0s", client.Unknown, 3 * time.Second},
		{"values are causal", causal(values), nil, []string{written}, "w=1 causal 0s", nil, 0},
		{"so is a wait for replicas", causal(add(client.WaitForMajority())), nil, []string{done}, "w=majority causal quorum=false 0s", nil, 0},
		{"a counter beside values is not", causal(write(client.Put("a", 1), client.Add("b", 1))), nil, []string{written}, "id1 0s", nil, 0},
		{"nor is a condition", causal(put(absent)), nil, []string{done}, "id1 0s", nil, 0},
		{"nor a bound", causal(add(client.AtLeast(0))), nil, []string{done}, "id1 0s", nil, 0},
		{"nor KeepTTL", causal(put(client.KeepTTL())), nil, []string{`200 {"results":[{}]}`}, "id1 0s", nil, 0},
		{"nor RequireQuorum", causal(put(quorum)), nil, []string{done}, "id1 0s", nil, 0},
		{"nor an own id", causal(put(own)), nil, []string{done}, "id1 0s", nil, 0},
		{"an unknown setting", with("eventual", put()), nil, []string{done}, "", client.Invalid, 0},

		{"an own id may be a repetition", put(own), nil, []string{noQuorum}, "id1 0s, id1 …", client.Unavailable, 30 * time.Second},
		{"it may be used up", put(own), nil, []string{reused}, "id1 0s", client.Invalid, 0},
		{"it is not ignored", put(own), []string{hidden}, []string{done}, "", client.Unavailable, 30 * time.Second},
		{"no id", put(noID), nil, []string{"broken", done}, "0s", client.Unknown, 3 * time.Second},
		{"a batch has one", batch, nil, []string{outcomeUnknown, done}, "id1 0s, id1 0s", nil, 0},
		{"a causal batch has none", causal(batch), nil, []string{outcomeUnknown, done}, "w=1 causal 0s", client.Unknown, time.Second},

		{"a proxy hides the window", add(), []string{hidden}, []string{outcomeUnknown, done}, "0s", client.Unknown, time.Second},
		{"an unsupported node gets no write", put(), []string{unsupported}, []string{done}, "", client.Unavailable, 30 * time.Second},
		{"a write that waits for an upgrade keeps its id", put(), nil, []string{noRelease, done}, "id1 0s, id1 0s", nil, 0},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l := &writeRecorder{statuses: test.tells, lines: test.lines}
				if l.statuses == nil {
					l.statuses = []string{keepsIDs}
				}
				begin := time.Now()
				err := test.call(t.Context(), open(t, client.Config{Nodes: []string{"a", "b"}, Transport: l}))
				if took := time.Since(begin); !errors.Is(err, test.want) || took != test.after {
					t.Errorf("after %v: %v\nwant after %v: %v", took, err, test.after, test.want)
				}
				requests := strings.Join(l.requests, ", ")
				if head, more := strings.CutSuffix(test.asked, "…"); more && strings.HasPrefix(requests, head) && strings.Count(requests, "id1 ") == len(l.requests) {
					requests = test.asked
				}
				if requests != test.asked {
					t.Errorf("asked %s\nwant  %s", requests, test.asked)
				}
			})
		})
	}
}

// TestNoRetryWithoutWindow checks that a write is not retried if a proxy hides the status after the first attempt.
func TestNoRetryWithoutWindow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &writeRecorder{statuses: []string{keepsIDs, hidden}, lines: []string{"broken", done}}
		err := open(t, client.Config{Nodes: []string{"a"}, Transport: l}).Put(t.Context(), "x", 1)
		if !errors.Is(err, client.Unknown) || len(l.requests) != 1 {
			t.Errorf("%q: %v", l.requests, err)
		}
	})
}

// TestTransportDoesNotRetry makes a node receive a write on a reused connection and then exit. If net/http retried
// the request, the client would see only a refused connection and wrongly report that nothing was written.
func TestTransportDoesNotRetry(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	node := httptest.NewUnstartedServer(nil)
	node.Config.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "/last") {
			time.AfterFunc(time.Second, cancel)
			node.Listener.Close()
			panic(http.ErrAbortHandler)
		}
		fmt.Fprint(w, strings.TrimPrefix(keepsIDs, "200 "))
	})
	node.Start()
	defer node.Close()
	store := open(t, client.Config{Nodes: []string{node.URL}})
	if err := store.Put(ctx, "first", 1); err != nil {
		t.Fatal(err)
	}
	if err := store.Put(ctx, "last", 1); !errors.Is(err, client.Unknown) {
		t.Error(err)
	}
}

// TestLostResponses reaches real nodes through a load balancer that drops the first response to each write.
func TestLostResponses(t *testing.T) {
	t.Parallel()
	nodes := storetest.Start(t, 4, 2)
	var turn, writes atomic.Int64
	balancer := httptest.NewServer(&httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			r.SetURL(&url.URL{Scheme: "http", Host: nodes.Nodes[turn.Add(1)%4].Address})
		},
		ModifyResponse: func(r *http.Response) error {
			if r.Request.Method != http.MethodGet && writes.Add(1)%2 == 1 {
				return errors.New("lost")
			}
			return nil
		},
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) },
	})
	defer balancer.Close()
	only := func(r *http.Request) (*url.URL, error) {
		if "http://"+r.URL.Host != balancer.URL {
			return nil, errors.New("only the balancer is in reach")
		}
		return nil, nil
	}
	store, ctx := open(t, client.Config{Nodes: []string{balancer.URL}, Transport: &http.Transport{Proxy: only}}), t.Context()

	wantErr(t, store.Put(ctx, "lock", "me", client.IfAbsent()), nil)
	wantErr(t, store.Put(ctx, "lock", "you", client.IfAbsent()), client.NotMet)
	if existed, err := store.Delete(ctx, "lock"); !existed || err != nil {
		t.Errorf("the key existed: %t, %v", existed, err)
	}
	if sum, err := store.Add(ctx, "a", 5); sum != 5 || err != nil {
		t.Errorf("0 + 5 = %d: %v", sum, err)
	}
	wantErr(t, errOf(client.Update(ctx, store, "b", func(n int, _ bool) (int, error) { return n + 1, nil })), nil)
	wantErr(t, errOf(store.Write(ctx, client.Add("a", -5, client.AtLeast(0)), client.Add("b", 5))), nil)
	wantValues(ctx, t, store, map[string]string{"a": "0", "b": "6", "lock": ""})
	if writes.Load() < 12 {
		t.Errorf("only %d requests for 6 writes", writes.Load())
	}
}

// TestCallerID checks that other clients can retry a write with the same idempotency key.
func TestCallerID(t *testing.T) {
	t.Parallel()
	nodes, ctx := storetest.New(t), t.Context()
	for _, node := range nodes.Nodes {
		if sum, err := node.Client().Add(ctx, "paid", 30, client.IdempotencyKey("order 7")); sum != 30 || err != nil {
			t.Errorf("%d are paid: %v", sum, err)
		}
	}
	wantErr(t, errOf(nodes.Client().Add(ctx, "paid", 31, client.IdempotencyKey("order 7"))), client.Invalid)
}
