package httpnode

import (
	"bufio"
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/test/faultnet"
	"github.com/sequitur-kv/sequitur/internal/test/inproc"
)

// TestKeysUseFastPath checks that key requests and transactions take the fast path, whatever preceded them on the
// connection.
func TestKeysUseFastPath(t *testing.T) {
	var short atomic.Int64
	n := inproc.Start(t, faultnet.Loopback(t), 1, func(at inproc.Place) (*Node, error) {
		n := nodeOnSockets(t, at, Config{})
		handler := n.handler
		n.handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if _, flushes := w.(http.Flusher); !flushes {
				short.Add(1)
			}
			handler.ServeHTTP(w, r)
		})
		return n, nil
	}).Nodes()[0]
	c := connect(t, n.Address())
	large := `"` + strings.Repeat("x", 100_000) + `"`
	for _, step := range []struct {
		method, path, body string
		status             int
		part               string
		short              int64
	}{
		{"GET", nodesPath, "", 200, n.Address(), 0},
		{"PUT", keyPathPrefix + "a", `{"value":"small"}`, 201, "Added", 1},
		{"PUT", keyPathPrefix + "b", `{"value":` + large + `}`, 201, "Added", 0},
		{"GET", keyPathPrefix + "b", "", 200, large, 1},
		{"GET", listingPath + "?prefix=a", "", 200, `"a"`, 0},
		{"POST", listingPath + "?w=1", `{"changes":[{"key":"d","value":1},{"key":"e","value":2}]}`, 200, "Written", 1},
		{"POST", readPath, `{"keys":["d"]}`, 200, `"d"`, 0},
		{"GET", keyPathPrefix + "a", "", 200, `"small"`, 1},
		{"DELETE", keyPathPrefix + "c", "", 404, "does not exist", 1},
	} {
		c.send(string(rawRequest(step.method, step.path, step.body)))
		if c.wantResponse(t, step.status, step.part); short.Swap(0) != step.short {
			t.Errorf("%s %s: want %d by the fast path", step.method, step.path, step.short)
		}
	}
}

// oneConn is a listener with one connection.
type oneConn struct {
	net.Listener
	conn net.Conn
}

func (l *oneConn) Accept() (conn net.Conn, err error) {
	if conn, l.conn = l.conn, nil; conn == nil {
		err = net.ErrClosed
	}
	return conn, err
}

func (*oneConn) Close() error { return nil }

// TestAbandonedWrite checks that a waiting write is canceled as soon as its client disconnects.
func TestAbandonedWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var cancelled atomic.Bool
		n := fakeNode(t, &fakeMachine{onStep: func(input core.Input, _ *core.Output) {
			if input.Kind == core.InputCancel {
				cancelled.Store(true)
			}
		}}, Config{})
		near, far := net.Pipe()
		_ = n.newServer().Serve(&oneConn{conn: far}) // returns net.ErrClosed
		c := &client{near, bufio.NewReader(near)}
		c.send(string(rawRequest("GET", "/nothing", "")))
		c.wantResponse(t, http.StatusNotFound, "")
		c.send(string(rawRequest("PUT", keyPathPrefix+"a", `{"value":1}`)))
		time.Sleep(time.Millisecond)
		c.Close()
		if synctest.Wait(); !cancelled.Load() {
			t.Error("the write still waits")
		}
	})
}

// lazyLog records the calls that it receives.
type lazyLog struct {
	memoryLog
	asked []string
}

func (l *lazyLog) note(what string) core.Position {
	l.asked = append(l.asked, what)
	return 0
}

func (l *lazyLog) Append(bool, []core.Record, core.Position) core.Position { return l.note("append") }
func (l *lazyLog) Postpone()                                               { l.note("postpone") }
func (l *lazyLog) Hurry()                                                  { l.note("hurry") }

// TestOnlyStreamsAreLazy checks that only replication batches are postponed, and that Hurry is called as soon as an
// output waits for them.
func TestOnlyStreamsAreLazy(t *testing.T) {
	log := new(lazyLog)
	e := newEngine(log, slog.New(slog.DiscardHandler), func(string, *wire.Message) {})
	var position core.Position
	e.start(&fakeMachine{onStep: func(input core.Input, out *core.Output) {
		switch {
		case input.Kind == core.InputRequest:
			out.Replies = append(out.Replies, core.Response{ID: input.Request.ID, After: position})
		case input.Kind != core.InputMessage:
		case input.Message.Epoch == 0:
			position++
		default:
			out.Sends = append(out.Sends, core.OutgoingMessage{Message: heartbeat(0), After: position})
		}
		out.Position = position
	}}, 0)
	defer e.close()
	stream, other, question := &wire.Message{Body: new(wire.Batch)}, heartbeat(0), heartbeat(1)
	if err := e.receiveMessages([]*wire.Message{stream, other, question, stream, question, question, stream}); err != nil {
		t.Fatal(err)
	}
	gone, cancel := context.WithCancel(t.Context())
	cancel()
	e.submitWithMetrics(gone, core.Request{Op: wire.OpGet}).release()
	if want := strings.Fields("postpone append append postpone append hurry postpone append hurry"); !slices.Equal(log.asked, want) {
		t.Errorf("the log is asked %q, want %q", log.asked, want)
	}
}

// flushed counts the events that are flushed.
type flushed struct {
	*httptest.ResponseRecorder
	events atomic.Int64
}

func (f *flushed) Flush() { f.events.Add(1) }

// TestLoneChangesAtOnce checks that a watch event follows its write without delay.
func TestLoneChangesAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := realNode(t, Config{})
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		w, r := &flushed{ResponseRecorder: httptest.NewRecorder()}, httptest.NewRequestWithContext(ctx, "GET", listingPath, nil)
		r.Header.Set("Accept", "text/event-stream")
		go n.Handler().ServeHTTP(w, r)
		time.Sleep(time.Second / 10)
		put := func(keys int) (events int64) {
			w.events.Store(0)
			for i := range keys {
				do(n.Handler(), "PUT", fmt.Sprint(keyPathPrefix, i), `{"value":1}`)
			}
			synctest.Wait()
			return w.events.Load()
		}
		for i := range 100 {
			if events := put(1); events != 1 {
				t.Fatalf("write %d: %d events", i, events)
			}
		}
	})
}
