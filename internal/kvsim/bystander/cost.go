package bystander

import (
	"fmt"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
)

const (
	// queriesPerShard allows for a barrier or a wait, the keys, and two rounds for missing dependencies.
	queriesPerShard = 4
	// partsPerKey allows for limits that are so low that each key, and each change of it, needs its own part.
	partsPerKey = 2
	// versionsPerKey is how many versions an owner may examine. It prefers a scan of recent writes that is up to four
	// times as long as one of the keys, and the parallel ranges of that scan overlap.
	versionsPerKey = 8

	bytesPerPart = 32  // its cursor
	bytesPerKey  = 512 // its entries, and the intent of a transaction
)

// cost measures one request, at the node that assembles its page. An owner examines a limited number of versions for
// each part, so the number of parts stands for its work.
type cost struct {
	queries      []core.RequestID // for the bystander's keys
	parts, bytes int              // of their responses
}

// addStep adds the parts that a step has requested or received.
func (c *cost) addStep(in *core.Input, out *core.Output) {
	if in.Kind == core.InputRequest && in.Request.Op == wire.OpList && selectsOwnKeys(in.Request.Value) {
		c.queries = append(c.queries, in.Request.ID)
	}
	for i := range out.Replies {
		if r := &out.Replies[i]; r.Status == wire.StatusAnswered && slices.Contains(c.queries, r.ID) {
			c.parts++
			c.bytes += len(r.Value)
		}
	}
}

func selectsOwnKeys(listing []byte) bool {
	q, err := wire.ReadListing(listing)
	return err == nil && slices.ContainsFunc(q.Selection(), func(s wire.Selector) bool { return strings.HasPrefix(s.Prefix, prefix) })
}

// check returns an error if the bystander's keys do not explain the cost.
func (c *cost) check(shards int, limits core.Limits) error {
	keys := len(allKeys())
	maxParts := queriesPerShard*shards + keys*max(partsPerKey, versionsPerKey/limits.WithDefaults().Changes)
	maxBytes := bytesPerPart*maxParts + bytesPerKey*keys
	if c.parts > maxParts || c.bytes > maxBytes {
		return fmt.Errorf("took %d parts with %d bytes, want at most %d parts and %d bytes for %d keys",
			c.parts, c.bytes, maxParts, maxBytes, keys)
	}
	return nil
}
