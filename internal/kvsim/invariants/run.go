package invariants

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
	"github.com/sequitur-kv/sequitur/netsim"
)

// run is the state of one run, apart from its nodes. It is reset and reused for the next seed. State that only one
// rule needs belongs in runState.
type run struct {
	scenario   *Scenario
	names      []string // names of all simulated nodes
	keys       []string
	world      *netsim.World[Packet]
	seed       netsim.Seed
	sampleSeed netsim.Seed // seed for sampling the occasional checks
	disk       netsim.DiskModel

	plan       []Operation // workload, repairs, audit and imports, in that order
	repairs    int32       // plan index of the first repair
	audits     int32       // plan index of the first audit request
	backups    importState
	opStates   []opState        // by plan index
	requests   []shell.Request  // by plan index
	responses  []shell.Response // by plan index
	servers    []*server        // the current processes
	clients    []client
	removing   []bool  // by server: its removal was requested and not declined
	withTokens []int32 // operations whose tokens the audit may use
	settled    bool    // the audit has begun

	oracle   oracle
	forwards map[forwardID]forwardedRequest
	entries  entryCopies
	history  sessionHistory
	impact   faultImpact
	rolling  rollingRestart
	trace    traceState

	ruleSet  ruleSet
	memory   ruleStates
	findings ruleViolations
	activity factorActivity
	effort   effortCounters

	received *wire.Message // message received by the current step, or nil
	output   core.Output   // output of the current step
	buffers  scratchBuffers
}

// scratchBuffers holds scratch memory that is reused across seeds.
type scratchBuffers struct {
	arena      arena
	scratch    []byte
	encoder    wire.Encoder
	decoders   []wire.Decoder // by sending server
	records    []core.Record
	logRecords []logRecord // those that the current step has written
	vector     causal.Vector
	write      writeRecord
}

// newRun allocates the state that all seeds of a scenario share.
func newRun(s *Scenario) *run {
	return &run{
		scenario: s, names: append(s.nodeNames(), "repairer"), keys: s.Workload.keys(), ruleSet: newRuleSet(s, rules),
		servers: make([]*server, s.Servers), removing: make([]bool, s.Servers),
		clients:  make([]client, s.Workload.Clients+max(1, s.Administration.Clients)),
		forwards: make(map[forwardID]forwardedRequest), buffers: scratchBuffers{decoders: make([]wire.Decoder, s.Servers)},
	}
}

// reset prepares r for a seed and a fault schedule. If plan is nil, it is generated from the seed.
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
	r.plan = r.planImports(r.planAudit(r.plan))
	r.opStates, r.requests, r.responses = resize(r.opStates, len(r.plan)), resize(r.requests, len(r.plan)), resize(r.responses, len(r.plan))
	for f := range pointersTo(r.opStates) {
		*f = opState{need: causal.Context{Vector: f.need.Vector[:0]}, got: causal.Context{Vector: f.got.Vector[:0]}}
	}
	clear(r.servers)
	clear(r.removing)
	clear(r.forwards)
	clear(r.entries)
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
	r.trace, r.memory, r.findings = traceState{}, nil, ruleViolations{}
	r.activity, r.effort = factorActivity{at: make([]windowSet, len(factors))}, effortCounters{}
	r.buffers.arena.release()
}

// boot creates the process of a simulated node.
func (r *run) boot(boot netsim.Boot[Packet]) netsim.Node[Packet] {
	if int(boot.ID) < r.scenario.Servers {
		return r.bootServer(boot)
	}
	return &r.clients[int(boot.ID)-r.scenario.Servers]
}

// nodeNames returns the names of the simulated nodes. They include the repair client if the faults call for repairs
// and the scenario has no admin clients.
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
	if len(address) == 2 && address[0] == 'n' && int(address[1]-'1') < min(9, len(r.servers)) { // the common case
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
	panic(fmt.Errorf("key %q is not one of the scenario's", key))
}

// isDead reports whether a node is permanently dead.
func (r *run) isDead(server int) bool { return r.world.Killed().Has(netsim.NodeID(server)) }

// isMember reports whether a server's current incarnation is a member of the cluster.
func (r *run) isMember(server int) bool {
	s := r.servers[server]
	return s != nil && !r.isDead(server) && r.oracle.newest != nil && r.oracle.newest.MemberOf(s.machine.Incarnation()) >= 0
}
