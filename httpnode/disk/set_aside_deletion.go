package disk

import (
	"errors"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/view"
)

// A deleted node persists the configuration that deletes it, and later ones. These do not show whether it handed over
// its writes, or which of their owners had its data. The log therefore saves the last configuration in which the node
// was a member. Without that file, every key of the node's copy is compared.

// membershipEndedBy returns the stored configuration if g replaces it with one that deletes the node, or else nil.
func (l *Log) membershipEndedBy(g *commitGroup) *view.Configuration {
	key := core.ConfigurationRecordKey()
	var latest *core.Record
	for i := range g.records {
		if string(g.records[i].Key) == string(key) {
			latest = &g.records[i]
		}
	}
	if latest == nil || g.forget {
		return nil
	}
	var stored, next core.StoredState
	_, errIncarnation := addRecordTo(&stored, l.store.db, core.IncarnationRecordKey())
	_, errStored := addRecordTo(&stored, l.store.db, key)
	_, errNext := next.Add(*latest)
	if errors.Join(errIncarnation, errStored, errNext) != nil ||
		!isMember(stored.Configuration, stored.Incarnation) || isMember(next.Configuration, stored.Incarnation) {
		return nil
	}
	return stored.Configuration
}

func isMember(c *view.Configuration, incarnation view.IncarnationID) bool {
	return c != nil && c.MemberOf(incarnation) >= 0
}

func (l *Log) saveLastMembership(c *view.Configuration) {
	if err := writeFileAtomically(l.fs, l.path(membershipName), view.AppendConfiguration(nil, c)); err != nil {
		l.logger.Warn("cannot save the last configuration of this deleted node; if it rejoins, it may keep its old data needlessly", "error", err)
	}
}

// lastMembership returns the last configuration in which the incarnation of s was a member, or nil if that is unknown.
func (l *Log) lastMembership(s *core.StoredState) *view.Configuration {
	if isMember(s.Configuration, s.Incarnation) {
		return s.Configuration
	}
	var saved core.StoredState
	text, err := readFile(l.fs, l.path(membershipName))
	if err == nil {
		_, err = saved.Add(core.Record{Key: core.ConfigurationRecordKey(), Value: text})
	}
	if err != nil || !isMember(saved.Configuration, s.Incarnation) {
		return nil
	}
	return saved.Configuration
}
