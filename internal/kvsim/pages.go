package kvsim

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/page"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/netsim"
)

// The state machine returns a listing in parts, each from one shard. The simulated node that received the client's
// request assembles the parts into a page, with the same code as a real node.

const (
	// firstPartRequestID is the first request ID used for parts, well above the IDs of client requests.
	firstPartRequestID core.RequestID = 1 << 40
	// pageTimeout is the time after which a page is returned with the keys collected so far.
	pageTimeout = 500 * netsim.Millisecond
	// movedPause is the delay before a page restarts, to let the nodes agree on slot ownership.
	movedPause = 25 * netsim.Millisecond
	// completionTimeout is how long a page waits for the writes that its values depend on.
	completionTimeout = 2 * netsim.Second
	// maxPageIterations is far more than a page needs when all its parts are available at once.
	maxPageIterations = 1000
	// maxPageRounds is the maximum number of rounds in which a page fetches later changes, under the limits modifier.
	maxPageRounds = 2
	// tornPage is the Reason of a page that is not causally complete.
	tornPage = "torn"
)

// pendingPage is a page that a server is assembling.
type pendingPage struct {
	number  int32 // plan index of the operation
	request *core.Request
	since   netsim.Time
	page    *page.Page
	asked   []core.RequestID // by page source, the request in flight; zero if none
	closes  netsim.Time      // deadline for causal completion; zero while still collecting keys
	after   core.Position
	resumes netsim.Time // when the page restarts; zero if no restart is pending
	failed  *core.Response
	waits   []core.RequestID // watch requests, one per shard; the page starts when one returns
	changed bool             // one of them has returned
}

// receiveListing handles a client's request for a page.
func (s *server) receiveListing(now netsim.Clock, opIndex int32, request *core.Request, out *netsim.Outbox[Packet]) {
	l := &pendingPage{number: opIndex, request: request, since: now.Mono}
	s.restartPage(l)
	s.shell.listings = append(s.shell.listings, l)
	if len(request.Value) > 0 {
		out.Probe(probeNextPage)
	}
	if s.run.plan[opIndex].Waits && request.Member != "" && s.machine.Configuration() != nil { // otherwise there is already something to return
		s.awaitWatchEvent(now, l, out)
	}
	s.advancePages(now, out)
}

// restartPage starts or restarts a page.
func (s *server) restartPage(l *pendingPage) {
	c := s.machine.Configuration()
	q := l.pageQuery(&s.run.plan[l.number])
	if q.Since != nil && c != nil && l.request.Member != "" {
		q.Since, _ = page.ParseWatchPosition(c, l.request.Member)
		q.Since.Expired = hlc.Time(binary.BigEndian.Uint64(l.request.Value))
	}
	if r := s.run; r.scenario.VariesSettings {
		q.Rounds = 1 + int(r.seed.Draw("rounds of a page", uint64(s.index))%maxPageRounds)
	}
	l.page = page.New(c, q, l.request.Tokens)
	l.asked, l.closes, l.resumes = make([]core.RequestID, len(l.page.Sources)), 0, 0
}

// advancePages advances all pages as far as possible without waiting.
func (s *server) advancePages(now netsim.Clock, out *netsim.Outbox[Packet]) {
	if s.shell.advancing || len(s.shell.listings) == 0 {
		return
	}
	s.shell.advancing = true
	for _, l := range slices.Clone(s.shell.listings) {
		if !s.advancePage(now, l, out) {
			continue
		}
		s.shell.listings = slices.DeleteFunc(s.shell.listings, func(other *pendingPage) bool { return other == l })
		s.sendPage(l, out)
	}
	s.shell.advancing = false
	wake := netsim.Time(s.waits.wake)
	for _, l := range s.shell.listings {
		if l.after > s.durable {
			continue // waiting for a sync
		}
		if l.resumes != 0 {
			wake = min(wake, l.resumes)
		}
		if l.closes != 0 {
			wake = min(wake, l.closes)
		}
	}
	out.WakeAt(s.flushBatches(now, wake, out))
}

