package httpnode

import (
	"context"
	"fmt"
	"log/slog"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/auth"
	"github.com/sequitur-kv/sequitur/internal/base/outbox"
	"github.com/sequitur-kv/sequitur/internal/base/steptime"
	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/internal/recording"
)

// engine runs the state machine. It passes inputs to the machine one at a time, supplies the clock readings, and sets
// the timer. It holds back each response and peer message until the log is durable up to the position in that output's
// After field.
type engine struct {
	address       string
	created       time.Time
	log           Log
	reader        recordReader // nil if the log cannot read
	logger        *slog.Logger
	send          func(to string, message *wire.Message) // queues a message for a peer; must not block
	flush         func()                                 // starts sending the queued messages; must not block
	flushDirectly func()                                 // like flush, but may write itself; called without the mutex
	setPeers      func(members []string)                 // called on a new configuration; must not block

	setMinRelease   func(release.Number)      // like setPeers
	checkPlacement  func(*view.Configuration) // likewise
	setIncarnation  func(view.IncarnationID)  // called before the first message of each incarnation; must not block
	rejectedByPeers func(stateMachine) string // returns a message if peers reject this node, else ""; must not block

	mu      sync.Mutex
	machine stateMachine
	output  core.Output

	configuration *view.Configuration // last passed to setPeers
	origin        time.Time           // zero point of the machine's monotonic clock
	lastStep      time.Duration       // reading of that clock in the last step
	rate          requestRate
	lastID        core.RequestID
	current       *machineCall // the call that the machine is handling now; not yet in calls
	calls         map[core.RequestID]*machineCall
	pool          callPool
	leader        []string // see leaderHint

	position      core.Position // log position that the machine's state has reached
	durable       core.Position // position up to which the log is durable
	migrated      []core.Record // the records that the migration has changed, until the first Append stores them
	syncRequested core.Position // position up to which a prompt sync has been requested
	replies       outbox.Queue[core.Position, core.Response]
	sends         outbox.Queue[core.Position, core.OutgoingMessage]
	readers       readerPool
	backlog       writeBacklog
	space         diskSpace
	memory        memoryMonitor
	restore       restoreCheck
	tombstones    *ProblemStatus // see checkTombstones; nil if there is no problem
	snapshots     atomic.Int32   // see pauseTombstoneCollection
	inSurge       atomic.Bool    // a copy of memory.isInSurge()
	lagging       atomic.Bool    // see core.Output.Lagging
	cluster       atomic.Uint64  // see publishCluster

	hasLeftCluster   bool   // cluster has had another nonzero value
	removedDirectory string // see handleRemovedDirectory; "" while the data directory is in place

	recording      *recording.File // nil if not recording
	recordingEnded chan struct{}   // closed when the recording is full or its file is gone

	stats     engineStats
	requests  requestStats      // not guarded by the mutex
	syncs     syncStats         // likewise
	loadTimes durationHistogram // likewise
	debug     bool              // log each accepted write, with the request that caused it

	// hidesCounts omits numbers of keys and records from errors and probes, which need no observe permission.
	hidesCounts   bool
	requireQuorum bool        // see Config.RequireQuorum
	guard         *auth.Guard // knows the clients that share the budget for idempotency records; may be nil
	excluded      []uint64    // see Config.ExcludedClusters

	timer   *time.Timer
	armed   time.Duration // monotonic time at which the timer fires; 0: not armed
	started bool
	closed  bool
	fault   error // why the machine has halted

	ready       chan struct{} // closed when the node first becomes ready
	wasReady    bool
	contact     firstContact
	exitAllowed chan struct{} // closed when a stopping node may exit
	mayExit     bool
	// unreplicated is the warning to log at shutdown if only this node has some data (Machine.UnreplicatedWarning). It
	// is saved at the moment when the stopping node is allowed to exit (mayExit). Writes after that moment need no
	// warning: they are replicated, although the confirmation may not have arrived yet.
	unreplicated string
	stopping     bool
	halted       chan struct{} // closed when fault is set

	// The sums of wire.Message.CopiedBytes over sends, and over the messages in the transport.
	heldCopies   int
	queuedCopies func() int

	ended       chan struct{} // closed by engine.close
	monitorDone chan struct{} // closed when monitorDiskAndMemory returns; nil if it never ran
}

