package core

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/forming"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
)

// Errors of New.
var (
	ErrAddress    = errors.New("core: a node needs an address")
	ErrShardCount = errors.New("core: every shard needs at least two nodes, except that a single node may form one shard")
	ErrRecords    = errors.New("core: the records cannot be used")
	// ErrDamaged is the ErrRecords of records that no machine has made: they would be refused by any node, in any store.
	ErrDamaged = fmt.Errorf("%w, as they are damaged", ErrRecords)
)

// Machine is one node. Make one with New. It is not safe for concurrent use.
type Machine struct {
	// The shared parts, which the others build on. None of them calls a part that acts.
	env
	journal
	placement
	replicaState

	// The parts that act. Each sees the shared parts, and what reset hands to it.
	raft           configLog
	administration administration
	discovery      discovery
	clocks         clocks
	lease          lease
	contests       contests
	confirmer      confirmer
	lister         lister
	transfers      transferManager
	collector      collector
	expirer        expirer
	imports        imports
	tasks          taskRunner
	changer        changer
	recoverer      recoverer
	counters       counterAllocator
	dedup          dedup

	// How this life finds its store: forming.go, join.go.
	bootstrapper      *forming.Former
	newborn           bool                // the life is not on record yet
	bornAt            Position            // of the life's record
	restoredVote      view.Founding       // of a boot before this one
	restored          *view.Configuration // of an earlier boot, until the first Step
	deletion          *view.Configuration // the newest one that is known to say that this node was deleted
	logged            string              // the last obstacle that was logged
	nextConfigRequest time.Duration       // for a newer configuration

	waiting waiting
	streams []stream // of other replicas, by replica
	turns   uint64   // of the store, when held calls were last looked at
	unheld  bool     // one of them has learned something since

	// Whether this node was away, or is about to go: pause.go, catchup.go, stopping.go.
	disk      diskWatch
	dueAt     time.Duration // the last Output.WakeAt; zero before the first step
	awakeAt   time.Duration // until when writes of clients wait after a pause
	lagging   bool          // this node was away, and may lack what was written meanwhile
	catchUpBy time.Duration // when writes wait for that no longer
	postponed bool          // some calls wait until this node accepts writes
	inQuorum  bool          // its shard has been able to decide with it, in this process
	releaseBy time.Duration // until when a stop waits for members that send no notices
	stoppedAt time.Duration // when this node announced its stop

	// Working memory, used again and again.
	current       call // that does not wait, or not yet
	reply, minted causal.Context
	spare, vector causal.Vector
	expired       []int
	receipts      [][]byte
	group         []store.Version // writes that are replicated as one; nil: each by itself
}

// New makes a machine from the records that were durable when the last boot ended (all of them in
// the order in which Step gave them, or just the last one of each key) and their position; without
// records it begins a new life. The records are cleared one by one, so that their memory can be free before all are
// read. Errors: ErrAddress, ErrShardCount, ErrRecords or its special case ErrDamaged.
func New(config Config, records []Record, position Position) (*Machine, error) {
	if config.Address == "" {
		return nil, ErrAddress
	}
	config.addToView([]string{config.Address})
	if n := config.ShardCount; n < 0 || n > shard.MaxShards || n > 0 && 2*n > len(config.View) && (n > 1 || len(config.View) > 1) {
		return nil, fmt.Errorf("%w: %s over %s", ErrShardCount, pluralize(n, "shard"), pluralize(len(config.View), "node"))
	}
	config.setDefaults()
	m := new(Machine)
	m.reset(env{config: config, random: rand.NewChaCha8(config.Entropy)})
	m.position = position
	if err := m.restore(records); err != nil {
		return nil, err
	}
	if m.newborn {
		m.newIncarnation()
	}
	return m, nil
}

