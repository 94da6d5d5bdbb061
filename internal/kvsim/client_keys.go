package kvsim

import (
	"encoding/binary"
	"fmt"
	"maps"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// This file holds a client's state about keys: the values that its conditions refer to, its position in a listing,
// and the replica that it maintains from watch events.

// recordValue records the value of a key that a response reveals.
func (c *client) recordValue(number int32, response *core.Response) {
	plan, f := &c.run.plan[number], &c.run.opStates[number]
	switch response.Status {
	case wire.StatusFound, wire.StatusUnmet:
		f.observed = string(response.Value)
	case wire.StatusCreated, wire.StatusReplaced:
		f.observed = plan.Value
	case wire.StatusNotFound, wire.StatusDeleted:
	default:
		return
	}
	if c.seen == nil {
		c.seen = make(map[string]string)
	}
	c.seen[plan.Key] = f.observed
}

// shown returns the status of the read that is equivalent to a response. A write with an unmet condition reveals the
// key's value, like a read.
func shown(status wire.Status, value []byte) wire.Status {
	switch {
	case status != wire.StatusUnmet:
		return status
	case len(value) > 0:
		return wire.StatusFound
	default:
		return wire.StatusNotFound
	}
}

// listCursor is a client's position in a listing.
type listCursor struct {
	prefix, up string // the prefix, and the end of the last page
}

// fillListRequest makes a request ask for the next page, or for the first if the previous listing ended or had
// another prefix.
func (c *client) fillListRequest(number int32) {
	r := c.run
	switch r.requests[number].request.Count = r.plan[number].Count; r.plan[number].Kind {
	case listKeys:
		return
	case listChanges:
		if r.scenario.Workload.Forgetful && r.plan[number].Number%burstLength == 0 {
			clear(c.replicas)
		}
		kept := c.replicas[topicOf(&r.plan[number])]
		r.requests[number].request.Member = kept.token
		r.requests[number].request.Value = binary.BigEndian.AppendUint64(nil, uint64(kept.expired))
		return
	case listRange:
	}
	if prefix := r.plan[number].Key; c.cursor.prefix != prefix || r.isAudit(number) || r.plan[number].After != "" {
		c.cursor = listCursor{prefix: prefix, up: r.plan[number].After}
	}
	r.requests[number].request.Value = []byte(c.cursor.up)
}

// recordPage advances the cursor to the end of a page.
func (c *client) recordPage(number int32, response *core.Response) {
	list, up, last := c.run.listed(response)
	c.run.opStates[number].keys = len(list)
	if c.run.plan[number].Kind != listRange {
		return
	}
	c.cursor.up = up
	if last {
		c.cursor = listCursor{}
	}
}

// topic identifies what a client watches.
type topic struct {
	key         string
	named, bare bool
}

func topicOf(o *Operation) topic { return topic{o.Key, o.Named, o.Bare} }

// watchReplica is a client's replica of the keys of a topic.
type watchReplica struct {
	token   string   // token of the last events; "" to start over
	expired hlc.Time // time up to which expiries have been reported
	entries map[string]wire.Entry
}

// applyWatchEvents applies the events in response to the client's replica. It then rewrites response to contain the
// whole replica, so that it can be checked like a page.
func (c *client) applyWatchEvents(of topic, response *core.Response) {
	if response.Status == wire.StatusUncovered { // the deletions since the token are no longer known
		delete(c.replicas, of)
	}
	if response.Status != wire.StatusAnswered {
		return
	}
	part, err := wire.ReadPart(response.Value)
	if err != nil {
		panic(fmt.Errorf("changes do not decode: %w", err))
	}
	kept := c.replicas[of]
	if kept.token == "" {
		kept.entries = make(map[string]wire.Entry)
	}
	for e, ok := part.Next(); ok; e, ok = part.Next() {
		if e.Deleted {
			delete(kept.entries, string(e.Key))
		} else {
			kept.entries[string(e.Key)] = e
		}
	}
	kept.token, kept.expired = string(response.Token), response.Clock
	put(&c.replicas, of, kept)
	response.Value = nil
	for _, key := range slices.Sorted(maps.Keys(kept.entries)) {
		e := kept.entries[key]
		response.Value = wire.AppendEntry(response.Value, key, e.Value, e.Expires)
	}
	response.Value = wire.AppendEnd(response.Value, "", true)
}

// listed is one entry of a page.
type listed struct {
	key string
	w   *write // nil if no such write exists
}

// listed decodes a page and looks up the write behind each entry.
func (r *run) listed(response *core.Response) (list []listed, up string, last bool) {
	p, err := wire.ReadPart(response.Value)
	if err != nil {
		return nil, "", false
	}
	bare := response.ID > 0 && r.plan[response.ID-1].Bare
	for e, ok := p.Next(); ok; e, ok = p.Next() {
		if isTxnKey(string(e.Key)) && response.ID > 0 && !r.plan[response.ID-1].isTxn() {
			continue
		}
		list = append(list, listed{key: string(e.Key), w: r.writeOf(string(e.Key), string(e.Value), e.Expires, bare)})
	}
	return list, p.Up, p.Last
}

// writeOf returns the newest write of a value. On a page without values, any value matches.
func (r *run) writeOf(key, value string, expires hlc.Time, bare bool) (found *write) {
	at := slices.Index(r.keys, key)
	if at < 0 || bare && value != "" {
		return nil
	}
	for _, dot := range r.oracle.byKey[at] {
		w := r.oracle.lookup(dot)
		written := &r.plan[w.operation]
		if written.Op == wire.OpPut && (bare || written.Value == value) && r.expires(w) == expires && (found == nil || found.order.compare(w.order) < 0) {
			found = w
		}
	}
	return found
}

// pageAfter returns the key after which an operation's page begins.
func (r *run) pageAfter(number int32) string {
	if r.plan[number].Kind != listRange {
		return ""
	}
	return string(r.requests[number].request.Value)
}
