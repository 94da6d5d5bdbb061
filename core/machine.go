package core

import (
	"errors"
	"fmt"
	"math/rand/v2"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/internal/shardlog"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
)

// Errors returned by New.
var (
	ErrAddress      = errors.New("core: Config.Address must not be empty")
	ErrShardCount   = errors.New("core: every shard needs at least two nodes, or one if it is the only shard or the replica count is 1")
	ErrReplicaCount = fmt.Errorf("core: the replica count must be from 1 to %d, or 0 for none", view.MaxReplicaCount)
	ErrRecords      = errors.New("core: cannot use the stored records")
	// ErrDamaged wraps ErrRecords. It means that the records are corrupt: no machine wrote them, and every node of
	// any cluster would reject them.
	ErrDamaged = fmt.Errorf("%w: they are damaged", ErrRecords)
)

// Machine is the state machine of one node. Create one with New. It is not safe for concurrent use.
type Machine struct {
	// The state that the components share. Only its own methods assign it, and they never call a component.
	nodeEnv
	journal
	placement
	replicaState

	// The components. Each assigns only its own fields, and none can reach the machine; see wiring.go.
	disk            diskHangDetector
	restoreEstimate restoreEstimator
	probation       probation
	cold            coldValues
	waiting         waitingCalls
	tasks           taskRunner
	driver          taskDriver
	logs            *shardlog.Logs

	clocks         clockTracker
	expiry         expiryClock
	imports        backupImporter
	collector      tombstoneCollector
	expirer        keyExpirer
	evaluator      evaluator
	writer         versionWriter
	raft           configLog
	transfers      transferManager
	lag            lagTracker
	catchUp        catchUpTracker
	replacer       memberReplacer
	discovery      peerDiscovery
	seeker         clusterSeeker
	announcer      announcer
	configs        configExchange
	counters       requestNumberAllocator
	dedup          forwardDeduplicator
	administration adminHandler
	obstacles      commandObstacles
	notices        noticeExchange
	readiness      readinessTracker

	responder  responder
	losses     lossDetector
	confirmer  writeConcernTracker
	lister     keyLister
	forwarding callForwarder
	executor   plainExecutor
	contests   contests
	leases     leaseQueues
	commands   commandQueue
	changer    writeCoordinator
	recoverer  recoverer
	router     callRouter

	replication streamReceiver
	failures    failureDetector
	verifier    replicaVerifier
	problems    problemTracker

	spare, vector causal.Vector // reused for the tokens of each request
}

// New creates a machine from the records that were durable at the end of the last boot, and their position. The
// records may be all of them, in the order in which Step produced them, or only the last one of each key. Without
// records, New starts a new incarnation. It clears each record after reading it, so that its memory can be freed
// early.
//
// Errors wrap ErrAddress, ErrShardCount, ErrReplicaCount, ErrRecords or its special case ErrDamaged.
func New(config Config, records []Record, position Position) (*Machine, error) {
	if config.Address == "" {
		return nil, ErrAddress
	}
	config.addToView([]string{config.Address})
	if n := config.ShardCount; n < 0 || n > shard.MaxShards || n*config.minShardSize() > len(config.View) {
		return nil, fmt.Errorf("%w: %s over %s", ErrShardCount, formatCount(n, "shard"), formatCount(len(config.View), "node"))
	}
	if config.ReplicaCount < 0 || config.ReplicaCount > view.MaxReplicaCount {
		return nil, fmt.Errorf("%w: got %d", ErrReplicaCount, config.ReplicaCount)
	}
	config = config.WithDefaults()
	m := new(Machine)
	m.reset(nodeEnv{config: config, random: rand.NewChaCha8(config.Entropy)}, position)
	if err := m.restoreFromRecords(records); err != nil {
		return nil, err
	}
	m.boundPromisesByClock()
	if m.seeker.incarnationUnsaved {
		m.generateIncarnation()
	}
	return m, nil
}

// Step processes one input, and stores the effects in output, which it resets first. From the input it retains only
// parts of the message, and the request's strings and value.
func (m *Machine) Step(input Input, output *Output) {
	output.reset()
	m.readInput(&input, output)
	m.router.beginStep()
	m.resumeIfPaused(input.Wall)
	m.clocks.updateWallTime(input.Wall)
	m.updateSpace(&input)
	if m.isQuarantined() {
		m.stepInQuarantine(&input)
	} else {
		m.stepComponents(&input)
	}
	m.persistQuarantine()
	m.markStepped()
	m.advancePosition()
	output.Position = m.position
	output.Lagging = m.lag.lasting && m.configuration != nil
	output.WakeAt = max(m.nextWakeTime(), Immediately)
	m.catchUp.expectStepAt(output.WakeAt)
}

