package kvsim

import (
	"fmt"

	"github.com/sequitur-kv/sequitur/checker"
	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/token"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// run is the state of one run outside of its nodes. It is reset and used again for the next seed.
type run struct {
	scenario   *Scenario
	names      []string
	keys       []string
	invariants [moments][]invariant
	waitLimit  int

	world       *netsim.World[Packet]
	seed        netsim.Seed
	inside      netsim.Seed // draws after which steps a machine is looked into
	plan        []Operation // the workload, then the audit
	repairs     int32       // where in plan the world has healed
	audits      int32       // where the audit begins in plan
	fates       []fate      // by operation
	asks        []ask       // likewise
	servers     []*server   // the current boots
	clients     []client
	removing    []bool                         // by server: a deletion of it was asked for and not declined
	leaves      []netsim.Time                  // by server: since when it is to leave the store; zero: it is not
	lastChance  bool                           // what must be over before the world heals has been judged
	ruinous     bool                           // the faults take something away for good
	inOrder     bool                           // nodes are stopped in order, one at a time, and nothing else takes anything away
	replaces    bool                           // the disks of some are lost then
	turned      bool                           // somebody has been stopped
	began       map[electorate]causal.Coverage // what owners had when they became that
	unasked     map[electorate]netsim.Time     // and when that was, unless they founded the store
	onlyPauses  bool                           // nodes stand still, and nothing else is in anybody's way
	heedsReady  bool                           // a fault waits for a node to be ready
	heedsTurn   bool                           // or for all of them,
	nextTurn    netsim.Time                    // which is told from then on; zero: it has been told
	rearranging bool                           // owners change,
	rearranged  netsim.Time                    // or did so until then
	stuck       bool                           // too much is lost for good to decide anything, as the audit found
	repaired    bool                           // somebody deletes the nodes that never come back

	backups        backups
	transfers      transfers
	shadow         shadow
	history        []checker.Operation
	historyOf      []int32      // by entry of history: the operation
	versions       []causal.Dot // by entry of history: the version that it names
	sessions       []string
	reigns         []reign
	expiries       []causal.Dot // writes of which the history tells that they have expired
	latest         int64        // that a server has gone by, or its clock has shown, in milliseconds
	ahead          int64        // until which hybrid times are ahead that nobody could correct, see misdates
	administration []int32      // requests of those who run the store that have ended
	collected      []int32      // operations whose tokens the audit may use
	settled        bool         // the audit has begun
	live           []uint64     // by shard: keys that are not deleted, as the audit found them
	passing        []uint64     // by shard: of them, those that will have expired at some time
	failure        *lab.Failure // the first one
	complaint      *lab.Failure // the first one that is none of the data
	betrayed       bool         // a crash took back what a disk had called durable
	betrayedAt     netsim.Time
	namesakes      []namesake // since then
	wipes          int        // losses of memory
	tells          bool       // keep what a story needs
	arrivals       []arrival
	reasons        []reason // likewise
	reasonsTold    int      // of them, by the nodes
	forwards       map[forward]route
	handed         map[link]uint64 // the highest number of a write that has come there
	matters        netsim.Time     // the story tells where writes were at this time
	down           []string        // situations of the configuration that were met while a node was down
	goesOn         bool            // the failure does not stop the run: what the sessions see next tells it better

	logged []view.Entry // of the configuration log, in its order

	again func([]byte) ([]byte, bool)    // reads a message and writes it anew; false: refuses it
	knows func(token.Codec, string) bool // tells whether a text is a token

	// Working memory.
	observed       observation
	minting        write
	output         core.Output
	encoder        wire.Encoder
	decoders       []wire.Decoder // by server that sent
	received       *wire.Message  // by the server that makes a step, nil for other input
	receiver       view.LifeID    // which life that was before the step
	first          bool           // it is a forward that has not come before
	arena          arena
	scratch        []byte
	records        []core.Record
	scratchContext causal.Context
	tokenScratch   []byte
	tokenSpare     causal.Vector
	hashScratch    []byte
}

// newRun prepares what all seeds of a scenario share.
func newRun(s *Scenario) *run {
	return &run{
		scenario: s, forwards: make(map[forward]route), names: append(s.names(), "repairer"), keys: s.Workload.keys(), invariants: invariants(),
		servers: make([]*server, s.Servers), decoders: make([]wire.Decoder, s.Servers), removing: make([]bool, s.Servers), leaves: make([]netsim.Time, s.Servers),
		clients: make([]client, s.Workload.Clients+max(1, s.Administration.Clients)),
		again:   messageAgain,
		knows:   token.Codec.Knows,
	}
}

// reset makes the run ready for a seed and its faults. A nil plan means the one that the seed draws.
func (r *run) reset(seed netsim.Seed, plan []Operation, schedule netsim.Schedule) {
	r.seed, r.inside, r.world = seed, seed.Key("inside"), nil
	r.ruinous = ruinous(schedule)
	r.inOrder, r.replaces, r.heedsReady = stopsInOrder(schedule), takes(schedule, netsim.Replace), heeds(schedule, ProbeReady)
	r.rearranging, r.rearranged = false, 0
	r.onlyPauses = onlyPauses(schedule)
	r.began, r.unasked = make(map[electorate]causal.Coverage), make(map[electorate]netsim.Time)
	r.turned, r.heedsTurn, r.nextTurn = false, heeds(schedule, ProbeTurn), 0
	r.heedsReady = r.heedsReady || r.heedsTurn
	r.waitLimit = 2 * r.settings().MaxWaiting // for dependencies, and for other nodes
	if r.waitLimit == 0 {
		r.waitLimit = 2 * 10_000 // the default of core.Config
	}
	r.repaired = r.scenario.Administration.Clients > 0 || takes(schedule, netsim.Kill)
	if plan == nil {
		r.plan = r.scenario.Plan(seed, r.plan[:0])
	} else {
		r.plan = append(r.plan[:0], plan...)
	}
	r.repairs = int32(len(r.plan))
	r.plan = r.planRepairs(r.plan)
	r.audits = int32(len(r.plan))
	r.plan = r.planAnew(r.planImports(r.planAudit(r.plan)))
	r.fates, r.asks = resize(r.fates, len(r.plan)), resize(r.asks, len(r.plan))
	for i := range r.fates {
		need, got, floor := r.fates[i].need.Vector[:0], r.fates[i].got.Vector[:0], r.fates[i].floor[:0]
		r.fates[i] = fate{floor: floor}
		r.fates[i].need.Vector, r.fates[i].got.Vector = need, got
	}
	clear(r.servers)
	clear(r.removing)
	clear(r.leaves)
	for i := range r.clients {
		r.clients[i] = client{run: r, index: i, operations: r.clients[i].operations[:0], session: i, last: -1, before: -1}
	}
	for number := range r.plan[:r.backups.first] {
		c := &r.clients[r.plan[number].Client]
		c.operations = append(c.operations, int32(number))
	}
	r.shadow.reset(r.scenario.Servers, len(r.keys), len(r.plan))
	clear(r.history)
	r.history, r.historyOf, r.versions = r.history[:0], r.historyOf[:0], r.versions[:0]
	r.administration = r.administration[:0]
	clear(r.forwards)
	r.handed = make(map[link]uint64)
	r.transfers.reset()
	r.sessions, r.reigns, r.expiries, r.latest, r.ahead = r.sessions[:0], r.reigns[:0], r.expiries[:0], 0, 0
	for i := range r.scenario.Workload.Clients {
		r.sessions = append(r.sessions, clientName(i))
	}
	r.collected, r.arrivals, r.down = r.collected[:0], r.arrivals[:0], r.down[:0]
	r.reasons, r.reasonsTold = r.reasons[:0], 0
	r.namesakes, r.logged = r.namesakes[:0], r.logged[:0]
	r.stuck, r.betrayed, r.betrayedAt, r.lastChance, r.wipes = false, false, 0, false, 0
	r.settled, r.failure, r.complaint, r.goesOn, r.received = false, nil, nil, false, nil
	r.arena.release()
}

// boot makes the process of a node of the world.
func (r *run) boot(boot netsim.Boot[Packet]) netsim.Node[Packet] {
	if int(boot.ID) < r.scenario.Servers {
		return r.bootServer(boot)
	}
	return &r.clients[int(boot.ID)-r.scenario.Servers]
}

// inhabitants names the nodes of the world: those of the scenario, and who repairs the store if its faults
// ask for that and nobody administers it anyway.
func (r *run) inhabitants() []string {
	if count := len(r.names) - 1; !r.repaired || r.scenario.Administration.Clients > 0 {
		return r.names[:count]
	}
	return r.names
}

func (r *run) clientNode(client int) netsim.NodeID {
	return netsim.NodeID(r.scenario.Servers + client)
}

func (r *run) serverAt(address string) netsim.NodeID {
	for i, name := range r.names[:r.scenario.Servers] {
		if name == address {
			return netsim.NodeID(i)
		}
	}
	panic(fmt.Errorf("a message is addressed to %q, which is no node", address))
}

func (r *run) keyIndex(key string) int {
	for i, k := range r.keys {
		if k == key {
			return i
		}
	}
	panic(fmt.Errorf("key %q is not one of the scenario's", key))
}

// judge applies the invariants of a moment; false: the run is to stop.
func (r *run) judge(when moment, o observation) bool {
	if r.failure != nil {
		return r.goesOn
	}
	r.observed = o
	for i := range r.invariants[when] {
		rule := &r.invariants[when][i]
		if r.betrayed && trusting[rule.name] {
			continue
		}
		if err := rule.check(r, &r.observed); err != nil {
			if rule.lesser {
				r.complain(rule.name, r.names[o.server.index], err.Error())
				continue
			}
			r.fail(rule.name, err.Error())
			r.goesOn = rule.goesOn
			return r.goesOn
		}
	}
	return true
}

// booted notes whose process it is that a server runs from now on.
func (r *run) booted(s *server, wiped bool) {
	g := &r.shadow
	if s.betrayed {
		if !r.betrayed {
			r.betrayed, r.betrayedAt = true, r.world.Now()
		}
		g.unsee(s.index)
	}
	if wiped { // a new life by intention: nothing of the old one is demanded of it
		r.wipes++
		g.unsee(s.index)
		if r.forgotten() && !r.gone() {
			g.founded = false // who heard of the store could make nothing of it
		}
	}
	if r.judge(atBoot, observation{server: s}) {
		r.shadow.born(s.life, s.index)
	}
	if wiped {
		r.noteDestroyed()
	}
}

// reborn notes that a machine has begun a new life, with an empty memory: its old one had been ended by
// the store.
func (r *run) reborn(s *server) {
	r.shadow.unsee(s.index)
	s.life, s.reborn = s.machine.Life(), r.settled && r.betrayed
	r.shadow.born(s.life, s.index)
	s.have = s.machine.Have().CopyInto(s.have)
	s.adopted, s.copying, s.ballots = nil, copying{}, ballots{}
	r.noteDestroyed()
}

// restored compares what a process went on with, in its first step, with what the world saw of the one
// before it.
func (r *run) restored(s *server) {
	if !r.judge(atRestored, observation{server: s}) {
		return
	}
	c, have := s.machine.Configuration(), s.machine.Have()
	// Nobody knows of the store: its founder had not written it down, or who had heard of it is wiped by now.
	if g := &r.shadow; c == nil && (s.index == g.founder && !g.witnessed || r.forgotten() && !r.gone()) {
		g.founded = false
	}
	for id := range r.shadow.replicas {
		own := causal.ReplicaID(id)
		if r.shadow.replicas[id].life != s.machine.Life() || c != nil && own < c.NextReplica && c.Assignment(own) == nil {
			continue
		}
		kept := uint64(0)
		if c != nil && own < c.NextReplica {
			kept, _ = leastOf(have, c.Assignment(own))
		}
		for i := range r.output.Accepted { // made in this very step: by imports that go on
			if dot := r.output.Accepted[i].Dot; dot.Replica == own {
				kept = min(kept, dot.Seq-1)
			}
		}
		r.shadow.forget(own, max(kept, r.shadow.replicas[id].shown)) // of a life that has ended others may know more
	}
}

// minted notes a write that a step made.
func (r *run) minted(s *server, a *core.Accepted) {
	w, when := &r.minting, atMint
	*w = write{at: s.position, made: r.world.Now()}
	a.Request = core.RequestID(r.origin(a.Life, uint64(a.Request)))
	if a.Anew != nil {
		a.Request = core.RequestID(r.writesAnew(s, a.Anew) + 1)
	}
	if number := int(a.Request) - 1; number >= 0 && number < len(r.plan) {
		w.operation, w.key = int32(number), r.plan[number].Key
		w.slot = shard.SlotOf(w.key)
		w.context, w.order = mintedVersion(s.machine, &r.output, a.Dot, w.key)
	}
	w.misdated = r.misdates(s, w.order)
	if r.isImport(w.operation) {
		w.order.clock, when = r.plan[w.operation].Time, atImport
	}
	if !r.judge(when, observation{server: s, accepted: a, minted: w}) {
		return
	}
	if err := r.shadow.mint(a.Dot, *w, r.keyIndex(w.key)); err != nil {
		if !r.betrayed {
			r.fail("dot.is_new", err.Error())
		}
		r.noteNamesake(w.key, w.order)
		return
	}
	r.shadow.dotOf[w.operation] = a.Dot
}

// noteRoute notes what a message that a server sends tells about the way of a request.
func (r *run) noteRoute(s *server, m *wire.Message) {
	switch b := m.Body.(type) {
	case *wire.Forward:
		way := route{op: b.Op, request: r.origin(m.From, b.Request), sent: r.world.Now()}
		if question, err := wire.ReadListing(b.Value); b.Op == wire.OpList && err == nil {
			way.listing = &question
		}
		if first := r.forwards[forward{m.From, b.Counter}]; first.request == way.request {
			way.gone = first.gone // it is sent once more, and may have been answered
		}
		r.forwards[forward{m.From, b.Counter}] = way
		if number := int(way.request) - 1; number >= 0 && number < len(r.fates) {
			r.fates[number].proxied = r.fates[number].proxied || b.Final
			r.fates[number].forwarded = r.fates[number].forwarded || !b.Final
		}
	case *wire.Reply:
		s.noteReply(m, b)
		if b.Status != wire.StatusWaiting || r.received == nil {
			return
		}
		if f, ok := r.received.Body.(*wire.Forward); ok && f.Request > 0 && f.Request <= uint64(len(r.fates)) {
			r.fates[f.Request-1].waited = true
		}
	default:
	}
}

// answered judges an answer that its client waited for.
func (r *run) answered(server int, number int32, a *answer) {
	f, response := &r.fates[number], &a.response
	f.token, f.status, f.dot = string(response.Token), response.Status, response.Dot
	f.got.Epoch, f.got.Clock, f.got.Vector = 0, 0, f.got.Vector[:0]
	var err error
	if r.tokenScratch, r.tokenSpare, err = r.shadow.tokens.Merge(&f.got, f.token, r.tokenScratch, r.tokenSpare); err != nil {
		r.fail("token.is_readable", err.Error())
		return
	}
	if !r.judge(atAnswer, observation{response: response, number: number, token: &f.got}) {
		return
	}
	if response.Status.Succeeded() { // which needs a founding
		r.shadow.witnessed = true
	}
	r.shadow.seeContext(f.got.Vector)
	if left := &r.shadow.left[server]; a.own && a.life == r.shadow.lives[server] && response.Dot.Replica != 0 &&
		(a.epoch >= left.epoch || !left.slots.Has(shard.SlotOf(r.plan[number].Key))) {
		r.shadow.answers[server] = append(r.shadow.answers[server], response.Dot)
	}
	if a.own && !a.full && a.life == r.shadow.lives[server] && r.hasExpired(response) { // a full disk does not note the time
		r.shadow.expired[server] = append(r.shadow.expired[server], response.Dot)
	}
	if r.isAudit(number) {
		r.auditAnswered(number, response)
	}
}
