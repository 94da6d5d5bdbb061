package fastpath

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

const (
	headerTimeout = 10 * time.Second
	idleTimeout   = time.Minute
	writeTimeout  = 2 * time.Minute
)

// client is a connection whose first request has been served by net/http.
type client struct {
	net.Conn
	t      *testing.T
	reader *bufio.Reader
	fast   *Server
}

// connect starts a server and connects to it. handler gets all requests but the first.
func connect(t *testing.T, handler http.HandlerFunc) *client {
	near, far := net.Pipe()
	server := &http.Server{ReadHeaderTimeout: headerTimeout, ReadTimeout: time.Minute, IdleTimeout: idleTimeout, WriteTimeout: writeTimeout}
	server.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/first" {
			handler(w, r)
		}
	})
	c := &client{Conn: near, t: t, reader: bufio.NewReader(near), fast: Attach(server, isKeyRequest)}
	_ = c.fast.Serve(&oneConnListener{conn: far}) // returns net.ErrClosed
	t.Cleanup(func() { near.Close() })
	c.send("GET /first HTTP/1.1\r\nHost: h\r\n\r\n")
	c.readResponse()
	synctest.Wait()
	return c
}

func (c *client) send(text string) {
	c.t.Helper()
	if _, err := io.WriteString(c, text); err != nil {
		c.t.Fatal(err)
	}
}

func (c *client) readResponse() string {
	c.t.Helper()
	response, err := http.ReadResponse(c.reader, nil)
	if err != nil {
		c.t.Fatal(err)
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		c.t.Fatal(err)
	}
	return string(text)
}

// wantEnd checks that the server closes the connection after the given time, or up to a second earlier.
func (c *client) wantEnd(after time.Duration) {
	c.t.Helper()
	begin := time.Now()
	if _, err := io.Copy(io.Discard, c.reader); err != nil || time.Since(begin) > after || time.Since(begin) < after-time.Second {
		c.t.Errorf("closed after %v (%v), want %v", time.Since(begin), err, after)
	}
}

// waiting returns a handler that waits for d or until the client disconnects, in which case it sends the elapsed time
// to ended. It responds with "short" on the fast path.
func waiting(d time.Duration, ended chan<- time.Duration) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		begin := time.Now()
		select {
		case <-r.Context().Done():
			ended <- time.Since(begin)
		case <-time.After(d):
		}
		if _, short := w.(*responseWriter); short {
			w.Write([]byte("short"))
		}
	}
}

func TestClientDisconnects(t *testing.T) {
	for _, goes := range []time.Duration{0, time.Second, 2 * idleTimeout} {
		for _, before := range []time.Duration{0, detectionDelay / 2, time.Second} {
			synctest.Test(t, func(t *testing.T) {
				ended := make(chan time.Duration, 1)
				wait := before
				c := connect(t, func(w http.ResponseWriter, r *http.Request) { waiting(wait, ended)(w, r) })
				c.send(plainGet)
				c.readResponse()
				wait = time.Hour
				c.send(plainGet)
				time.Sleep(goes)
				if synctest.Wait(); !c.fast.IsBusy() {
					t.Error("not busy while a handler waits")
				}
				c.Close()
				if took := <-ended; took < goes || took > max(goes, 2*detectionDelay) {
					t.Errorf("the client goes after %v, and the context ends after %v", goes, took)
				}
				if synctest.Wait(); c.fast.IsBusy() {
					t.Error("busy without a connection")
				}
			})
		}
	}
}

// TestClientDisconnectsAtOnce checks that after DetectDisconnectNow a disconnect is detected immediately, even if extra bytes follow
// the request.
func TestClientDisconnectsAtOnce(t *testing.T) {
	for _, text := range []string{plainGet, plainGet + "\r\n", "GET /other HTTP/1.1\r\nHost: h\r\n\r\n\r\n"} {
		synctest.Test(t, func(t *testing.T) {
			ended := make(chan time.Duration, 1)
			c := connect(t, func(w http.ResponseWriter, r *http.Request) {
				type key struct{}
				DetectDisconnectNow(context.WithValue(r.Context(), key{}, "set by middleware"))
				waiting(time.Hour, ended)(w, r)
			})
			c.send(text)
			time.Sleep(detectionDelay / 10)
			c.Close()
			if took := <-ended; took != detectionDelay/10 {
				t.Errorf("%q: the context ends after %v", text, took)
			}
		})
	}
}

// TestNextWhileWaiting sends a request during the disconnect check, which must not lose its first byte.
func TestNextWhileWaiting(t *testing.T) {
	for first, want := range map[string]string{plainGet: "short", "GET /other HTTP/1.1\r\nHost: h\r\n\r\n": ""} {
		synctest.Test(t, func(t *testing.T) {
			c := connect(t, waiting(time.Second, nil))
			c.send(first)
			time.Sleep(time.Second / 2)
			c.send(plainGet[:1])
			if got := c.readResponse(); got != want {
				t.Errorf("first answer: %q", got)
			}
			c.send(plainGet[1:])
			if got := c.readResponse(); got != "short" {
				t.Errorf("second answer: %q", got)
			}
			c.wantEnd(idleTimeout)
		})
	}
}

func TestTimeouts(t *testing.T) {
	for name, end := range map[string]func(*client){
		"idle":        func(c *client) { c.wantEnd(idleTimeout) },
		"slow header": func(c *client) { c.send("GET /k/a HTTP/1.1\r\nHo"); c.wantEnd(headerTimeout) },
		"slow body": func(c *client) {
			c.send("PUT /k/a HTTP/1.1\r\nHost: h\r\nContent-Length: 2\r\n\r\n{")
			time.Sleep(time.Minute / 2)
			c.send("}")
			if got := c.readResponse(); got != "{}" {
				c.t.Errorf("answer %q", got)
			}
		},
		"answer is not read": func(c *client) {
			c.send(plainGet)
			time.Sleep(writeTimeout + time.Second)
			if _, err := c.reader.ReadByte(); !errors.Is(err, io.EOF) {
				c.t.Errorf("the connection is open: %v", err)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := connect(t, func(w http.ResponseWriter, r *http.Request) { _, _ = io.Copy(w, r.Body) })
				for range 1000 { // much longer than any timeout
					time.Sleep(700 * time.Millisecond)
					c.send(plainGet)
					c.readResponse()
				}
				end(c)
			})
		})
	}
}

func TestShutdownClosesIdle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := connect(t, func(http.ResponseWriter, *http.Request) {})
		c.send(plainGet)
		c.readResponse()
		if err := c.fast.server.Shutdown(t.Context()); err != nil {
			t.Error(err)
		}
		c.wantEnd(0)
	})
}

// TestAllocations checks that a request needs only one allocation: the head as a string.
func TestAllocations(t *testing.T) {
	var r reusableRequest
	r.init(t.Context(), "")
	text := []byte("PUT /k/a HTTP/1.1\r\nHost: h\r\nUser-Agent: " + strings.Repeat("x", 40) + "\r\nContent-Length: 2\r\n\r\n{}")
	if n := testing.AllocsPerRun(100, func() { parseRequest(text, isKeyRequest, &r) }); n > 1 || r.ContentLength != 2 {
		t.Errorf("%v allocations, and a body of %d bytes", n, r.ContentLength)
	}
}

func isKeyRequest(_, target string) bool { return strings.HasPrefix(target, "/k/") }
