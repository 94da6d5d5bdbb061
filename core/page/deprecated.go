package page

import (
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// Known is the former name of WatchPosition.
//
// Deprecated: use WatchPosition.
type Known = WatchPosition

// Known is the former name of WatchPosition.
//
// Deprecated: use WatchPosition.
func (p *Page) Known() WatchPosition { return p.WatchPosition() }

// Forgotten is the former name of MarkChangesUnavailable.
//
// Deprecated: use MarkChangesUnavailable.
func (p *Page) Forgotten(s *ShardSource) { p.MarkChangesUnavailable(s) }

// Skip is the former name of SkipShard.
//
// Deprecated: use SkipShard.
func (p *Page) Skip(s *ShardSource) { p.SkipShard(s) }

// Drain is the former name of DrainChanges.
//
// Deprecated: use DrainChanges.
func (p *Page) Drain() []wire.Entry { return p.DrainChanges() }

// Resume is the former name of ParseWatchPosition.
//
// Deprecated: use ParseWatchPosition.
func Resume(c *view.Configuration, token string) (*WatchPosition, error) {
	return ParseWatchPosition(c, token)
}

// Question is the former name of NextQuery.
//
// Deprecated: use NextQuery.
func (p *Page) Question(s *ShardSource) wire.Listing { return p.NextQuery(s) }

// See is the former name of MergeToken.
//
// Deprecated: use MergeToken.
func (p *Page) See(token string) { p.MergeToken(token) }

// Proceed is the former name of MergeResponses.
//
// Deprecated: use MergeResponses.
func (p *Page) Proceed(timedOut bool) (needsMore bool) { return p.MergeResponses(timedOut) }

// Torn is the former name of MayLackDependencies.
//
// Deprecated: use MayLackDependencies.
func (p *Page) Torn() bool { return p.MayLackDependencies() }

// End is the former name of RangeEndAndToken.
//
// Deprecated: use RangeEndAndToken.
func (p *Page) End() (lastKey string, more bool, token []byte) { return p.RangeEndAndToken() }

// Source is the former name of ShardSource.
//
// Deprecated: use ShardSource.
type Source = ShardSource

// Lacks is the former name of NeedsQuery.
//
// Deprecated: use NeedsQuery.
func (s *ShardSource) Lacks() bool { return s.NeedsQuery() }

// Take is the former name of AddResponse.
//
// Deprecated: use AddResponse.
func (s *ShardSource) Take(part, have []byte, now hlc.Time) error {
	return s.AddResponse(part, have, now)
}

// Traces is the former name of VersionKindsSeen.
//
// Deprecated: use VersionKindsSeen.
func (p *Page) Traces() (t store.VersionKinds) { return p.VersionKindsSeen() }

// Undecided describes the keys of a Query.Shared page that a transaction may have written without the page showing it.
//
// Deprecated: only pages with Query.Shared have undecided keys.
type Undecided struct {
	Keys []string
	// Unknown is set if there may be more, because the page's starting position did not list its open keys. It does not
	// concern a watcher that is known to have had none at that position or later.
	Unknown bool
}

// HasPrefix reports whether one of u.Keys begins with prefix.
//
// Deprecated: only pages with Query.Shared have undecided keys.
func (u *Undecided) HasPrefix(prefix string) bool { return anyHasPrefix(u.Keys, prefix) }

// Undecided returns the keys whose transactions the page has not waited for. Call it only when no more responses from
// shards are needed.
//
// Deprecated: only pages with Query.Shared have undecided keys.
func (p *Page) Undecided() Undecided { return p.undecided }
