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

// isPeerOrMonitoringPath reports whether path is the endpoint for peer messages or a monitoring endpoint, such as
// /healthz. These are served in every node state and do not count as client requests.
func isPeerOrMonitoringPath(path string) bool {
	switch path {
	case peers.Path, healthPath, readyPath, startupPath, metricsPath, statusPath, nodesPath, backupPath, snapshotPath, openAPIPath:
		return true
	default:
		return false
	}
}

// trackRequests is middleware that counts the client requests in progress, rejects new ones during shutdown, and logs
// them at debug level. A request keeps the X-Request-Id that its client sent. Other requests get an id only if they are
// logged or recorded, because generating one costs a tenth of the node's overhead for a GET.
func (n *Node) trackRequests(next http.Handler) http.Handler {
	debug, recorded := n.logger.Enabled(context.Background(), slog.LevelDebug), n.config.Recording.Dir != ""
	ids := newRequestIDGenerator()
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		n.engine.markIfLagging(w)
		if isPeerOrMonitoringPath(r.URL.Path) {
			next.ServeHTTP(w, r)
			return
		}
		id := clientRequestID(r)
		if id == nil && (debug || recorded) {
			id = ids.next()
		}
		if id != nil {
			w.Header()[requestIDHeader] = id
		}
		n.inFlight.Add(1)
		defer n.inFlight.Add(-1)
		if n.leaving.Load() || n.draining.Load() { // do not let the client reuse a connection that will close
			w.Header().Set("Connection", "close")
		}
		// During shutdown, reject all requests except watch requests. The watch handler rejects those itself, in a form
		// that makes browsers retry; see eventStream.reject.
		if n.draining.Load() && (r.URL.Path != listingPath || !isWatchRequest(r)) {
			writeUnavailable(w, r, errorTextForClient(errClosed))
			return
		}
		if !debug && !recorded {
			next.ServeHTTP(w, r)
			return
		}
		t := &traceWriter{ResponseWriter: w, logger: n.logger, begin: time.Now()}
		next.ServeHTTP(t, r)
		if debug {
			t.logRequest(r, id[0])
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

	// These fields are set only for requests on a single key.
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

// traceMachineCall saves a state machine request and its response in w's traceWriter, for the debug log and the
// recording. It does nothing if w has no traceWriter.
func traceMachineCall(w http.ResponseWriter, request *core.Request, c *machineCall) {
	if a, ok := w.(*auditWriter); ok {
		w = a.ResponseWriter
	}
	if t, ok := w.(*traceWriter); ok {
		t.op, t.key, t.number, t.response = request.Op, request.Key, c.id, c.response
	}
}

// traceListingRequests saves in w's traceWriter the IDs of the state machine requests that a key listing made, for the
// recording.
func traceListingRequests(w http.ResponseWriter, b *pageBuilder) {
	if t, ok := w.(*traceWriter); ok {
		for i := range b.fetched {
			t.parts = append(t.parts, b.fetched[i].requestIDs...)
		}
	}
}

func (t *traceWriter) logRequest(r *http.Request, id string) {
	attributes := []any{
		"request_id", id, "method", r.Method, "path", truncateForLog(r.URL.Path), "status", t.status,
		"duration", time.Since(t.begin), "remote", r.RemoteAddr,
	}
	if t.op != 0 {
		attributes = append(attributes, "op", t.op.String(), "key", truncateForLog(t.key), "request", uint64(t.number),
			"outcome", t.response.Status.String(), "dot", t.response.Dot.String())
	}
	t.logger.Debug("request", attributes...)
}

// truncateForLog truncates client-supplied text for a log line.
func truncateForLog(text string) string {
	const longest = 256
	if len(text) <= longest {
		return text
	}
	return text[:longest] + "…"
}

// logAcceptedWrite logs a new write at debug level: the unique ID of the write (under the log key "dot"), the ID of the
// request that caused it, and the incarnation ID of the node that received the request (under the log key "life").
func logAcceptedWrite(logger *slog.Logger, accepted *core.AcceptedWrite) {
	logger.Debug("write accepted", "dot", accepted.Dot.String(), "life", accepted.Life.String(), "request", uint64(accepted.Request))
}