func newEngine(log Log, logger *slog.Logger, send func(string, *wire.Message)) *engine {
	reader, _ := log.(recordReader)
	return &engine{
		created:         time.Now(),
		reader:          reader,
		log:             log,
		logger:          logger,
		send:            send,
		flush:           func() {},
		flushDirectly:   func() {},
		setPeers:        func([]string) {},
		setMinRelease:   func(release.Number) {},
		checkPlacement:  func(*view.Configuration) {},
		calls:           make(map[core.RequestID]*machineCall),
		syncs:           syncStats{origin: time.Now()},
		stats:           newEngineStats(),
		ready:           make(chan struct{}),
		exitAllowed:     make(chan struct{}),
		halted:          make(chan struct{}),
		ended:           make(chan struct{}),
		recordingEnded:  make(chan struct{}),
		queuedCopies:    func() int { return 0 },
		setIncarnation:  func(view.IncarnationID) {},
		rejectedByPeers: func(stateMachine) string { return "" },
		memory:          newMemoryMonitor(0),
		debug:           logger.Enabled(context.Background(), slog.LevelDebug),
	}
}

// start begins to run the state machine m, whose state was restored from the log up to position.
func (e *engine) start(m stateMachine, position core.Position) {
	if log, ok := e.log.(timedLog); ok {
		log.ObserveSyncs(e.syncs.observe)
	}
	e.log.Start(e.onDurable)
	if log, bounded := e.log.(SpaceLimitedLog); bounded {
		e.space.log = log
	}
	if e.space.log != nil || e.memory.softLimit > 0 {
		e.checkDiskSpace()
		e.memory.records = m.Stats().Records
		if e.memory.ejects {
			e.memory.cache = valueCache{usage: m.Usage(), peak: m.Usage()}
		}
		e.checkMemory()
		e.mu.Lock() // close may run at the same time
		e.monitorDone = make(chan struct{})
		e.mu.Unlock()
		go e.monitorDiskAndMemory()
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	e.machine = m
	e.position = position
	e.durable = position
	e.setIncarnation(m.Incarnation())
	e.origin = time.Now()
	e.started = true
	e.timer = time.AfterFunc(time.Hour, e.onTimer)
	e.stepAndFlush(core.Input{Kind: core.InputWake})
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
	monitorDone := e.monitorDone
	e.mu.Unlock()
	if monitorDone != nil {
		<-monitorDone
	}
}

// receiveMessages passes a peer's messages to the state machine in order. The caller must flush the transport
// afterwards, so that the resulting messages are sent together. It returns an error if the engine is not running.
func (e *engine) receiveMessages(messages []*wire.Message) error {
	e.memory.makeRoomForReplies(messages)
	if e.inSurge.Load() {
		e.waitForEndOfSurge(throttledTime(messages))
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	e.throttleReplication(messages)
	for _, message := range messages {
		if !e.isExcluded(message.Cluster) {
			e.stepMachine(core.Input{Kind: core.InputMessage, Message: message})
		}
	}
	return e.errLocked()
}

// inspectMachine calls f with the machine, under the mutex, if the engine is running. f must not modify the machine.
func (e *engine) inspectMachine(f func(stateMachine)) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.isRunning() {
		f(e.machine)
	}
}

// currentConfiguration returns the configuration in force, or nil before bootstrap or if the engine is not running.
func (e *engine) currentConfiguration() (c *view.Configuration) {
	e.inspectMachine(func(m stateMachine) { c = m.Configuration() })
	return c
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
		return e.notStartedError()
	default:
		return nil
	}
}

// notStartedError returns errNotStarted, with the number of records loaded from disk so far if the log reports it.
func (e *engine) notStartedError() error {
	if log, ok := e.log.(interface{ Restored() uint64 }); ok && !e.hidesCounts {
		if n := log.Restored(); n > 0 {
			return fmt.Errorf("%w: %s records loaded", errNotStarted, words.Grouped(n))
		}
	}
	return errNotStarted
}

