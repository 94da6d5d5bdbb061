package httpnode

import (
	"bytes"
	"context"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/httpnode/internal/fastpath"
)

// submitWithMetrics submits a request to the state machine, waits for the response, and counts the request in the
// metrics. If ctx ends first, the request is canceled and the response has status zero. The caller must release the
// call.
func (e *engine) submitWithMetrics(ctx context.Context, request core.Request) *machineCall {
	begin := time.Since(e.created) // unlike time.Now, it reads only the monotonic clock
	c := e.pool.newCall()
	e.submit(ctx, c, request)
	e.requests.recordCompleted(request.Op, c, time.Since(e.created)-begin)
	return c
}

// submit passes a request to the state machine and waits until c has the response, ctx ends or the engine halts.
func (e *engine) submit(ctx context.Context, c *machineCall, request core.Request) {
	e.mu.Lock()
	if e.rejectIfClusterChanged(ctx, c) {
		e.mu.Unlock()
		return
	}
	e.lastID++
	c.id = e.lastID
	request.ID = e.lastID
	e.current = c
	c.accepted = e.isRunning()
	c.mutates = request.Op.Writes() || request.Op.IsAdministrative()
	c.wantsLeader = mayNeedLeader(&request)
	e.stepMachine(core.Input{Kind: core.InputRequest, Request: request})
	e.current = nil
	busy := e.rate.note(e.lastStep)
	if c.responded || !e.isRunning() {
		e.mu.Unlock()
		e.flush()
		return
	}
	e.calls[c.id] = c
	revocable := request.Op.Writes() && !e.output.Queued && !appliedOrForwardedWrite(&e.output)
	e.mu.Unlock()

	if busy { // a sender goroutine collects the messages of several requests
		e.flush()
	} else {
		e.flushDirectly()
	}
	if revocable { // the write must not happen after its client has disconnected
		fastpath.DetectDisconnectNow(ctx)
	}
	select {
	case <-c.done:
	case <-ctx.Done():
		e.cancelCall(c)
	}
}

// appliedOrForwardedWrite reports whether out shows that the state machine applied a write, or forwarded one to the
// node that owns its key.
func appliedOrForwardedWrite(out *core.Output) bool {
	return len(out.Accepted) > 0 || slices.ContainsFunc(out.Sends, func(s core.OutgoingMessage) bool {
		f, ok := s.Message.Body.(*wire.Forward)
		return ok && f.Op.Writes()
	})
}

// cancelCall stops waiting for the response to c, and cancels the request in the state machine if it is still pending.
func (e *engine) cancelCall(c *machineCall) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if !c.responded {
		e.stepAndFlush(core.Input{Kind: core.InputCancel, Request: core.Request{ID: c.id}})
	}
	delete(e.calls, c.id)
	select {
	case <-c.done: // discard a signal that was already sent
	default:
	}
}

// abandonCalls ends the wait of all pending requests, without a response. The caller holds the mutex.
func (e *engine) abandonCalls() {
	for _, c := range e.calls {
		c.done <- struct{}{}
	}
	clear(e.calls)
}

// deliverResponse hands a response to the call that waits for it. If the response depends on records that are not
// durable yet, it is queued until they are.
func (e *engine) deliverResponse(response *core.Response) {
	c := e.current
	if c == nil || c.id != response.ID {
		c = e.calls[response.ID]
		if c == nil {
			return // the client is gone
		}
	}
	switch {
	case response.After <= e.durable:
	case e.removedDirectory == "":
		kept := *response
		kept.Token = bytes.Clone(response.Token)
		e.replies.Add(response.After, kept)
		e.requestSync(response.After)
		return
	case !c.readsSnapshot:
		response = e.responseAfterRemoval(c)
	}
	c.setResponse(response)
	c.revision = revisionOf(response)
	if c.wantsLeader && response.Status.RevealsState() {
		c.leader = e.leaderHint()
	}
	if c != e.current {
		delete(e.calls, c.id)
		c.done <- struct{}{}
	}
}

// submitWithTimeout returns the response to a request. Its status is zero if there is none in time.
func (e *engine) submitWithTimeout(ctx context.Context, request core.Request, timeout time.Duration, readsSnapshot bool) core.Response {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	c := e.pool.newCall()
	defer c.release()
	c.readsSnapshot = readsSnapshot
	e.submit(ctx, c, request)
	response := c.response
	response.Token = bytes.Clone(response.Token)
	return response
}
