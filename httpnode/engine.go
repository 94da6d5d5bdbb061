package httpnode

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"runtime/debug"
	"slices"
	"sync"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/httpnode/internal/fastpath"
	"github.com/sequitur-kv/sequitur/internal/base/outbox"
	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/internal/recording"
)

// engine drives a machine. It serializes inputs, reads the clocks, arms the timer, and holds each output until the
// log is durable up to the output's After position.
type engine struct {
	log           Log
	logger        *slog.Logger
	send          func(to string, message *wire.Message) // must not block
	flush         func()                                 // ends a series of sends; must not block
	flushDirectly func()                                 // like flush, but may write; called without the mutex
	setPeers      func(members []string)                 // called on a new configuration; must not block

	rejectedByPeers func(machine) string // returns a message if peers reject this node, else ""; must not block

	mu      sync.Mutex
	machine machine
	output  core.Output

	configuration *view.Configuration // last passed to setPeers
	origin        time.Time           // of the machine's monotonic clock
	lastID        core.RequestID
	current       *call // the request being stepped; not yet in calls
	calls         map[core.RequestID]*call
	pool          callPool

	position core.Position // of the machine's state
	durable  core.Position // of the log
	hurried  core.Position // up to here the log knows that outputs are waiting
	replies  outbox.Queue[core.Position, core.Response]
	sends    outbox.Queue[core.Position, core.Send]
	space    diskSpace
	memory   memory

	recording      *recording.File // nil if not recording
	recordingEnded chan struct{}   // closed when the recording is full or its file is gone

	stats    engineStats
	requests requestStats // not guarded by the mutex
	debug    bool         // log the request behind each new dot

	timer   *time.Timer
	armed   time.Duration // monotonic time at which the timer fires; 0: not armed
	started bool
	closed  bool
	fault   error // why the machine has halted

	ready        chan struct{} // closed when the node first becomes ready
	wasReady     bool
	exitAllowed  chan struct{} // closed when a stopping node may exit
	mayExit      bool
	unreplicated string // Machine.UnreplicatedWarning when mayExit was set; later writes are replicated, if not yet confirmed
	stopping     bool
	halted       chan struct{} // closed when fault is set

	ended   chan struct{} // closed by close
	checked chan struct{} // closed when checkLimits returns; nil if it never ran
}

func newEngine(log Log, logger *slog.Logger, send func(string, *wire.Message)) *engine {
	return &engine{
		log: log, logger: logger, send: send, flush: func() {}, flushDirectly: func() {}, setPeers: func([]string) {}, calls: make(map[core.RequestID]*call),
		stats: newEngineStats(), ready: make(chan struct{}), exitAllowed: make(chan struct{}), halted: make(chan struct{}), ended: make(chan struct{}), recordingEnded: make(chan struct{}),
		rejectedByPeers: func(machine) string { return "" }, memory: newMemory(0), debug: logger.Enabled(context.Background(), slog.LevelDebug),
	}
}

// start gives the engine its machine, restored up to position, and boots it.
func (e *engine) start(m machine, position core.Position) {
	e.log.Start(e.onDurable)
	if log, bounded := e.log.(Bounded); bounded {
		e.space.log = log
	}
	if e.space.log != nil || e.memory.softLimit > 0 {
		e.checkSpace()
		e.checkMemory()
		e.checked = make(chan struct{})
		go e.checkLimits()
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	e.machine, e.position, e.durable = m, position, position
	e.origin = time.Now()
	e.started = true
	e.timer = time.AfterFunc(time.Hour, e.wake)
	e.step(core.Input{Kind: core.InputWake})
}

// close stops the engine. Pending requests get no response.
func (e *engine) close() {
	e.mu.Lock()
	if !e.closed {
		e.closed = true
		close(e.ended)
	}
	if e.timer != nil {
		e.timer.Stop()
	}
	e.mu.Unlock()
	if e.checked != nil {
		<-e.checked
	}
}

// do submits a request to the machine, waits for the response and updates the stats. If ctx ends first, the request
// is canceled and the response has status zero. The caller must release the call.
func (e *engine) do(ctx context.Context, request core.Request) *call {
	begin := time.Now()
	c := e.pool.take()
	e.exchange(ctx, c, request)
	e.requests.end(request.Op, c, time.Since(begin))
	return c
}

func (e *engine) exchange(ctx context.Context, c *call, request core.Request) {
	e.mu.Lock()
	e.lastID++
	c.id, request.ID = e.lastID, e.lastID
	e.current = c
	c.accepted = e.isRunning()
	e.step(core.Input{Kind: core.InputRequest, Request: request})
	e.current = nil
	if c.responded || !e.isRunning() {
		e.mu.Unlock()
		return
	}
	e.calls[c.id] = c
	revocable := request.Op.Writes() && !dispatchedWrite(&e.output)
	e.mu.Unlock()

	if revocable { // the write must not happen after its client has disconnected
		fastpath.WatchClient(ctx)
	}
	select {
	case <-c.done:
	case <-ctx.Done():
		e.cancel(c)
	case <-e.halted:
		e.forget(c)
	}
}

// dispatchedWrite reports whether a step applied a write or forwarded one to its owner.
func dispatchedWrite(out *core.Output) bool {
	return len(out.Accepted) > 0 || slices.ContainsFunc(out.Sends, func(s core.Send) bool {
		f, ok := s.Message.Body.(*wire.Forward)
		return ok && f.Op.Writes()
	})
}

func (e *engine) cancel(c *call) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if !c.responded {
		e.step(core.Input{Kind: core.InputCancel, Request: core.Request{ID: c.id}})
	}
	e.detach(c)
}

