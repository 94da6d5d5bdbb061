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

// What a client knows of keys: the values that its conditions name, how far it has come with a listing,
// and the copy that it keeps as a subscriber.

// sees notes what a client has learned of a key.
func (c *client) sees(number int32, response *core.Response) {
	plan, f := &c.run.plan[number], &c.run.fates[number]
	switch response.Status {
	case wire.StatusFound, wire.StatusUnmet:
		f.met = string(response.Value)
	case wire.StatusCreated, wire.StatusReplaced:
		f.met = plan.Value
	case wire.StatusNotFound, wire.StatusDeleted:
	default:
		return
	}
	if c.seen == nil {
		c.seen = make(map[string]string)
	}
	c.seen[plan.Key] = f.met
}

// shown is the status of a read that shows the same as an answer: a write whose condition does not hold tells what the key has.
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

// walk is how far a client has come with a listing.
type walk struct {
	prefix, up string // of the pages so far
}

// asksForPage has a request ask for the next page, or the first one if the last one is over or was about other keys.
func (c *client) asksForPage(number int32) {
	r := c.run
	switch r.asks[number].request.Count = r.plan[number].Count; r.plan[number].Kind {
	case ofSeveral:
		return
	case ofChanges:
		if r.scenario.Workload.Forgetful && r.plan[number].Number%trainLength == 0 {
			clear(c.copies)
		}
		kept := c.copies[topicOf(&r.plan[number])]
		r.asks[number].request.Member = kept.token
		r.asks[number].request.Value = binary.BigEndian.AppendUint64(nil, uint64(kept.expired))
		return
	case ofRange:
	}
	if prefix := r.plan[number].Key; c.walk.prefix != prefix || r.isAudit(number) || r.plan[number].After != "" {
		c.walk = walk{prefix: prefix, up: r.plan[number].After}
	}
	r.asks[number].request.Value = []byte(c.walk.up)
}

// hasPage takes a page: the next one begins where it ends.
func (c *client) hasPage(number int32, response *core.Response) {
	list, up, last := c.run.listed(response)
	c.run.fates[number].keys = len(list)
	if c.run.plan[number].Kind != ofRange {
		return
	}
	c.walk.up = up
	if last {
		c.walk = walk{}
	}
}

// topic is what a subscriber follows.
type topic struct {
	key         string
	named, bare bool
}

func topicOf(o *Operation) topic { return topic{o.Key, o.Named, o.Bare} }

// keptCopy is the copy that a client keeps of a topic.
type keptCopy struct {
	token   string   // of the last changes; "": it begins anew
	expired hlc.Time // up to when they tell which keys have expired
	entries map[string]wire.Entry
}

// follow brings the copy up to date. The answer then has all of it, as if it were a page.
func (c *client) follow(of topic, response *core.Response) {
	if response.Status == wire.StatusUncovered { // what was deleted is forgotten
		delete(c.copies, of)
	}
	if response.Status != wire.StatusAnswered {
		return
	}
	part, err := wire.ReadPart(response.Value)
	if err != nil {
		panic(fmt.Errorf("changes do not decode: %w", err))
	}
	kept := c.copies[of]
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
	put(&c.copies, of, kept)
	response.Value = nil
	for _, key := range slices.Sorted(maps.Keys(kept.entries)) {
		e := kept.entries[key]
		response.Value = wire.AppendEntry(response.Value, key, e.Value, e.Expires)
	}
	response.Value = wire.AppendEnd(response.Value, "", true)
}

// listed is what a page says of a key.
type listed struct {
	key string
	w   *write // nil: nobody wrote that
}

// listed reads a page, with the writes that it shows.
func (r *run) listed(response *core.Response) (list []listed, up string, last bool) {
	p, err := wire.ReadPart(response.Value)
	if err != nil {
		return nil, "", false
	}
	bare := response.ID > 0 && r.plan[response.ID-1].Bare
	for e, ok := p.Next(); ok; e, ok = p.Next() {
		if isDeedKey(string(e.Key)) && response.ID > 0 && !r.plan[response.ID-1].isDeed() {
			continue
		}
		list = append(list, listed{key: string(e.Key), w: r.writeOf(string(e.Key), string(e.Value), e.Expires, bare)})
	}
	return list, p.Up, p.Last
}

// writeOf finds the newest write of a value. On a bare page no value stands for any.
func (r *run) writeOf(key, value string, expires hlc.Time, bare bool) (found *write) {
	at := slices.Index(r.keys, key)
	if at < 0 || bare && value != "" {
		return nil
	}
	for _, dot := range r.shadow.byKey[at] {
		w := r.shadow.lookup(dot)
		written := &r.plan[w.operation]
		if written.Op == wire.OpPut && (bare || written.Value == value) && r.expires(w) == expires && (found == nil || found.order.compare(w.order) < 0) {
			found = w
		}
	}
	return found
}

// pageAfter is the key after which the page of an operation begins.
func (r *run) pageAfter(number int32) string {
	if r.plan[number].Kind != ofRange {
		return ""
	}
	return string(r.asks[number].request.Value)
}
