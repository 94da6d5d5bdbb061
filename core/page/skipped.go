package page

import (
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// A watcher can continue without a shard, as long as no change depends on a write of that shard beyond its position. A
// transaction needs more care: the position may already cover its intent in the skipped shard, so that its other keys
// seem to have all their dependencies. The position therefore lists the keys with intents, and the watcher waits for
// the shard if it has one of them (SPEC §24).

// IsSettled reports whether no key with the given prefix had an intent at the position k.
func (k *WatchPosition) IsSettled(prefix string) bool {
	return k.OpenKnown && !anyHasPrefix(k.Open, prefix)
}

// settledSuffix marks the id of an event at a settled position. All releases ignore it in a list of tokens.
const settledSuffix = ","

// EventID returns the text from which a watcher of prefix resumes at k. token is the encoding of k.Context.
func (k *WatchPosition) EventID(token, prefix string) string {
	if token != "" && k.IsSettled(prefix) {
		return token + settledSuffix
	}
	return token
}

func anyHasPrefix(keys []string, prefix string) bool {
	return slices.ContainsFunc(keys, func(key string) bool { return strings.HasPrefix(key, prefix) })
}

// requestSkippedIntents marks the skipped shards that may have intents on watched keys for another query, and reports
// whether there are any.
func (p *Page) requestSkippedIntents() (needsMore bool) {
	for i := range p.Sources {
		s := &p.Sources[i]
		if !s.skipped || p.query.Since == nil {
			continue
		}
		open, unknown := p.appendOpenKeys(nil, s), !p.query.Since.OpenKnown && p.VersionKindsSeen()&store.TraceIntents != 0
		if unknown || len(open) > 0 {
			s.pollsChanges, needsMore = true, true
		}
	}
	return needsMore
}

// openKeys returns the fields Open and OpenKnown of the position after this page.
func (p *Page) openKeys() (keys []string, known bool) {
	since := p.query.Since
	known = since != nil // a page of a listing covers only a range of keys
	for i := range p.Sources {
		keys, known = p.appendOpenKeys(keys, &p.Sources[i]), known && (since.OpenKnown || !p.Sources[i].skipped)
	}
	slices.Sort(keys)
	return slices.Compact(keys), known
}

// appendOpenKeys appends the watched keys that have an intent in the shard s, or had one when it last responded.
func (p *Page) appendOpenKeys(keys []string, s *ShardSource) []string {
	for i := range s.pending {
		keys = append(keys, keyOfIntent(&s.pending[i]))
	}
	if s.skipped && p.query.Since != nil {
		watched := wire.Listing{Prefix: p.query.Prefix, Keys: p.query.Keys}
		for _, key := range p.query.Since.Open {
			if s.slots.Has(shard.SlotOf(key)) && watched.SelectsKey(key) {
				keys = append(keys, key)
			}
		}
	}
	return keys
}
