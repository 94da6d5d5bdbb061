package harness

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/protocol"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
	"github.com/sequitur-kv/sequitur/netsim"
)

// Workload provides the clients of a run.
type Workload interface {
	// Client returns the node of a client. Clients are numbered from 0, and follow the servers in the simulation.
	Client(index int) netsim.Node[shell.Packet]
	// RequestName returns the display name of a request that a client has sent.
	RequestName(id core.RequestID) string
}

// Case is everything that determines a run, apart from the cluster and the requests of the workload.
type Case struct {
	Seed     netsim.Seed
	Branches []netsim.Branch
	Schedule netsim.Schedule
	Names    []string   // of the servers, followed by the clients
	Operator int        // the client that sends the repairs
	Keys     []string   // that the workload and the backups may write
	Backups  [][]Import // by server, or nil; see Cluster.DrawBackups

	// Service, if not nil, is the contract that makes this a run of the tier Service.
	Service *ServiceContract

	Begins         netsim.Time // when the first requests are due
	NeedsFastDisks bool        // many requests wait for several syncs, and must still succeed during a rolling restart
	LongKeyBytes   int         // the length of unusually long keys, or zero
	OrdersCancels  bool        // a disconnect that overtakes its request takes effect once the request arrives
	// DefersViolations lets the run continue after a violation, which is reported only if the history shows none. It
	// suits a workload whose checks need its final reads.
	DefersViolations bool
	Explored         bool // the run is a path of an exploration, whose faults are in no schedule
}

// Run is the state of one run, apart from its nodes and clients. It can be reset for the next seed, to reuse its
// memory. State that only one rule needs belongs in RunState.
type Run struct {
	Cluster  *Cluster
	Workload Workload
	Case
	World      *netsim.World[shell.Packet]
	sampleSeed netsim.Seed // seed for sampling the occasional checks
	Disk       netsim.DiskModel

	Servers        []*Server      // the current processes
	keyIndexes     map[string]int // the inverse of Keys
	calls          map[core.RequestID]*Call
	AdminCalls     []*Call // those that have reached a server, sorted by ID
	PlannedRepairs []AdminOperation
	removing       []bool // by server: its removal was requested and not declined
	TokensInUse    bool   // a client has received a token; set by the workload, or by ObserveResponse
	settled        bool   // Settle has been called

	Known     Knowledge
	Forwards  map[ForwardID]forwardedRequest
	entries   entryCopies
	Losses    []Loss // in time order
	ShardLogs protocol.Observer
	Decisions adminLog
	Impact    faultImpact
	Rolling   rollingRestart

	ruleSet  ruleSet
	memory   ruleStates
	findings ruleViolations
	Effort   effortCounters

	Received *wire.Message // message received by the current step, or nil
	Output   core.Output   // output of the current step
	Outbox   *shell.Outbox // of the server that handles the current event
	buffers  scratchBuffers
}

// scratchBuffers holds scratch memory that is reused across seeds.
type scratchBuffers struct {
	arena      arena
	scratch    []byte
	encoder    wire.Encoder
	decoders   []wire.Decoder // by sending server
	records    []core.Record
	logRecords []LogRecord // those that the current step has written
	write      Write
}

// NewRun allocates the state that all seeds of a cluster and a workload share. Reset must be called before each seed.
func NewRun(c *Cluster, w Workload, rules []*Rule) *Run {
	r := &Run{
		Cluster: c, Workload: w, Servers: make([]*Server, c.Servers), removing: make([]bool, c.Servers), calls: make(map[core.RequestID]*Call),
		Forwards: make(map[ForwardID]forwardedRequest), keyIndexes: make(map[string]int),
		buffers: scratchBuffers{decoders: make([]wire.Decoder, c.Servers)},
	}
	r.SetRules(rules)
	return r
}

