package httpnode

import (
	"context"
	"net/http"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/httpnode/internal/budget"
)

// committedField confirms that a read was linearizable. Nodes of release 0.5.0 ignore quorum=true in a GET, so a client
// must look for it.
const committedField = `,"committed":true`

// quorumHeader marks the response to a plain read at a node that has no quorum.
const quorumHeader = "Sequitur-Quorum"

var noQuorumValue = []string{"none"}

func setNoQuorumHeader(w http.ResponseWriter, noQuorum bool) {
	if noQuorum {
		w.Header()[quorumHeader] = noQuorumValue
	}
}

// asksForCurrentRead reports whether an option is the way in which another database's clients request a consistent
// read. Ignoring it would return old data to a client that relies on the opposite.
func asksForCurrentRead(name, value string) bool {
	var buf [maxOptionName]byte
	value = strings.ToLower(value)
	switch string(normalizeOptionName(name, &buf)) {
	case "consistent", "consistentread", "linearizable", "strong":
		return !slices.Contains([]string{"false", "0", "no"}, value)
	case "consistency", "consistencylevel", "readconsistency", "readconcern":
		return !slices.Contains([]string{"false", "none", "any", "one", "weak", "stale", "eventual", "causal", "session", "local", "available", "default"}, value)
	case "r", "pr", "level": // these names have other uses too
		return slices.Contains([]string{"quorum", "all", "strong", "linearizable"}, value)
	case "serializable":
		return value == "false"
	}
	return false
}

// setReadOption parses one option of a read.
func (opts *requestOptions) setReadOption(kind optionKind, name, text string) {
	if kind == optQuorum {
		opts.setQuorum(text)
	} else if asksForCurrentRead(name, text) {
		opts.setQuorum("true")
	}
}

// readWithQuorum sends the query of b to the leaders of the shards, for at most limit bytes. The caller must release
// the call.
func (b *pageBuilder) readWithQuorum(ctx context.Context, limit int) (c *machineCall, part wire.ListingPart) {
	query := wire.Listing{Prefix: b.query.Prefix, Keys: b.query.Keys, Values: true, Limit: limit}
	c = b.engine.pool.newCall()
	b.engine.submit(ctx, c, core.Request{Op: wire.OpList, Quorum: true, Tokens: b.tokens, Value: wire.AppendListing(nil, &query)})
	if c.response.Status == wire.StatusAnswered {
		part, _ = wire.ReadPart(c.response.Value) // this node has encoded it
	}
	return c, part
}

// buildWithQuorum is like build, for a query with quorum=true.
func (b *pageBuilder) buildWithQuorum(ctx context.Context) (problem string, c *machineCall) {
	c, part := b.readWithQuorum(ctx, maxPageBytes)
	for limit := maxPageBytes; c.response.Status == wire.StatusAnswered && !part.Last && limit < maxSnapshotBytes; {
		// The values arrive all at once, so their memory must be reserved first.
		if limit = min(4*limit, maxSnapshotBytes); !b.memory.TryGrow(budget.BytesToReserve(limit)) {
			return errorTextForClient(errBodyBusy), c
		}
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
	for e, ok := part.Next(); ok; e, ok = part.Next() {
		b.entries = append(b.entries, e)
	}
	b.more, b.token = !part.Last, slices.Clone(c.response.Token)
	return "", c
}
