package core

import (
	"fmt"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/consensus"
	"github.com/sequitur-kv/sequitur/core/mandate"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
)

// What a shell may look at between two steps.

// Configuration is the current one, nil until the store has formed. It never changes.
func (m *Machine) Configuration() *view.Configuration { return m.configuration }

// LogStatus is what this node knows of the configuration log; the zero value while it belongs to no store. Its slices
// are not to be modified.
func (m *Machine) LogStatus() consensus.Status {
	if m.raft.Log == nil {
		return consensus.Status{}
	}
	return m.raft.Status()
}

// LogEntry is the entry of the configuration log at an index; nil if it is no entry of that kind, and false if this node does not have
// it, or not any more.
func (m *Machine) LogEntry(index uint64) (view.Entry, bool) {
	if m.raft.Log == nil {
		return nil, false
	}
	data, ok := m.raft.Entry(index)
	if r := codec.NewReader(data); len(data) > 0 {
		return view.ReadEntry(&r), ok
	}
	return nil, ok
}

// Copied sums up the keys that members have copied because they are to own them after a reshard, as far as this node knows.
func (m *Machine) Copied() uint64 { return m.transfers.progress().Moved }

// Wall is the time that the machine went by in the last Step, in milliseconds: its own clock, unless others do not confirm that.
func (m *Machine) Wall() int64 { return m.wall }

// Life is the life of this node.
func (m *Machine) Life() view.LifeID { return m.identity.Life }

// Replica is the replica id that the node writes under, zero while it serves no shard.
func (m *Machine) Replica() causal.ReplicaID { return m.replica }

// Mandate names the lease that this node decides on conditional writes under, and the owners it is of; the zero value: it has none.
func (m *Machine) Mandate() (owners uint64, b mandate.Ballot) {
	return m.lease.owners, m.lease.holder.ballot
}

// Shard is the shard that the node serves, zero for none.
func (m *Machine) Shard() shard.ID {
	if m.home == nil {
		return 0
	}
	return m.home.ID
}

// Have is what is applied; not to be modified or kept.
func (m *Machine) Have() causal.Coverage { return m.store.Have() }

// Complete are the slots of which this node has once copied everything, or that it has served.
func (m *Machine) Complete() shard.Set { return m.complete }

// Watermark is the time up to which tombstones may be gone, with all that everybody holds then; the zero value for none.
func (m *Machine) Watermark() causal.Context { return m.collector.watermark }

// Lookup returns the current version of a key held here, a tombstone too; nil if there is none.
func (m *Machine) Lookup(key string) *store.Version {
	v, _ := m.store.LookupInto(key, new(store.Version)) // small enough to be inlined, and then on the stack
	return v
}

// Versions calls yield for every version held here, tombstones included, oldest arrival first, until
// it returns false.
func (m *Machine) Versions(yield func(*store.Version) bool) { m.store.Versions(yield) }

// LiveKeys counts the keys held here that are not deleted.
func (m *Machine) LiveKeys() uint64 { return m.store.Live() }

// Waiting counts the requests that wait here for dependencies or for other nodes.
func (m *Machine) Waiting() int { return m.waiting.len() }

// Obstacle says why requests are refused with a 503 (forming, or for good), "" when the node serves.
func (m *Machine) Obstacle() string {
	_, reason := m.notServing()
	return reason
}

// Figures are numbers about a machine for its metrics, as of the last Step. The zero value
// is that of a node whose store has not formed.
type Figures struct {
	Keys         uint64        // held here and not deleted
	Tombstones   uint64        // held here
	KeptFor      string        // address of the member for whose sake they have been kept for a while; "" for nobody
	KeptWhy      string        // why: what that member is or does
	Waiting      int           // requests that wait for dependencies or for other nodes
	WaitingBytes int           // their keys and values
	Parked       int           // of them, those that wait for dependencies
	Outstanding  int           // of them, those that another node was asked to answer
	Held         int           // writes of siblings that wait for what they follow
	Copying      bool          // a copy of a sibling's state is under way
	Restored     uint64        // of ToRestore, those that owners of the keys have durably
	ToRestore    uint64        // keys that this node is to bring from a backup into the store; zero when all are done
	Expiring     bool          // this node has, or had, keys that expire
	ClockLead    time.Duration // by which the newest write that is known here is ahead of the clock of this node

	Progress Progress // of the last reshard
	Leader   string   // address of the leader of the configuration log, as far as this node knows; "" for none
	Voters   int      // members whose majority decides
	VotersUp int      // of them, those that are presumed up
}

