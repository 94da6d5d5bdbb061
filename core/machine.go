package core

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/forming"
	"github.com/sequitur-kv/sequitur/core/internal/shardlog"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// Errors returned by New.
var (
	ErrAddress    = errors.New("core: Config.Address must not be empty")
	ErrShardCount = errors.New("core: every shard needs at least two nodes, except that a single node may form one shard")
	ErrRecords    = errors.New("core: cannot use the stored records")
	// ErrDamaged wraps ErrRecords. It means that the records are corrupt: no machine wrote them, and every node of
	// any cluster would reject them.
	ErrDamaged = fmt.Errorf("%w: they are damaged", ErrRecords)
)

// Machine is the state machine of one node. Create one with New. It is not safe for concurrent use.
type Machine struct {
	// The state that all components of the machine share. These fields are the lower layer: their methods never call
	// the components below.
	nodeEnv
	journal
	placement
	replicaState

	// The components of the machine. Each has access to the shared state above, and to the other components that
	// Machine.reset passes to it.
	raft           configLog
	administration adminHandler
	replacer       memberReplacer
	discovery      peerDiscovery
	clocks         clockTracker
	logs           *shardlog.Logs
	commands       commandQueue
	evaluator      changeEvaluator
	contests       contests
	leases         leaseQueues
	confirmer      writeConcernTracker
	lister         keyLister
	transfers      transferManager
	collector      tombstoneCollector
	expirer        keyExpirer
	imports        backupImporter
	tasks          taskRunner
	driver         taskDriver
	changer        writeCoordinator
	recoverer      recoverer
	counters       requestNumberAllocator
	dedup          forwardDeduplicator
	problems       problemTracker
	lag            lagTracker
	verifier       replicaVerifier

	// State for finding or bootstrapping a cluster; see bootstrap.go and join.go.
	bootstrapper           *forming.Bootstrapper
	wasMember              bool                   // an earlier incarnation in this process belonged to a cluster
	helloRounds            int                    // calls of sendHellos
	incarnationUnsaved     bool                   // the incarnation is not persisted yet
	incarnationSavedAt     Position               // position of the incarnation's record
	restoredVote           view.BootstrapProposal // bootstrap vote of an earlier boot
	restored               *view.Configuration    // configuration of an earlier boot, until the first Step
	deletion               *view.Configuration    // newest known configuration in which this node is deleted
	loggedNotServingReason string                 // the last logged reason for not serving
	nextConfigRequest      time.Duration          // earliest time to request a newer configuration again

	heartbeat            *wire.Heartbeat // the last heartbeat sent
	announcedHealth      *wire.Health    // the report that the neighbors were last sent
	nextHealthAt         time.Duration   // earliest time to announce a new report
	distant              distantChecks
	restoreEstimate      restoreEstimator
	waiting              waitingCalls
	streams              []replicationStream // incoming replication streams, by replica id
	seenIntentChanges    uint64              // store.TransactionChangeCount when the calls blocked by intents were last checked
	intentWaitProgressed bool                // one of those calls has made progress since

	// State for handling process pauses, restarts and shutdown; see pause_detection.go, catchup.go and shutdown.go.
	disk            diskHangDetector
	dueAt           time.Duration // the last Output.WakeAt; zero before the first step
	pauseDelayUntil time.Duration // client writes wait until then after a pause
	restoreWait     string        // the reason for rejecting requests for keys while the cluster is restored, or ""
	catchingUp      bool          // this node was away, and may have missed writes
	catchUpBy       time.Duration // writes wait for the catch-up until then
	resumedAt       uint64        // serial.Counter at the end of the last long pause
	postponed       bool          // some calls are waiting until this node accepts writes
	resumedBytes    int           // cost of the parked calls that this step has resumed
	returnedResets  []returnedReset
	votingReady     bool          // this node has been able to vote on conditional writes during this boot
	stoppedAt       time.Duration // when this node announced its shutdown

	// Buffers that are reused between steps.
	current                  call // the call being handled, unless it has been suspended
	reply, newVersionContext causal.Context
	spare, vector            causal.Vector
	expired                  []int
	batchedWrites            []store.Version // writes collected by writeInOneBatch; nil outside it
}

