// Package protocol checks the safety of the shard logs (SPEC §22) and of the transactions on them (§24) in a simulated
// run. It derives votes and commits from the records that nodes write, and checks their messages and applied vectors
// against those. So it detects a mistake when it is made, not when further faults turn it into a wrong response.
//
// An entry is committed once a majority has durably appended it, or a later entry, in that entry's own term. The checks
// assume that a disk keeps what it has reported as durable.
//
// # Reading order
//
//	observer.go      the input, and which records are durable
//	log.go           one log: votes, entries and commits
//	checks.go        what a node may apply, append and send
//	barriers.go      when a leader may respond to a command
//	commands.go      when it may treat a logged command as one without effect
//	transactions.go  atomic commit
//	phases.go        the moments at which faults are aimed
package protocol

import (
	"fmt"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/token"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// The name and the description of the rule that an Observer checks.
const (
	RuleName    = "shard_log.is_safe"
	Description = "A term of a shard log has one leader, which a quorum has durably elected and which has all committed entries. " +
		"A node applies only committed entries, which form one sequence with increasing times, and acknowledges only durable ones " +
		"whose dependencies it has. No command follows a seal, or precedes the final of an earlier log. " +
		"A leader responds to a command only after a barrier, and never rejects or repeats one whose entry commits. " +
		"An intent of a transaction is written if its attempt has committed, and only then, with the time and the dependencies of the commit."
)

// Observer follows the shard logs of one run. The zero Observer is ready to use.
type Observer struct {
	logs         map[logID]*log
	transactions map[token.ClusterID]*transactions
	processes    []process // by node
	hasPending   bool      // some process may have pending facts
	violation    *Violation
	phases       []Phase // of the last step
}

// Violation describes the first violation of a run.
type Violation struct {
	At          netsim.Time
	Node        int // whose step has shown it
	Explanation string
}

// Failure returns the violation as the failure of a run, whose nodes have the given names.
func (v *Violation) Failure(names []string) *lab.Failure {
	return &lab.Failure{Kind: lab.KindInvariant, Name: RuleName, Explanation: v.Explanation, At: v.At, Where: names[v.Node]}
}

// Step describes one step of a node's machine, with the state after it.
type Step struct {
	At            netsim.Time
	Node          int
	Incarnation   view.IncarnationID
	Configuration *view.Configuration // nil outside a cluster
	Applied       causal.Coverage
	Received      *wire.Message // or nil
	Output        *core.Output
}

// StepOf returns the latest Step of m.
func StepOf(at netsim.Time, node int, m *core.Machine, received *wire.Message, out *core.Output) Step {
	return Step{At: at, Node: node, Incarnation: m.Incarnation(), Configuration: m.Configuration(), Applied: m.Applied(), Received: received, Output: out}
}

type logID struct {
	cluster token.ClusterID
	replica causal.ReplicaID
}

// process is the state of a node that a crash loses.
type process struct {
	terms      map[*log]uint64 // the terms that it has entered, durably or not
	applied    map[*log]uint64 // the last entry that it has applied before that was known to be committed
	commands   map[commandID]*command
	arrived    map[commandID]bool // also those that have ended, so as to ignore duplicates
	barriers   []*barrier         // in the order in which they began
	barrierOf  map[barrierID]*barrier
	forwarded  map[commandID][]requestID // the commands that it has yet to respond to
	passedOn   map[commandID]bool        // the messages in which it has forwarded commands
	logged     map[requestID]*loggedWrite
	awaitsLock bool          // a command has met a lock since it last logged one
	pending    []pendingFact // in the order of their positions

	configuration *view.Configuration // at its last step
}

// pendingFact is what a record will prove once it is durable.
type pendingFact struct {
	position core.Position
	record   func() error
}

// Violation returns the first violation so far, or nil.
func (o *Observer) Violation() *Violation { return o.violation }

// Disks reports which records are durable. A netsim.World implements it.
type Disks interface {
	Now() netsim.Time
	Durable(node netsim.NodeID) netsim.Position
}

// Sync must be called after each event, because a node may send messages without a step when a sync completes. It must
// also be called when a process ends, because the same event may erase its disk.
func (o *Observer) Sync(disks Disks) {
	if o.hasPending {
		o.syncAll(disks)
	}
}

func (o *Observer) syncAll(disks Disks) {
	o.hasPending = false
	for node := range o.processes {
		if p := &o.processes[node]; len(p.pending) > 0 && o.violation == nil {
			o.report(disks.Now(), node, p.sync(core.Position(disks.Durable(netsim.NodeID(node)))))
			o.hasPending = o.hasPending || len(p.pending) > 0
		}
	}
}

// Boot starts a new process of a node, whose disk has kept the records up to a position.
func (o *Observer) Boot(at netsim.Time, node int, kept core.Position) {
	if node < len(o.processes) && o.violation == nil {
		o.report(at, node, o.processes[node].sync(kept))
		o.processes[node] = process{}
	}
}

// Observe checks a step.
func (o *Observer) Observe(s Step) {
	if o.phases = o.phases[:0]; o.violation != nil || s.Configuration == nil {
		return
	}
	for len(o.processes) <= s.Node {
		o.processes = append(o.processes, process{})
	}
	checker := stepChecker{Observer: o, Step: &s, process: &o.processes[s.Node]}
	o.report(s.At, s.Node, checker.check())
}

func (o *Observer) report(at netsim.Time, node int, err error) {
	if err != nil {
		o.violation = &Violation{At: at, Node: node, Explanation: err.Error()}
	}
}

// sync records the facts that have become durable.
func (p *process) sync(durable core.Position) error {
	for ; len(p.pending) > 0 && p.pending[0].position <= durable; p.pending = p.pending[1:] {
		if err := p.pending[0].record(); err != nil {
			return err
		}
	}
	return nil
}

// logRecord is a decoded record of a shard log (SPEC §29): an entry, or else a term and a vote.
type logRecord struct {
	replica causal.ReplicaID
	entry   *wire.LogEntry
	term    uint64
	vote    view.IncarnationID
}

// decodeRecords returns those of records that write the state of a shard log.
func decodeRecords(records []core.Record) (all []logRecord) {
	for _, r := range records {
		if r.Key[0] != 'h' || len(r.Value) == 0 {
			continue
		}
		key, value := codec.NewReader(r.Key[1:]), codec.NewReader(r.Value)
		decoded := logRecord{replica: causal.ReplicaID(key.Uint())}
		if key.Remaining() > 0 {
			decoded.entry = wire.ReadLogEntry(&value)
		} else {
			decoded.term, decoded.vote = value.Uint(), view.IncarnationID(value.Fixed64())
		}
		if err := value.Close(); err != nil {
			panic(fmt.Errorf("protocol: record %q: %w", r.Key, err))
		}
		all = append(all, decoded)
	}
	return all
}
