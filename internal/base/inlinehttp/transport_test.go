//go:build unix

package inlinehttp

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"net/url"
	"reflect"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sequitur-kv/sequitur/internal/test/poll"
)

const okResponse = "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok"

// fixture is a transport and a listener. The test plays the server, step by step.
type fixture struct {
	*testing.T
	transport *Transport
	listener  net.Listener
	serverTLS *tls.Config // nil for http
	url       string
}

func newTransport() *Transport {
	return New(&http.Transport{MaxIdleConnsPerHost: 4, IdleConnTimeout: time.Hour})
}

func newFixture(t *testing.T, scheme string) *fixture {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	_ = listener.(*net.TCPListener).SetDeadline(time.Now().Add(poll.Timeout))
	t.Cleanup(func() { listener.Close() })
	f := &fixture{T: t, transport: newTransport(), listener: listener, url: scheme + "://" + listener.Addr().String()}
	t.Cleanup(f.transport.CloseIdleConnections)
	if scheme == "https" {
		certified := httptest.NewTLSServer(nil)
		defer certified.Close()
		f.serverTLS = certified.TLS
		trusted := certified.Client().Transport.(*http.Transport).TLSClientConfig
		trusted.ClientSessionCache = tls.NewLRUClientSessionCache(1) // so that the server sends tickets
		f.transport.standard.TLSClientConfig = trusted
	}
	return f
}

func forEachScheme(t *testing.T, name string, test func(*fixture)) {
	for _, scheme := range []string{"http", "https"} {
		t.Run(name+"/"+scheme, func(t *testing.T) { test(newFixture(t, scheme)) })
	}
}

type result struct {
	body   string
	err    error
	unsent bool // the last hook was GetConn, from which the client concludes that a write was not applied
}

func fetch(ctx context.Context, transport http.RoundTripper, method, target, body string) (got result) {
	ctx, cancel := context.WithTimeout(ctx, poll.Timeout)
	defer cancel()
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GetConn: func(string) { got.unsent = true },
		GotConn: func(httptrace.GotConnInfo) { got.unsent = false },
	})
	r, _ := http.NewRequestWithContext(ctx, method, target, strings.NewReader(body))
	r.Header["idempotency-key"] = []string{"a b"}
	response, err := transport.RoundTrip(r)
	if err != nil {
		return result{err: err, unsent: got.unsent}
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	return result{body: string(text), err: err}
}

func start(ctx context.Context, transport http.RoundTripper, method, target, body string) <-chan result {
	done := make(chan result, 1)
	go func() { done <- fetch(ctx, transport, method, target, body) }()
	return done
}

func (f *fixture) put(ctx context.Context) <-chan result {
	return start(ctx, f.transport, http.MethodPut, f.url, "value")
}

// peer is the server's end of a connection.
type peer struct {
	net.Conn
	t      *testing.T
	reader *bufio.Reader
}

// accept returns the next connection, before any handshake.
func (f *fixture) accept() *peer {
	f.Helper()
	c, err := f.listener.Accept()
	if err != nil {
		f.Fatal(err)
	}
	f.Cleanup(func() { c.Close() })
	_ = c.SetDeadline(time.Now().Add(poll.Timeout))
	if f.serverTLS != nil {
		c = tls.Server(c, f.serverTLS)
	}
	return &peer{Conn: c, t: f.T, reader: bufio.NewReader(c)}
}

// serve reads a request, writes response, and returns the parts of the request.
func (p *peer) serve(response string) []any {
	p.t.Helper()
	r, err := http.ReadRequest(p.reader)
	if err != nil {
		p.t.Fatal(err)
	}
	body, _ := io.ReadAll(r.Body)
	fmt.Fprint(p, response)
	return []any{r.Method, r.RequestURI, r.Host, r.Header, string(body)}
}

func (p *peer) wantClosed() {
	p.t.Helper()
	if b, err := p.reader.ReadByte(); !errors.Is(err, io.EOF) && !errors.Is(err, syscall.ECONNRESET) {
		p.t.Fatalf("the server reads %q, %v; want a closed connection", b, err)
	}
}

func (f *fixture) wantOK(done <-chan result) {
	f.Helper()
	if got := <-done; got != (result{body: "ok"}) {
		f.Fatalf("got %q, %v; want ok", got.body, got.err)
	}
}