// awaitWatchEvent asks all shards to report their next change, as a real node does for watchers.
func (s *server) awaitWatchEvent(now netsim.Clock, l *pendingPage, out *netsim.Outbox[Packet]) {
	for i := range l.page.Sources {
		if l.waits = append(l.waits, 0); l.page.Sources[i].NeedsQuery() { // otherwise the shard has none of the keys
			l.waits[i] = firstPartRequestID + core.RequestID(s.shell.partRequests)
			s.shell.partRequests++
		}
	}
	for i, id := range slices.Clone(l.waits) {
		if l.changed {
			return // a node that knows of a change responds at once
		}
		if id == 0 {
			continue
		}
		source := &l.page.Sources[i]
		question := l.page.NextQuery(source)
		question.Since.Wait = true
		out.Probe(probeWaitsForChange)
		s.step(now, core.Input{Kind: core.InputRequest, Request: core.Request{
			ID: id, Op: wire.OpList, Shard: source.Shard, Value: wire.AppendListing(nil, &question),
		}}, out)
	}
}

// cancelPartRequests cancels the given requests for parts of a listing.
func (s *server) cancelPartRequests(now netsim.Clock, ids []core.RequestID, out *netsim.Outbox[Packet]) {
	for _, id := range ids {
		if id != 0 {
			s.step(now, core.Input{Kind: core.InputCancel, Request: core.Request{ID: id}}, out)
		}
	}
}

// advancePage advances a page and reports whether it is finished.
func (s *server) advancePage(now netsim.Clock, l *pendingPage, out *netsim.Outbox[Packet]) (over bool) {
	if len(l.waits) > 0 {
		if !l.changed {
			return false
		}
		s.cancelPartRequests(now, l.waits, out)
		l.waits = nil
		s.restartPage(l)
	}
	if l.resumes != 0 && now.Mono >= l.resumes {
		out.Probe(probePageAnew)
		s.restartPage(l)
	}
	for range maxPageIterations {
		late := now.Mono >= l.since+pageTimeout && l.page.MayEndEarly() && s.run.plan[l.number].Kind != listChanges // watch events are all or nothing
		if l.closes != 0 && now.Mono >= l.closes {
			s.abandonCausalCompletion(now, l, out)
		}
		if l.after > s.durable && l.failed == nil {
			return false // this node's part must be durable before a request reveals it to another node
		}
		for i := range l.asked {
			if l.resumes == 0 && l.failed == nil && l.asked[i] == 0 && l.page.Sources[i].NeedsQuery() && (!late || l.closes != 0) {
				s.requestPart(now, l, i, out)
			}
		}
		if l.failed != nil {
			return true
		}
		if l.resumes != 0 || slices.ContainsFunc(l.asked, func(id core.RequestID) bool { return id != 0 }) {
			return false
		}
		follows := s.run.plan[l.number].Kind == listChanges // for watches, a real node also proceeds after each part
		if !late && !follows && slices.ContainsFunc(l.page.Sources, func(s page.ShardSource) bool { return s.NeedsQuery() }) {
			continue // the last part had no keys
		}
		if !l.page.MergeResponses(late) {
			return true
		}
	}
	panic("a page asks for parts without end, though each is there at once")
}

// abandonCausalCompletion stops waiting for the shards that have not returned the later changes which the page's values
// may depend on.
func (s *server) abandonCausalCompletion(now netsim.Clock, l *pendingPage, out *netsim.Outbox[Packet]) {
	for i, id := range l.asked {
		if id != 0 {
			s.step(now, core.Input{Kind: core.InputCancel, Request: core.Request{ID: id}}, out)
			l.page.MarkChangesUnavailable(&l.page.Sources[i])
			l.asked[i] = 0
		}
	}
	if s.run.plan[l.number].Kind == listChanges {
		l.failed = &core.Response{Status: wire.StatusNoAnswer}
	}
}

func (s *server) requestPart(now netsim.Clock, l *pendingPage, source int, out *netsim.Outbox[Packet]) {
	question := l.page.NextQuery(&l.page.Sources[source])
	if question.Since != nil && l.closes == 0 {
		l.closes = now.Mono + completionTimeout
		out.Probe(probePageCloses)
	}
	l.asked[source] = firstPartRequestID + core.RequestID(s.shell.partRequests)
	s.shell.partRequests++
	s.step(now, core.Input{Kind: core.InputRequest, Request: core.Request{
		ID: l.asked[source], Op: wire.OpList, Shard: l.page.Sources[source].Shard, Tokens: l.page.Tokens(), Value: wire.AppendListing(nil, &question),
	}}, out)
}

