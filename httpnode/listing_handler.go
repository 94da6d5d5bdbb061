package httpnode

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/julienschmidt/httprouter"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/page"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/httpnode/internal/budget"
	"github.com/sequitur-kv/sequitur/httpnode/internal/watch"
	"github.com/sequitur-kv/sequitur/internal/auth"
)

const listingPath = "/key-value-store-keys"

// Limits on the size of one page of a key listing.
const (
	defaultPageKeys    = 1000
	maxPageKeys        = 10_000
	maxPageBytes       = 1 << 20          // a page ends once its keys and values exceed this size
	pageTimeout        = 20 * time.Second // a page ends early after this time
	maxConcurrentPages = 16               // per node
	maxSnapshotBytes   = 32 << 20         // total size of the keys and values in one multi-key read
)

// listingKeyPrefix returns the prefix for which a listing request needs permission. For a read of several keys, that is
// only the first key, and serveListing checks the others.
func listingKeyPrefix(r *http.Request, _ httprouter.Params) string {
	query := r.URL.Query()
	if query.Has("key") {
		return query.Get("key")
	}
	return query.Get("prefix")
}

// listHandler serves listings, multi-key reads and watches.
type listHandler struct {
	*clientAPI
	busy    *clientSemaphore // for pages being built
	guard   *auth.Guard
	deny    func(http.ResponseWriter, *http.Request, *auth.Denial) // writes the response to a client that lacks a permission
	watches *watch.Hub
	streams context.Context // see Node.streams
	quorums quorumCache
	// watchedKeys limits the memory of the keys that streams have named. They hold it indefinitely, so it is separate
	// from the budgets for which requests and events wait.
	watchedKeys budget.Budget
}

func (n *Node) newListHandler(a *clientAPI) *listHandler {
	return &listHandler{
		clientAPI: a, busy: newClientSemaphore(maxConcurrentPages, n.guard), guard: n.guard, deny: n.writeDenial,
		// Watchers need their own limit, because the connection limit does not bound HTTP/2 streams.
		watches: watch.NewHub(n.streams, watchNode{n.engine}, &a.events, n.config.MaxConnections), streams: n.streams,
		quorums:     quorumCache{engine: n.engine},
		watchedKeys: budget.Budget{Limit: a.events.Limit},
	}
}

// pageQuery holds the parameters of a listing request.
type pageQuery struct {
	page.Query

	cookie bool // session=cookie was given
	quorum bool // the read must be linearizable
	fields entryFields
}

func parsePageQuery(r *http.Request) (q pageQuery, problem string) {
	q.Limit = defaultPageKeys
	q.Bytes = maxPageBytes
	others := false // a range parameter was given
	parameters, problem := parseURLQuery(r)
	if problem != "" {
		return q, problem
	}
	for name, texts := range parameters {
		text := texts[0]
		others = others || name != "key" && name != "quorum" && name != sessionParameter
		switch {
		case name == "key":
			q.Keys = texts
		case len(texts) > 1:
			return q, fmt.Sprintf("%.100s is given %d times", name, len(texts))
		case name == "prefix":
			q.Prefix = text
		case name == "delimiter":
			q.Delimiter = text
		case name == "after":
			q.After = text
		case name == "end":
			q.End = text
		case name == "after-prefix", name == "end-prefix": // they depend on prefix
		case name == "limit" && text == "":
		case name == "limit":
			var err error
			if q.Limit, err = strconv.Atoi(text); err != nil || q.Limit < 1 || q.Limit > maxPageKeys {
				return q, fmt.Sprintf("limit is %.100q; a whole number from 1 to %d is expected", text, maxPageKeys)
			}
		case (name == "values" || name == "reverse" || name == "partial") && text != "true" && text != "false":
			return q, fmt.Sprintf("%s is %.100q; true or false is expected", name, text)
		case name == "values":
			q.Values = text == "true"
		case name == "partial":
			q.Partial = text == "true"
		case name == "reverse":
			q.Reverse = text == "true"
		case name == "quorum" && (strings.EqualFold(text, "true") || strings.EqualFold(text, "false")):
			q.quorum = strings.EqualFold(text, "true")
		case name == "quorum":
			return q, fmt.Sprintf("quorum is %.100q; true or false is expected", text)
		case name == sessionParameter && text == sessionAsCookie:
			q.cookie = true
		case name == sessionParameter:
			return q, fmt.Sprintf("session is %.100q; cookie is expected", text)
		default:
			return q, fmt.Sprintf("%.100q is not a parameter of a listing; the parameters are prefix, delimiter, after, after-prefix, "+
				"end, end-prefix, reverse, limit, values, partial, key, quorum and session. "+
				"Encode an ampersand in a value as %%26", name)
		}
	}
	if q.Keys != nil {
		if others {
			return q, "key cannot be combined with any parameter other than quorum and session"
		}
		problem = q.prepareKeys()
		return q, problem
	}
	if parameters.Has("after-prefix") {
		if q.After != "" {
			return q, "after and after-prefix cannot be combined"
		}
		q.After = q.Prefix + parameters.Get("after-prefix")
	}
	if parameters.Has("end-prefix") {
		if q.End != "" {
			return q, "end and end-prefix cannot be combined"
		}
		q.End = q.Prefix + parameters.Get("end-prefix")
	}
	return q, ""
}

