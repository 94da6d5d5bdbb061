package core

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/forming"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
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
	config  Config
	random  *rand.ChaCha8
	founder view.Founder // own address, life and share of the secrets
	boot    uint64       // random number of this boot
	bornAt  Position     // of the life's record
	logged  string       // the last obstacle that was logged

	finder
	place
	raft           configLog
	administration administration
	contents
	requests
	decider decider // on conditional writes
	presence

	nextBeat time.Duration
	dueAt    time.Duration // when this node wanted to be woken
	nextAsk  time.Duration // for a newer configuration
	lastStep time.Duration

	step
	scratchpad
}

// finder is where the life of a node stands, and how it finds its store: stage.go, founder.go, join.go, outdated.go.
type finder struct {
	stage          stage
	refusal        string // a sentence for clients, while the stage refuses them
	deletion       deletion
	newborn        bool   // the life is not on record yet
	schema         uint64 // of the records; 0: none is there
	former         *forming.Former
	pledgeOnRecord view.Founding       // of a boot before this one
	restored       *view.Configuration // of an earlier boot, until the first Step
	contacts       contacts
}

// contents are what a node holds, and what it says that it holds: stream.go, transfer.go, collect.go, imports.go, record.go.
type contents struct {
	position  Position // of the state
	dirty     bool     // this Step changed durable state
	clock     hlc.Clock
	lead      clockLead
	store     *store.Store
	written   uint64    // sequence number of the last write as replica
	based     shard.Set // slots of which this node has once copied everything, or served
	claim     claim
	streams   []stream // of other replicas, by replica
	copier    copier
	collector collector
	imports   imports
	expireAt  time.Duration // when keys that have expired may be given up
	listed    time.Duration // when keys were last listed here; zero: their order is not kept
	shortage  shortage
}

// requests are those that a node has not answered, and those that it has run: serve.go, call.go, waiting.go, forward.go, confirm.go.
type requests struct {
	waiting   waiting
	confirmAt time.Duration // before which writes that wait for other replicas are not looked at
	changed   uint64        // how much had, when those that wait for a change were looked at
	news      bool          // more may be durable elsewhere, or here, than when those that wait for that were looked at
	numbers   numbers
	seen      []*executed
}

// presence is whether a node was away, or is about to go: clocks.go, late.go, returning.go, stopping.go.
type presence struct {
	clocks   clocks
	disk     diskWatch
	awakeAt  time.Duration // until when writes of clients wait after this node has stood still
	missed   bool          // this node was away, and may lack what was written meanwhile
	returnBy time.Duration // when writes wait for that no longer
	backed   bool          // its shard has been able to decide with it, in this process
	heldBack bool          // some calls wait until it is back
	ends     bool          // the process is to end,
	stopping bool          // and has told the others
	partAt   time.Duration // then it waits no longer for members that have sent no notice, as in earlier releases
}

// step is what the current input says, and where its output goes.
type step struct {
	wall    int64 // by which writes are dated, see clocks
	mono    time.Duration
	durable Position
	noRoom  bool // nothing may be put on record: the disk is full, see Input.Full, or
	hangs   bool // has not made anything durable for a while
	memory  Memory
	out     *Output
}

// scratchpad is working memory, used again and again.
type scratchpad struct {
	current call // that does not wait, or not yet
	reply   causal.Context
	minted  causal.Context
	scratch []byte
	spare   causal.Vector
	vector  causal.Vector
	expired []int
}

// New makes a machine from the records that were durable when the last boot ended (all of them in
// the order in which Step gave them, or just the last one of each key) and their position; without
// records it begins a new life. The records are cleared one by one, so that their memory can be free before all are
// read. Errors: ErrAddress, ErrShardCount, ErrRecords or its special case ErrDamaged.
func New(config Config, records []Record, position Position) (*Machine, error) {
	if config.Address == "" {
		return nil, ErrAddress
	}
	config.know([]string{config.Address})
	if n := config.ShardCount; n < 0 || n > shard.MaxShards || n > 0 && 2*n > len(config.View) && (n > 1 || len(config.View) > 1) {
		return nil, fmt.Errorf("%w: %s over %s", ErrShardCount, counted(n, "shard"), counted(len(config.View), "node"))
	}
	config.setDefaults()
	m := newMachine(config, rand.NewChaCha8(config.Entropy))
	m.position = position
	if err := m.restore(records); err != nil {
		return nil, err
	}
	if m.newborn {
		m.beget()
	}
	return m, nil
}