// New creates a machine from the records that were durable at the end of the last boot, and their position. The
// records may be all of them, in the order in which Step produced them, or only the last one of each key. Without
// records, New starts a new incarnation. It clears each record after reading it, so that its memory can be freed
// early.
//
// Errors wrap ErrAddress, ErrShardCount, ErrRecords or its special case ErrDamaged.
func New(config Config, records []Record, position Position) (*Machine, error) {
	if config.Address == "" {
		return nil, ErrAddress
	}
	config.addToView([]string{config.Address})
	if n := config.ShardCount; n < 0 || n > shard.MaxShards || n > 0 && 2*n > len(config.View) && (n > 1 || len(config.View) > 1) {
		return nil, fmt.Errorf("%w: %s over %s", ErrShardCount, formatCount(n, "shard"), formatCount(len(config.View), "node"))
	}
	config = config.WithDefaults()
	m := new(Machine)
	m.reset(nodeEnv{config: config, random: rand.NewChaCha8(config.Entropy)})
	m.position = position
	if err := m.restoreFromRecords(records); err != nil {
		return nil, err
	}
	if !m.promises.saved {
		m.promises.upTo = m.clock.Highest()
	}
	if m.incarnationUnsaved {
		m.generateIncarnation()
	}
	return m, nil
}

// reset clears all state of m, including its incarnation id, and connects its components. It works in place because the
// components point to each other. It keeps the fields of e that describe the process rather than the incarnation.
func (m *Machine) reset(e nodeEnv) {
	e.identity, e.stage, e.refusal = view.InitialMember{Address: e.config.Address}, stageStarting, ""
	e.boot = e.random.Uint64() | 1
	env, journal, placement, state := &m.nodeEnv, &m.journal, &m.placement, &m.replicaState
	*m = Machine{
		nodeEnv:        e,
		raft:           configLog{replicaState: state, imports: &m.imports},
		administration: adminHandler{nodeEnv: env, journal: journal, placement: placement, raft: &m.raft, transfers: &m.transfers, counters: &m.counters},
		replacer:       memberReplacer{placement: placement, raft: &m.raft, lag: &m.lag},
		discovery:      peerDiscovery{nodeEnv: env, journal: journal, placement: placement},
		clocks:         clockTracker{replicaState: state},
		evaluator:      changeEvaluator{replicaState: state, collector: &m.collector, clocks: &m.clocks},
		contests:       contests{nodeEnv: env, host: m, commands: &m.commands, waiting: &m.waiting, byKey: make(map[string]*contest)},
		leases:         leaseQueues{replicaState: state, host: m, commands: &m.commands, tasks: &m.tasks, byKey: make(map[string]*leaseQueue)},
		confirmer:      writeConcernTracker{replicaState: state, host: m, waiting: &m.waiting, collector: &m.collector},
		lister:         keyLister{replicaState: state, host: m, waiting: &m.waiting, collector: &m.collector, clocks: &m.clocks},
		transfers:      transferManager{replicaState: state, host: m, collector: &m.collector, receiver: newTransferReceiver(&e)},
		collector:      tombstoneCollector{replicaState: state, imports: &m.imports},
		expirer:        keyExpirer{replicaState: state, collector: &m.collector, clocks: &m.clocks},
		imports:        backupImporter{journal: journal, pacer: &m.pacer, submit: m.importKey},
		tasks:          newTaskRunner(env, m.submitInternalCall),
		driver:         newTaskDriver(state, &m.tasks, &e),
		changer:        writeCoordinator{taskDriver: &m.driver, host: m, running: make(map[RequestID]*drivenTask)},
		recoverer:      recoverer{replicaState: state, driver: &m.driver, open: make(map[string]openRecord), running: make(map[string]bool)},
		counters:       requestNumberAllocator{journal: journal},
		dedup:          forwardDeduplicator{journal: journal},
		problems:       problemTracker{placement: placement, commands: &m.commands, lag: &m.lag, replacer: &m.replacer, verifier: &m.verifier},
		lag:            lagTracker{replicaState: state},
		verifier:       replicaVerifier{replicaState: state, collector: &m.collector, lister: &m.lister, lag: &m.lag, passes: newVerifier(&e)},
		waiting:        newWaitingCalls(),
	}
	journal.nodeEnv, placement.nodeEnv = env, env
	state.nodeEnv, state.journal, state.placement, state.store = env, journal, placement, store.New()
	state.pacer.journal = journal
	m.logs = newShardLogs(&logReplica{replicaState: state, transfers: &m.transfers, raft: &m.raft, clocks: &m.clocks})
	m.commands = commandQueue{
		replicaState: state, host: m, logs: m.logs, waiting: &m.waiting.deciding, contests: &m.contests, leases: &m.leases,
		dedup: &m.dedup, evaluator: &m.evaluator, transfers: &m.transfers, raft: &m.raft, holds: readHolds{nodeEnv: env},
		awaited: awaitedKeys{}, recoverer: &m.recoverer, clocks: &m.clocks,
	}
	m.collector.logs, m.collector.verifier = m.logs, m.verifier.passes
	m.verifier.receiver = m.transfers.receiver
	m.imports.flow = importFlow{nodeEnv: env, inFlight: &m.waiting.imports, samples: make(map[RequestID]importSample)}
	m.store.SetLimits(m.config.Limits.storeLimits())
}

