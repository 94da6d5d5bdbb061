package page

import (
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// Source is one shard of a page, whose keys arrive in parts.
type Source struct {
	Shard shard.ID
	slots *shard.Set
	idle  bool // has none of the keys, and is queried only for decisions

	part  wire.Part // the last part received
	has   bool      // entry is valid; otherwise another part is needed
	entry wire.Entry

	pollsChanges bool // a query for changes is pending
	after        string
	changed      []wire.Entry

	begun     bool          // a part has arrived
	hasVector bool          // its parts state their vector; older releases omit it
	have      causal.Vector // vector that all its keys so far cover
	expired   hlc.Time      // none of these keys had expired at this time
	next      causal.Vector // next and until replace have and expired once all changes have arrived
	until     hlc.Time

	pending []hidden.Pending           // intents on its keys
	lookups []string                   // decisions requested from it
	decided map[string]hidden.Decision // decisions that it has returned
	skipped bool                       // it has not returned its changes
	traces  store.Traces
}

// Lacks reports whether the page needs another part from this shard.
func (s *Source) Lacks() bool { return s.pollsChanges || !s.has && !s.part.Last }

// Take adds the next part of the shard, and retains it. have and now are the Have and Clock of the core.Response. The
// only error is codec.ErrMalformed.
func (s *Source) Take(part, have []byte, now hlc.Time) error {
	p, err := wire.ReadPart(part)
	if err != nil {
		return err
	}
	r := codec.NewReader(have)
	var of causal.Vector
	if len(have) > 0 {
		if of = causal.ReadVector(&r, nil); r.Close() != nil {
			return r.Err()
		}
	}
	if len(s.lookups) > 0 {
		s.takeDecisions(&p)
		return nil
	}
	if s.pollsChanges {
		before := len(s.changed)
		s.takeChanges(&p, of, now)
		return s.takePending(&p, s.changed[before:])
	}
	if !s.begun {
		s.have, s.expired, s.hasVector, s.begun = of, now, len(have) > 0, true
	} else { // possibly from another owner
		s.have, s.expired, s.hasVector = s.have.Meet(of), min(s.expired, now), s.hasVector && len(have) > 0
	}
	s.part = p
	s.entry, s.has = s.part.Next()
	return s.takePending(&p, nil)
}

// takeChanges adds a part of changes. If it comes from a different process than the previous part, the scan has
// restarted.
func (s *Source) takeChanges(p *wire.Part, of causal.Vector, now hlc.Time) {
	const boot = 8 // length of the boot id at the start of a cursor
	if len(s.after) < boot || len(p.Up) < boot || s.after[:boot] != p.Up[:boot] {
		s.next, s.until = of, now
	}
	for e, ok := p.Next(); ok; e, ok = p.Next() {
		s.changed = append(s.changed, e)
	}
	s.after, s.pollsChanges, s.skipped = p.Up, !p.Last, false
}
