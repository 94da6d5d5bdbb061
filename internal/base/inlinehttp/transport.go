// Package inlinehttp sends small HTTP/1.1 requests in the caller's goroutine. An http.Transport passes each request
// through two more goroutines, which is the largest cost of the Go client outside the kernel.
//
//	transport.go  which requests are sent inline, and when one is sent again
//	request.go    encoding a request
//	conn.go       one exchange on a connection
//	pool.go       idle connections and dialing
//	socket*.go    reading without blocking, to detect that the server has closed an idle connection
package inlinehttp

import (
	"bytes"
	"cmp"
	"context"
	"net/http"
	"net/http/httptrace"
	"sync"
	"sync/atomic"
)

// Transport is an http.RoundTripper. Unlike with net/http, the body of a response must not be closed during a Read;
// cancel the request instead.
type Transport struct {
	standard *http.Transport
	pool     atomic.Pointer[pool]
}

// New returns a transport that leaves large, proxied and unusual requests to standard, and on systems other than Unix
// all requests. For the others it uses only the fields TLSClientConfig, MaxIdleConnsPerHost and IdleConnTimeout. The
// last two must be positive.
func New(standard *http.Transport) *Transport {
	t := &Transport{standard: standard}
	t.pool.Store(newPool(standard))
	return t
}

// CloseIdleConnections closes the idle connections now, and the others when their requests end.
func (t *Transport) CloseIdleConnections() {
	t.pool.Swap(newPool(t.standard)).close()
	t.standard.CloseIdleConnections()
}

var buffers = sync.Pool{New: func() any { return new(bytes.Buffer) }}

// RoundTrip implements http.RoundTripper. If a reused connection fails before the response begins, it sends the
// request again, provided that it is a GET or that no byte of it was written.
func (t *Transport) RoundTrip(r *http.Request) (*http.Response, error) {
	ctx := r.Context()
	trace := cmp.Or(httptrace.ContextClientTrace(ctx), &noTrace)
	message := buffers.Get().(*bytes.Buffer)
	defer buffers.Put(message)
	message.Reset()
	if !canPoll || hasOtherHooks(trace) || !t.isDirect(r) || !encodeHead(message, r) {
		return t.standard.RoundTrip(r)
	}
	if err := encodeBody(message, r); err != nil {
		return nil, err
	}
	to := origin{scheme: r.URL.Scheme, host: r.URL.Host}
	for {
		if trace.GetConn != nil {
			trace.GetConn(to.address())
		}
		c, err := t.pool.Load().get(ctx, to)
		if err != nil {
			return nil, err
		}
		if trace.GotConn != nil {
			trace.GotConn(httptrace.GotConnInfo{Conn: c.stream, Reused: c.reused})
		}
		response, repeatable, err := c.exchange(r, message.Bytes())
		if err == nil {
			return response, nil
		}
		if !repeatable || !c.reused {
			return nil, cmp.Or(context.Cause(ctx), err)
		}
	}
}

// isDirect reports whether r needs no proxy.
func (t *Transport) isDirect(r *http.Request) bool {
	if t.standard.Proxy == nil {
		return true
	}
	proxy, err := t.standard.Proxy(r)
	return proxy == nil && err == nil
}

var noTrace httptrace.ClientTrace

// hasOtherHooks reports whether t has hooks besides GetConn and GotConn.
func hasOtherHooks(t *httptrace.ClientTrace) bool {
	dials := t.DNSStart != nil || t.DNSDone != nil || t.ConnectStart != nil || t.ConnectDone != nil
	shakesHands := t.TLSHandshakeStart != nil || t.TLSHandshakeDone != nil
	writes := t.WroteHeaderField != nil || t.WroteHeaders != nil || t.Wait100Continue != nil || t.WroteRequest != nil
	reads := t.GotFirstResponseByte != nil || t.Got100Continue != nil || t.Got1xxResponse != nil || t.PutIdleConn != nil
	return dials || shakesHands || writes || reads
}