// stepComponents runs the due timers, handles the input, and does the work that follows from them.
func (m *Machine) stepComponents(input *Input) {
	if m.mustStartOver() {
		m.restartAsNewIncarnation(m.configuration)
	}
	if m.seeker.incarnationUnsaved && !m.readOnly {
		m.seeker.persistIncarnation()
	}
	if m.advertised.update(m.store.Applied(), m.position, m.durable) {
		m.confirmer.requestScan()
	}
	m.pacer.beginStep()
	m.runDueTimers()
	m.expirer.expireKeyBatch()
	switch input.Kind {
	case InputWake:
	case InputLoaded:
		m.cold.receiveLoad(input.Load)
	case InputRequest:
		m.handleClientRequest(&input.Request)
	case InputCancel:
		m.responder.cancelRequest(input.Request.ID)
		m.changer.cancelWrite(input.Request.ID)
		m.tasks.cancel(input.Request.ID)
	case InputMessage:
		m.receiveMessage(input.Message)
	case InputStop:
		m.requestStop()
	case InputStartImports:
		m.releaseImports()
	case InputVerify:
		m.verifier.startOnRequest()
	}
	if m.stopRequested {
		m.commands.advance() // the shutdown may be waiting for a commit
		m.contests.advance()
		m.beginShutdownIfRequested()
	}
	if m.mustStartOver() {
		m.restartAsNewIncarnation(m.configuration)
	}
	if !m.isWorkOver() {
		m.runPendingWork()
	}
	if m.isQuarantined() {
		m.abandonWaitingRequests()
	}
	if len(m.out.Sends) > 0 {
		m.expiry.addTimes()
	}
	if m.config.hasStoreBudget() {
		m.cold.eject(input, m.transfers.receiver.StagedBytes())
	}
	m.timeReads()
	m.timeWrites()
}

// runPendingWork lets each component continue after the input of a Step. The conditions only save calls: most Steps
// serve a request, and leave nothing to do.
func (m *Machine) runPendingWork() {
	m.seeker.confirmMembership()
	if m.catchUp.catchingUp {
		m.catchUp.endCatchUpIfComplete()
	}
	if m.router.postponed {
		m.router.resumePostponedCalls()
	}
	if m.router.awaitingClocks {
		m.router.resumeCallsAwaitingClocks()
	}
	if m.waiting.len() > 0 {
		m.router.resumeReadyCalls()
	}
	if len(m.confirmer.confirming) > 0 {
		m.confirmer.respondToConfirmedWrites()
	}
	if m.waiting.len() > 0 {
		m.lister.pollWatchesIfChanged()
	}
	if m.imports.inProgress {
		m.router.startImportBatch()
		m.imports.endRestoreIfComplete()
	}
	if m.collector.canDropTombstones() {
		m.collector.dropTombstoneBatch()
	}
	m.verifier.sendRequests()
	if len(m.collector.droppedWithMetadata) > 0 {
		m.executor.rescueInheritedReceipts()
	}
	m.processConfigLogOutput()
	if m.isWorkOver() {
		return
	}
	if m.config.RareBranch != nil {
		m.recoverer.startEarly()
	}
	m.runInternalTasks()
	if len(m.recoverer.overdue) > 0 {
		m.recoverer.startOverdue()
	}
	if m.hasDroppedRecords() || m.store.HasUnsortedKeys() {
		m.deleteDroppedRecordBatch()
		m.lister.sortKeyBatch()
	}
	m.pacer.endStep(m.hasBacklog)
	if !m.readiness.votingReady {
		m.readiness.updateVotingReadiness()
	}
	if len(m.administration.requests) > 0 && m.CanExit() {
		m.administration.respondAllBeforeExit()
	}
}

// runInternalTasks runs the internal tasks and the shard logs at the end of a Step. It loops because tasks can unblock
// other calls, whose results can in turn resume tasks.
func (m *Machine) runInternalTasks() {
	for more := true; more; {
		m.commands.advance()
		more = m.contests.advance()
		m.lister.pollWatchesIfChanged()
		more = m.router.releaseHeld() || more
		more = m.tasks.runDueCallbacks() || more
		more = m.values.Advance() || more
	}
}

// updateSpace records the state of the disk and the memory. A low disk still has room for deletions, but counts as full
// at a node that has yet to join a cluster.
func (m *Machine) updateSpace(input *Input) {
	if m.lowDisk != (input.Disk != DiskFree) {
		m.confirmer.requestScan() // imports do not wait for a low disk
	}
	m.readSpace(input)
	hasCluster := m.configuration != nil || m.seeker.restored != nil
	m.updateReadOnlyState(input.Full || m.lowDisk && !hasCluster)
}

// updateReadOnlyState makes this node read-only while its disk is full or hangs. A change triggers a heartbeat at once.
func (m *Machine) updateReadOnlyState(full bool) {
	hangs := m.disk.detectHang(m.position, m.durable, m.mono, m.config.SuspectAfter)
	if !m.setDiskState(full, hangs) {
		return
	}
	m.hastenHeartbeat()
	m.confirmer.requestScan()
	if m.diskHangs {
		m.probe(ProbeDiskHangs)
	}
	if m.readOnly {
		m.probe(ProbeFull)
		m.transfers.abortAll() // their data could not be persisted
	} else if !m.isQuarantined() {
		m.advanceReached(m.seenReached)
	}
}

// resumeIfPaused prepares the components for the first Step after a pause of the process.
func (m *Machine) resumeIfPaused(wall int64) {
	paused, wasAway := m.catchUp.detectPause(wall)
	if paused {
		m.disk.restartTimeout() // the disk may have caught up during the pause
		m.values.RestartTimeouts()
		m.clocks.noteResumed()
	}
	if wasAway { // contact the other members at once
		m.discovery.markAway()
		m.hastenHeartbeat()
	}
}

// minShardSize returns the number of initial members that each shard needs.
func (c *Config) minShardSize() int {
	if c.ShardCount == 1 || c.ReplicaCount == 1 {
		return 1
	}
	return 2
}
