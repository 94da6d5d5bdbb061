package shell

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/netsim"
)

// maxReadBytes limits the size of a strong read of several keys. No workload reaches it.
const maxReadBytes = 1 << 20

// isStrongRead reports whether the machine reads all keys itself, so that no page needs to be assembled.
func (p *pendingPage) isStrongRead() bool { return p.request.Quorum && len(p.request.Query.Keys) > 0 }

// readWithQuorum requests the keys of a strong read from the machine, or the token with which a strong page starts.
func (ps *Pages) readWithQuorum(now netsim.Clock, p *pendingPage, out *Outbox) {
	q := &p.request.Query
	query := wire.Listing{Prefix: q.Prefix, After: q.After, End: q.End, Keys: q.Keys, Values: true, Limit: maxReadBytes}
	p.waits = []core.RequestID{ps.nextPartID()}
	ps.Step(now, core.Input{Kind: core.InputRequest, Request: core.Request{
		ID: p.waits[0], Op: wire.OpList, Quorum: true, Tokens: p.tokens,
		Value: wire.AppendListing(nil, &query),
	}}, out)
}

// handleQuorumRead records the response to the request of readWithQuorum.
func (p *pendingPage) handleQuorumRead(r *core.Response, now netsim.Time) {
	if r.Status != wire.StatusAnswered {
		p.failure = r
		return
	}
	r.Value = slices.Clone(r.Value)
	p.reading, p.tokens, p.after, p.since = r, string(r.Token), r.After, now
}

// entriesOf returns the entries of an encoded wire.ListingPart.
func entriesOf(encoded []byte) (entries []wire.Entry) {
	part, err := wire.ReadPart(encoded)
	if err != nil {
		panic(fmt.Errorf("decoding the result of a strong read: %w", err))
	}
	for e, ok := part.Next(); ok; e, ok = part.Next() {
		entries = append(entries, e)
	}
	return entries
}