// prepareKeys makes q a read of q.Keys, and returns the reason if they are invalid.
func (q *pageQuery) prepareKeys() (problem string) {
	if slices.ContainsFunc(q.Keys, shard.IsSystemKey[string]) {
		return reservedKeyMessage
	}
	slices.Sort(q.Keys)
	q.Keys = slices.Compact(q.Keys)
	q.Limit = len(q.Keys)
	q.Bytes = maxSnapshotBytes
	q.Values = true
	return ""
}

// formatBound returns the query parameter for a bound of the listing, followed by an ampersand. If the key begins with
// the query's prefix, the parameter has only the rest of the key, so that long keys fit into a request.
func (q *pageQuery) formatBound(name, key string) string {
	if rest, within := strings.CutPrefix(key, q.Prefix); within && q.Prefix != "" {
		name, key = name+"-prefix", rest
	}
	return name + "=" + url.QueryEscape(key) + "&"
}

// nextPageURL returns the URL of the page that follows the given key.
func (q *pageQuery) nextPageURL(lastKey string) string {
	link := listingPath + "?"
	after := lastKey
	end := q.End
	if q.Reverse {
		after, end = q.After, lastKey
	}
	if after != "" && after >= q.Prefix {
		link += q.formatBound("after", after)
	}
	if end != "" {
		link += q.formatBound("end", end)
	}
	link += "limit=" + strconv.Itoa(q.Limit)
	if q.Prefix != "" {
		link += "&prefix=" + url.QueryEscape(q.Prefix)
	}
	if q.Delimiter != "" {
		link += "&delimiter=" + url.QueryEscape(q.Delimiter)
	}
	if q.Reverse {
		link += "&reverse=true"
	}
	if q.Partial {
		link += "&partial=true"
	}
	if q.Values {
		link += "&values=true"
	}
	if q.quorum {
		link += "&quorum=true"
	}
	return link
}

func (h *listHandler) serveListing(w http.ResponseWriter, r *http.Request, _ httprouter.Params) {
	if isWatchRequest(r) {
		h.serveWatch(w, r, nil)
		return
	}
	q, problem := parsePageQuery(r)
	if problem != "" {
		writeError(w, r, http.StatusBadRequest, problem)
		return
	}
	if q.Keys != nil && !h.authorizeKeys(w, r, q.Keys) {
		return
	}
	var session cookieSession
	opts := requestOptions{form: &listingForm, cookie: q.cookie, quorum: q.quorum, hasQuorum: q.quorum}
	if texts, ok := h.readCausalMetadata(w, r, &session, &opts); ok {
		q.quorum = opts.quorum
		h.servePage(w, r, q, texts, &session)
	}
}

