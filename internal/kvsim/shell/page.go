package shell

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/page"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/netsim"
)

const (
	// FirstPartID is the first ID of the requests that fetch one shard's part of a page. It is far above the IDs of
	// client requests.
	FirstPartID core.RequestID = 1 << 40
	// PageTimeout is the time after which a page no longer restarts, and may be returned with the keys collected so far.
	PageTimeout = 500 * netsim.Millisecond
	// movedPause is the delay before a page restarts, to let the nodes agree on slot ownership.
	movedPause = 25 * netsim.Millisecond
	// restartGrace is how long tombstone collection stays paused for a watcher that has missed deletions to start again.
	restartGrace = 250 * netsim.Millisecond
	// maxPageIterations is far more than a page needs when all its parts are available at once.
	maxPageIterations = 1000
	// partWindow is page.Query.Window.
	partWindow = 1 << 20
)

// The coverage probes that a node reaches while it assembles a page.
const (
	ProbeNextPage       = "listing.next_page"
	ProbePageRestarted  = "listing.begun_anew"
	ProbePageCloses     = "listing.closes"
	ProbePageTorn       = "listing.torn"
	ProbePartsOverlap   = "changes.parts_overlap"
	ProbeWaitsForChange = "changes.awaited"
)

// Pages assembles the pages of listings and watches from the parts that the shards return, with the same code as a real
// node.
type Pages struct {
	Machine *core.Machine
	// Step passes an input to Machine. It must pass each response with an ID from FirstPartID on to HandlePart.
	Step    func(now netsim.Clock, input core.Input, out *Outbox)
	Respond func(r *Response, out *Outbox)

	CompletionTimeout netsim.Time // how long a page waits for each response to a query for changes
	EndsEarly         bool        // after PageTimeout, a page may cover less than the requested range

	pending   []*pendingPage
	parts     core.RequestID // number of parts requested so far
	durable   core.Position
	advancing bool        // Advance is running
	graceEnds netsim.Time // see restartGrace
}

// pendingPage is a page that is being assembled.
type pendingPage struct {
	*page.Page
	configuration *view.Configuration

	request    *Request
	tokens     string // those of the request and, for a strong page, of its barrier
	since      netsim.Time
	requested  []requestedPart // the requests in flight
	progressed netsim.Time     // when a shard last returned changes, or zero
	answered   int             // how often one has
	completing bool            // the page has queried a shard for changes
	after      core.Position   // the parts so far depend on the log up to here
	resumes    netsim.Time     // when the page restarts; zero if no restart is pending
	failure    *core.Response
	waits      []core.RequestID // by source, the requests for the next change; the page starts when one returns
	waitEnded  netsim.Time      // when the wait for the next change ended, or zero
	changed    bool             // one of them has returned
	reading    *core.Response   // the response to readWithQuorum
	restarted  bool             // it is for a watcher that starts again after missing deletions
	snapshot   *snapshot        // if not nil, waits holds barriers instead, and all must return
}

// Len returns the number of pending pages.
func (ps *Pages) Len() int { return len(ps.pending) }

// DependsOnDisk reports whether a request is for a pending page of which a part had to be durable first.
func (ps *Pages) DependsOnDisk(id core.RequestID) bool {
	return slices.ContainsFunc(ps.pending, func(p *pendingPage) bool { return p.request.ID == id && p.after != 0 })
}

// Progress returns the number of completed queries for changes of a request's page, and the time of the last.
func (ps *Pages) Progress(id core.RequestID) (queries int, at netsim.Time) {
	for _, p := range ps.pending {
		if p.request.ID == id {
			return p.answered, p.progressed
		}
	}
	return 0, 0
}

// WaitEnded returns when the wait of a watch for the next change ended, and its page began. It returns zero for any other
// request.
func (ps *Pages) WaitEnded(id core.RequestID) netsim.Time {
	for _, p := range ps.pending {
		if p.request.ID == id {
			return p.waitEnded
		}
	}
	return 0
}

// PausesCollection reports whether the node must delay tombstone collection, for a snapshot or for a watcher that
// starts again. A real node restarts a watcher within one stream, whereas here the client sends another request.
func (ps *Pages) PausesCollection(now netsim.Clock) bool {
	return now.Mono < ps.graceEnds || slices.ContainsFunc(ps.pending, func(p *pendingPage) bool { return p.snapshot != nil || p.restarted })
}

// Start adds the page for a request. The caller must then call Advance.
func (ps *Pages) Start(now netsim.Clock, r *Request, out *Outbox) {
	p := &pendingPage{request: r, tokens: r.Tokens, since: now.Mono, restarted: r.Watch != nil && r.Watch.Token == "" && now.Mono < ps.graceEnds}
	ps.restart(p)
	ps.pending = append(ps.pending, p)
	if r.Query.After != "" || r.Watch != nil {
		out.Probe(ProbeNextPage)
	}
	if r.Quorum {
		ps.readWithQuorum(now, p, out)
	}
	if r.Snapshot && ps.Machine.Configuration() != nil {
		ps.runBarriers(now, p, out)
	}
	if w := r.Watch; w != nil && w.Waits && w.Token != "" && ps.Machine.Configuration() != nil { // otherwise there is already something to return
		ps.awaitChange(now, p, out)
	}
}

