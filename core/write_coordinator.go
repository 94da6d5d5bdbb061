package core

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/internal/coordinator"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// writeCoordinator admits the wire.Write requests of this node's clients, such as transactions and idempotent writes.
// Package coordinator runs them.
type writeCoordinator struct {
	*taskDriver
	responder *responder

	running  map[RequestID]*drivenTask
	answered call // reused for each response
}

// startWrite validates a client's OpChange request and starts an internal task for it. The call c ends here, and the
// task sends the response later.
func (ch *writeCoordinator) startWrite(c *call) {
	write, err := wire.ReadWrite(c.value)
	if problem := invalidWriteReason(&write, err); problem != "" {
		ch.responder.respond(c, callResult{status: wire.StatusInvalid, reason: problem})
		return
	}
	if reason := ch.missingFeatureReason(write.Changes); reason != "" {
		ch.responder.respond(c, callResult{status: wire.StatusTooOld, reason: reason + nothingWritten})
		return
	}
	if !ch.configuration.Enables(release.RecordDeadlines) && (write.Deadline != 0 || hidden.StreamCallOf(write.ID).End != 0) {
		ch.responder.respond(c, callResult{status: wire.StatusLate, reason: "Deadlines require that all members run release 0.7.0 or later"})
		return
	}
	if len(ch.running) >= ch.config.MaxWaiting {
		ch.probe(ProbeOverloaded)
		ch.responder.respond(c, callResult{status: wire.StatusOverloaded})
		return
	}
	request, t := c.request, &drivenTask{
		Task:  coordinator.NewWrite(&ch.settings, ch.mono, write, c.context, coordinator.Copies(c.copies)),
		limit: ch.mono + ch.config.DependencyWait + 2*ch.config.ForwardTimeout,
	}
	t.respond = func(r callResult) { ch.endWrite(request, write.Changes, r) }
	ch.running[request] = t
	ch.tasks.enqueue(func() { ch.start(t) })
}

// missingFeatureReason returns the reason why changes must wait for an upgrade, or "" if they need not.
func (ch *writeCoordinator) missingFeatureReason(changes []wire.Change) string {
	for i := range changes {
		switch c := &changes[i]; {
		case c.KeepsValueOrExpiry() && !ch.configuration.Enables(release.TouchAndKeepTTL):
			return "touch and keep-ttl require that all members run release 0.6.0 or later"
		case c.Revision != 0 && !ch.configuration.Enables(release.Revisions):
			return "if-revision requires that all members run release 0.7.0 or later"
		case c.Previous && !ch.configuration.Enables(release.PreviousValues):
			return "previous requires that all members run release 0.7.0 or later"
		}
	}
	return ""
}

// invalidWriteReason returns the reason why the write w is invalid, or "" if it is valid. err is the error from
// decoding w.
func invalidWriteReason(w *wire.Write, err error) string {
	if err != nil {
		return "The write is malformed"
	}
	previous := 0
	for i := range w.Changes {
		if w.Changes[i].Previous {
			previous++
		}
		key := w.Changes[i].Key
		if shard.IsSystemKey(key) {
			return reservedKey
		}
		if w.Changes[i].IsQueueing() && len(w.Changes) > 1 {
			return "A transaction cannot wait for a lease"
		}
		if slices.ContainsFunc(w.Changes[:i], func(c wire.Change) bool { return c.Key == key }) {
			return fmt.Sprintf("The key %q appears in more than one change", key)
		}
	}
	if previous > wire.MaxPreviousChanges {
		return fmt.Sprintf("%d changes request their previous value; the limit is %d", previous, wire.MaxPreviousChanges)
	}
	if len(w.Releases) == 0 && w.Alone && w.NeedsQuorum() {
		return "The write needs a quorum, so it cannot use w=1"
	}
	return ""
}

const reservedKey = "The key begins with a prefix that is reserved for system keys"

// endWrite sends the result of a write to its client.
func (ch *writeCoordinator) endWrite(request RequestID, changes []wire.Change, r callResult) {
	delete(ch.running, request)
	c := &ch.answered
	*c = call{op: wire.OpChange, request: request, waitState: notWaiting()}
	if len(changes) == 1 && ch.configuration != nil {
		c.shard = ch.configuration.Layout.Owner(shard.SlotOf(changes[0].Key))
	}
	ch.responder.respond(c, r)
}

// cancelWrite records that the client of a write has disconnected. The write is abandoned unless it is already being
// executed.
func (ch *writeCoordinator) cancelWrite(id RequestID) {
	t := ch.running[id]
	if t == nil {
		return
	}
	if t.Cancel(); t.whole == 0 {
		return
	}
	if ch.responder.cancelRequest(t.whole); ch.tasks.dropCallback(t.whole) {
		delete(ch.running, id)
	}
}