func (e *engine) forget(c *call) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.detach(c)
}

// detach removes all of the engine's references to c and clears any pending signal.
func (e *engine) detach(c *call) {
	delete(e.calls, c.id)
	select {
	case <-c.done:
	default:
	}
}

// receive feeds a peer's messages to the machine in order. The caller flushes afterwards, so that the resulting
// messages are sent together. The result is the same as that of err.
func (e *engine) receive(messages []*wire.Message) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, message := range messages {
		e.feed(core.Input{Kind: core.InputMessage, Message: message})
	}
	return e.errLocked()
}

// inspect calls f with the machine, under the mutex, if the engine is running. f must not modify the machine.
func (e *engine) inspect(f func(machine)) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.isRunning() {
		f(e.machine)
	}
}

// err returns nil if the engine is running. Otherwise it returns the reason: not started, closed or halted.
func (e *engine) err() error {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.errLocked()
}

// errLocked is err for callers that hold the mutex.
func (e *engine) errLocked() error {
	switch {
	case e.fault != nil:
		return e.fault
	case e.closed:
		return errClosed
	case !e.started:
		return e.startingError()
	default:
		return nil
	}
}

// startingError returns errNotStarted, with the progress of recovery if the log reports it.
func (e *engine) startingError() error {
	if log, ok := e.log.(interface{ Restored() uint64 }); ok {
		if n := log.Restored(); n > 0 {
			return fmt.Errorf("%w: %s records are read back", errNotStarted, words.Grouped(n))
		}
	}
	return errNotStarted
}

func (e *engine) wake() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.armed = 0
	e.step(core.Input{Kind: core.InputWake})
}

func (e *engine) isRunning() bool { return e.started && !e.closed && e.fault == nil }

// step calls feed and flushes the outgoing messages.
func (e *engine) step(input core.Input) {
	e.feed(input)
	e.flush()
}

// feed feeds one input and acts on the output. The caller holds the mutex.
func (e *engine) feed(input core.Input) {
	if !e.isRunning() {
		return
	}
	// After a panic the machine's state cannot be trusted. Halt it, but keep the process alive to report the failure.
	defer func() {
		if p := recover(); p != nil {
			e.logger.Error("the state machine panicked", "panic", fmt.Sprint(p), "stack", string(debug.Stack()))
			e.halt(fmt.Errorf("%w: %v", ErrPanic, p))
		}
	}()
	now := time.Now()
	input.Wall = now.UnixMilli()
	input.Mono = now.Sub(e.origin) + time.Nanosecond // never zero
	input.Durable, input.Full, input.Memory = e.durable, e.space.full, e.memory.state
	out := &e.output
	if e.recording != nil {
		e.recording.Input(&input)
	}
	e.machine.Step(input, out)
	if e.recording != nil {
		e.recordOutput()
	}
	e.updatePeers()

	if out.Position != e.position {
		e.position = out.Position
		e.space.account(out.Records)
		e.memory.account(out.Records)
		e.advance(e.append(input.Message, out))
	}
	e.stats.observe(out)
	if e.debug {
		for i := range out.Accepted {
			logAccepted(e.logger, &out.Accepted[i])
		}
	}
	for i := range out.Replies {
		e.reply(&out.Replies[i])
	}
	for i := range out.Sends {
		if s := &out.Sends[i]; s.After <= e.durable {
			e.send(s.To, s.Message)
		} else {
			e.sends.Add(s.After, *s)
			e.hurry(s.After)
		}
	}
	for _, line := range out.Alarms {
		e.logger.Error(line)
	}
	for _, line := range out.Logs {
		e.logger.Info(line)
	}
	e.signalWaiters()
	e.arm(input.Mono, out.WakeAt)
	if e.space.log != nil && e.space.left < 0 {
		e.setFull(true)
	}
}

// updatePeers passes the members of a new configuration to the transport. It must run before the messages of the same
// step are sent, since they may address new members.
func (e *engine) updatePeers() {
	configuration := e.machine.Configuration()
	if configuration == nil || configuration == e.configuration {
		return
	}
	e.configuration = configuration
	members := make([]string, len(configuration.Members))
	for i := range members {
		members[i] = configuration.Members[i].Address
	}
	e.setPeers(members)
}

func (e *engine) reply(response *core.Response) {
	c := e.current
	if c == nil || c.id != response.ID {
		if c = e.calls[response.ID]; c == nil {
			return // the client is gone
		}
	}
	if response.After > e.durable {
		kept := *response
		kept.Token = bytes.Clone(response.Token)
		e.replies.Add(response.After, kept)
		e.hurry(response.After)
		return
	}
	c.setResponse(response)
	if c != e.current {
		delete(e.calls, c.id)
		c.done <- struct{}{}
	}
}

// arm ensures that the timer fires no later than wakeAt. Firing early costs one empty step, which is cheaper than
// resetting the timer on every step.
func (e *engine) arm(now, wakeAt time.Duration) {
	if e.armed != 0 && e.armed <= wakeAt {
		return
	}
	e.armed = max(wakeAt, now+time.Microsecond)
	e.timer.Reset(e.armed - now)
}

func (e *engine) halt(err error) {
	if e.fault == nil {
		e.fault = err
		close(e.halted)
		e.logger.Error(err.Error())
	}
}
