package httpnode

import (
	"context"
	"log/slog"
	"net/http"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/httpnode/internal/peers"
)

// isOpsPath reports whether path is the peer route or an operational endpoint. These are served in every node state
// and do not count as client requests.
func isOpsPath(path string) bool {
	switch path {
	case peers.Path, healthPath, readyPath, startupPath, metricsPath, statusPath, nodesPath, backupPath, openAPIPath:
		return true
	default:
		return false
	}
}

// track is middleware that counts client requests in flight, rejects them while the node drains, and logs them at
// debug level. A request keeps the id that its client sent. Others get an id only if they are logged or recorded,
// because generating one costs a tenth of the node's overhead for a GET.
func (n *Node) track(next http.Handler) http.Handler {
	debug, recorded := n.logger.Enabled(context.Background(), slog.LevelDebug), n.config.Recording.Dir != ""
	ids := newRequestIDs()
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if isOpsPath(r.URL.Path) {
			next.ServeHTTP(w, r)
			return
		}
		id := sentRequestID(r)
		if id == nil && (debug || recorded) {
			id = ids.next()
		}
		if id != nil {
			w.Header()[idHeader] = id
		}
		n.inFlight.Add(1)
		defer n.inFlight.Add(-1)
		if n.leaving.Load() || n.draining.Load() { // the client's next request could hit a closed connection
			w.Header().Set("Connection", "close")
		}
		if n.draining.Load() && (r.URL.Path != listingPath || !isWatch(r)) { // watches are rejected by stream.reject
			unavailable(w, r, clientMessage(errClosed))
			return
		}
		if !debug && !recorded {
			next.ServeHTTP(w, r)
			return
		}
		t := &traceWriter{ResponseWriter: w, logger: n.logger, begin: time.Now()}
		next.ServeHTTP(t, r)
		if debug {
			t.log(r, id[0])
		}
		if recorded {
			n.engine.recordRequestID(id[0], t.number, t.parts...)
		}
	})
}

// traceWriter collects the details of a request for the debug log and the recording.
type traceWriter struct {
	http.ResponseWriter
	logger *slog.Logger
	begin  time.Time
	status int

	// Set for requests on a key.
	op       wire.Op
	key      string
	number   core.RequestID
	response core.Response

	parts []core.RequestID // the machine's requests for a listing
}

func (t *traceWriter) WriteHeader(status int) {
	t.status = status
	t.ResponseWriter.WriteHeader(status)
}

// Unwrap lets http.ResponseController reach the connection.
func (t *traceWriter) Unwrap() http.ResponseWriter { return t.ResponseWriter }

// traceCall saves the machine's response, if the request is logged or recorded.
func traceCall(w http.ResponseWriter, request *core.Request, c *call) {
	if a, ok := w.(*auditWriter); ok {
		w = a.ResponseWriter
	}
	if t, ok := w.(*traceWriter); ok {
		t.op, t.key, t.number, t.response = request.Op, request.Key, c.id, c.response
	}
}

// traceParts saves the ids of the machine's requests for a listing.
func traceParts(w http.ResponseWriter, l *lister) {
	if t, ok := w.(*traceWriter); ok {
		for i := range l.fetched {
			t.parts = append(t.parts, l.fetched[i].asked...)
		}
	}
}

func (t *traceWriter) log(r *http.Request, id string) {
	attributes := []any{
		"request_id", id, "method", r.Method, "path", clip(r.URL.Path), "status", t.status,
		"duration", time.Since(t.begin), "remote", r.RemoteAddr,
	}
	if t.op != 0 {
		attributes = append(attributes, "op", t.op.String(), "key", clip(t.key), "request", uint64(t.number),
			"outcome", t.response.Status.String(), "dot", t.response.Dot.String())
	}
	t.logger.Debug("request", attributes...)
}

// clip truncates client-supplied text for a log line.
func clip(text string) string {
	const longest = 256
	if len(text) <= longest {
		return text
	}
	return text[:longest] + "…"
}

// logAccepted logs a new dot with the request that created it, and the incarnation of the node that received the
// request.
func logAccepted(logger *slog.Logger, accepted *core.Accepted) {
	logger.Debug("write accepted", "dot", accepted.Dot.String(), "life", accepted.Life.String(), "request", uint64(accepted.Request))
}
