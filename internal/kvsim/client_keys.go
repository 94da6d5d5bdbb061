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
func (c *client) recordValue(opIndex int32, response *core.Response) {
	plan, f := &c.run.plan[opIndex], &c.run.opStates[opIndex]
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

// equivalentReadStatus returns the status of the read that is equivalent to a response. A write with an unmet condition
// reveals the key's value, like a read.
func equivalentReadStatus(status wire.Status, value []byte) wire.Status {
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
func (c *client) fillListRequest(opIndex int32) {
	r := c.run
	switch r.requests[opIndex].request.Count = r.plan[opIndex].Count; r.plan[opIndex].Kind {
	case listKeys:
		return
	case listChanges:
		if r.scenario.Workload.Forgetful && r.plan[opIndex].Number%burstLength == 0 {
			clear(c.replicas)
		}
		kept := c.replicas[watchTopicOf(&r.plan[opIndex])]
		r.requests[opIndex].request.Member = kept.token
		r.requests[opIndex].request.Value = binary.BigEndian.AppendUint64(nil, uint64(kept.expired))
		return
	case listRange:
	}
	if prefix := r.plan[opIndex].Key; c.cursor.prefix != prefix || r.isAudit(opIndex) || r.plan[opIndex].After != "" {
		c.cursor = listCursor{prefix: prefix, up: r.plan[opIndex].After}
	}
	r.requests[opIndex].request.Value = []byte(c.cursor.up)
}

// recordPage advances the cursor to the end of a page.
func (c *client) recordPage(opIndex int32, response *core.Response) {
	list, up, last := c.run.decodePage(response)
	c.run.opStates[opIndex].keys = len(list)
	if c.run.plan[opIndex].Kind != listRange {
		return
	}
	c.cursor.up = up
	if last {
		c.cursor = listCursor{}
	}
}

// watchTopic identifies the keys that a client watches, and whether it wants their values.
type watchTopic struct {
	key         string
	named, bare bool
}

func watchTopicOf(o *Operation) watchTopic { return watchTopic{o.Key, o.Named, o.OmitValues} }

// watchReplica is a client's replica of the keys of a topic.
type watchReplica struct {
	token   string   // token of the last events; "" to start over
	expired hlc.Time // time up to which expiries have been reported
	entries map[string]wire.Entry
}

// applyWatchEvents applies the events in response to the client's replica. It then rewrites response to contain the
// whole replica, so that it can be checked like a page.
func (c *client) applyWatchEvents(of watchTopic, response *core.Response) {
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
	setMapEntry(&c.replicas, of, kept)
	response.Value = nil
	for _, key := range slices.Sorted(maps.Keys(kept.entries)) {
		e := kept.entries[key]
		response.Value = wire.AppendEntry(response.Value, key, e.Value, e.Expires)
	}
	response.Value = wire.AppendPartEnd(response.Value, "", true)
}

// pageEntry is one entry of a page.
type pageEntry struct {
	key string
	w   *writeRecord // nil if no such write exists
}

// decodePage decodes a listing page and looks up the write behind each entry. It also returns the key at which the page
// ends, and whether it is the last page.
func (r *run) decodePage(response *core.Response) (list []pageEntry, up string, last bool) {
	p, err := wire.ReadPart(response.Value)
	if err != nil {
		return nil, "", false
	}
	bare := response.ID > 0 && r.plan[response.ID-1].OmitValues
	for e, ok := p.Next(); ok; e, ok = p.Next() {
		if isTxnKey(string(e.Key)) && response.ID > 0 && !r.plan[response.ID-1].isTxn() {
			continue
		}
		list = append(list, pageEntry{key: string(e.Key), w: r.findWriteOfValue(string(e.Key), string(e.Value), e.Expires, bare)})
	}
	return list, p.Up, p.Last
}

// findWriteOfValue returns the newest write of the given value and expiry time to a key, or nil. If keysOnly is true,
// any value matches.
func (r *run) findWriteOfValue(key, value string, expires hlc.Time, keysOnly bool) (found *writeRecord) {
	at := slices.Index(r.keys, key)
	if at < 0 || keysOnly && value != "" {
		return nil
	}
	for _, dot := range r.oracle.byKey[at] {
		w := r.oracle.lookupWrite(dot)
		written := &r.plan[w.operation]
		if written.Op == wire.OpPut && (keysOnly || written.Value == value) && r.expiryTime(w) == expires && (found == nil || found.order.compare(w.order) < 0) {
			found = w
		}
	}
	return found
}

// pageStartKey returns the key after which an operation's page begins.
func (r *run) pageStartKey(opIndex int32) string {
	if r.plan[opIndex].Kind != listRange {
		return ""
	}
	return string(r.requests[opIndex].request.Value)
}
