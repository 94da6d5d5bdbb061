package httpnode

import (
	"context"
	"net/http"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/httpnode/internal/budget"
)

// committedField confirms that a read was linearizable, or that a write was a command. A proxy may drop quorum=true, so a
// client must look for it.
const committedField = `,"committed":true`

// quorumHeader marks the response to a plain read at a node that has no quorum, and to an unconfirmed write.
const quorumHeader = "Sequitur-Quorum"

var noQuorumValue = []string{"none"}

func setNoQuorumHeader(w http.ResponseWriter, noQuorum bool) {
	if noQuorum {
		w.Header()[quorumHeader] = noQuorumValue
	}
}

// readWithQuorum sends the query of b to the leaders of the shards, for at most limit bytes. The caller must release
// the call.
func (b *pageBuilder) readWithQuorum(ctx context.Context, limit int) (c *machineCall, part wire.ListingPart) {
	q := &b.query
	query := wire.Listing{Prefix: q.Prefix, After: q.After, End: q.End, Keys: q.Keys, Values: true, Limit: limit}
	c = b.engine.pool.newCall()
	b.engine.submit(ctx, c, core.Request{Op: wire.OpList, Quorum: true, Tokens: b.tokens, Value: wire.AppendListing(nil, &query)})
	if c.response.Status == wire.StatusAnswered {
		part, _ = wire.ReadPart(c.response.Value) // this node has encoded it
	}
	return c, part
}

const noMemoryForRead = "This node has too little free memory for these values; request fewer keys at a time, or try again later"

// buildWithQuorum is like build, for a query with quorum=true.
func (b *pageBuilder) buildWithQuorum(ctx context.Context) (problem string, c *machineCall) {
	// The values arrive all at once, so their memory must be reserved first.
	limit := maxPageBytes
	if b.query.Keys != nil && !b.firstRead.TryGrow(maxPageBytes) {
		limit = budget.ConnectionMemory
	}
	defer b.firstRead.Release()
	c, part := b.readWithQuorum(ctx, limit)
	isShort := false // the limit is all that fits into memory
	for c.response.Status == wire.StatusAnswered && !part.Last && limit < maxSnapshotBytes {
		if isShort {
			return noMemoryForRead, c
		}
		wanted := min(4*limit, maxSnapshotBytes)
		if !b.memory.TryGrow(budget.BytesToReserve(wanted)) {
			return errorTextForClient(errBodyBusy), c
		}
		limit = b.engine.memory.roomForRead(wanted)
		isShort = limit < wanted
		c.release()
		c, part = b.readWithQuorum(ctx, limit)
	}
	switch {
	case c.response.Status != wire.StatusAnswered:
		return "", c
	case b.query.Keys == nil:
		b.tokens = string(c.response.Token)
		c.release()
		return b.build(ctx)
	case !b.memory.TryGrow(budget.BytesToReserve(len(c.response.Value))):
		return errorTextForClient(errBodyBusy), c
	}
	b.memory.Shrink(budget.BytesToReserve(len(c.response.Value)))
	for e, ok := part.Next(); ok; e, ok = part.Next() {
		b.entries = append(b.entries, e)
	}
	b.more = !part.Last
	b.token = slices.Clone(c.response.Token)
	return "", c
}