// Figures counts in time proportional to the members of the shard, and allocates nothing.
func (m *Machine) Figures() Figures {
	f := Figures{
		Keys: m.store.Live(), Tombstones: m.store.Tombstones(), Waiting: m.waiting.len(), WaitingBytes: m.waiting.parked.size + m.waiting.elsewhere.size,
		Outstanding: len(m.waiting.forwarded), Copying: m.transfers.repair != nil || m.transfers.full != nil,
		Expiring:  m.schema >= expiringSchema,
		ClockLead: m.clocks.lead(),
	}
	if m.imports.inProgress {
		f.Restored, f.ToRestore = m.imports.total-m.imports.left(), m.imports.total
	}
	if m.configuration != nil {
		m.addLogStats(&f)
		f.KeptFor, f.KeptWhy = m.collector.delay()
	}
	for _, list := range m.waiting.missing {
		f.Parked += len(list.calls.Items())
	}
	for i := range m.streams {
		f.Held += m.streams[i].count
	}
	return f
}

func (m *Machine) addLogStats(f *Figures) {
	f.Progress = m.transfers.progressOfReshard()
	status := m.raft.Status()
	if leader := m.configuration.MemberOf(view.LifeID(status.Leader)); status.Leader != 0 && leader >= 0 {
		f.Leader = m.addressOf(leader)
	}
	f.Voters = len(status.Voters)
	for _, id := range status.Voters {
		if i := m.configuration.MemberOf(view.LifeID(id)); i >= 0 && m.Up(i) {
			f.VotersUp++
		}
	}
}

// Up tells whether a member, by its index in the configuration, is presumed up. The store must have formed.
func (m *Machine) Up(member int) bool { return m.detector.Up(member) && !m.peers[member].stopping }

// Silent is for how long nothing was heard of a member, as of the last Step; zero for the node
// itself. The store must have formed.
func (m *Machine) Silent(member int) time.Duration { return m.silence(member) }

// Unconfirmed counts the own writes that a member has not told it holds durably. It is zero for the
// node itself, for those who hold none of its slots, and until the store has formed.
func (m *Machine) Unconfirmed(member int) uint64 {
	for i := range m.recipients {
		if a := &m.recipients[i]; a.member == member {
			peerHas := m.peers[member].have.Least(&a.slots)
			return m.written - min(m.written, peerHas.Get(m.replica))
		}
	}
	return 0
}

// Wait is what a request waits for, as of the last Step. The zero value is that of one that does not wait.
type Wait struct {
	Why   string     // a clause for people
	Write causal.Dot // that is not here; zero: it waits for something else
}

// WaitsFor says what a request of an own client waits for.
func (m *Machine) WaitsFor(id RequestID) Wait {
	if c := m.waiting.own[id]; c != nil {
		w := Wait{Why: m.waitsFor(c)}
		if c.state == callParked {
			w.Write = c.missing
		}
		return w
	}
	for _, p := range m.administration.requests {
		switch {
		case p.request != id:
		case p.decided:
			return Wait{Why: "the change is decided, and being carried out"}
		default:
			return Wait{Why: "the change is not decided yet"}
		}
	}
	return Wait{}
}

func (m *Machine) waitsFor(c *call) string {
	asked := m.describeTargets(c)
	switch {
	case c.state == callConfirming:
		have, want := m.confirmer.countReplicas(c, &c.result)
		return fmt.Sprintf("the write is made, and %d of the %s wanted are known to have it", have, pluralize(want, "replica"))
	case c.contest != nil:
		return "many clients write the key, and are answered in turns"
	case c.made():
		return "the write is made, and other replicas have not confirmed yet that it holds"
	case c.state == callDeciding:
		return "more than half of the replicas have to agree first"
	case c.state == callForwarded:
		return "the answer is to come from " + asked
	case c.missing != causal.Dot{}:
		text := m.describeWrite(c.missing) + " is not here"
		if asked != "" {
			text += "; the answer may come from " + asked
		}
		return text
	case max(c.epoch, c.context.Epoch) > m.configuration.Epoch:
		return fmt.Sprintf("configuration %d is not here, only %d", max(c.epoch, c.context.Epoch), m.configuration.Epoch)
	default:
		return "this node has to hear from others first what it missed"
	}
}

// describeTargets lists the members that may answer a call.
func (m *Machine) describeTargets(c *call) string {
	var addresses []string
	for _, a := range c.attempts {
		if i := m.configuration.MemberOf(a.target); i >= 0 {
			addresses = append(addresses, m.addressOf(i))
		}
	}
	return strings.Join(addresses, " or ")
}

// describeWrite names a write, and the member that made it if that is one still.
func (m *Machine) describeWrite(dot causal.Dot) string {
	text := "write " + dot.String()
	if a := m.configuration.Assignment(dot.Replica); a != nil {
		if i := m.configuration.MemberOf(a.Life); i >= 0 {
			text += " of " + m.addressOf(i)
		}
	}
	return text
}

// Delay says for whom tombstones have been kept for a while, and why; nobody: "".
func (m *Machine) Delay() (address, reason string) { return m.collector.delay() }

// Full tells whether a member, by its index in the configuration, says that its disk is full. The store must have
// formed.
func (m *Machine) Full(member int) bool { return m.isFull(member) }

// ClockLead is by how much the newest write that this node has seen is ahead of its wall clock, as of the last Step. Every later
// write takes a time above that, so one clock that was ahead once stays in the store for as long.
func (m *Machine) ClockLead() time.Duration { return m.clocks.lead() }
