package core

import (
	"github.com/sequitur-kv/sequitur/core/internal/antientropy"
	"github.com/sequitur-kv/sequitur/core/internal/transfer"
	"github.com/sequitur-kv/sequitur/core/store"
)

// A component points to the shared state and to the lower components that it uses. It reaches a higher one only through
// a function that this file gives it, to route a call or to report a commit.

// reset clears all state of m, including its incarnation id, and connects its components. It works in place because the
// components point to each other. It keeps the fields of e that describe the process rather than the incarnation.
func (m *Machine) reset(e nodeEnv, position Position) {
	e.beginIncarnation()
	oldLoader := m.values
	*m = Machine{nodeEnv: e}
	env := &m.nodeEnv
	m.journal = journal{nodeEnv: env, position: position}
	m.placement = placement{nodeEnv: env}
	m.cold = coldValues{state: &m.replicaState, counters: &m.counters}
	keys := store.New()
	m.replicaState = replicaState{
		nodeEnv:   env,
		journal:   &m.journal,
		placement: &m.placement,
		store:     keys,
		values:    m.cold.newLoader(&m.config, keys, oldLoader),
		pacer:     backgroundPacer{journal: &m.journal},
	}
	m.store.SetLimits(m.config.Limits.storeLimits())
	m.waiting = newWaitingCalls(m.values)
	m.tasks = newTaskRunner(env, m.router.submitInternalCall)
	m.driver = newTaskDriver(&m.replicaState, &m.tasks, env)
	m.logs = newShardLogs(&logReplica{replicaState: &m.replicaState, transfers: &m.transfers, raft: &m.raft, clocks: &m.clocks})
	passes := newVerifier(env)
	receiver := newTransferReceiver(env)
	m.connectReplica(passes, receiver)
	m.connectCalls()
	m.connectObservers(passes, receiver)
}

// connectReplica creates the components that keep the data of the replica and its knowledge of the cluster.
func (m *Machine) connectReplica(passes *antientropy.Verifier, receiver *transfer.Receiver) {
	env := &m.nodeEnv
	journal := &m.journal
	placement := &m.placement
	state := &m.replicaState
	m.clocks = clockTracker{replicaState: state}
	m.expiry = expiryClock{replicaState: state, clocks: &m.clocks}
	m.imports = backupImporter{
		nodeEnv:   env,
		journal:   journal,
		placement: placement,
		pacer:     &m.pacer,
		flow:      importFlow{nodeEnv: env, inFlight: &m.waiting.imports, samples: make(map[RequestID]importSample)},
	}
	m.collector = tombstoneCollector{replicaState: state, imports: &m.imports, logs: m.logs, verifier: passes}
	m.expirer = keyExpirer{replicaState: state, collector: &m.collector, expiry: &m.expiry}
	m.evaluator = newEvaluator(state, &m.collector, &m.expiry)
	m.writer = versionWriter{nodeEnv: env, journal: journal, placement: placement, replicaState: state}
	m.raft = configLog{replicaState: state, imports: &m.imports}
	m.transfers = transferManager{replicaState: state, collector: &m.collector, receiver: receiver, loads: peerLoads{node: state}}
	m.lag = lagTracker{replicaState: state}
	m.catchUp = catchUpTracker{
		nodeEnv:      env,
		placement:    placement,
		replicaState: state,
		clocks:       &m.clocks,
		transfers:    &m.transfers,
		collector:    &m.collector,
	}
	m.replacer = memberReplacer{placement: placement, raft: &m.raft, lag: &m.lag}
	m.discovery = peerDiscovery{nodeEnv: env, journal: journal, placement: placement}
	m.seeker = clusterSeeker{
		nodeEnv:   env,
		journal:   journal,
		placement: placement,
		raft:      &m.raft,
		discovery: &m.discovery,
		imports:   &m.imports,
	}
	m.announcer = announcer{nodeEnv: env, placement: placement, replicaState: state, transfers: &m.transfers, imports: &m.imports}
	m.configs = configExchange{
		nodeEnv:   env,
		journal:   journal,
		placement: placement,
		raft:      &m.raft,
		discovery: &m.discovery,
		announcer: &m.announcer,
	}
	m.counters = requestNumberAllocator{journal: journal}
	m.dedup = forwardDeduplicator{journal: journal}
	m.administration = adminHandler{
		nodeEnv:   env,
		journal:   journal,
		placement: placement,
		raft:      &m.raft,
		transfers: &m.transfers,
		counters:  &m.counters,
		replacer:  &m.replacer,
		collector: &m.collector,
	}
	m.obstacles = commandObstacles{placement: placement, logs: m.logs, raft: &m.raft}
	m.notices = noticeExchange{
		placement: placement,
		passes:    passes,
		raft:      &m.raft,
		clocks:    &m.clocks,
		counters:  &m.counters,
		dedup:     &m.dedup,
		waiting:   &m.waiting,
		catchUp:   &m.catchUp,
		obstacles: &m.obstacles,
	}
	m.readiness = readinessTracker{nodeEnv: env, placement: placement, clocks: &m.clocks, catchUp: &m.catchUp, obstacles: &m.obstacles}
}

