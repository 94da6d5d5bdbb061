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

	"github.com/sequitur-kv/sequitur/client/internal/policy"
)

// How long a stream may be idle before the watch fails over to another node.
const (
	heartbeatTimeout  = 2500 * time.Millisecond // after the first heartbeat; nodes send one per second
	firstEventTimeout = 15 * time.Second        // before the first heartbeat, since a node may queue a new watcher
	oldReleaseTimeout = 40 * time.Second        // for older releases, which send a keepalive every 15 s
)

// streamFromNode streams events from n. It returns the error that ended the stream, or nil if the caller stopped
// iterating.
func (w *watchIteration) streamFromNode(ctx context.Context, n *node, heartbeat bool) *Error {
	ctx, abort := context.WithCancelCause(ctx)
	defer abort(nil)
	query, in := url.Values{"prefix": {w.prefix}}, &eventStream{idleTimeout: oldReleaseTimeout}
	if heartbeat {
		query.Set("pulse", "1")
		in.idleTimeout = firstEventTimeout
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, n.baseURL+listPath+"?"+query.Encode(), http.NoBody)
	if err != nil {
		return &Error{Code: Invalid, Node: n.baseURL, Reason: err.Error()}
	}
	r.Header = w.store.header.Clone()
	r.Header.Set("Accept", "text/event-stream")
	if w.lastEventID != "" {
		r.Header.Set("Last-Event-ID", w.lastEventID)
	} else {
		seen, err := w.tokensForHeader(ctx, n)
		if err != nil {
			return err
		}
		if len(seen) > 0 {
			r.Header.Set(tokenHeader, strings.Join(seen, ","))
		}
	}

	in.idleTimer = time.AfterFunc(in.idleTimeout, func() { abort(errUnresponsive) })
	defer in.idleTimer.Stop()
	healthCtx, stopHealthChecks := context.WithCancel(ctx)
	defer stopHealthChecks()
	defer w.store.supervise(healthCtx, policy.Wait{At: &n.Endpoint, Since: time.Now()}, abort).Stop()
	response, err := w.store.sendToMember(n, r)
	if err != nil {
		return noResponseError(ctx, n, "", err)
	}
	defer response.Body.Close()
	w.store.nodes.markResponsive(n, response.Header)
	if in.body, in.stopHealthChecks = response.Body, stopHealthChecks; response.StatusCode != http.StatusOK {
		a := &nodeResponse{status: response.StatusCode}
		_ = json.NewDecoder(io.LimitReader(in, 64<<10)).Decode(a) // on failure, the status serves as the reason
		code := a.errorCode(&request{method: http.MethodGet})
		if code == codeDropMetadata {
			if err := w.store.confirmCluster(ctx, n); err != nil {
				return noResponseError(ctx, n, "", err)
			}
		}
		return &Error{Code: code, Node: n.baseURL, Reason: a.errorReason()}
	}
	if err := w.readEvents(ctx, in); err != nil {
		if strings.Contains(err.Error(), "exceeded max depth") { // every node would send the same event
			return &Error{Code: Invalid, Node: n.baseURL, Reason: "a watched value is nested too deeply to decode", Cause: err}
		}
		return noResponseError(ctx, n, "", err)
	}
	return nil
}

// tokensForHeader returns the session's tokens in a form that fits a request header.
func (w *watchIteration) tokensForHeader(ctx context.Context, n *node) ([]string, *Error) {
	ctx, cancel := context.WithTimeout(ctx, firstEventTimeout)
	defer cancel()
	seen, failed := w.store.mergeTokensAtNode(ctx, n, tokenMergeRequest(w.prefix), w.store.sessionOf(ctx).currentTokens(), maxHeaderTokenBytes)
	if failed != nil {
		return nil, failed.err
	}
	return seen, nil
}

// watchEvent is the data of one server-sent watch event.
type watchEvent struct {
	All, More bool
	Entries   []Change
	Token     string `json:"causal-metadata"`
	Age       *int64 `json:"age-ms"` // nil if the node runs an older release
	Elapsed   int64  `json:"elapsed-ms"`
}

// readEvents processes events until the stream ends. A large Step arrives as several events, all but the last with More
// set, and is delivered only when it is complete.
func (w *watchIteration) readEvents(ctx context.Context, in *eventStream) error {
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
			var e watchEvent
			if err := json.Unmarshal([]byte(text), &e); err != nil {
				return err
			}
			if isForeignToken(e.Token, w.store.identity.current()) {
				return errForeignResponse
			}
			if e.All {
				step = Step{All: true}
			}
			if step.Changes = append(step.Changes, e.Entries...); !e.More {
				w.deliverStep(ctx, step, id, e.Token, in.eventFreshnessTime(&e))
				step, id = Step{}, ""
			}
		case "":
			if id != "" { // an id without data advances the position; nothing else has changed
				w.deliverStep(ctx, step, id, "", time.Now())
				step, id = Step{}, ""
			}
		}
	}
	return nil
}

// eventStream is the body of a watch response, with an idle timeout.
type eventStream struct {
	body             io.Reader
	idleTimer        *time.Timer // runs only during Read, not while the caller processes a step
	idleTimeout      time.Duration
	stopHealthChecks func() // called once heartbeats show whether the node is alive

	began   time.Time     // when the stream started, on the local clock; zero before the first event
	elapsed time.Duration // from the start to the last event, on the node's clock
}

func (s *eventStream) Read(p []byte) (int, error) {
	s.idleTimer.Reset(s.idleTimeout)
	defer s.idleTimer.Stop()
	return s.body.Read(p)
}

// eventFreshnessTime returns the time, on the local clock, as of which the watch is up to date once it has received the
// event e. It allows for the time that e spent in transit and in buffers.
func (s *eventStream) eventFreshnessTime(e *watchEvent) time.Time {
	now := time.Now()
	if e.Age == nil {
		return now
	}
	if s.idleTimeout == firstEventTimeout {
		s.stopHealthChecks()
		s.idleTimeout = heartbeatTimeout
	}
	const drift = 1000 // the local clock and the node's are assumed to drift apart by less than 1 in 1,000
	elapsed := time.Duration(e.Elapsed) * time.Millisecond
	if s.began.IsZero() {
		s.began = now.Add(-elapsed)
	}
	late := max(0, now.Sub(s.began)-elapsed-(elapsed-s.elapsed)/drift)
	s.began, s.elapsed = now.Add(-elapsed-late), elapsed
	return now.Add(-late - time.Duration(*e.Age)*time.Millisecond)
}
