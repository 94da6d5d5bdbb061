package httpnode

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/julienschmidt/httprouter"

	"github.com/sequitur-kv/sequitur/httpnode/internal/watch"
	"github.com/sequitur-kv/sequitur/internal/auth"
)

// watchHeartbeat is the default and maximum interval between the heartbeats of a watch stream.
const watchHeartbeat = 15 * time.Second

// isWatchRequest reports whether r requests an event stream.
func isWatchRequest(r *http.Request) bool {
	return strings.Contains(strings.ToLower(r.Header.Get("Accept")), "text/event-stream")
}

// isEventSource reports whether r has the headers that a browser's EventSource always sends.
func isEventSource(r *http.Request) bool {
	browser := strings.HasPrefix(r.UserAgent(), "Mozilla/") || r.Header.Get("Sec-Fetch-Mode") != ""
	return browser && r.Header.Get("Cache-Control") == "no-cache"
}

// watchQuery holds the parameters of a watch request.
type watchQuery struct {
	watch.Query

	fields          entryFields
	heartbeatEvents bool   // send heartbeats as events; a browser's EventSource hides SSE comments
	seen            string // the causal-metadata parameter
	idPrefix        string // begins each event ID; see setKeys
}

func parseWatchQuery(r *http.Request) (q watchQuery, problem string) {
	given, problem := parseURLQuery(r)
	if problem != "" {
		return q, problem
	}
	q.Values = true
	q.Heartbeat = watchHeartbeat
	q.fields.tag = prefersTags(r)
	q.fields.revision = prefersRevisions(r)
	for name, texts := range given {
		switch text := texts[0]; {
		case name == "causal-metadata":
			q.seen = strings.Join(texts, ",")
		case r.Method == http.MethodPost && (name == "key" || name == "prefix"):
			return q, name + " is not a parameter of a watch that has its keys in the body"
		case name == "key":
		case len(texts) > 1:
			return q, fmt.Sprintf("%.100s is given %d times", name, len(texts))
		case name == "prefix":
			q.Prefix = text
		case name == "last-event-id":
			q.LastEventID = text
		case name == "values":
			q.Values = text == "true"
			if !q.Values && text != "false" {
				return q, fmt.Sprintf("values is %.100q; true or false is expected", text)
			}
		case name == "pulse":
			seconds, err := strconv.ParseUint(text, 10, 8)
			q.Heartbeat = time.Duration(seconds) * time.Second
			q.heartbeatEvents = true
			if err != nil || seconds == 0 || q.Heartbeat > watchHeartbeat {
				return q, fmt.Sprintf("pulse is %.100q; a whole number of seconds from 1 to %d is expected", text, watchHeartbeat/time.Second)
			}
		default:
			return q, fmt.Sprintf("%.100q is not a parameter of a watch stream; "+
				"the parameters are prefix, key, values, pulse, causal-metadata and last-event-id", name)
		}
	}
	q.LastEventID = cmp.Or(r.Header.Get("Last-Event-ID"), q.LastEventID) // a reconnecting browser reuses its URL, so the header wins
	switch {
	case given.Has("key") && given.Has("prefix"):
		problem = "key and prefix cannot be combined"
	case given.Has("key"):
		problem = q.setKeys(given["key"])
	}
	return q, problem
}

// serveWatch serves an event stream. The stream ends when the client disconnects or loses its permission, or when the
// node can no longer follow the cluster's writes.
func (h *listHandler) serveWatch(w http.ResponseWriter, r *http.Request, _ httprouter.Params) {
	q, problem := parseWatchQuery(r)
	if problem != "" {
		writeError(w, r, http.StatusBadRequest, problem)
		return
	}
	var tokens string
	var ok bool
	if r.Method == http.MethodPost {
		tokens, ok = h.readWatchBody(w, r, &q)
	} else {
		tokens, ok = h.readCausalMetadata(w, r, new(cookieSession), &requestOptions{form: &watchForm})
	}
	if !ok || q.Keys != nil && !h.authorizeKeys(w, r, q.Keys) {
		return
	}
	// Tokens of another cluster are ignored, because a browser would keep resending them and cannot react to an error.
	list := strings.Fields(strings.ReplaceAll(tokens+","+q.seen, ",", " "))
	q.Tokens = strings.Join(h.engine.keepTokensOfThisCluster(list), ",")
	h.streamEvents(w, r, &q)
}

// streamEvents responds to a valid watch request.
func (h *listHandler) streamEvents(w http.ResponseWriter, r *http.Request, q *watchQuery) {
	watched := q.Keys
	if watched == nil {
		watched = []string{q.Prefix}
	}
	ctx, end := h.guard.ContextWhileAuthorized(r, auth.Read, watched...)
	defer end()
	defer context.AfterFunc(h.streams, end)()
	stream := newEventStream(ctx, w, q, &h.quorums)
	memory := h.watchedKeys.NewReservation()
	defer memory.Release()
	if !memory.TryGrow(memoryOfWatchedKeys(q.Keys)) {
		stream.reject(r, "Too many keys are watched on this node; try again later")
		return
	}
	watcher, ok := h.watches.Subscribe(q.Query)
	if ok {
		defer watcher.Close()
	}
	switch notServing := h.notServingReason(); {
	case notServing != "":
		stream.reject(r, notServing)
	case !ok:
		stream.reject(r, "Too many watch streams are open on this node; try again later")
	case r.Method == http.MethodHead:
		stream.writeHeader()
	default:
		reason := "Not all shards can list their keys at the moment; try again later"
		if err := watcher.Run(ctx, stream); errors.Is(err, watch.ErrNoMemory) {
			reason = errorTextForClient(errBodyBusy)
		} else if unreadable, ok := errors.AsType[*watch.UnreadableError](err); ok {
			reason = unreadable.Reason
		} else if lacking := h.quorums.shardsWithoutQuorum(q.Keys); len(lacking) > 0 {
			reason += ". This node sees no quorum of shard " + lacking[0].String()
		} else if q.Tokens != "" || q.LastEventID != "" {
			reason += ". The watch or its session may depend on a write that only an unreachable node has"
		}
		stream.reject(r, cmp.Or(h.notServingReason(), reason))
	}
}

// notServingReason returns the reason why the node cannot serve watches, or "" if it can.
func (h *listHandler) notServingReason() string {
	if h.streams.Err() != nil {
		return "This node is shutting down; watch at another node"
	}
	return h.engine.notServingReason()
}
