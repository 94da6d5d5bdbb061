package core

import (
	"github.com/sequitur-kv/sequitur/core/internal/apply"
	"github.com/sequitur-kv/sequitur/core/internal/coordinator"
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
	if problem := apply.InvalidWriteReason(&write, err); problem != "" {
		ch.responder.respond(c, callResult{status: wire.StatusInvalid, reason: problem})
		return
	}
	if len(ch.running) >= ch.config.MaxWaiting {
		ch.probe(ProbeOverloaded)
		ch.responder.respond(c, callResult{status: wire.StatusOverloaded})
		return
	}
	request := c.request
	t := &drivenTask{
		Task:  coordinator.NewWrite(&ch.settings, ch.mono, write, c.context, coordinator.Copies(c.copies)),
		limit: ch.mono + ch.config.DependencyWait + 2*ch.config.ForwardTimeout,
	}
	t.respond = func(r callResult) { ch.endWrite(request, write.Changes, r) }
	ch.running[request] = t
	ch.tasks.enqueue(func() { ch.start(t) })
}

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
