package kvsim

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/netsim"
)

// run is the state of one run outside of its nodes. It is reset and used again for the next seed.
// What one rule needs alone is not here: see ofRun.
type run struct {
	scenario   *Scenario
	names      []string // of the nodes of the world
	keys       []string
	world      *netsim.World[Packet]
	seed       netsim.Seed
	sampleSeed netsim.Seed // draws what is looked at now and then only
	disk       netsim.DiskModel

	plan       []Operation // the workload, the repairs, the audit, the imports
	repairs    int32       // where the repairs begin in plan
	audits     int32       // where the audit does
	backups    backups
	opStates   []opState        // by operation
	requests   []clientRequest  // likewise
	responses  []clientResponse // likewise, the first one of each
	servers    []*server        // the current processes
	clients    []client
	removing   []bool  // by server: a deletion of it was asked for and not declined
	withTokens []int32 // operations whose tokens the audit may use
	settled    bool    // the audit has begun

	oracle    oracle
	forwards  map[forward]route
	history   history
	clientLog clientLog
	impact    faultImpact
	rolling   rollingRestart
	trace     traceState

	ruleSet  ruleSet
	memory   memory
	findings findings
	activity activity
	effort   effort

	received *wire.Message // by the current step, nil for other input
	output   core.Output   // of that step
	buffers  buffers
}

// buffers are working memory that all seeds use.
type buffers struct {
	arena    arena
	scratch  []byte
	encoder  wire.Encoder
	decoders []wire.Decoder // by server that sent
	records  []core.Record
	vector   causal.Vector
	write    write
}

// newRun prepares what all seeds of a scenario share.
func newRun(s *Scenario) *run {
	return &run{
		scenario: s, names: append(s.names(), "repairer"), keys: s.Workload.keys(), ruleSet: newRuleSet(s, rules),
		servers: make([]*server, s.Servers), removing: make([]bool, s.Servers),
		clients:  make([]client, s.Workload.Clients+max(1, s.Administration.Clients)),
		forwards: make(map[forward]route), buffers: buffers{encoder: wire.Encoder{To: release.Current}, decoders: make([]wire.Decoder, s.Servers)},
	}
}

// reset makes the run ready for a seed and its faults. A nil plan means the one that the seed draws.
func (r *run) reset(seed netsim.Seed, plan []Operation, schedule netsim.Schedule) {
	r.seed, r.sampleSeed, r.world = seed, seed.Key("inside"), nil
	r.impact, r.rolling = newFaultImpact(r.scenario, schedule), newRollingRestart(schedule)
	r.disk = r.diskModel()
	if plan == nil {
		r.plan = r.scenario.Plan(seed, r.plan[:0])
	} else {
		r.plan = append(r.plan[:0], plan...)
	}
	r.repairs = int32(len(r.plan))
	r.plan = r.planRepairs(r.plan)
	r.audits = int32(len(r.plan))
	r.plan = r.planTxnVersions(r.planRewrites(r.planImports(r.planAudit(r.plan))))
	r.opStates, r.requests, r.responses = resize(r.opStates, len(r.plan)), resize(r.requests, len(r.plan)), resize(r.responses, len(r.plan))
	for f := range each(r.opStates) {
		*f = opState{need: causal.Context{Vector: f.need.Vector[:0]}, got: causal.Context{Vector: f.got.Vector[:0]}}
	}
	clear(r.servers)
	clear(r.removing)
	clear(r.forwards)
	for i := range r.clients {
		r.clients[i] = client{run: r, index: i, operations: r.clients[i].operations[:0], session: i, last: -1, before: -1}
	}
	for number := range r.plan[:r.backups.first] {
		c := &r.clients[r.plan[number].Client]
		c.operations = append(c.operations, int32(number))
	}
	r.oracle.reset(r.scenario.Servers, len(r.keys), len(r.plan))
	r.history.reset(r.scenario.Workload.Clients)
	r.withTokens, r.settled = r.withTokens[:0], false
	r.trace, r.memory, r.findings, r.clientLog = traceState{}, nil, findings{}, clientLog{}
	r.activity, r.effort = activity{at: make([]presence, len(factors))}, effort{}
	r.buffers.arena.release()
}

// boot makes the process of a node of the world.
func (r *run) boot(boot netsim.Boot[Packet]) netsim.Node[Packet] {
	if int(boot.ID) < r.scenario.Servers {
		return r.bootServer(boot)
	}
	return &r.clients[int(boot.ID)-r.scenario.Servers]
}

// nodeNames names the nodes of the world: those of the scenario, and who repairs the store if its faults
// ask for that and nobody administers it anyway.
func (r *run) nodeNames() []string {
	if count := len(r.names) - 1; !r.impact.repaired || r.scenario.Administration.Clients > 0 {
		return r.names[:count]
	}
	return r.names
}

func (r *run) clientNode(client int) netsim.NodeID {
	return netsim.NodeID(r.scenario.Servers + client)
}

func (r *run) serverAt(address string) netsim.NodeID {
	if len(address) == 2 && address[0] == 'n' && int(address[1]-'1') < min(9, len(r.servers)) { // nearly always
		return netsim.NodeID(address[1] - '1')
	}
	if i := slices.Index(r.names[:len(r.servers)], address); i >= 0 {
		return netsim.NodeID(i)
	}
	panic(fmt.Errorf("a message is addressed to %q, which is no node", address))
}

func (r *run) keyIndex(key string) int {
	if i := slices.Index(r.keys, key); i >= 0 {
		return i
	}
	if !isPlain(key) {
		return r.oracle.indexOfOther(key)
	}
	panic(fmt.Errorf("key %q is not one of the scenario's", key))
}

// dead tells whether a node never comes back.
func (r *run) dead(server int) bool { return r.world.Killed().Has(netsim.NodeID(server)) }

// isMember tells whether the life of a server belongs to the store.
func (r *run) isMember(server int) bool {
	s := r.servers[server]
	return s != nil && !r.dead(server) && r.oracle.newest != nil && r.oracle.newest.MemberOf(s.machine.Life()) >= 0
}
