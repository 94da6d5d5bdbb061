package core

import (
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// appendPending appends to a part the intents on the keys that a query selects. It adds the current versions of these
// keys to met.
func (l *keyLister) appendPending(part []byte, asks func(key string) bool, met *causal.Context) ([]byte, bool) {
	some := false
	for _, v := range l.store.OpenTransactions(&l.servedShard.Slots) {
		if key, ok := hidden.KeyOf(v.Key); ok && asks(key) && hidden.IntentOf(v).Writes {
			p := hidden.Pending{Intent: *v}
			if p.Current, _ = l.store.Lookup(key); p.Current != nil {
				p.Current.Context.MergeInto(met)
			}
			part, some = wire.AppendIntent(part, p.Encode()), true
		}
	}
	return part, some
}

// decisions responds with the commits among the requested decisions. It extends the reader's token only if a decision
// may be gone, so that the reader then fetches the resolved keys. The response's clock is the latest time of an intent
// whose decision was made without a log, and may have expired and been collected.
func (l *keyLister) decisions(c *call, q *wire.Listing) {
	var part []byte
	after, needs := Position(0), causal.Context{Vector: l.spare[:0]}
	for _, key := range q.Keys {
		d, v, position := l.decisionAt(key)
		if after = max(after, position); v == nil {
			needs.Merge(l.finishedIn(key))
		} else if d.Final && d.Verdict == hidden.Committed {
			commit := hidden.Decision{Verdict: d.Verdict, Attempt: d.Attempt, Context: d.Context}
			part = wire.AppendEntry(part, key, hidden.AppendDecision(nil, &commit), 0)
		}
	}
	forgotten := hlc.At(max(0, l.collector.watermark.Clock.Millis()+1-l.recordWindow(true).Milliseconds()))
	l.respondWithListingPart(c, callResult{value: wire.AppendPartEnd(part, "", true), after: after, clock: forgotten}, needs, 0)
}