// connect completes a write on a new connection.
func (f *fixture) connect() *peer {
	f.Helper()
	done := f.put(f.Context())
	p := f.accept()
	p.serve(okResponse)
	f.wantOK(done)
	return p
}

// reuse completes a write on p.
func (f *fixture) reuse(p *peer) {
	f.Helper()
	done := f.put(f.Context())
	p.serve(okResponse)
	f.wantOK(done)
}

func idleConns(t *Transport) (all []*conn) {
	p := t.pool.Load()
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, conns := range p.idle {
		all = append(all, conns...)
	}
	return all
}

// awaitArrival waits until data or the end of the stream has reached the idle connection, and consumes nothing.
func (f *fixture) awaitArrival() {
	_ = idleConns(f.transport)[0].socket.raw.Read(func(fd uintptr) bool {
		_, _, err := syscall.Recvfrom(int(fd), make([]byte, 1), syscall.MSG_PEEK)
		return !errors.Is(err, syscall.EAGAIN)
	})
}

func TestRequestsMatchStandard(t *testing.T) {
	for _, method := range []string{"GET", "PUT", "POST", "DELETE"} {
		for _, size := range []int{0, maxRequestBytes - 300} {
			forEachScheme(t, fmt.Sprint(method, size), func(f *fixture) {
				var seen [2][]any
				for i, transport := range []http.RoundTripper{f.transport, f.transport.standard} {
					done := start(f.Context(), transport, method, f.url+"/a%2Fb/é?w=1", strings.Repeat("v", size))
					seen[i] = f.accept().serve(okResponse)
					f.wantOK(done)
				}
				if !reflect.DeepEqual(seen[0], seen[1]) {
					f.Errorf("the request is %v, want %v", seen[0], seen[1])
				}
			})
		}
	}
}

func TestResponses(t *testing.T) {
	const status = "HTTP/1.1 200 OK\r\n"
	chunked := func(body string) string {
		return fmt.Sprintf("Transfer-Encoding: chunked\r\n\r\n%x\r\n%s\r\n0\r\nA: b\r\n\r\n", len(body), body)
	}
	var compressed bytes.Buffer
	w := gzip.NewWriter(&compressed)
	fmt.Fprint(w, "ok")
	_ = w.Close()
	huge := strings.Repeat("v", maxHeadBytes)
	for name, c := range map[string]struct {
		response, body        string
		hangUp, fails, reused bool
	}{
		"plain":       {response: okResponse, body: "ok", reused: true},
		"empty":       {response: "HTTP/1.1 204 No Content\r\n\r\n", reused: true},
		"interim":     {response: "HTTP/1.1 103 Early Hints\r\n\r\n" + okResponse, body: "ok", reused: true},
		"chunked":     {response: status + chunked("ok"), body: "ok", reused: true},
		"compressed":  {response: status + "Content-Encoding: gzip\r\n" + chunked(compressed.String()), body: "ok", reused: true},
		"huge body":   {response: status + chunked(huge), body: huge, reused: true},
		"close":       {response: status + "Connection: close\r\n" + chunked("ok"), body: "ok"},
		"surplus":     {response: okResponse + okResponse, body: "ok"},
		"no length":   {response: "HTTP/1.0 200 OK\r\n\r\nok", hangUp: true, body: "ok"},
		"truncated":   {response: strings.TrimSuffix(okResponse, "k"), hangUp: true, body: "o", fails: true},
		"not HTTP":    {response: "hello\r\n", fails: true},
		"huge header": {response: status + "A: " + huge + "\r\n" + chunked("ok"), fails: true},
	} {
		forEachScheme(t, name, func(f *fixture) {
			p := f.connect()
			done := f.put(f.Context())
			p.serve(c.response)
			if c.hangUp {
				p.Close()
			}
			if got := <-done; got.body != c.body || (got.err != nil) != c.fails || got.unsent {
				f.Fatalf("got %.20q, %v, unsent %v; want %.20q, failure %v", got.body, got.err, got.unsent, c.body, c.fails)
			}
			if c.reused {
				f.reuse(p)
			} else {
				f.connect()
			}
		})
	}
}

