package shell

import (
	"fmt"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/page"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/netsim"
)

// requestedPart is a request for a part of a page.
type requestedPart struct {
	page.PartQuery
	id       core.RequestID
	sent     netsim.Time
	deadline netsim.Time // zero unless it is a query for changes
}

// awaitChange asks all shards to report their next change, as a real node does for watchers.
func (ps *Pages) awaitChange(now netsim.Clock, p *pendingPage, out *Outbox) {
	p.waits = make([]core.RequestID, len(p.Sources))
	for i := range p.Sources {
		if p.Sources[i].NeedsQuery() { // otherwise the shard has none of the keys
			p.waits[i] = ps.nextPartID()
		}
	}
	for i, id := range slices.Clone(p.waits) {
		if id == 0 || p.changed { // a node that knows of a change responds at once
			continue
		}
		query := p.NextQuery(&p.Sources[i])
		query.Since.Wait = true
		out.Probe(ProbeWaitsForChange)
		ps.Step(now, core.Input{Kind: core.InputRequest, Request: core.Request{
			ID: id, Op: wire.OpList, Shard: p.Sources[i].Shard, Value: wire.AppendListing(nil, &query),
		}}, out)
	}
}

func (ps *Pages) nextPartID() core.RequestID {
	ps.parts++
	return FirstPartID + ps.parts - 1
}

// cancelParts cancels the requests with the nonzero IDs.
func (ps *Pages) cancelParts(now netsim.Clock, out *Outbox, ids ...core.RequestID) {
	for _, id := range ids {
		if id != 0 {
			ps.Step(now, core.Input{Kind: core.InputCancel, Request: core.Request{ID: id}}, out)
		}
	}
}

// cancelOverdueParts stops waiting for the shards that have not responded to a query for changes in time. As in httpnode,
// the timeout applies to each query, so a page may take any time while its shards keep responding. It also cancels the
// queries that have become obsolete.
func (ps *Pages) cancelOverdueParts(now netsim.Clock, p *pendingPage, out *Outbox) {
	for _, part := range slices.Clone(p.requested) {
		if !part.IsObsolete() && part.deadline != 0 && now.Mono >= part.deadline {
			p.MarkChangesUnavailable(part.Source)
			if p.request.Watch != nil {
				p.failure = &core.Response{Status: wire.StatusNoAnswer}
			}
		}
	}
	for _, part := range slices.Clone(p.requested) {
		if part.IsObsolete() {
			p.requested = slices.DeleteFunc(p.requested, func(other requestedPart) bool { return other.id == part.id })
			ps.cancelParts(now, out, part.id)
		}
	}
}

// requestParts sends the queries that are due for one shard. It stops after one that this node responds to at once.
func (ps *Pages) requestParts(now netsim.Clock, p *pendingPage, source *page.ShardSource, out *Outbox) {
	for waits := true; waits && p.resumes == 0 && p.failure == nil; {
		query, ok := p.StartQuery(source)
		if !ok {
			return
		}
		part := requestedPart{PartQuery: query, id: ps.nextPartID(), sent: now.Mono}
		if query.Since != nil {
			part.deadline = now.Mono + ps.CompletionTimeout
			if !p.completing {
				p.completing = true
				out.Probe(ProbePageCloses)
			}
		}
		if slices.ContainsFunc(p.requested, func(other requestedPart) bool { return other.Source == source }) {
			out.Probe(ProbePartsOverlap)
		}
		p.requested = append(p.requested, part)
		ps.Step(now, core.Input{Kind: core.InputRequest, Request: core.Request{
			ID: part.id, Op: wire.OpList, Shard: source.Shard, Tokens: p.Tokens(), Value: wire.AppendListing(nil, &query.Listing),
		}}, out)
		waits = p.indexOfPart(part.id) >= 0
	}
}

func (p *pendingPage) indexOfPart(id core.RequestID) int {
	return slices.IndexFunc(p.requested, func(part requestedPart) bool { return part.id == id })
}

// HandlePart adds one shard's response to the page that requested it, if that page is still pending.
func (ps *Pages) HandlePart(now netsim.Clock, r core.Response) {
	for _, p := range ps.pending {
		if at := slices.Index(p.waits, r.ID); at >= 0 {
			p.waits[at], p.changed = 0, true
			if p.snapshot != nil {
				p.handleBarrier(&r)
			} else if p.request.Quorum {
				p.handleQuorumRead(&r, now.Mono)
			}
		}
		at := p.indexOfPart(r.ID)
		if at < 0 {
			continue
		}
		part := p.requested[at]
		p.requested = slices.Delete(p.requested, at, at+1)
		if part.deadline != 0 && r.Status == wire.StatusAnswered {
			p.answered, p.progressed = p.answered+1, now.Mono
		}
		switch {
		case part.IsObsolete():
		case r.Status == wire.StatusAnswered:
			if err := part.AddResponse(slices.Clone(r.Value), slices.Clone(r.Have), r.Clock, time.Duration(now.Mono-part.sent)); err != nil {
				panic(fmt.Errorf("decoding a shard's part of a page: %w", err))
			}
			p.MergeToken(string(r.Token))
			p.after = max(p.after, r.After)
		case (r.Status == wire.StatusMoved || r.Status == wire.StatusNoShard) && now.Mono < p.since+PageTimeout && p.snapshot == nil:
			p.resumes, p.requested = now.Mono+movedPause, nil
		case part.Since != nil && p.request.Watch == nil:
			p.MarkChangesUnavailable(part.Source)
		default:
			p.failure = &r
		}
	}
}