// reset makes a machine without a life, in place: the parts point to each other. Of the environment it keeps
// what belongs to the process.
func (m *Machine) reset(e env) {
	e.identity, e.stage, e.refusal = view.Founder{Address: e.config.Address}, starting, ""
	e.boot = e.random.Uint64() | 1
	env, journal, placement, state := &m.env, &m.journal, &m.placement, &m.replicaState
	*m = Machine{
		env:            e,
		raft:           configLog{replicaState: state, imports: &m.imports},
		administration: administration{env: env, journal: journal, placement: placement, raft: &m.raft, transfers: &m.transfers, counters: &m.counters},
		discovery:      discovery{env: env, journal: journal, placement: placement},
		clocks:         clocks{replicaState: state},
		lease: lease{
			replicaState: state, host: m, deciding: &m.waiting.deciding,
			numbers: &m.counters, copier: &m.transfers, collector: &m.collector, confirmer: &m.confirmer,
		},
		contests:  contests{env: env, host: m, lease: &m.lease, waiting: &m.waiting, byKey: make(map[string]*contest)},
		confirmer: confirmer{replicaState: state, host: m, waiting: &m.waiting, collector: &m.collector},
		lister:    lister{replicaState: state, host: m, waiting: &m.waiting, collector: &m.collector, clocks: &m.clocks},
		transfers: transferManager{replicaState: state, host: m, collector: &m.collector},
		collector: collector{replicaState: state, imports: &m.imports},
		expirer:   expirer{replicaState: state, collector: &m.collector, clocks: &m.clocks},
		imports:   imports{journal: journal, submit: m.importKey},
		tasks:     newTaskRunner(env, m.submit),
		changer:   changer{replicaState: state, host: m, errands: &m.tasks, running: make(map[RequestID]*writing)},
		recoverer: recoverer{replicaState: state, errands: &m.tasks, running: make(map[string]bool)},
		counters:  counterAllocator{journal: journal},
		dedup:     dedup{journal: journal},
		waiting:   newWaiting(),
	}
	journal.env, placement.env = env, env
	state.env, state.journal, state.placement, state.store = env, journal, placement, store.New()
	m.store.SetLimits(m.config.Limits.ofStore())
	m.transfers.lastID = m.boot >> 1 // an answer to a pull of an earlier boot must find no copy: what that boot had may be lost
}

// newIncarnation draws the identity of a new life.
func (m *Machine) newIncarnation() {
	m.identity.Life = view.LifeID(m.random.Uint64()>>1 | 1) // the greatest two are reserved by the configuration log
	for i := range m.identity.Key {
		m.identity.Key[i] = byte(m.random.Uint64())
	}
}

// Step feeds one input. The output is reset first. Nothing of the input but the parts of its message
// and the request's strings and value is kept.
func (m *Machine) Step(input Input, output *Output) {
	output.reset()
	m.out = output
	m.mono, m.durable, m.memory = input.Mono, input.Durable, input.Memory
	m.detectPause(input.Wall)
	m.clocks.read(input.Wall)
	m.checkDisk(input.Full)
	if m.newborn && !m.readOnly {
		m.recordIncarnation()
	}
	m.confirmer.recheck = m.advertised.update(m.store.Have(), m.position, m.durable) || m.confirmer.recheck
	m.tick()
	m.expirer.expireSome()
	switch input.Kind {
	case InputWake:
	case InputRequest:
		m.request(&input.Request)
	case InputCancel:
		m.cancel(input.Request.ID)
		m.changer.cancel(input.Request.ID)
	case InputMessage:
		m.receive(input.Message)
	case InputStop:
		m.stopRequested = true
		m.lease.supersede()
	}
	m.contests.advance()
	m.stop()
	if m.stage == ending && !m.readOnly {
		m.startOver(m.configuration)
	}
	m.endCatchUp()
	m.resume()
	m.confirmer.answerConfirmed()
	m.lister.notify()
	m.imports.importSome()
	m.collector.dropSome()
	m.rescueReceipts()
	m.runLog()
	m.runTasks()
	m.lease.finish()
	m.lease.campaignOnceInSync()
	m.lease.askWanted()
	m.lease.yield()
	m.updateInQuorum()
	if len(m.administration.requests) > 0 && m.MayEnd() {
		m.administration.stop()
	}
	m.lastStepAt = m.mono
	if m.dirty {
		m.position++
		m.dirty = false
	}
	output.Position = m.position
	m.dueAt = max(m.nextWake(), Immediately)
	output.WakeAt = m.dueAt
}
