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

// decisionKeyToReplay returns the key under which to look for an earlier verdict on the command's transaction, whose
// own decision has the key own.
func (cmd *command) decisionKeyToReplay(own string) string {
	step := cmd.call.step
	if step.Call.Exists() { // its first attempt may have come before the upgrade
		key := hidden.KeyOfKind(store.KindDecision, hidden.ReceiptKey(cmd.call.slot, step.ID))
		if d, _ := cmd.findDecision(key); d.Verdict != hidden.Undecided {
			return key
		}
	}
	sender := &step.Sender
	if id, found := earlierID(sender, cmd.lookup); found {
		return hidden.DecisionKey(sender.Home, id)
	}
	return own
}

// renewedNames returns a version that lists the sender's name for two windows from the time t, so that a busy client
// needs one in each window. current is the existing version, or nil. needed reports whether current fails to list the
// name for as long as a record from the time t is valid.
func renewedNames(s *hidden.Sender, current *store.Version, t hlc.Time, window time.Duration) (next store.Version, needed bool) {
	ttl, names := secondsOf(window), hidden.NamesOf(current)
	length := hlc.At(int64(ttl) * 1000)
	value := names.EncodeWith(hidden.Name{Name: s.Name, Until: t + 2*length}, t)
	return store.Version{Key: s.NamesKey(), Value: value, TTL: 2 * ttl}, !names.Covers(s.Name, t+length)
}

// noteSender makes the command, which writes a record, list the name of its sender in the slot.
func (cmd *command) noteSender() {
	s := &cmd.call.step.Sender
	if s.Credential == 0 {
		return
	}
	current := cmd.lookup(s.NamesKey())
	// The next leader may not have a version that a plain write has made.
	if next, needed := renewedNames(s, current, cmd.time, cmd.config.RepeatWindow); needed || current.Dot.Replica != cmd.firstDot().Replica {
		cmd.writes = append(cmd.writes, commandWrite{Version: next})
	}
}

// appendSenderName is like noteSender, for the plain write c, which writes versions.
func (m *Machine) appendSenderName(versions []store.Version, c *call) []store.Version {
	s := &c.step.Sender
	if s.Credential == 0 {
		return versions
	}
	current, _ := m.store.Lookup(s.NamesKey())
	if next, needed := renewedNames(s, current, m.minTimestamp(c), m.config.RepeatWindow); needed {
		return append(versions, next)
	}
	return versions
}
