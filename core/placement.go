package core

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// placement is the configuration in force, and what follows from it for this node. Only adopt and exclude change it.
type placement struct {
	*env
	configuration *view.Configuration // nil until this node belongs to a store
	encoded       []byte
	adoptedAt     Position           // log position of the configuration
	self          int                // index in configuration.Members
	own           []*view.Assignment // of this life
	serving       *view.Assignment   // the one it answers and writes under; nil: none
	home          *view.Shard        // that it serves; nil: none
	replica       causal.ReplicaID   // of serving; zero: none
	active        shard.Set          // slots that this node keeps: held by an assignment that has not closed
	recipients    []sibling          // members that get this node's writes
	sources       []sibling          // other members that hold some of the slots held here
	others        []int              // members that have a life, without this node
	peers         []peer             // by member
	detector      *view.Detector
}

func (pl *placement) addressOf(member int) string { return pl.configuration.Members[member].Address }

func (pl *placement) incarnationOf(member int) view.LifeID {
	return pl.configuration.Members[member].Life
}

// serves tells whether this node is an owner of a slot.
func (pl *placement) serves(slot shard.Slot) bool {
	return pl.serving != nil && pl.serving.Slots.Has(slot)
}

// available tells whether another member is up, and does not stop.
func (pl *placement) available(member int) bool {
	return member != pl.self && pl.detector.Up(member) && !pl.peers[member].stopping
}

func (pl *placement) takesWrites(member int) bool {
	return pl.available(member) && !pl.peers[member].full
}

// adoptAssignments finds out what this node is in charge of.
func (pl *placement) adoptAssignments() {
	pl.own = pl.configuration.AssignmentsOf(pl.identity.Life)
	pl.serving, pl.home, pl.replica = nil, nil, 0
	for _, a := range pl.own {
		if a.Stage == view.Serving {
			pl.serving, pl.home, pl.replica = a, pl.configuration.Shard(a.Shard), a.Replica
		}
	}
}

// adoptSiblings finds out who holds some of the same slots.
func (pl *placement) adoptSiblings(held shard.Set) {
	pl.others, pl.recipients, pl.sources = pl.others[:0], pl.recipients[:0], pl.sources[:0]
	for i := range pl.configuration.Members {
		life := pl.incarnationOf(i)
		if i == pl.self || life == 0 {
			continue
		}
		pl.others = append(pl.others, i)
		source, listener := sibling{member: i}, sibling{member: i}
		for k := range pl.configuration.Assignments {
			a := &pl.configuration.Assignments[k]
			if a.Life != life {
				continue
			}
			common := a.Slots.Intersect(&held)
			source.slots = source.slots.Union(&common)
			if a.Stage == view.Serving {
				source.serves = source.serves.Union(&common)
			}
			if pl.serving != nil && a.Stage != view.Closed {
				common = a.Slots.Intersect(&pl.serving.Slots)
				listener.slots = listener.slots.Union(&common)
			}
		}
		if !source.slots.IsEmpty() {
			pl.sources = append(pl.sources, source)
		}
		if !listener.slots.IsEmpty() {
			pl.recipients = append(pl.recipients, listener)
		}
	}
}

// adoptPeers keeps what is known of the lives that were members already.
func (pl *placement) adoptPeers(old *view.Configuration) {
	members := pl.configuration.Members
	peers := make([]peer, len(members))
	before := make([]int, len(members))
	for i := range members {
		before[i] = -1
		if old == nil || members[i].Life == 0 {
			continue
		}
		if before[i] = old.MemberOf(members[i].Life); before[i] >= 0 {
			peers[i] = pl.peers[before[i]]
			if old.Epoch != pl.configuration.Epoch { // what it said and gave before says nothing of now
				peers[i].report, peers[i].transferred = nil, shard.Set{}
			}
		}
	}
	pl.peers = peers
	pl.detector = view.NewDetector(len(members), pl.config.SuspectAfter, pl.mono).Following(pl.detector, before)
}

// send hands a message for a member to the shell, which holds it until the log is durable up to after.
func (pl *placement) send(member int, after Position, body wire.Body) {
	pl.sendIn(new(wire.Message), member, after, body)
}

// broadcast sends a body to all other members at once. The messages are one allocation.
func (pl *placement) broadcast(body wire.Body) {
	messages := make([]wire.Message, len(pl.others))
	for i, member := range pl.others {
		pl.sendIn(&messages[i], member, 0, body)
	}
}

func (pl *placement) sendIn(m *wire.Message, member int, after Position, body wire.Body) {
	to := &pl.configuration.Members[member]
	*m = wire.Message{Cluster: pl.configuration.Cluster, Epoch: pl.configuration.Epoch, From: pl.identity.Life, To: to.Life, Body: body}
	pl.out.Sends = append(pl.out.Sends, Send{To: to.Address, After: max(after, pl.adoptedAt), Message: m})
}

// up lists the members that are up, sorted by address.
func (pl *placement) up() (addresses []string) {
	for i := range pl.configuration.Members {
		if pl.detector.Up(i) {
			addresses = append(addresses, pl.addressOf(i))
		}
	}
	return addresses
}