func TestStaleConnection(t *testing.T) {
	forEachScheme(t, "closed", func(f *fixture) {
		f.connect().Close()
		f.awaitArrival()
		f.connect()
	})
	forEachScheme(t, "unsolicited response", func(f *fixture) {
		p := f.connect()
		fmt.Fprint(p, "HTTP/1.1 408 Request Timeout\r\nContent-Length: 0\r\n\r\n")
		f.awaitArrival()
		f.connect()
		p.wantClosed()
	})
	forEachScheme(t, "server has stopped", func(f *fixture) {
		f.connect().Close()
		f.listener.Close()
		f.awaitArrival()
		if got := <-f.put(f.Context()); got.err == nil || !got.unsent {
			f.Errorf("got %+v, want an unsent request", got)
		}
	})
}

func TestLostResponse(t *testing.T) {
	for _, method := range []string{"GET", "PUT", "POST", "DELETE"} {
		forEachScheme(t, method, func(f *fixture) {
			p := f.connect()
			done := start(f.Context(), f.transport, method, f.url, "")
			p.serve("")
			if method == "GET" { // it is repeated, but not after a new connection has failed too
				p.Close()
				p = f.accept()
				p.serve("")
			}
			f.listener.Close() // a further attempt would end as unsent
			p.Close()
			if got := <-done; got.err == nil || got.unsent {
				f.Errorf("got %+v, want a failure after sending", got)
			}
		})
	}
}

func TestCancellation(t *testing.T) {
	cause := errors.New("the cause")
	for _, length := range []int{0, 5, len(okResponse) - 1} {
		forEachScheme(t, fmt.Sprint("after byte ", length), func(f *fixture) {
			p := f.connect()
			ctx, cancel := context.WithCancelCause(f.Context())
			done := f.put(ctx)
			p.serve(okResponse[:length])
			cancel(cause)
			if got := <-done; !errors.Is(got.err, cause) || got.unsent {
				f.Errorf("got %+v, want the cause after sending", got)
			}
			p.wantClosed()

			p = f.connect()
			if got := <-f.put(ctx); !errors.Is(got.err, cause) || !got.unsent {
				f.Errorf("got %+v, want the cause before sending", got)
			}
			f.reuse(p)
		})
	}
}

func TestAbandonedDial(t *testing.T) {
	f := newFixture(t, "https")
	abandon := func() *peer {
		ctx, cancel := context.WithCancel(t.Context())
		done := f.put(ctx)
		p := f.accept()
		cancel()
		if got := <-done; !errors.Is(got.err, context.Canceled) || !got.unsent {
			t.Fatalf("got %+v, want a cancellation before sending", got)
		}
		return p
	}
	p := abandon()
	f.transport.CloseIdleConnections()
	if _, err := io.ReadAll(p.Conn.(*tls.Conn).NetConn()); err != nil {
		t.Fatalf("the dial continues after CloseIdleConnections: %v", err)
	}
	p = abandon()
	if err := p.Conn.(*tls.Conn).Handshake(); err != nil {
		t.Fatal(err)
	}
	poll.Until(t, "the connection is idle", func() bool { return len(idleConns(f.transport)) == 1 })
	f.reuse(p)
}

func TestSlowDialIsOvertaken(t *testing.T) {
	f := newFixture(t, "https")
	first := f.put(t.Context())
	p := f.accept()
	p.serve("")
	second := f.put(t.Context())
	f.accept() // its handshake never ends
	fmt.Fprint(p, okResponse)
	f.wantOK(first)
	p.serve(okResponse)
	f.wantOK(second)
}

func TestCloseIdleConnections(t *testing.T) {
	forEachScheme(t, "idle and busy", func(f *fixture) {
		done := f.put(f.Context())
		busy := f.accept()
		busy.serve("")
		idle := f.connect()
		f.transport.CloseIdleConnections()
		idle.wantClosed()
		fmt.Fprint(busy, okResponse)
		f.wantOK(done)
		busy.wantClosed()
		f.reuse(f.connect())
	})
}

func TestIdleTimeout(t *testing.T) {
	server := httptest.NewServer(http.NotFoundHandler())
	defer server.Close()
	synctest.Test(t, func(t *testing.T) {
		transport := newTransport()
		for range 2 {
			got := fetch(t.Context(), transport, "GET", server.URL, "")
			time.Sleep(59 * time.Minute)
			if got.err != nil || len(idleConns(transport)) != 1 {
				t.Fatalf("no connection is idle after %+v", got)
			}
		}
		c := idleConns(transport)[0]
		time.Sleep(2 * time.Minute)
		if len(idleConns(transport)) != 0 || c.socket.Close() == nil {
			t.Error("the connection has outlived the idle timeout")
		}
	})
}