// Reset prepares r for a case, and returns the configuration of its simulation. The caller must set r.World before the
// first event.
func (r *Run) Reset(c Case) netsim.Config[shell.Packet] {
	r.Case = c
	r.sampleSeed = c.Seed.Key("inside")
	r.World = nil
	r.Impact = newFaultImpact(c.Schedule)
	r.Rolling = newRollingRestart(c.Schedule)
	r.Impact.tier = r.initialTier()
	r.Disk = r.diskModel()
	r.PlannedRepairs = r.planRepairs(c.Operator)
	clear(r.Servers)
	clear(r.calls)
	clear(r.removing)
	clear(r.Forwards)
	clear(r.entries)
	clear(r.keyIndexes)
	for i, key := range slices.Backward(c.Keys) {
		r.keyIndexes[key] = i
	}
	r.Known.reset(r.Cluster.Servers, len(c.Keys))
	r.AdminCalls = nil
	r.Decisions = nil
	r.ShardLogs = protocol.Observer{}
	r.TokensInUse = false
	r.settled = false
	r.Losses = nil
	r.memory = nil
	r.findings = ruleViolations{}
	r.Effort = effortCounters{}
	r.buffers.arena.release()
	s := r.Cluster
	return netsim.Config[shell.Packet]{
		Seed: c.Seed, Branches: c.Branches, Names: c.Names, Boot: r.boot, Schedule: c.Schedule,
		Network: s.Network, Links: s.Links, Hosts: s.Hosts, Disk: r.Disk, Stored: r.initialDisks(),
		StartWithin: s.StartWithin, StartAt: s.chooseStartTimes(c.Seed), ChaosEnd: s.ChaosEnd, End: s.End,
		Encode: shell.AppendPacket, Frozen: true, Describe: shell.Describe, Invariant: r.afterEvent,
		Class: shell.ClassOf, Clocks: s.clocks(), Admit: r.admitFault,
	}
}

// rejoinTime is how long a node that starts over in a healed cluster may take to rejoin and copy its shard.
const rejoinTime = 2 * second

// SettlesAt returns the time at which the final checks begin. That is the scenario's time, unless a node has only just
// discovered a false sync. In an idle cluster, the proof may be the watermark of the next tombstone (SPEC §8), which
// can come at any time after the faults.
func (r *Run) SettlesAt() netsim.Time { return max(r.Cluster.Settled, r.Impact.rejoinDeadline) }

// Settle runs the rules that inspect the nodes once the cluster has had time to settle. A workload calls it before its
// final requests. It ends the run instead if the operator gives the cluster up. Only the first call has an
// effect.
func (r *Run) Settle() {
	if r.settled {
		return
	}
	r.settled = true
	r.findings.nonFatal = false // a run that has already failed stops here
	r.accountForLosses()
	if problem := r.reasonToRecover(); problem != "" && r.hasExceededGuarantees() {
		r.abandon(problem)
		return
	}
	if r.hasHiddenFork() {
		r.abandon("a false sync gave a term of the configuration log two leaders, and the members disagree")
		return
	}
	r.CheckRules(AtSettled, Observation{})
}

// boot creates the process of a simulated node.
func (r *Run) boot(boot netsim.Boot[shell.Packet]) netsim.Node[shell.Packet] {
	if int(boot.ID) < r.Cluster.Servers {
		return r.bootServer(boot)
	}
	return r.Workload.Client(int(boot.ID) - r.Cluster.Servers)
}

// ServerAt returns the server with an address.
func (r *Run) ServerAt(address string) netsim.NodeID {
	if len(address) == 2 && address[0] == 'n' && int(address[1]-'1') < min(9, len(r.Servers)) { // the common case
		return netsim.NodeID(address[1] - '1')
	}
	if i := slices.Index(r.Names[:len(r.Servers)], address); i >= 0 {
		return netsim.NodeID(i)
	}
	panic(fmt.Errorf("a message is addressed to %q, which is no node", address))
}

// KeyIndex returns the index of a key in r.Keys, or -1 for a system key.
func (r *Run) KeyIndex(key string) int {
	if i, ok := r.keyIndexes[key]; ok {
		return i
	}
	if !shard.IsSystemKey(key) {
		panic(fmt.Errorf("key %q is not one of the scenario's", key))
	}
	return -1
}

// AddKey adds a key to r.Keys, unless it is there. It is for the workloads that choose their keys during the run.
func (r *Run) AddKey(key string) {
	if _, ok := r.keyIndexes[key]; !ok {
		r.keyIndexes[key], r.Keys = len(r.Keys), append(r.Keys, key)
		r.Known.ByKey, r.Known.Collected = append(r.Known.ByKey, nil), append(r.Known.Collected, nil)
	}
}

// IsDead reports whether a node is permanently dead.
func (r *Run) IsDead(server int) bool { return r.World.Killed().Has(r.hostOf(server)) }

// hostOf returns the node that stands for a server in faults.
func (r *Run) hostOf(server int) netsim.NodeID {
	if server >= netsim.MaxNodes {
		return r.Cluster.Hosts[server-netsim.MaxNodes]
	}
	return netsim.NodeID(server)
}

// IsMember reports whether a server's current incarnation is a member of the cluster.
func (r *Run) IsMember(server int) bool {
	s := r.Servers[server]
	return s != nil && !r.IsDead(server) && r.Known.Newest != nil && r.Known.Newest.MemberOf(s.Machine.Incarnation()) >= 0
}
