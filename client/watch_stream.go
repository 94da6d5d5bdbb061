package client

import (
	"bufio"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/client/internal/policy"
	"github.com/sequitur-kv/sequitur/internal/deepjson"
)

// How long a stream may be idle before the watch fails over to another node.
const (
	heartbeatTimeout  = 2500 * time.Millisecond // after the first heartbeat; nodes send one per second
	firstEventTimeout = 15 * time.Second        // before the first heartbeat, since a node may queue a new watcher
)

// openStream returns a stream from n that has its first event. It gives up if limit ends before that.
//
// A running watch resumes without its session, which may depend on unreachable writes of other keys. It needs the
// session only if it has to start over.
func (w *watchIteration) openStream(ctx, limit context.Context, n *node) (*eventStream, *Error) {
	if w.applied > 0 {
		s, err := w.openInSession(WithSession(ctx), limit, n)
		if err != nil || !s.event.All {
			return s, err
		}
		s.close()
	}
	return w.openInSession(ctx, limit, n)
}

func (w *watchIteration) openInSession(ctx, limit context.Context, n *node) (*eventStream, *Error) {
	s := &eventStream{node: n, identity: w.store.identity, body: http.NoBody, idleTimeout: firstEventTimeout}
	s.ctx, s.abort = context.WithCancelCause(ctx)
	s.lines = bufio.NewReader(s)
	s.idleTimer = time.AfterFunc(s.idleTimeout, func() { s.abort(errUnresponsive) })
	healthCtx, cancel := context.WithCancel(s.ctx)
	supervision := w.store.supervise(healthCtx, policy.Wait{At: &n.Endpoint, Since: time.Now()}, s.abort)
	s.stopHealthChecks = func() {
		supervision.Stop()
		cancel()
	}
	defer context.AfterFunc(limit, func() { s.abort(context.Cause(limit)) })()
	if err := w.requestFirstEvent(s); err != nil {
		s.close()
		return nil, err
	}
	return s, nil
}

func (w *watchIteration) requestFirstEvent(s *eventStream) *Error {
	ctx := s.ctx
	n := s.node
	seen, failure := w.tokensForHeader(ctx, n)
	if failure != nil {
		return failure
	}
	headers := [][2]string{{"Accept", "text/event-stream"}}
	if w.withRevisions {
		headers = append(headers, preferRevisions)
	}
	if w.lastEventID != "" {
		headers = append(headers, [2]string{"Last-Event-Id", w.lastEventID})
	}
	path := appendQuery(w.scope.request.path, "pulse=1")
	response, err := w.store.sendHTTP(ctx, n, w.scope.request.method, path, w.scope.request.body, seen, headers...)
	if err != nil {
		return noResponseError(ctx, n, "", err)
	}
	s.body = response.Body
	w.store.nodes.markResponsive(n, response.Header)
	if response.StatusCode == http.StatusOK {
		return s.advance()
	}
	a := &nodeResponse{status: response.StatusCode}
	_ = json.NewDecoder(io.LimitReader(s, 64<<10)).Decode(a) // on failure, the status serves as the reason
	code := a.errorCode(&request{method: http.MethodGet})
	if code == codeDropMetadata {
		if err := w.store.confirmCluster(ctx, n); err != nil {
			return noResponseError(ctx, n, "", err)
		}
	}
	return &Error{Code: code, Node: n.baseURL, Reason: a.errorReason()}
}

// tokensForHeader returns the session's tokens in a form that fits a request header.
func (w *watchIteration) tokensForHeader(ctx context.Context, n *node) ([]string, *Error) {
	ctx, cancel := context.WithTimeout(ctx, firstEventTimeout)
	defer cancel()
	tokens := w.store.sessionOf(ctx).currentTokens()
	seen, failed := w.store.mergeTokensAtNode(ctx, n, tokenMergeRequest(w.scope.request.scope), tokens, maxHeaderTokenBytes)
	if failed != nil {
		return nil, failed.err
	}
	return seen, nil
}

// watchEvent is the data of one server-sent watch event.
type watchEvent struct {
	All, More bool
	Entries   []listedEntry
	Token     string   `json:"causal-metadata"`
	Age       *int64   `json:"age-ms"` // nil if More is set
	Elapsed   int64    `json:"elapsed-ms"`
	NoQuorum  []string `json:"no-quorum"` // the watched shards of which the node sees no quorum

	id   string
	asOf time.Time // see eventFreshnessTime
}

// eventStream reads the events of a watch response, with an idle timeout.
type eventStream struct {
	node  *node
	event watchEvent // the latest

	identity         *clusterIdentity
	ctx              context.Context // of the request
	abort            context.CancelCauseFunc
	body             io.ReadCloser
	lines            *bufio.Reader
	idleTimer        *time.Timer // does not run while the caller processes a step
	idleTimeout      time.Duration
	stopHealthChecks func() // called once heartbeats show whether the node is alive

	began   time.Time     // when the stream started, on the local clock; zero before the first event
	elapsed time.Duration // from the start to the last event, on the node's clock
}

func (s *eventStream) close() {
	s.stopHealthChecks()
	s.idleTimer.Stop()
	s.body.Close()
	s.abort(nil)
}

// advance replaces s.event with the next event.
func (s *eventStream) advance() *Error {
	s.event = watchEvent{}
	if err := s.readEvent(&s.event); err != nil {
		return noResponseError(s.ctx, s.node, "", err)
	}
	s.event.asOf = s.eventFreshnessTime(&s.event)
	return nil
}

func (s *eventStream) readEvent(e *watchEvent) error {
	for {
		line, err := s.lines.ReadString('\n')
		if err != nil {
			return err
		}
		switch name, text, _ := strings.Cut(strings.TrimRight(line, "\r\n"), ": "); name {
		case "id":
			e.id = text
		case "data":
			if err := deepjson.Unmarshal([]byte(text), e); err != nil {
				return err
			}
			if isForeignToken(e.Token, s.identity.current()) {
				return errForeignResponse
			}
			return nil
		}
	}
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