// servePage responds to a listing or a read of several keys. texts holds the client's tokens.
func (h *listHandler) servePage(w http.ResponseWriter, r *http.Request, q pageQuery, texts string, session *cookieSession) {
	q.quorum = q.quorum || h.engine.requireQuorum
	q.fields.tag = prefersTags(r)
	q.fields.revision = prefersRevisions(r)
	q.Partial = q.Partial && !q.quorum
	if q.Keys == nil {
		leave, ok := h.busy.tryAcquire(r)
		if !ok {
			writeUnavailable(w, r, "Too many listings are in progress; try again later")
			return
		}
		defer leave()
	}
	begin := time.Now()
	b := &pageBuilder{engine: h.engine, query: q, tokens: texts, deadline: begin.Add(pageTimeout), memory: h.responses.NewReservation()}
	b.memory.Request = r
	defer b.memory.Release()
	build := b.build
	if q.quorum {
		b.firstRead = h.firstReads.NewReservation()
		build = b.buildWithQuorum
	}
	problem, c := build(r.Context())
	defer c.release()
	traceListingRequests(w, b)
	h.engine.requests.recordCompleted(wire.OpList, c, time.Since(begin))
	switch {
	case problem != "":
		writeUnavailable(w, r, problem)
	case c.response.Status != wire.StatusAnswered:
		h.writeRejection(w, r, wire.OpList, c)
	case q.Keys != nil && b.more:
		writeError(w, r, http.StatusRequestEntityTooLarge, "The values are too large in total; request fewer keys at a time")
	case q.Keys != nil && b.torn:
		writeUnavailable(w, r, "A consistent snapshot of these keys is not available: a node is behind the others; try again later")
	case b.torn && !q.Partial:
		writeUnavailable(w, r, explainTornPage(q.quorum))
	default:
		session.setResponseCookie(w, r, b.token)
		h.writePage(w, b)
	}
}

// explainTornPage returns the error text for a torn page. A quorum read ignores partial=true, so it is not suggested there.
func explainTornPage(isQuorumRead bool) string {
	const text = "A consistent page is not available: a node is behind the others, or the keys change too fast. " +
		"Try again later or with a lower limit"
	if isQuorumRead {
		return text
	}
	return text + ", or send partial=true to accept a torn page"
}

// readCausalMetadata returns the request's causal-metadata, and parses the other fields of the body into opts. If the
// body or the causal-metadata is invalid, it writes the error response and returns false.
func (h *listHandler) readCausalMetadata(w http.ResponseWriter, r *http.Request, session *cookieSession, opts *requestOptions) (texts string, ok bool) {
	decoded, b := h.decoded.NewReservation(), h.newBodyBuffer()
	defer decoded.Release()
	defer b.release()
	if err := b.readJSONObject(r, bodyOverhead, &decoded, plainRequestEstimator, opts.parseBodyField); err != nil {
		writeBodyError(w, r, err)
		return "", false
	}
	texts = opts.readTokens(h.engine, r, session)
	return texts, opts.validateOrSendError(w, r)
}

func (h *listHandler) writePage(w http.ResponseWriter, b *pageBuilder) {
	buf := getBuffer()
	defer putBuffer(buf)
	out := append((*buf)[:0], `{"message":"Keys retrieved successfully",`...)
	if b.query.Values {
		out = append(out, `"entries":[`...)
	} else {
		out = append(out, `"keys":[`...)
	}
	if len(b.token) > 0 {
		w.Header()[tokenHeader] = []string{string(b.token)}
	}
	setNoQuorumHeader(w, b.noQuorum && !b.query.quorum)
	body := &chunkedResponse{w: w}
	children := b.takeChildren()
	for i := range b.entries {
		if i > 0 {
			out = append(out, ',')
		}
		if e := &b.entries[i]; b.query.Values {
			out = bufferOrWriteEntry(body, out, e, b.query.fields)
		} else {
			out = bufferOrWriteValue(body, appendKey(out, e.Key), nil)
		}
	}
	if b.query.Delimiter != "" {
		out = append(out, `],"prefixes":[`...)
	}
	for i, child := range children {
		if i > 0 {
			out = append(out, ',')
		}
		out = bufferOrWriteValue(body, appendKey(out, child), nil)
	}
	out = append(out, ']')
	if b.query.quorum {
		out = append(out, committedField...)
	}
	if b.query.Partial {
		out = append(out, `,"torn":true`...)
	}
	if b.more {
		out = append(out, `,"next":`...)
		out = appendJSONString(out, b.query.nextPageURL(b.lastKey))
	}
	*buf = append(appendCausalTokenField(out, &core.Response{Token: b.token}), '}')
	body.finish(*buf)
}
