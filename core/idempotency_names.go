package core

import (
	"time"

	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
)

// A retry must find its record even if its first attempt went to a node with other settings for authentication. See
// hidden.Sender, and §23.

// earlierID returns the ID under which the write of a sender has a record, if that contains another name than the one
// that its coordinator knows.
func earlierID(s *hidden.Sender, lookup func(key string) *store.Version) (id hidden.ID, found bool) {
	if s.Credential == 0 {
		return id, false
	}
	isRecorded := func(id hidden.ID) bool {
		if v := lookup(hidden.ReceiptKey(shard.SlotOf(s.Home), id)); v != nil && !v.Deleted {
			return true
		}
		d, _ := findDecision(hidden.DecisionKey(s.Home, id), lookup)
		return d.Verdict != hidden.Undecided
	}
	for _, key := range s.NamesKeys() {
		for _, other := range hidden.NamesOf(lookup(key)) {
			if other.Name != s.Name && isRecorded(s.IDUnder(other.Name)) {
				return s.IDUnder(other.Name), !isRecorded(s.IDUnder(s.Name))
			}
		}
	}
	return id, false
}

// recordID returns the ID under which to look for the record of a write of one key.
func recordID(step *hidden.Step, lookup func(key string) *store.Version) hidden.ID {
	if id, found := earlierID(&step.Sender, lookup); found {
		return id
	}
	return step.ID
}

// renewedNames returns a version that lists the sender's name for two windows from the time t, so that a busy client
// needs one in each window. current is the existing version, or nil. needed reports whether current fails to list the
// name for as long as a record from the time t is valid. The names that have expired by now are omitted.
func renewedNames(s *hidden.Sender, current *store.Version, now, t hlc.Time, window time.Duration) (next store.Version, needed bool) {
	ttl, names := secondsOf(window), hidden.NamesOf(current)
	length := hlc.At(int64(ttl) * 1000)
	value := names.EncodeWith(hidden.Name{Name: s.Name, Until: t + 2*length}, now)
	return store.Version{Key: s.NamesKey(), Value: value, TTL: 2 * ttl}, !names.Covers(s.Name, t+length)
}
