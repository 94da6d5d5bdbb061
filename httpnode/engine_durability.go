package httpnode

import (
	"fmt"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// appendRecords appends the records in the state machine's output to the log, and returns the position up to which the
// log is durable. cause is the peer message that produced the output, if any. The log may delay the sync of records
// that no client waits for. If an output does depend on them, requestSync ends the delay.
func (e *engine) appendRecords(cause *wire.Message, out *core.Output) core.Position {
	if log, ok := e.log.(DelayedSyncLog); ok && canPostponeSync(cause, e.machine.Incarnation()) && !out.Forget {
		log.Postpone()
	} else {
		e.syncRequested = out.Position
	}
	records := out.Records
	if e.migrated != nil && !out.Forget {
		records = append(e.migrated, records...)
	}
	e.migrated = nil
	return e.log.Append(out.Forget, records, out.Position)
}

// canPostponeSync reports whether message is a replication batch, or lets the leader of a shard's log apply entries
// that are durable already. A message that this node, self, only relays is not the cause of any record.
func canPostponeSync(message *wire.Message, self view.IncarnationID) bool {
	if message == nil || message.IsRelayedBy(self) {
		return false
	}
	switch message.Body.(type) {
	case *wire.Batch, *wire.LogAck:
		return true
	default:
		return false
	}
}

// requestSync ends any delay of the next disk sync (see DelayedSyncLog), because a response or message is waiting for
// the log to be durable up to position.
func (e *engine) requestSync(position core.Position) {
	if log, ok := e.log.(DelayedSyncLog); ok && position > e.syncRequested {
		e.syncRequested = e.position
		log.Hurry()
	}
}

// onDurable is the log's callback for a new durable position or a write error.
func (e *engine) onDurable(durable core.Position, err error) {
	defer e.flushDirectly()
	e.mu.Lock()
	defer e.mu.Unlock()
	if err != nil {
		if !e.handleRemovedDirectory(err) {
			e.halt(fmt.Errorf("httpnode: the log cannot be written, so the node rejects all requests: %w", err))
		}
		return
	}
	e.releaseDurableOutputs(durable)
	e.stepMachine(core.Input{Kind: core.InputWake})
}

// releaseDurableOutputs records that the log is durable up to the given position, and sends the responses and peer
// messages that were waiting for that.
func (e *engine) releaseDurableOutputs(durable core.Position) {
	if durable <= e.durable {
		return
	}
	e.durable = durable
	e.backlog.release(durable)
	e.replies.Release(durable, func(r *core.Response) bool { e.deliverResponse(r); return true })
	e.sends.Release(durable, func(s *core.OutgoingMessage) bool {
		e.heldCopies -= s.Message.CopiedBytes()
		e.send(s.To, s.Message)
		return true
	})
}