// newMachine makes a machine without a life.
func newMachine(config Config, random *rand.ChaCha8) *Machine {
	m := &Machine{
		config:   config,
		random:   random,
		contents: contents{store: store.New()},
		requests: requests{waiting: newWaiting()},
	}
	m.store.Remember(config.Limits.Growth)
	m.founder.Address = config.Address
	m.boot = m.random.Uint64() | 1
	m.copier.begun = m.boot >> 1 // an answer to a pull of an earlier boot must find no copy: what that boot had may be lost
	return m
}

// beget draws the identity of a new life.
func (m *Machine) beget() {
	m.founder.Life = view.LifeID(m.random.Uint64()>>1 | 1) // the greatest two are reserved by the configuration log
	for i := range m.founder.Key {
		m.founder.Key[i] = byte(m.random.Uint64())
	}
}

// know adds addresses to those that are asked for a store. It sorts View, and changes nobody else's copy of it.
func (c *Config) know(addresses []string) {
	c.View = append(slices.Clone(c.View), addresses...)
	slices.Sort(c.View)
	c.View = slices.Compact(c.View)
}

func (c *Config) setDefaults() {
	setDefault(&c.HeartbeatInterval, 500*time.Millisecond)
	setDefault(&c.SuspectAfter, 2*time.Second)
	setDefault(&c.DependencyWait, 20*time.Second)
	setDefault(&c.ForwardTimeout, 5*time.Second)
	setDefault(&c.RetryInterval, time.Second)
	setDefault(&c.AdministrationWait, 10*time.Second)
	setDefault(&c.ReshardPatience, 30*time.Second)
	setDefault(&c.MaxWaiting, 10_000)
	setDefault(&c.MaxWaitingBytes, 64<<20)
	setDefault(&c.MaxBuffered, 1024)
	setDefault(&c.MaxBufferedSize, 16<<20)
	setDefault(&c.ChunkBytes, 16<<10)
	setDefault(&c.CopyBytes, 2<<20)
	setDefault(&c.CopyPause, 15*time.Millisecond)
	c.Limits.setDefaults()
}

func setDefault[T time.Duration | int](field *T, value T) {
	if *field <= 0 {
		*field = value
	}
}

// Step feeds one input. The output is reset first. Nothing of the input but the parts of its message
// and the request's strings and value is kept.
func (m *Machine) Step(input Input, output *Output) {
	output.reset()
	m.out = output
	m.mono, m.durable, m.memory = input.Mono, input.Durable, input.Memory
	m.noticePause(input.Wall)
	m.tellTime(input.Wall)
	m.makeRoom(input.Full)
	if m.newborn && !m.noRoom {
		m.recordLife()
	}
	m.news = m.claim.follow(m.store.Have(), m.position, m.durable) || m.news
	m.tick()
	m.expireKeys()
	switch input.Kind {
	case InputWake:
	case InputRequest:
		m.request(&input.Request)
	case InputCancel:
		m.cancel(input.Request.ID)
	case InputMessage:
		m.receive(input.Message)
	case InputStop:
		m.ends = true
		m.supersede()
	}
	m.stop()
	if m.stage == ending && !m.noRoom {
		m.startOver(m.configuration)
	}
	m.catchUp()
	m.resume()
	m.confirm()
	m.tellChanges()
	m.importSome()
	m.dropTombstones()
	m.runLog()
	m.finishMandate()
	m.makeWay()
	m.noteBacked()
	m.leaveChanges()
	m.lastStep = m.mono
	if m.dirty {
		m.position++
		m.dirty = false
	}
	output.Position = m.position
	m.dueAt = m.nextWake()
	output.WakeAt = m.dueAt
}

// change announces that this Step changes durable state and returns the position at which it will
// be durable. Every change goes through here or through record.
func (m *Machine) change() Position {
	m.dirty = true
	return m.position + 1
}

func (m *Machine) probe(p Probe) { m.out.Probes = append(m.out.Probes, p) }

func (m *Machine) log(format string, args ...any) {
	m.out.Logs = append(m.out.Logs, fmt.Sprintf(format, args...))
}

