package inlinehttp

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"sync"
	"time"
)

// origin is the scheme and host of a URL.
type origin struct{ scheme, host string }

func (o origin) hostname() string { return (&url.URL{Host: o.host}).Hostname() }

// address returns host:port.
func (o origin) address() string {
	switch {
	case (&url.URL{Host: o.host}).Port() != "":
		return o.host
	case o.scheme == "https":
		return net.JoinHostPort(o.hostname(), "443")
	}
	return net.JoinHostPort(o.hostname(), "80")
}

// pool opens connections, and keeps the idle ones until it is closed.
type pool struct {
	config *http.Transport
	ctx    context.Context // canceled by close
	cancel context.CancelFunc

	mu      sync.Mutex
	idle    map[origin][]*conn      // the most recently used is last
	waiting map[origin][]chan *conn // the requests that are dialing; whoever removes one sends it a connection
}

func newPool(config *http.Transport) *pool {
	p := &pool{config: config, idle: map[origin][]*conn{}, waiting: map[origin][]chan *conn{}}
	p.ctx, p.cancel = context.WithCancel(context.Background())
	return p
}

// get returns an idle connection or a new one.
func (p *pool) get(ctx context.Context, to origin) (*conn, error) {
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	if c := p.takeIdle(to); c != nil {
		return c, nil
	}
	return p.await(ctx, to)
}

func (p *pool) takeIdle(to origin) *conn {
	p.mu.Lock()
	defer p.mu.Unlock()
	idle := p.idle[to]
	if len(idle) == 0 {
		return nil
	}
	c := idle[len(idle)-1]
	remove(p.idle, to, c)
	c.expiry.Stop()
	return c
}

// await dials, and returns the new connection or one that becomes idle sooner. The dial outlives ctx, because requests
// whose deadlines are shorter than a handshake would otherwise never get a connection.
func (p *pool) await(ctx context.Context, to origin) (*conn, error) {
	ready := make(chan *conn, 1)
	failed := make(chan error, 1)
	p.mu.Lock()
	p.waiting[to] = append(p.waiting[to], ready)
	p.mu.Unlock()
	wanted, leave := context.WithCancel(ctx)
	defer leave()
	go func() {
		dialCtx, abort := context.WithCancel(context.WithoutCancel(ctx))
		defer abort()
		stop := context.AfterFunc(p.ctx, func() { context.AfterFunc(wanted, abort) }) // once both have ended
		defer stop()
		c, err := p.dial(dialCtx, to)
		switch {
		case err != nil:
			failed <- err
		case p.dequeue(to, ready):
			ready <- c
		default:
			p.put(c)
		}
	}()
	var err error
	select {
	case c := <-ready:
		return c, nil
	case err = <-failed:
	case <-ctx.Done():
	}
	if !p.dequeue(to, ready) {
		p.put(<-ready)
	}
	return nil, cmp.Or(context.Cause(ctx), err)
}

// dequeue removes a waiting request, and reports whether it was still waiting.
func (p *pool) dequeue(to origin, ready chan *conn) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return remove(p.waiting, to, ready)
}

func (p *pool) dial(ctx context.Context, to origin) (*conn, error) {
	s, err := dialSocket(ctx, to.address())
	if err != nil {
		return nil, err
	}
	c := &conn{pool: p, origin: to, socket: s, stream: s}
	if to.scheme == "https" {
		config := cmp.Or(p.config.TLSClientConfig.Clone(), new(tls.Config))
		config.ServerName = cmp.Or(config.ServerName, to.hostname())
		secured := tls.Client(s, config)
		if err := secured.HandshakeContext(ctx); err != nil {
			s.Close()
			return nil, err
		}
		c.stream = secured
	}
	c.limited = io.LimitedReader{R: c.stream, N: maxHeadBytes}
	c.reader = bufio.NewReader(&c.limited)
	return c, nil
}

// put takes over a connection that carries no request.
func (p *pool) put(c *conn) {
	if !p.keep(c) {
		c.stream.Close()
	}
}

// keep passes c to a waiting request or stores it, and reports whether it could.
func (p *pool) keep(c *conn) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.ctx.Err() != nil || len(p.idle[c.origin]) >= p.config.MaxIdleConnsPerHost {
		return false
	}
	c.reused = true
	if waiting := p.waiting[c.origin]; len(waiting) > 0 {
		waiting[0] <- c
		return remove(p.waiting, c.origin, waiting[0])
	}
	p.idle[c.origin] = append(p.idle[c.origin], c)
	if c.expiry == nil {
		c.expiry = time.AfterFunc(p.config.IdleConnTimeout, func() { p.expire(c) })
	} else {
		c.expiry.Reset(p.config.IdleConnTimeout)
	}
	return true
}

// expire closes c if it is idle.
func (p *pool) expire(c *conn) {
	p.mu.Lock()
	wasIdle := remove(p.idle, c.origin, c)
	p.mu.Unlock()
	if wasIdle {
		c.stream.Close()
	}
}

// close closes the idle connections, and aborts the dials that no request waits for.
func (p *pool) close() {
	p.cancel()
	p.mu.Lock()
	idle := p.idle
	p.idle = nil
	p.mu.Unlock()
	for _, conns := range idle {
		for _, c := range conns {
			c.expiry.Stop()
			c.stream.Close()
		}
	}
}

// remove removes an element from lists[to], and reports whether it was there. It leaves no empty list.
func remove[T comparable](lists map[origin][]T, to origin, element T) bool {
	list := lists[to]
	i := slices.Index(list, element)
	switch {
	case i < 0:
		return false
	case len(list) == 1:
		delete(lists, to)
	default:
		lists[to] = slices.Delete(list, i, i+1)
	}
	return true
}
