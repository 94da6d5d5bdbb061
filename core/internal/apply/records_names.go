package apply

import (
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
)

// A retry must find its record even if its first attempt went to a node with other settings for authentication. See
// hidden.Sender, and SPEC §23.

// idUnderOtherName returns the ID under which the step has a record, if that contains another name than the one that
// its coordinator knows.
func (e *evaluation) idUnderOtherName() (id hidden.ID, ok bool) {
	s := &e.step.Sender
	if s.Credential == 0 {
		return id, false
	}
	isRecorded := func(name string) bool {
		id := s.IDUnder(name)
		return hasValue(e.lookup(hidden.ReceiptKey(shard.SlotOf(s.Home), id))) || e.hasVerdict(hidden.DecisionKey(s.Home, id))
	}
	for _, key := range s.NamesKeys() {
		for _, other := range hidden.NamesOf(e.lookup(key)) {
			if other.Name != s.Name && isRecorded(other.Name) {
				return s.IDUnder(other.Name), !isRecorded(s.Name)
			}
		}
	}
	return id, false
}

// noteSender makes the slot list the name of the step's sender for as long as its record is valid. A new entry lasts for
// two windows, so that a busy client needs one in each window.
func (e *evaluation) noteSender() {
	s := &e.step.Sender
	if s.Credential == 0 {
		return
	}
	key := s.NamesKey()
	current := e.lookup(key)
	names := hidden.NamesOf(current)
	ttl := TTLOf(e.in.Limits.RepeatWindow)
	validUntil := afterSeconds(max(e.time, e.start()), ttl)
	// The next leader may not have a version that a plain write of release 0.7.0 has made.
	if names.Covers(s.Name, validUntil) && current.Dot.Replica == e.in.Next.Replica {
		return
	}
	renewed := hidden.Name{Name: s.Name, Until: afterSeconds(validUntil, ttl)}
	e.write(store.Version{Key: key, Value: names.EncodeWith(renewed, e.in.Times.Passed), TTL: 2 * ttl})
}
