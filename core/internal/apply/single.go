package apply

import (
	"hash/crc32"
	"strings"

	"github.com/sequitur-kv/sequitur/core/internal/coordinator"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// writeKey runs a write of one key, plain or as a command.
func (e *evaluation) writeKey(change *wire.Change) {
	hasID := e.hasID()
	if hasID && e.isPlain() { // from a coordinator of release 0.7.0
		e.out.Verdict = NeedsQuorum
		return
	}
	if hasID && !e.admitID() {
		return
	}
	if !e.isPlain() && !e.admitCommand(*change) {
		return
	}
	current := e.read(change.Key)
	if e.isPlain() && e.isGuarded(change.Key, current) {
		e.out.Verdict = NeedsQuorum
		return
	}
	next, effect := e.evaluate(change, current)
	if effect.Status == wire.StatusUnmet && effect.Value != nil {
		e.out.LostTo = current.Version
	}
	writes := coordinator.IsWrite(effect.Status)
	if !e.admitChange(change, current, &effect) || hasID && !e.admitRecord(e.addsData, effect) {
		return
	}

	if e.isPlain() && current.Version != nil && change.IsUpdate() {
		e.dependOn(current.Context)
	}
	if !e.isPlain() && effect.Failed() {
		e.out.Event = ConditionUnmet
	}
	if writes {
		e.write(next)
	}
	if hasID {
		e.keepReceipt(effect)
	}
	e.respondWithEffect(statusOf(&effect), &effect, current)
}

// respondWithEffect ends a write of one key. The reply describes the first new version, or current if there is none.
func (e *evaluation) respondWithEffect(status wire.Status, effect *wire.Effect, current keyState) {
	written := e.stamp()
	if len(written) > 0 {
		current.Version = &written[0]
	}
	e.respondWithVersion(status, current.Version)
	if e.step != nil {
		e.out.Reply.Value = EncodeOutcome(effect, false)
		e.out.Reply.Expires = 0
	}
}

// importKey writes a version from a backup, with its original timestamp.
func (e *evaluation) importKey(change *wire.Change) {
	current := e.read(change.Key)
	if current.Version != nil && current.Clock() >= e.request.ImportTime {
		e.out.Event = ImportSuperseded
		e.respondWithVersion(wire.StatusAnswered, current.Version)
		return
	}
	next, effect := e.evaluate(change, current)
	if !e.admitChange(change, current, &effect) {
		return
	}
	if next.Deleted { // even of a missing key, since an older value may still arrive
		effect.Status = wire.StatusDeleted
	}
	if !shard.IsSystemKey(change.Key) {
		setTiebreaker(&next, importTiebreaker(change.Value))
	}
	if e.request.ImportGuarded && !next.Deleted {
		next.Guard()
	}
	e.write(next)
	e.backdate(e.request.ImportTime)
	e.respondWithEffect(effect.Status, &effect, current)
}

// importTiebreaker returns the tiebreaker for the import of value, which is empty for a deletion. Several owners may
// import the same entry. If their replica ids broke the tie, a late copy would reset the counter or set that is based on
// an earlier one. The result is zero for values that cannot become either.
func importTiebreaker(value []byte) uint64 {
	if len(value) > 0 && !strings.Contains("[-0123456789", string(value[:1])) {
		return 0
	}
	return uint64(crc32.ChecksumIEEE(value)) + 1
}

// setTiebreaker sets store.Metadata.Joint.
func setTiebreaker(v *store.Version, joint uint64) {
	notes := v.Metadata()
	notes.Joint = joint
	v.Notes = notes.Encode()
}
