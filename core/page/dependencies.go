package page

import (
	"slices"
	"sort"

	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// beginChangeQuery sets up the page to collect watch events: every shard will be queried for the changes that the
// watcher has not seen.
func (p *Page) beginChangeQuery() {
	if !p.query.OwnKeys {
		p.seen.Merge(p.query.Since.Context)
	}
	if p.query.Least != nil {
		p.seen.Merge(*p.query.Least)
	}
	p.complete = true
	p.indexes = make(map[string]int)
	for i := range p.Sources {
		s := &p.Sources[i]
		s.part.Last = true
		s.hasVector = true
		s.pollsChanges = !s.idle
		s.covered = p.query.Since.Vector.Clone()
		s.expiryTime = p.query.Since.Expired
	}
	p.tokens = string(p.readerToken())
	p.requestedVector = p.seen.Vector.Clone()
}

// changeQueryStart returns the starting point for the next query of the changes in the shard s.
func (p *Page) changeQueryStart(s *ShardSource) *wire.ChangesSince {
	since := &wire.ChangesSince{Epoch: p.configuration.Epoch, Vector: s.covered, Expired: s.expiryTime}
	if p.query.Since != nil && p.rounds == 0 {
		since.Epoch = p.query.Since.Epoch
	}
	return since
}

// MarkChangesUnavailable records that the shard s cannot list the changes since its last response, either because it
// has dropped the tombstones of some of them or because it takes too long.
func (p *Page) MarkChangesUnavailable(s *ShardSource) {
	p.SkipShard(s)
	s.hasVector = false
}

// SkipShard stops waiting for the changes of the shard s, which is not responding. The page can still complete, as long
// as no other shard's changes depend on that shard's writes.
func (p *Page) SkipShard(s *ShardSource) {
	s.skipped = s.skipped || len(s.lookups) == 0
	s.pollsChanges, s.nextExpiryTime, s.changed, s.lookups = false, 0, nil, nil
	s.endScan()
}

// DrainChanges removes and returns the changes collected so far, so that the page does not grow. A key that changes
// again is added again.
func (p *Page) DrainChanges() []wire.Entry {
	entries := p.entries
	p.entries, p.size = nil, 0
	clear(p.indexes)
	return entries
}

// Size returns the total size of the keys and values on the page. For a watcher's page, it counts every change
// received, even several to the same key.
func (p *Page) Size() int { return p.size }

// resolveDependencies applies the received changes to the page. If the page then depends on writes or transaction
// decisions that it lacks, it marks their shards for another query. It reports whether more responses are needed. If
// timedOut is true, no more will arrive.
func (p *Page) resolveDependencies(timedOut bool) (needsMore bool) {
	for i := range p.Sources {
		s := &p.Sources[i]
		for j := range s.changed {
			p.applyChange(&s.changed[j])
		}
		s.changed = nil
		if s.nextExpiryTime != 0 && !s.pollsChanges {
			s.covered = s.nextCovered.RaiseAll(p.requestedVector)
			s.expiryTime = s.nextExpiryTime
			s.nextExpiryTime = 0
		}
		if p.query.Since != nil && !p.query.OwnKeys {
			p.seen.Vector = p.seen.Vector.RaiseAll(s.covered)
		}
		needsMore = needsMore || s.pollsChanges
	}
	if needsMore && !timedOut {
		return true
	}
	if p.configuration != nil {
		needsMore = p.requestMissingDependencies()
	}
	if timedOut || p.rounds > p.query.Rounds && p.query.Since == nil {
		p.torn = p.torn || needsMore
		needsMore = false
	}
	if !needsMore && !p.torn && p.configuration != nil {
		needsMore = p.requestDecisions()
		p.torn = p.torn || needsMore && timedOut
		needsMore = needsMore && !timedOut
		if !needsMore {
			p.applyCommits()
		}
	}
	p.truncateToLimit()
	return needsMore
}

// requestMissingDependencies marks the shards that are missing a dependency for another query, and reports whether
// there are any.
func (p *Page) requestMissingDependencies() (needsMore bool) {
	for i := range p.Sources {
		s := &p.Sources[i]
		switch {
		case s.idle || !p.shardLacksDependency(s):
		case !s.hasVector:
			p.torn = true
		default:
			s.pollsChanges, needsMore = true, true
		}
	}
	if !needsMore {
		return false
	}
	p.rounds++
	p.forgetDecisions()
	p.tokens, p.requestedVector = string(p.readerToken()), p.seen.Vector.Clone()
	return true
}

// shardLacksDependency reports whether the page depends on a write in the shard s that the shard's responses so far do
// not include.
func (p *Page) shardLacksDependency(s *ShardSource) bool {
	position := s.position()
	return !position.Covers(p.configuration, p.seen.Vector)
}

// applyChange updates the page with a key that has changed since it was listed, if the key is within the page's range.
func (p *Page) applyChange(e *wire.Entry) {
	if p.query.Since != nil {
		p.recordWatchChange(e)
		return
	}
	q := &p.query
	selected := store.Range{Prefix: q.Prefix, After: q.After, End: q.End}
	if !selected.Contains(string(e.Key)) {
		return
	}
	e = p.rollUp(e)
	if string(e.Key) <= q.After || p.more && precedes(q, p.lastKey, e.Key) {
		return
	}
	at := sort.Search(len(p.entries), func(i int) bool { return !precedes(q, p.entries[i].Key, e.Key) })
	switch found := at < len(p.entries) && string(p.entries[at].Key) == string(e.Key); {
	case found && e.Deleted:
		p.entries = slices.Delete(p.entries, at, at+1)
	case found:
		p.entries[at] = *e
	case !e.Deleted:
		p.entries = slices.Insert(p.entries, at, *e)
	}
}

// recordWatchChange adds a changed key to a watcher's page, replacing any earlier change to that key.
func (p *Page) recordWatchChange(e *wire.Entry) {
	p.size += len(e.Key) + len(e.Value)
	at, found := p.indexes[string(e.Key)]
	if !found {
		p.indexes[string(e.Key)] = len(p.entries)
		p.entries = append(p.entries, *e)
		return
	}
	p.entries[at] = *e
}

// truncateToLimit shortens the page to its limit if keys were inserted in the middle.
func (p *Page) truncateToLimit() {
	if p.query.Since == nil && len(p.entries) > p.query.Limit {
		p.entries = p.entries[:p.query.Limit]
		p.lastKey, p.more = p.entries[p.query.Limit-1].Key, true
	}
}