// restart starts or restarts a page.
func (ps *Pages) restart(p *pendingPage) {
	c := ps.Machine.Configuration()
	q := p.request.Query
	tokens := p.tokens
	if w := p.request.Watch; w != nil {
		q.Since = &page.WatchPosition{}
		if c != nil && w.Token != "" {
			q.Since, _ = page.ParseWatchPosition(c, w.Token)
		}
		q.OwnKeys = !p.request.Snapshot
		if session := page.SessionOfID(w.Token); session != "" {
			tokens += "," + session
		}
	}
	if s := p.snapshot; s != nil {
		c = s.configuration
		q.Least = &s.start
	}
	// Even the few keys of a run are fetched in several ranges.
	q.Window = partWindow
	q.SplitParts = 1
	p.Page = page.New(c, q, tokens)
	p.configuration = c
	p.requested = nil
	p.completing = false
	p.resumes = 0
}

// Advance continues all pages as far as possible without waiting. durable is the position up to which the node's disk
// is durable. It returns false if there are no pages, or if it was called from a step that it has caused.
func (ps *Pages) Advance(now netsim.Clock, durable core.Position, out *Outbox) bool {
	if ps.advancing || len(ps.pending) == 0 {
		return false
	}
	ps.advancing, ps.durable = true, durable
	for again := true; again; { // a step for one page may return a part of another
		before := ps.parts
		for _, p := range slices.Clone(ps.pending) {
			if ps.advance(now, p, out) {
				ps.pending = slices.DeleteFunc(ps.pending, func(other *pendingPage) bool { return other == p })
				r := p.response(out)
				if r.Status == wire.StatusUncovered && p.request.Watch != nil && p.snapshot == nil {
					ps.graceEnds = now.Mono + restartGrace
				}
				ps.Respond(r, out)
			}
		}
		again = ps.parts != before
	}
	ps.advancing = false
	return true
}

// WakeAt returns when Advance must be called again, or latest if that is earlier.
func (ps *Pages) WakeAt(latest netsim.Time) netsim.Time {
	for _, p := range ps.pending {
		if p.after > ps.durable { // it waits for a sync
			continue
		}
		if p.resumes != 0 {
			latest = min(latest, p.resumes)
		}
		for i := range p.requested {
			if at := p.requested[i].deadline; at != 0 {
				latest = min(latest, at)
			}
		}
	}
	return latest
}

// advance requests the parts that a page still needs, and reports whether the page is finished.
func (ps *Pages) advance(now netsim.Clock, p *pendingPage, out *Outbox) bool {
	if len(p.waits) > 0 {
		if !p.changed {
			return false
		}
		ps.cancelParts(now, out, p.waits...)
		if p.waits = nil; p.failure != nil || p.isStrongRead() {
			return true
		}
		if p.snapshot == nil && p.request.Watch != nil {
			p.waitEnded = now.Mono
		}
		ps.restart(p)
	}
	if p.resumes != 0 && now.Mono >= p.resumes {
		out.Probe(ProbePageRestarted)
		ps.restart(p)
	}
	watches := p.request.Watch != nil // watch events are all or nothing, and a real node proceeds after each part
	for range maxPageIterations {
		late := ps.EndsEarly && !watches && now.Mono >= p.since+PageTimeout && p.MayEndEarly()
		ps.cancelOverdueParts(now, p, out)
		if p.after > ps.durable && p.failure == nil {
			return false // this node's part must be durable before a request reveals it to another node
		}
		for i := 0; i < len(p.Sources) && (!late || p.completing); i++ {
			ps.requestParts(now, p, &p.Sources[i], out)
		}
		switch {
		case p.failure != nil:
			return true
		case p.resumes != 0 || len(p.requested) > 0:
			return false
		case !late && !watches && slices.ContainsFunc(p.Sources, func(s page.ShardSource) bool { return s.NeedsQuery() }): // the last part had no keys
		case !p.MergeResponses(late):
			return true
		case p.snapshot != nil:
			p.snapshot.drained = append(p.snapshot.drained, p.DrainChanges()...)
		}
	}
	panic("a page keeps requesting parts, although each is returned at once")
}

// response returns the response for a finished page.
func (p *pendingPage) response(out *Outbox) *Response {
	if p.snapshot != nil && p.failure == nil && p.MayLackDependencies() {
		p.failure = &core.Response{Status: wire.StatusUncovered}
	}
	if f := p.failure; f != nil {
		return &Response{Response: core.Response{ID: p.request.ID, Status: f.Status, Reason: f.Reason, After: max(p.after, f.After)}}
	}
	r := &Response{Response: core.Response{ID: p.request.ID, Status: wire.StatusAnswered, After: p.after}, Entries: p.Entries()}
	if p.isStrongRead() {
		r.Entries = entriesOf(p.reading.Value)
		r.Token = p.reading.Token
		return r
	}
	if s := p.snapshot; s != nil {
		r.Entries = append(s.drained, r.Entries...)
		r.Barrier = !s.stale
	}
	r.End, r.More, r.Token = p.RangeEndAndToken()
	if p.request.Watch != nil {
		position := p.WatchPosition()
		r.Clock = position.Expired
		r.EventID = position.ResumeID(p.configuration, string(r.Token))
	}
	r.Torn = p.MayLackDependencies()
	if r.Torn {
		out.Probe(ProbePageTorn)
	}
	return r
}

// Cancel discards the page for a request whose client has disconnected, and reports whether there was one.
func (ps *Pages) Cancel(now netsim.Clock, id core.RequestID, out *Outbox) bool {
	at := slices.IndexFunc(ps.pending, func(p *pendingPage) bool { return p.request.ID == id })
	if at < 0 {
		return false
	}
	p := ps.pending[at]
	ps.pending = slices.Delete(ps.pending, at, at+1)
	for _, part := range p.requested {
		ps.cancelParts(now, out, part.id)
	}
	ps.cancelParts(now, out, p.waits...)
	return true
}
