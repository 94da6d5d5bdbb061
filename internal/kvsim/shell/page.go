package shell

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/page"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/netsim"
)

const (
	// firstShardRequestID is the first ID for the internal requests that fetch one shard's part of a key listing. It is
	// far above the IDs of client requests.
	firstShardRequestID core.RequestID = 1 << 40
	// completionTimeout is how long a page of a key listing waits for the writes that its values depend on. After that,
	// it is returned marked as torn (possibly inconsistent). The timeout is shorter than in production, like the other
	// timeouts of nodes and clients.
	completionTimeout = netsim.Second
)

// pendingListing is a page of a key listing that is being assembled from the responses of the shards.
type pendingListing struct {
	*page.Page
	id        core.RequestID
	requested []core.RequestID // by source, the request in flight, or zero
	deadline  netsim.Time      // for fetching dependencies; zero until that begins
	after     core.Position    // the parts so far depend on the log up to here
	failure   *Response
}

func (n *Node) startListing(now netsim.Clock, r *Request, out *netsim.Outbox[Packet]) {
	p := page.New(n.Machine.Configuration(), r.Query, r.Tokens)
	n.pages = append(n.pages, &pendingListing{Page: p, id: r.ID, requested: make([]core.RequestID, len(p.Sources))})
	n.advanceListings(now, out)
}

// advanceListings continues all pending key listings as far as possible without waiting, and sets the node's timer.
func (n *Node) advanceListings(now netsim.Clock, out *netsim.Outbox[Packet]) {
	if n.advancing {
		return
	}
	n.advancing = true
	for again := true; again; { // a step for one page may return a part of another
		before := n.parts
		for _, p := range slices.Clone(n.pages) {
			if n.advanceListing(now, p, out) {
				n.pages = slices.DeleteFunc(n.pages, func(other *pendingListing) bool { return other == p })
				n.respond(p.response(), out)
			}
		}
		again = n.parts != before
	}
	n.advancing = false
	wake := netsim.Time(n.output.WakeAt)
	for _, p := range n.pages {
		if p.deadline > now.Mono {
			wake = min(wake, p.deadline)
		}
	}
	out.WakeAt(wake)
}

// advanceListing requests the keys that a page of a listing still needs from the shards, and reports whether the page
// is finished.
func (n *Node) advanceListing(now netsim.Clock, p *pendingListing, out *netsim.Outbox[Packet]) bool {
	for {
		late := p.deadline != 0 && now.Mono >= p.deadline
		for i, id := range p.requested {
			if id != 0 && late {
				p.requested[i] = 0
				p.MarkChangesUnavailable(&p.Sources[i])
				n.cancelRequest(now, id, out)
			}
		}
		if p.failure == nil && p.after > n.durable {
			return false // no other node may learn of a local write before it is durable
		}
		for i := range p.Sources {
			if p.failure == nil && p.requested[i] == 0 && p.Sources[i].NeedsQuery() {
				n.requestKeysFromShard(now, p, i, out)
			}
		}
		switch {
		case p.failure != nil:
			return true
		case slices.Max(p.requested) != 0:
			return false
		case slices.ContainsFunc(p.Sources, func(s page.ShardSource) bool { return s.NeedsQuery() }): // the last part had no keys
		case !p.MergeResponses(false):
			return true
		}
	}
}

func (n *Node) requestKeysFromShard(now netsim.Clock, p *pendingListing, source int, out *netsim.Outbox[Packet]) {
	query := p.NextQuery(&p.Sources[source])
	if query.Since != nil && p.deadline == 0 {
		p.deadline = now.Mono + completionTimeout
	}
	p.requested[source] = firstShardRequestID + n.parts
	n.parts++
	n.step(now, core.Input{Kind: core.InputRequest, Request: core.Request{
		ID: p.requested[source], Op: wire.OpList, Shard: p.Sources[source].Shard, Tokens: p.Tokens(), Value: wire.AppendListing(nil, &query),
	}}, out)
}

// handleShardResponse adds one shard's response to the page of the key listing that requested it. It does nothing if
// that page is no longer pending.
func (n *Node) handleShardResponse(r *core.Response) {
	for _, p := range n.pages {
		i := slices.Index(p.requested, r.ID)
		if i < 0 {
			continue
		}
		switch source := &p.Sources[i]; {
		case r.Status == wire.StatusAnswered:
			if err := source.AddResponse(slices.Clone(r.Value), slices.Clone(r.Have), r.Clock); err != nil {
				panic(fmt.Errorf("decoding a shard's response to a key listing: %w", err))
			}
			p.MergeToken(string(r.Token))
			p.after = max(p.after, r.After)
		case p.NextQuery(source).Since != nil:
			p.MarkChangesUnavailable(source)
		default:
			p.failure = &Response{Response: core.Response{ID: p.id, Status: r.Status, Reason: r.Reason}}
		}
		p.requested[i] = 0
	}
}

func (p *pendingListing) response() *Response {
	if p.failure != nil {
		return p.failure
	}
	_, _, token := p.RangeEndAndToken()
	return &Response{Response: core.Response{ID: p.id, Status: wire.StatusAnswered, After: p.after, Token: token}, Entries: p.Entries(), Torn: p.MayLackDependencies()}
}

// cancelListing cancels the pending key listing with the given request ID, and reports whether there was one.
func (n *Node) cancelListing(now netsim.Clock, id core.RequestID, out *netsim.Outbox[Packet]) bool {
	at := slices.IndexFunc(n.pages, func(p *pendingListing) bool { return p.id == id })
	if at < 0 {
		return false
	}
	p := n.pages[at]
	n.pages = slices.Delete(n.pages, at, at+1)
	delete(n.clients, id)
	for _, part := range p.requested {
		if part != 0 {
			n.cancelRequest(now, part, out)
		}
	}
	return true
}
