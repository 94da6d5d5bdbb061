package httpnode

import (
	"fmt"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// append gives the records of a step to the log, and returns up to where that is durable. Nobody waits
// for the writes of another replica's stream, unless an output shows them: hurry says so then.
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

// hurry tells the log that an output waits for a position.
func (e *engine) hurry(after core.Position) {
	if log, ok := e.log.(Lazy); ok && after > e.hurried {
		e.hurried = e.position
		log.Hurry()
	}
}

// onDurable is called by the log.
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

// advance lets out what waited for the log.
func (e *engine) advance(durable core.Position) {
	if durable <= e.durable {
		return
	}
	e.durable = durable
	e.replies.Release(durable, func(r *core.Response) bool { e.reply(r); return true })
	e.sends.Release(durable, func(s *core.Send) bool { e.send(s.To, s.Message); return true })
}