// handlePartResponse adds one shard's part of a listing, as returned by the machine, to the page that requested it.
func (s *server) handlePartResponse(now netsim.Clock, response *core.Response) {
	for _, l := range s.shell.listings {
		if at := slices.Index(l.waits, response.ID); at >= 0 {
			if l.waits[at], l.changed = 0, true; response.Status == wire.StatusAnswered {
				question := l.page.NextQuery(&l.page.Sources[at])
				question.Since.Wait = true
				s.run.checkRules(atPart, observation{server: s, response: response, number: l.number, question: &question})
			}
			return
		}
		source := slices.Index(l.asked, response.ID)
		if source < 0 {
			continue
		}
		l.asked[source] = 0
		from := &l.page.Sources[source]
		if response.Status == wire.StatusMoved || response.Status == wire.StatusNoShard {
			if now.Mono < l.since+pageTimeout {
				l.resumes = now.Mono + movedPause
				clear(l.asked)
				return
			}
		}
		question := l.page.NextQuery(from)
		if question.Since != nil && response.Status != wire.StatusAnswered && s.run.plan[l.number].Kind != listChanges {
			l.page.MarkChangesUnavailable(from)
			return
		}
		if response.Status != wire.StatusAnswered {
			failed := *response
			l.failed = &failed
			return
		}
		s.run.checkRules(atPart, observation{server: s, response: response, number: l.number, question: &question})
		if err := from.AddResponse(s.run.buffers.arena.clone(response.Value), s.run.buffers.arena.clone(response.Have), response.Clock); err != nil {
			panic(fmt.Errorf("a part of a listing does not decode: %w", err))
		}
		l.page.MergeToken(string(response.Token))
		l.after = max(l.after, response.After)
		return
	}
}

// sendPage sends the page to the client.
func (s *server) sendPage(l *pendingPage, out *netsim.Outbox[Packet]) {
	response := core.Response{ID: core.RequestID(l.number) + 1, Status: wire.StatusAnswered, After: l.after}
	if l.failed != nil {
		response.Status, response.Reason = l.failed.Status, l.failed.Reason
		response.After = max(response.After, l.failed.After)
	} else {
		var text []byte
		for _, e := range l.page.Entries() {
			if s.run.plan[l.number].Kind == listChanges {
				text = wire.AppendChange(text, &e)
			} else {
				text = wire.AppendEntry(text, string(e.Key), e.Value, e.Expires)
			}
		}
		if s.run.plan[l.number].Kind == listChanges {
			response.Clock = l.page.WatchPosition().Expired
		}
		up, more, token := l.page.RangeEndAndToken()
		response.Value, response.Token = wire.AppendPartEnd(text, up, !more), token
		if l.page.MayLackDependencies() {
			response.Reason = tornPage
			out.Probe(probePageTorn)
		}
	}
	f := &s.run.opStates[l.number]
	f.replies++
	out.Send(s.run.clientNode(s.run.plan[l.number].Client), Packet{response: &clientResponse{response: response, life: s.life}}, netsim.Position(response.After))
}

// dropListing discards a page whose client has disconnected.
func (s *server) dropListing(now netsim.Clock, opIndex int32, out *netsim.Outbox[Packet]) {
	at := slices.IndexFunc(s.shell.listings, func(l *pendingPage) bool { return l.number == opIndex })
	if at < 0 {
		return // an earlier process received the request
	}
	l := s.shell.listings[at]
	s.shell.listings = slices.Delete(s.shell.listings, at, at+1)
	s.cancelPartRequests(now, slices.Concat(l.asked, l.waits), out)
}

// pageQuery returns the page query for an operation.
func (l *pendingPage) pageQuery(o *Operation) page.Query {
	q := page.Query{Prefix: l.request.Key, After: string(l.request.Value), Limit: l.request.Count, Bytes: o.Bytes, Values: !o.OmitValues}
	if q.Keys = o.namedKeys(); q.Keys != nil {
		q.Prefix, q.Limit = "", len(q.Keys)
	}
	if o.Kind == listChanges {
		q.After, q.Since = "", &page.WatchPosition{}
	}
	return q
}