// alarm is log for what an operator must act upon.
func (m *Machine) alarm(format string, args ...any) {
	m.out.Alarms = append(m.out.Alarms, fmt.Sprintf(format, args...))
}

// receive takes a message of a peer. Messages of other stores, of ended lives and of strangers are
// dropped: the sender is told what it must know by the answer to its next Hello.
func (m *Machine) receive(message *wire.Message) {
	if m.noRoom && m.needsRoom(message.Body) || m.memory == MemoryFull && needsMemory(message.Body) {
		m.overhear(message)
		m.noteMissed(message)
		return
	}
	switch body := message.Body.(type) {
	case *wire.Hello:
		m.answerHello(message.From, body)
		return
	case *wire.Welcome:
		m.welcomed(message, body)
		return
	case *wire.Pledge:
		m.pledged(message, body)
		return
	}
	if m.configuration == nil {
		m.admitted(message) // others are from one that formed a moment earlier
		return
	}
	if handed, ok := message.Body.(*wire.Configuration); ok && message.Cluster == m.configuration.Cluster && message.To == m.founder.Life {
		m.adoptEncoded(handed.Encoded)
		return
	}
	if message.Cluster != m.configuration.Cluster || message.To != m.founder.Life {
		m.probe(ProbeForeignMessage)
		if _, ok := message.Body.(*wire.Reply); ok {
			m.probe(ProbeReplyEarlierLife)
		}
		return
	}
	from := m.configuration.MemberOf(message.From)
	if enter, ok := message.Body.(*wire.Enter); ok {
		m.receiveEnter(message.From, enter)
		return
	}
	if from < 0 || from == m.self {
		m.probe(ProbeForeignMessage)
		if m.configuration.HasEnded(message.From) {
			m.probe(ProbeEndedLife)
		}
		return
	}
	m.heard(from)
	caughtUp := m.compareEpochs(from, message.Epoch)
	m.dispatchMessage(from, message)
	if caughtUp {
		m.askAgain(from)
	}
}

// heard notes that a member gave a sign of life. That of a member that has stopped may be a late message: it gets no request before a
// notice, or the answer to a Hello, shows a new process.
func (m *Machine) heard(from int) {
	if !m.contacts.reached || len(m.contacts.strangers) > 0 {
		m.reach(m.addressOf(from))
	}
	p := &m.peers[from]
	if m.detector.Heard(from, m.mono) {
		p.doubted, p.parted = p.stopping, false
		m.probe(ProbePeerReturned)
		m.log("%s is up again", m.addressOf(from))
		if !p.noticed || p.stopping {
			m.tellNotice(from, 0, true) // it may not have heard the question
		}
	}
}

func (m *Machine) dispatchMessage(from int, message *wire.Message) {
	switch body := message.Body.(type) {
	case *wire.Heartbeat:
		m.heartbeat(from, body)
	case *wire.Batch:
		m.receiveBatch(from, body)
	case *wire.Pull:
		m.answerPull(from, message.Epoch, body)
	case *wire.State:
		m.receiveState(from, message.Epoch, body)
	case *wire.Forward:
		m.receiveForward(from, message.Epoch, body)
	case *wire.Holdings:
		m.receiveHoldings(from, message.Epoch, body)
	case *wire.Reply:
		m.receiveReply(from, message.Epoch, body)
	case *wire.Notice:
		m.receiveNotice(from, body)
	case *wire.Mandate:
		m.receiveMandate(from, message.Epoch, body)
	case *wire.Raft:
		m.receiveRaft(message.From, body)
	case *wire.Propose:
		m.receivePropose(body)
	}
}

// send hands a message for a member to the shell, which holds it until the log is durable up to after.
func (m *Machine) send(member int, after Position, body wire.Body) {
	to := &m.configuration.Members[member]
	m.out.Sends = append(m.out.Sends, Send{To: to.Address, After: max(after, m.adoptedAt), Message: &wire.Message{
		Cluster: m.configuration.Cluster, Epoch: m.configuration.Epoch, From: m.founder.Life, To: to.Life, Body: body,
	}})
}

// sendForming hands a message for a founder to the shell; life is zero where it is not known.
func (m *Machine) sendForming(address string, life view.LifeID, after Position, body wire.Body) {
	m.out.Sends = append(m.out.Sends, Send{To: address, After: after, Message: &wire.Message{From: m.founder.Life, To: life, Body: body}})
}