func (e *engine) onTimer() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.armed = 0
	e.stepAndFlush(core.Input{Kind: core.InputWake})
}

func (e *engine) isRunning() bool { return e.started && !e.closed && e.fault == nil }

// stepAndFlush calls stepMachine and then starts sending the peer messages that it queued. The caller holds the mutex.
func (e *engine) stepAndFlush(input core.Input) {
	e.stepMachine(input)
	e.flush()
}

// afterStep is set only in whole-stack simulations, which aim faults at the phases of the protocol.
var afterStep func(self view.IncarnationID, c *view.Configuration, received *wire.Message, out *core.Output)

// stepMachine passes one input to the state machine and handles the output: it appends records to the log, sends or
// holds back responses and messages, and resets the timer. The caller holds the mutex.
func (e *engine) stepMachine(input core.Input) {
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
	e.lastStep = now.Sub(e.origin) + time.Nanosecond // never zero
	input.Wall = now.UnixMilli()
	input.Mono = e.lastStep
	input.Durable = e.durable
	input.Memory = e.memory.state
	e.space.setInput(&input)
	input.Full = input.Full || e.removedDirectory != ""
	input.Records = e.memory.recordState.level
	input.StoreBytes = e.memory.storeBudget()
	input.OverShare = e.memory.recordState.overShare
	input.UnsentReplyBytes = e.heldCopies + e.queuedCopies()
	input.Snapshotting = e.snapshots.Load() > 0
	out := &e.output
	if e.recording != nil {
		e.recordInput(&input)
	}
	if steptime.IsWatched() {
		measureStep(e.machine, input, out)
	} else {
		e.machine.Step(input, out)
	}
	if e.recording != nil {
		e.recordOutput()
	}
	if afterStep != nil {
		afterStep(e.machine.Incarnation(), e.machine.Configuration(), input.Message, out)
	}
	e.updatePeers()
	e.setLagging(out.Lagging)
	if e.memory.ejects {
		e.memory.noteUsage(e.machine.Usage())
	}

	if out.Position != e.position {
		e.position = out.Position
		e.space.subtractRecordSizes(out.Records)
		e.memory.addRecordSizes(out.Records)
		e.backlog.add(out.Records, out.Position)
		e.releaseDurableOutputs(e.appendRecords(input.Message, out))
	}
	e.stats.countOutput(out, e.machine.Incarnation())
	if e.debug {
		for i := range out.Accepted {
			logAcceptedWrite(e.logger, &out.Accepted[i])
		}
	}
	for i := range out.Replies {
		e.deliverResponse(&out.Replies[i])
	}
	for i := range out.Sends {
		if s := &out.Sends[i]; s.After <= e.durable {
			e.send(s.To, s.Message)
		} else {
			e.sends.Add(s.After, *s)
			e.heldCopies += s.Message.CopiedBytes()
			e.requestSync(s.After)
		}
	}
	for _, load := range out.Loads {
		e.startLoad(load)
	}
	for _, line := range out.Warnings {
		e.logger.Warn(line)
	}
	for _, line := range out.Alarms {
		e.logger.Error(line)
	}
	for _, line := range out.Logs {
		e.logger.Info(line)
	}
	e.signalLifecycleChanges(input.Message != nil)
	e.armTimer(input.Mono, out.WakeAt)
	if e.space.log != nil {
		e.setDiskLevel(max(e.space.level, e.space.levelAt(e.space.left)))
	}
}

// armTimer ensures that the timer fires no later than wakeAt. It keeps an earlier deadline, because an unneeded wake-up
// of the state machine is cheaper than resetting the timer after every input.
func (e *engine) armTimer(now, wakeAt time.Duration) {
	if e.armed != 0 && e.armed <= wakeAt {
		return
	}
	e.armed = max(wakeAt, now+time.Microsecond)
	e.timer.Reset(e.armed - now)
}

// halt stops the state machine permanently and logs err as the cause. The caller holds the mutex.
func (e *engine) halt(err error) {
	if e.fault == nil {
		e.fault = err
		close(e.halted)
		e.abandonCalls()
		e.logger.Error(err.Error())
	}
}