// connectCalls creates the components that handle calls, from their responses up to their routing.
func (m *Machine) connectCalls() {
	env := &m.nodeEnv
	placement := &m.placement
	state := &m.replicaState
	m.responder = responder{
		nodeEnv:      env,
		replicaState: state,
		placement:    placement,
		imports:      &m.imports,
		tasks:        &m.tasks,
		dedup:        &m.dedup,
		problems:     &m.problems,
		waiting:      &m.waiting,
		notices:      &m.notices,
		reroute:      m.router.routeCall,
	}
	m.losses = lossDetector{replicaState: state, collector: &m.collector, waiting: &m.waiting, responder: &m.responder}
	m.confirmer = writeConcernTracker{replicaState: state, waiting: &m.waiting, collector: &m.collector, responder: &m.responder}
	m.lister = keyLister{replicaState: state, waiting: &m.waiting, collector: &m.collector, expiry: &m.expiry, responder: &m.responder}
	m.forwarding = callForwarder{
		replicaState: state,
		logs:         m.logs,
		counters:     &m.counters,
		dedup:        &m.dedup,
		waiting:      &m.waiting,
		catchUp:      &m.catchUp,
		notices:      &m.notices,
		responder:    &m.responder,
	}
	m.executor = plainExecutor{
		nodeEnv:      env,
		placement:    placement,
		replicaState: state,
		evaluator:    &m.evaluator,
		confirmer:    &m.confirmer,
		collector:    &m.collector,
		expirer:      &m.expirer,
		writer:       &m.writer,
		catchUp:      &m.catchUp,
		responder:    &m.responder,
	}
	m.contests = contests{
		nodeEnv:   env,
		commands:  &m.commands,
		waiting:   &m.waiting,
		confirmer: &m.confirmer,
		reroute:   m.router.routeCall,
		byKey:     make(map[string]*contest),
	}
	m.leases = leaseQueues{
		replicaState: state,
		responder:    &m.responder,
		commands:     &m.commands,
		tasks:        &m.tasks,
		byKey:        make(map[string]*leaseQueue),
	}
	m.commands = commandQueue{
		replicaState: state,
		waiting:      &m.waiting,
		catchUp:      &m.catchUp,
		responder:    &m.responder,
		obstacles:    &m.obstacles,
		logs:         m.logs,
		clocks:       &m.clocks,
		contests:     &m.contests,
		leases:       &m.leases,
		dedup:        &m.dedup,
		evaluator:    &m.evaluator,
		transfers:    &m.transfers,
		recoverer:    &m.recoverer,
		reroute:      m.router.routeCall,
		onCommit:     m.replication.resumeAfterCommit,
		queued:       &m.waiting.deciding,
		holds:        readHolds{nodeEnv: env},
		awaited:      awaitedKeys{},
		reserved:     reservedKeys{},
		lister:       &m.lister,
		notices:      &m.notices,
	}
	m.changer = writeCoordinator{taskDriver: &m.driver, responder: &m.responder, running: make(map[RequestID]*drivenTask)}
	m.recoverer = recoverer{replicaState: state, driver: &m.driver, open: make(map[string]openRecord), running: make(map[string]bool)}
	m.router = callRouter{
		nodeEnv:      env,
		placement:    placement,
		replicaState: state,
		commands:     &m.commands,
		contests:     &m.contests,
		clocks:       &m.clocks,
		confirmer:    &m.confirmer,
		lister:       &m.lister,
		transfers:    &m.transfers,
		imports:      &m.imports,
		tasks:        &m.tasks,
		dedup:        &m.dedup,
		waiting:      &m.waiting,
		losses:       &m.losses,
		catchUp:      &m.catchUp,
		responder:    &m.responder,
		forwarding:   &m.forwarding,
		executor:     &m.executor,
		configs:      &m.configs,
		seeker:       &m.seeker,
	}
}

// connectObservers creates the components that make waiting calls continue, or only observe.
func (m *Machine) connectObservers(passes *antientropy.Verifier, receiver *transfer.Receiver) {
	env := &m.nodeEnv
	placement := &m.placement
	state := &m.replicaState
	m.replication = streamReceiver{
		nodeEnv:      env,
		placement:    placement,
		replicaState: state,
		clocks:       &m.clocks,
		transfers:    &m.transfers,
		collector:    &m.collector,
		losses:       &m.losses,
		router:       &m.router,
	}
	m.failures = failureDetector{
		nodeEnv:   env,
		placement: placement,
		discovery: &m.discovery,
		confirmer: &m.confirmer,
		lag:       &m.lag,
		notices:   &m.notices,
		router:    &m.router,
		announcer: &m.announcer,
	}
	m.verifier = replicaVerifier{
		replicaState: state,
		collector:    &m.collector,
		lister:       &m.lister,
		lag:          &m.lag,
		receiver:     receiver,
		passes:       passes,
		loads:        peerLoads{node: state},
		ties:         peerLoads{node: state},
	}
	m.problems = problemTracker{
		placement: placement,
		imports:   &m.imports,
		lag:       &m.lag,
		replacer:  &m.replacer,
		verifier:  &m.verifier,
		logs:      m.logs,
		values:    m.values,
	}
}
