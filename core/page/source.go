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

// Source is a shard whose keys come part by part.
type Source struct {
	Shard shard.ID
	slots *shard.Set
	idle  bool // it has none of the keys, and is asked for decisions at most

	part  wire.Part // that came last
	has   bool      // there is a next entry; else a part has to come before anything is known
	entry wire.Entry

	pollsChanges bool // for what has changed
	after        string
	changed      []wire.Entry

	begun     bool          // something has come
	hasVector bool          // it tells what its parts are of; earlier releases do not
	have      causal.Vector // all keys that it has told are of this, or later,
	expired   hlc.Time      // and no key among them had expired by then
	next      causal.Vector // the same, once all that has changed is told
	until     hlc.Time

	pending []hidden.Pending           // intents on its keys
	lookups []string                   // decisions that it is asked for
	decided map[string]hidden.Decision // and those that it has told
	skipped bool                       // it has not told its changes
	traces  store.Traces
}

// Lacks tells whether another part of the shard has to come before the page goes on.
func (s *Source) Lacks() bool { return s.pollsChanges || !s.has && !s.part.Last }

// Take adds the next part of the shard, which it aliases, with what the answer says that the part is of: see core.Response. The error is
// codec.ErrMalformed.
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
	} else { // of another owner, perhaps
		s.have, s.expired, s.hasVector = s.have.Meet(of), min(s.expired, now), s.hasVector && len(have) > 0
	}
	s.part = p
	s.entry, s.has = s.part.Next()
	return s.takePending(&p, nil)
}

// takeChanges takes a part of what has changed. If another process made it than the one before, that began anew.
func (s *Source) takeChanges(p *wire.Part, of causal.Vector, now hlc.Time) {
	const boot = 8 // bytes of where a part ended that say which process it was
	if len(s.after) < boot || len(p.Up) < boot || s.after[:boot] != p.Up[:boot] {
		s.next, s.until = of, now
	}
	for e, ok := p.Next(); ok; e, ok = p.Next() {
		s.changed = append(s.changed, e)
	}
	s.after, s.pollsChanges, s.skipped = p.Up, !p.Last, false
}