// down lists the lives of the members that are not up, ascending. One that came since then is none of them.
func (pl *placement) down() (lives []view.LifeID) {
	for i := range pl.configuration.Members {
		if life := pl.incarnationOf(i); life != 0 && !pl.detector.Up(i) {
			lives = append(lives, life)
		}
	}
	slices.Sort(lives)
	return lives
}

// isUpAt tells whether a member has an address that is up.
func (pl *placement) isUpAt(address string) bool {
	i := pl.configuration.MemberAt(address)
	return i >= 0 && pl.detector.Up(i)
}

func (pl *placement) silence(member int) time.Duration {
	if member == pl.self {
		return 0
	}
	return max(0, pl.mono-pl.detector.LastHeard(member))
}

func (pl *placement) isFull(member int) bool {
	if member == pl.self {
		return pl.readOnly
	}
	return pl.peers[member].full
}

// isRetired tells whether a replica id has retired: every replica of one of its slots has all that it wrote there.
func (pl *placement) isRetired(replica causal.ReplicaID) bool {
	return pl.configuration.Assignment(replica) == nil
}

// ownsReplica tells whether a replica id is one of a member.
func (pl *placement) ownsReplica(member int, replica causal.ReplicaID) bool {
	a := pl.configuration.Assignment(replica)
	return a != nil && a.Life == pl.incarnationOf(member)
}

// siblingAt is the source that a member is for a slot, nil if it is none now.
func (pl *placement) siblingAt(member int, slot shard.Slot) *sibling {
	for i := range pl.sources {
		if s := &pl.sources[i]; s.member == member && pl.detector.Up(member) && s.slots.Has(slot) {
			return s
		}
	}
	return nil
}

// replicasOf are the members that are to hold the key of a call, by their indices: its owners and learners.
func (pl *placement) replicasOf(c *call) []int {
	return pl.configuration.Shard(pl.configuration.Layout.Owner(c.slot)).Members
}

// missingIn is view.Configuration.Missing for all of some slots of which the same is held. open says whether a write of a dead
// replica id is missing of which it is not known yet whether it counts.
func (pl *placement) missingIn(slots *shard.Set, have, need causal.Vector, open bool) (missing causal.Dot, ok bool) {
	for _, dot := range need {
		a := pl.configuration.Assignment(dot.Replica)
		if a == nil || have.Covers(dot) {
			continue
		}
		if !a.Fixed && (open || !a.Dead) && a.Slots.Intersects(slots) {
			return dot, true
		}
		for i := range a.Finals {
			counts := causal.Dot{Replica: dot.Replica, Seq: min(dot.Seq, a.Finals[i].Seq)}
			if a.Finals[i].Slots.Intersects(slots) && !have.Covers(counts) {
				return counts, true
			}
		}
	}
	return causal.Dot{}, false
}

// checkPlacement compares what this node knows of its place with what the configuration says.
func (m *Machine) checkPlacement() error {
	has := m.store.Have().Slots()
	again := placement{env: &m.env, configuration: m.configuration, self: m.configuration.MemberOf(m.identity.Life)}
	again.others, again.recipients, again.sources = make([]int, 0, len(m.others)), make([]sibling, 0, len(m.recipients)), make([]sibling, 0, len(m.sources))
	again.adoptAssignments()
	again.adoptSiblings(has)
	var held, growing shard.Set
	for _, a := range again.own {
		held = held.Union(&a.Slots)
		if a.Stage != view.Closed {
			growing = growing.Union(&a.Slots)
		}
	}
	switch {
	case !bytes.Equal(m.encoded, view.AppendConfiguration(make([]byte, 0, len(m.encoded)), m.configuration)):
		return errors.New("the configuration is handed to others as another one than is in force")
	case m.self != again.self || !slices.Equal(m.others, again.others) || len(m.peers) != len(m.configuration.Members):
		return fmt.Errorf("this node takes itself for member %d of %d, and is member %d of %d", m.self, len(m.peers), again.self, len(m.configuration.Members))
	case !slices.Equal(m.own, again.own) || m.serving != again.serving || m.home != again.home || m.replica != again.replica:
		return fmt.Errorf("this node takes itself for replica id %d, and is %d, or is wrong about its shard", m.replica, again.replica)
	case has != held:
		return fmt.Errorf("this node holds %d slots, and is in charge of %d, or of others", has.Len(), held.Len())
	case m.active != growing:
		return fmt.Errorf("this node takes writes for %d slots, and is to keep %d, or others", m.active.Len(), growing.Len())
	case !has.Contains(&m.complete):
		return errors.New("this node says that it is complete in slots that it does not hold")
	case !slices.Equal(m.recipients, again.recipients):
		return fmt.Errorf("this node sends its writes to %v, and is to send them to %v", m.recipients, again.recipients)
	case !slices.Equal(m.sources, again.sources):
		return fmt.Errorf("this node takes copies from %v, and can have them from %v", m.sources, again.sources)
	}
	return nil
}
