package invariants

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/page"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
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

// listCursor is a client's position in a listing.
type listCursor struct {
	prefix, up string // the prefix, and the end of the last page
	reverse    bool
}

// maxPageRounds is the maximum number of rounds in which a page fetches later changes, under the limits modifier.
const maxPageRounds = 2

// fillListRequest fills in the query of a listing or watch. A range listing requests the next page, or the first if the
// previous listing ended or had another prefix.
func (c *client) fillListRequest(opIndex int32) {
	r := c.run
	o, q := &r.plan[opIndex], &r.requests[opIndex].Query
	*q = page.Query{Prefix: o.Key, Limit: o.Count, Bytes: o.Bytes, Values: !o.OmitValues}
	if q.Keys = o.namedKeys(); q.Keys != nil {
		q.Prefix, q.Limit = "", len(q.Keys)
	}
	if r.scenario.VariesSettings {
		q.Rounds = 1 + int(r.Seed.Draw("rounds of a page", uint64(r.opStates[opIndex].Target))%maxPageRounds)
	}
	switch o.Kind {
	case listKeys:
	case listChanges:
		if r.scenario.Workload.Forgetful && o.Number%burstLength == 0 {
			clear(c.watchers)
		}
		if c.watchers[watchTopicOf(o)] == nil {
			harness.SetMapEntry(&c.watchers, watchTopicOf(o), new(shell.Watcher))
		}
		r.requests[opIndex].Watch = c.watchers[watchTopicOf(o)].Next(o.Waits)
	case listRange:
		q.After, q.End, q.Reverse = o.After, o.End, o.Reverse
		start := &q.After
		if o.Reverse {
			start = &q.End
		}
		if c.cursor.prefix != o.Key || c.cursor.reverse != o.Reverse || r.isAudit(opIndex) || *start != "" {
			c.cursor = listCursor{prefix: o.Key, up: *start, reverse: o.Reverse}
		}
		*start = c.cursor.up
	}
}

// recordPage records the response to a listing or watch, and advances the client's position.
func (c *client) recordPage(opIndex int32, response *shell.Response) {
	switch o := &c.run.plan[opIndex]; {
	case o.Kind == listChanges:
		response = c.watchers[watchTopicOf(o)].Apply(response)
	case o.Kind != listRange || response.Status != wire.StatusAnswered:
	case response.More:
		c.cursor.up = response.End
	default:
		c.cursor = listCursor{}
	}
	c.run.opStates[opIndex].page = response
}

// watchTopic identifies the keys that a client watches, and whether it wants their values.
type watchTopic struct {
	key         string
	named, bare bool
}

func watchTopicOf(o *Operation) watchTopic { return watchTopic{o.Key, o.Named, o.OmitValues} }

// pageEntry is one entry of a page.
type pageEntry struct {
	key string
	w   *harness.Write // nil if no such write exists
}

// pageEntries returns the entries of an operation's page, with the write behind each.
func (r *run) pageEntries(opIndex int32) (list []pageEntry) {
	for _, e := range r.opStates[opIndex].page.Entries {
		list = append(list, pageEntry{key: string(e.Key), w: r.findWriteOfValue(string(e.Key), string(e.Value), e.Expires, r.plan[opIndex].OmitValues)})
	}
	return list
}

// findWriteOfValue returns the newest write of the given value and expiry time to a key, or nil. If keysOnly is true,
// any value matches.
func (r *run) findWriteOfValue(key, value string, expires hlc.Time, keysOnly bool) (found *harness.Write) {
	at := slices.Index(r.Keys, key)
	if at < 0 || keysOnly && value != "" {
		return nil
	}
	for _, dot := range r.Known.ByKey[at] {
		w := r.Known.LookupWrite(dot)
		if !w.Deleted && (keysOnly || w.Value == value) && w.Expires() == expires && (found == nil || found.Order.Compare(w.Order) < 0) {
			found = w
		}
	}
	return found
}
