package core

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// appendPending appends to a part the intents on the keys that it covers, and reports whether there are any. up and last
// are the fields of that part; for a watch query, last is always true. It adds the current versions of these keys to met.
func (l *keyLister) appendPending(
	part []byte, q *wire.Listing, up string, last bool, skipped skippedKeys, met *causal.Context,
) ([]byte, bool) {
	before := len(part)
	for _, key := range l.keysWithIntents(q, up, last) {
		if skipped.contains(key) {
			continue
		}
		for v := range l.store.IntentsOn(key) {
			isCovered := q.Since != nil || q.PartCovers(key, up, last)
			if !isCovered || !l.servedShard.Slots.Has(shard.SlotOf(key)) || !hidden.IntentOf(v).Writes {
				continue
			}
			current, _ := l.store.Lookup(key)
			if current != nil {
				current.Context.MergeInto(met)
				if q.Values && !q.Shared { // a feed reads only the key and the dot of an intent
					l.values.Need(current)
				}
				// A cold value is sent as an empty one, which merges alike. If the value is needed, the part is discarded.
				current.Cold = store.ColdValue{}
			}
			p := hidden.Pending{Intent: *v, Current: current}
			part = wire.AppendIntent(part, p.Encode())
		}
	}
	return part, len(part) > before
}

// skippedKeys describes the keys that a part of a directory listing has skipped. The page does not need their intents.
// The zero value contains no key.
type skippedKeys struct {
	listing store.Range
	beyond  map[string]string // by child, its last listed key
}

// record notes that the part lists key.
func (k *skippedKeys) record(s *store.Store, key string) {
	child := s.SkippedChild(&k.listing, key)
	if child == "" {
		return
	}
	if k.beyond == nil {
		k.beyond = make(map[string]string)
	}
	k.beyond[child] = key
}

func (k *skippedKeys) contains(key string) bool {
	listed, ok := k.beyond[k.listing.ChildOf(key)]
	if k.listing.Reverse {
		return ok && key < listed
	}
	return ok && key > listed
}

// keysWithIntents returns keys that q selects, including all of the part that have an intent.
func (l *keyLister) keysWithIntents(q *wire.Listing, up string, last bool) []string {
	if len(q.Keys) > 0 {
		return q.Keys
	}
	if q.Since != nil {
		return l.watchedKeysWithIntents(q)
	}
	r := store.Range{Prefix: q.Prefix, After: q.After, End: q.End}
	from := ""
	switch {
	case last:
	case up == "":
		return nil
	case q.Reverse:
		from = up
	default:
		r.End = up + "\x00"
	}
	return slices.Collect(l.store.KeysWithIntents(r, from))
}

// watchedKeysWithIntents is keysWithIntents for a watch query, each of whose parts lists all intents.
func (l *keyLister) watchedKeysWithIntents(q *wire.Listing) (keys []string) {
	for _, s := range q.Selection() {
		r := store.Range{Prefix: s.Prefix, End: q.End}
		if s.Exact {
			r.End = s.Prefix + "\x00"
		}
		keys = slices.AppendSeq(keys, l.store.KeysWithIntents(r, ""))
	}
	return keys
}

// decisions responds with the commits among the requested decisions. It extends the reader's token only if a decision
// may be gone, so that the reader then fetches the resolved keys. The response's clock is the latest time of an intent
// whose decision was made without a log, and may have expired and been collected.
func (l *keyLister) decisions(c *call, q *wire.Listing) {
	var part []byte
	after := Position(0)
	needs := causal.Context{Vector: l.spare[:0]}
	for _, key := range q.Keys {
		d, v, position := l.decisionAt(key)
		after = max(after, position)
		if v == nil {
			needs.Merge(l.finishedIn(key))
		} else if d.Final && d.Verdict == hidden.Committed {
			commit := hidden.Decision{Verdict: d.Verdict, Attempt: d.Attempt, Context: d.Context}
			part = wire.AppendEntry(part, key, hidden.AppendDecision(nil, &commit), 0)
		}
	}
	forgotten := hlc.At(max(0, l.collector.watermark.Clock.Millis()+1-l.recordWindow(true).Milliseconds()))
	l.respondWithListingPart(c, callResult{value: wire.AppendPartEnd(part, "", true), after: after, clock: forgotten}, needs, 0)
}
