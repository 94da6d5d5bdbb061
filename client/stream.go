package client

import (
	"bufio"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"
)

// How long a stream may be silent before another node is asked.
const (
	heartbeatTimeout  = 2500 * time.Millisecond // once it has a pulse, of a second
	firstEventTimeout = 15 * time.Second        // before that: a node lets a client wait for its turn
	oldReleaseTimeout = 40 * time.Second        // of earlier releases, which give a sign every 15 s
)

// listen takes what one node tells. It returns why that has ended; nil: the loop over the steps has.
func (w *watch) listen(ctx context.Context, n *node, heartbeat bool) *Error {
	ctx, abort := context.WithCancelCause(ctx)
	defer abort(nil)
	query, in := url.Values{"prefix": {w.prefix}}, &stream{idleTimeout: oldReleaseTimeout}
	if heartbeat {
		query.Set("pulse", "1")
		in.idleTimeout = firstEventTimeout
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, n.base+listPath+"?"+query.Encode(), http.NoBody)
	if err != nil {
		return &Error{Code: Invalid, Node: n.base, Reason: err.Error()}
	}
	r.Header = w.store.header.Clone()
	r.Header.Set("Accept", "text/event-stream")
	if w.lastEventID != "" {
		r.Header.Set("Last-Event-ID", w.lastEventID)
	} else {
		seen, err := w.tokens(ctx, n)
		if err != nil {
			return err
		}
		if len(seen) > 0 {
			r.Header.Set(tokenHeader, strings.Join(seen, ","))
		}
	}

	in.idleTimer = time.AfterFunc(in.idleTimeout, func() { abort(unresponsiveError{}) })
	defer in.idleTimer.Stop()
	healthCtx, stopHealthChecks := context.WithCancel(ctx)
	defer stopHealthChecks()
	defer time.AfterFunc(healthCheckAfter, func() { w.store.monitorHealth(healthCtx, n, abort) }).Stop()
	response, err := w.store.http.Do(r)
	if err != nil {
		return noResponseError(ctx, n, "", err)
	}
	defer response.Body.Close()
	w.store.nodes.recordContact(n, response.Header)
	if in.body, in.stopHealthChecks = response.Body, stopHealthChecks; response.StatusCode != http.StatusOK {
		a := &nodeResponse{status: response.StatusCode}
		_ = json.NewDecoder(io.LimitReader(in, 64<<10)).Decode(a) // else it has no words
		return &Error{Code: a.code(&request{method: http.MethodGet}), Node: n.base, Reason: a.reason()}
	}
	if err := w.read(ctx, in); err != nil {
		return noResponseError(ctx, n, "", err)
	}
	return nil
}

// tokens returns the session's tokens in a form that fits a request header.
func (w *watch) tokens(ctx context.Context, n *node) ([]string, *Error) {
	ctx, cancel := context.WithTimeout(ctx, firstEventTimeout)
	defer cancel()
	seen, failed := w.store.fold(ctx, n, mergeRequest(w.prefix), w.store.sessionOf(ctx).seen(), maxHeader)
	if failed != nil {
		return nil, failed.err
	}
	return seen, nil
}

// event is what a node tells of changes.
type event struct {
	All, More bool
	Entries   []Change
	Token     string `json:"causal-metadata"`
	Age       *int64 `json:"age-ms"` // nil: the node is of an earlier release
	Elapsed   int64  `json:"elapsed-ms"`
}

// read takes events until the stream ends. What an event with More tells counts once the last one of its step is there.
func (w *watch) read(ctx context.Context, in *stream) error {
	lines := bufio.NewReader(in)
	var step Step
	for id := ""; !w.done; {
		line, err := lines.ReadString('\n')
		if err != nil {
			return err
		}
		switch name, text, _ := strings.Cut(strings.TrimRight(line, "\r\n"), ": "); name {
		case "id":
			id = text
		case "data":
			var e event
			if err := json.Unmarshal([]byte(text), &e); err != nil {
				return err
			}
			if e.All {
				step = Step{All: true}
			}
			if step.Changes = append(step.Changes, e.Entries...); !e.More {
				w.apply(ctx, step, e.Token, in.asOf(&e))
				step, id = Step{}, ""
			}
		case "":
			if id != "" { // an id without data: nothing more has changed up to there
				w.apply(ctx, step, id, time.Now())
				step, id = Step{}, ""
			}
		}
	}
	return nil
}

// stream is an answer that must not fall silent.
type stream struct {
	body             io.Reader
	idleTimer        *time.Timer // runs while somebody waits for the node, and not while the loop over the steps works
	idleTimeout      time.Duration
	stopHealthChecks func() // says that the stream itself shows from now on whether its node lives

	began   time.Time     // by the clock of this process; zero before the first event
	elapsed time.Duration // at the node, until its last event
}

func (s *stream) Read(p []byte) (int, error) {
	s.idleTimer.Reset(s.idleTimeout)
	defer s.idleTimer.Stop()
	return s.body.Read(p)
}

// asOf is the time up to which an event has all changes. It counts what the event has spent on its way and in buffers.
func (s *stream) asOf(e *event) time.Time {
	now := time.Now()
	if e.Age == nil {
		return now
	}
	if s.idleTimeout == firstEventTimeout {
		s.stopHealthChecks()
		s.idleTimeout = heartbeatTimeout
	}
	const drift = 1000 // two clocks differ by less than one part in so many
	elapsed := time.Duration(e.Elapsed) * time.Millisecond
	if s.began.IsZero() {
		s.began = now.Add(-elapsed)
	}
	late := max(0, now.Sub(s.began)-elapsed-(elapsed-s.elapsed)/drift)
	s.began, s.elapsed = now.Add(-elapsed-late), elapsed
	return now.Add(-late - time.Duration(*e.Age)*time.Millisecond)
}
