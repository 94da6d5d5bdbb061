package httpnode

import (
	"fmt"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// append passes the records of a step to the log and returns the durable position. Records from a replication batch
// are postponed, since nothing waits for them. If an output later depends on them, hurry is called.
func (e *engine) append(cause *wire.Message, out *core.Output) core.Position {
	if log, ok := e.log.(Lazy); ok && isReplicationBatch(cause) && !out.Forget {
		log.Postpone()
	} else {
		e.hurried = out.Position
	}
	return e.log.Append(out.Forget, out.Records, out.Position)
}

func isReplicationBatch(message *wire.Message) (ok bool) {
	if message != nil {
		_, ok = message.Body.(*wire.Batch)
	}
	return ok
}

// hurry notifies the log that an output is waiting for the position after.
func (e *engine) hurry(after core.Position) {
	if log, ok := e.log.(Lazy); ok && after > e.hurried {
		e.hurried = e.position
		log.Hurry()
	}
}

// onDurable is the log's callback for a new durable position or a write error.
func (e *engine) onDurable(durable core.Position, err error) {
	defer e.flushDirectly()
	e.mu.Lock()
	defer e.mu.Unlock()
	if err != nil {
		e.halt(fmt.Errorf("httpnode: the log cannot be written, so nothing more is accepted: %w", err))
		return
	}
	e.advance(durable)
	e.feed(core.Input{Kind: core.InputWake})
}

// advance releases the outputs that were waiting for the log to reach durable.
func (e *engine) advance(durable core.Position) {
	if durable <= e.durable {
		return
	}
	e.durable = durable
	e.replies.Release(durable, func(r *core.Response) bool { e.reply(r); return true })
	e.sends.Release(durable, func(s *core.Send) bool { e.send(s.To, s.Message); return true })
}
