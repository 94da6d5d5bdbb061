package core

import (
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/internal/apply"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// A snapshot reads the idempotency records in the same pass as the keys. A record is stored atomically with its write,
// so the snapshot has both or neither, and a restored cluster applies a retried write once (§27).

// addRecords appends the idempotency records in v, the version of a system key, to the response to a query for
// changes. It returns false if the response is full.
func (l *keyLister) addRecords(a *watchResponseBuilder, v *store.Version) bool {
	if !a.hasRoomFor(len(v.Key) + len(v.Value)) {
		return false
	}
	ttl := func(brief bool) uint32 { return apply.TTLOf(l.recordWindow(brief)) }
	lookup := func(key string) *store.Version {
		found, _ := l.store.Lookup(key)
		return found
	}
	for _, record := range hidden.RecordsForBackup(v, ttl, lookup) {
		if record.ExpiredBy(a.now) {
			continue
		}
		a.part = wire.AppendChange(a.part, &wire.Entry{
			Key:     []byte(record.Key),
			Value:   record.Value,
			Expires: record.Expires(),
			Clock:   record.Clock(),
			Dot:     record.Dot,
		})
		a.count++
		record.Context.MergeInto(&a.context)
	}
	return true
}
