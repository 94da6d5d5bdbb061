package page

import (
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// In a directory listing, each shard lists the keys of a child up to the first one without an intent, and skips the
// rest. The page applies changes and transactions to these keys as to any others, and shows the child if one remains. If
// none does, but a shard has skipped keys, the page cannot tell whether the child exists, and starts over (SPEC §20).

// child tracks the keys that share one entry of a page.
type child struct {
	keys      map[string]bool // those that are known to exist
	isPartial bool            // a shard may have others
}

// IsChild reports whether an entry of the page is a child prefix instead of a key.
func (q *Query) IsChild(e *wire.Entry) bool { return q.childOf(e.Key) != "" }

func (q *Query) childOf(key []byte) string {
	if q.Delimiter == "" {
		return ""
	}
	r := store.Range{Prefix: q.Prefix, Delimiter: q.Delimiter}
	return r.ChildOf(string(key))
}

// rollUp records a listed or changed key, and returns the entry that represents it: that of its child, or else e.
func (p *Page) rollUp(e *wire.Entry) *wire.Entry {
	name := p.query.childOf(e.Key)
	if name == "" {
		return e
	}
	c := p.children[name]
	if c == nil {
		c = &child{keys: make(map[string]bool)}
		p.children[name] = c
	}
	if e.Deleted {
		delete(c.keys, string(e.Key))
	} else {
		c.keys[string(e.Key)] = true
	}
	return &wire.Entry{Key: []byte(name), Deleted: len(c.keys) == 0 && !c.isPartial}
}

// addListedKey adds the next key of the shards to the page, unless its child is on this page or an earlier one.
func (p *Page) addListedKey(e *wire.Entry) {
	if p.query.IsChild(e) {
		p.listedInChildren = append(p.listedInChildren, e.Key)
		e = p.rollUp(e)
		if string(e.Key) <= p.query.After || string(e.Key) == string(p.lastKey) {
			return
		}
	}
	p.entries = append(p.entries, *e)
	p.lastKey = e.Key
	p.size += len(e.Key) + len(e.Value)
}

// endsWithinChild reports whether the last entry is a child of which a shard may list more keys.
func (p *Page) endsWithinChild() bool {
	name := p.query.childOf(p.lastKey)
	return name != "" && slices.ContainsFunc(p.Sources, func(s ShardSource) bool {
		if s.hasEntry {
			return p.query.childOf(s.entry.Key) == name
		}
		return !s.part.Last && strings.HasPrefix(s.part.Up, name)
	})
}

// markPartialChildren finds the children in which a shard has skipped keys. It must be called when all keys are in, before
// changes replace the intents that were listed with them.
func (p *Page) markPartialChildren() {
	if len(p.listedInChildren) == 0 {
		return
	}
	hasIntent := make(map[string]bool)
	for i := range p.Sources {
		for j := range p.Sources[i].pending {
			hasIntent[keyOfIntent(&p.Sources[i].pending[j])] = true
		}
	}
	for _, key := range p.listedInChildren {
		if !hasIntent[string(key)] {
			p.children[p.query.childOf(key)].isPartial = true
		}
	}
}

// verifyChildren starts the page over if all known keys of one of its children have been deleted, and reports whether it
// did. A page that has no rounds or no time left keeps the child, and is torn.
func (p *Page) verifyChildren(timedOut bool) (needsMore bool) {
	isInDoubt := func(e wire.Entry) bool {
		c := p.children[string(e.Key)]
		return c != nil && len(c.keys) == 0
	}
	if len(p.children) == 0 || p.torn || !slices.ContainsFunc(p.entries, isInDoubt) {
		return false
	}
	if timedOut || p.rounds >= p.query.Rounds {
		p.torn = true
		return false
	}
	fresh := New(p.configuration, p.query, p.clientTokens)
	fresh.rounds = p.rounds + 1
	*p = *fresh
	return true
}