// generateIncarnation picks a new random identity for this node: its incarnation id, and its contribution to the
// cluster secret.
func (m *Machine) generateIncarnation() {
	m.identity.Life = view.IncarnationID(m.random.Uint64()>>1 | 1) // the configuration log reserves the two highest ids
	for i := range m.identity.Key {
		m.identity.Key[i] = byte(m.random.Uint64())
	}
}

// Step processes one input, and stores the effects in output, which it resets first. From the input it retains only
// parts of the message, and the request's strings and value.
func (m *Machine) Step(input Input, output *Output) {
	output.reset()
	m.out, m.resumedBytes = output, 0
	m.mono, m.durable = input.Mono, input.Durable
	m.records, m.collector.paused = input.Records, input.Snapshotting
	m.detectPause(input.Wall)
	m.clocks.updateWallTime(input.Wall)
	m.updateSpace(&input)
	if m.incarnationUnsaved && !m.readOnly {
		m.persistIncarnation()
	}
	m.confirmer.recheck = m.advertised.update(m.store.Applied(), m.position, m.durable) || m.confirmer.recheck
	m.pacer.beginStep()
	m.runDueTimers()
	m.expirer.expireKeyBatch()
	switch input.Kind {
	case InputWake:
	case InputRequest:
		m.handleClientRequest(&input.Request)
	case InputCancel:
		m.cancelRequest(input.Request.ID)
		m.changer.cancelWrite(input.Request.ID)
		m.tasks.cancel(input.Request.ID)
	case InputMessage:
		m.receiveMessage(input.Message)
	case InputStop:
		m.stopRequested = true
	case InputStartImports:
		m.config.HoldImports = false
	case InputVerify:
		m.verifier.startOnRequest()
	}
	if m.stopRequested {
		m.commands.advance() // the shutdown may be waiting for a commit
		m.contests.advance()
	}
	m.beginShutdownIfRequested()
	if m.stage == stageEnding && !m.readOnly {
		m.restartAsNewIncarnation(m.configuration)
	}
	m.endCatchUpIfComplete()
	m.resumePostponedCalls()
	m.resumeReadyCalls()
	m.confirmer.respondToConfirmedWrites()
	m.lister.pollWatchesIfChanged()
	m.imports.startImportBatch()
	m.imports.endRestoreIfComplete()
	m.collector.dropTombstoneBatch()
	m.verifier.sendRequests()
	m.rescueInheritedReceipts()
	m.processConfigLogOutput()
	m.runInternalTasks()
	m.recoverer.startOverdue()
	m.deleteDroppedRecordBatch()
	m.lister.sortKeyBatch()
	m.pacer.endStep(m.hasBacklog)
	m.updateVotingReadiness()
	if len(m.administration.requests) > 0 && m.CanExit() {
		m.administration.respondAllBeforeExit()
	}
	m.timeWrites()
	m.lastStepAt = m.mono
	if m.dirty {
		m.position++
		m.dirty = false
	}
	output.Position, output.Lagging = m.position, m.lag.lasting && m.configuration != nil
	m.dueAt = max(m.nextWakeTime(), Immediately)
	output.WakeAt = m.dueAt
}