func TestUntrustedCertificate(t *testing.T) {
	f := newFixture(t, "https")
	f.transport.standard.TLSClientConfig = nil
	done := f.put(t.Context())
	_ = f.accept().Conn.(*tls.Conn).Handshake()
	if got := <-done; !errors.As(got.err, new(*tls.CertificateVerificationError)) || !got.unsent {
		t.Errorf("got %+v, want a failed verification before sending", got)
	}
}

func TestEarlyResponse(t *testing.T) {
	for _, size := range []int{maxRequestBytes - 300, 32 << 20} {
		forEachScheme(t, fmt.Sprint(size), func(f *fixture) {
			done := start(f.Context(), f.transport, "PUT", f.url, strings.Repeat("v", size))
			p := f.accept()
			_, _ = p.reader.ReadByte()
			fmt.Fprint(p, okResponse)
			f.wantOK(done)
		})
	}
}

func TestLeftToStandard(t *testing.T) {
	t.Run("proxy", func(t *testing.T) {
		f := newFixture(t, "http")
		f.transport.standard.Proxy = func(*http.Request) (*url.URL, error) { return url.Parse(f.url) }
		done := f.put(t.Context())
		if target := f.accept().serve(okResponse)[1]; target != f.url+"/" {
			t.Errorf("the target is %q, want an absolute URL", target)
		}
		f.wantOK(done)
	})
	t.Run("trace", func(t *testing.T) {
		for field := range reflect.TypeFor[httptrace.ClientTrace]().Fields() {
			trace := new(httptrace.ClientTrace)
			reflect.ValueOf(trace).Elem().FieldByIndex(field.Index).Set(reflect.MakeFunc(field.Type, nil))
			if want := field.Name != "GetConn" && field.Name != "GotConn"; hasOtherHooks(trace) != want {
				t.Errorf("with %s, hasOtherHooks is not %v", field.Name, want)
			}
		}
	})
	for name, change := range map[string]func(*http.Request){
		"newline in value": func(r *http.Request) { r.Header.Set("If-Match", "a\r\nB: c") },
		"space in name":    func(r *http.Request) { r.Header.Set("a b", "c") },
		"space in query":   func(r *http.Request) { r.URL.RawQuery = "a b" },
		"other host":       func(r *http.Request) { r.Host = "b" },
		"unknown length":   func(r *http.Request) { r.ContentLength = 0 },
		"expectation":      func(r *http.Request) { r.Header.Set("Expect", "100-continue") },
	} {
		r, _ := http.NewRequest(http.MethodPut, "http://a/", strings.NewReader("value"))
		change(r)
		if encodeHead(new(bytes.Buffer), r) {
			t.Errorf("%s: the request is sent inline", name)
		}
	}
}

// TestConcurrentRequests checks that, amid cancellations, each write arrives at most once and gets its own response.
func TestConcurrentRequests(t *testing.T) {
	var received, unsent sync.Map
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if _, repeated := received.LoadOrStore(string(body), true); repeated {
			t.Errorf("request %s has arrived twice", body)
		}
		w.Write(body)
	}))
	transport := newTransport()
	defer transport.CloseIdleConnections()
	var callers sync.WaitGroup
	for caller := range 16 {
		callers.Go(func() {
			for i := range 100 {
				ctx, cancel := context.WithCancel(t.Context())
				canceled := i%4 == 0
				if canceled {
					go cancel()
				} else if i == caller {
					transport.CloseIdleConnections()
				}
				id := fmt.Sprint(caller, i)
				got := fetch(ctx, transport, "PUT", server.URL, id)
				cancel()
				unsent.Store(id, got.unsent)
				if got.body != id && (!canceled || got.err == nil) {
					t.Errorf("request %s returns %+v", id, got)
				}
			}
		})
	}
	callers.Wait()
	server.Close()
	for id := range received.Range {
		if reported, _ := unsent.Load(id); reported == true {
			t.Errorf("request %s has arrived, but was reported as unsent", id)
		}
	}
}
