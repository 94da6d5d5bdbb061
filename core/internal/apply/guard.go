package apply

import (
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// A command that did not see a plain write can undo it. So once a command has changed a key based on its state, the key
// is guarded: until it is deleted or expires, all its writes are commands (SPEC §22).

// isGuarded reports whether a plain write must leave a key to the log. A key counts as guarded while a transaction has
// locked it, since the replica does not know its next state.
func (e *evaluation) isGuarded(key string, current keyState) bool {
	if current.exists() && current.IsGuarded() {
		return true
	}
	for v := range e.view.Store.IntentsOn(key) {
		if intent := hidden.IntentOf(v); intent.NeedsQuorum() {
			return true
		}
	}
	return false
}

// guardIfNeeded guards next, the version that change writes over current, if the change is a command that reads the
// key or finds it guarded.
func (e *evaluation) guardIfNeeded(next *store.Version, change *wire.Change, current keyState) {
	if e.isPlain() || next.Deleted || next.IsCounterOrSet() || !e.in.Configuration.Enables(release.Guards) {
		return
	}
	if change.ReadsKey() || current.exists() && current.IsGuarded() {
		next.Guard()
	}
}
