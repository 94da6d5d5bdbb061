package core

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
)

// place is the configuration in force, and what follows from it for this node. Only adopt and leave change it.
type place struct {
	configuration *view.Configuration // nil until this node belongs to a store
	encoded       []byte
	adoptedAt     Position           // log position of the configuration
	self          int                // index in configuration.Members
	own           []*view.Assignment // of this life
	serving       *view.Assignment   // the one it answers and writes under; nil: none
	home          *view.Shard        // that it serves; nil: none
	replica       causal.ReplicaID   // of serving; zero: none
	growing       shard.Set          // slots that this node keeps: held by an assignment that has not closed
	audience      []sibling          // who gets this node's writes
	sources       []sibling          // who else holds some of the slots held here
	others        []int              // members that have a life, without this node
	peers         []peer             // by member
	detector      *view.Detector
}

func (m *Machine) addressOf(member int) string { return m.configuration.Members[member].Address }

func (m *Machine) lifeOf(member int) view.LifeID { return m.configuration.Members[member].Life }

// serves tells whether this node is an owner of a slot.
func (m *Machine) serves(slot shard.Slot) bool { return m.serving != nil && m.serving.Slots.Has(slot) }

// takes tells whether another member is up, and does not stop.
func (m *Machine) takes(member int) bool {
	return member != m.self && m.detector.Up(member) && !m.peers[member].stopping
}

func (m *Machine) takesWrites(member int) bool { return m.takes(member) && !m.peers[member].full }

// checkPlace compares what this node knows of its place with what the configuration says.
func (m *Machine) checkPlace() error {
	again := Machine{founder: m.founder, contents: contents{store: m.store}}
	again.configuration, again.self = m.configuration, m.configuration.MemberOf(m.founder.Life)
	again.adoptAssignments()
	again.adoptSiblings()
	var held, growing shard.Set
	for _, a := range again.own {
		held = held.Union(&a.Slots)
		if a.Stage != view.Closed {
			growing = growing.Union(&a.Slots)
		}
	}
	has := m.store.Have().Slots()
	switch {
	case !bytes.Equal(m.encoded, view.AppendConfiguration(make([]byte, 0, len(m.encoded)), m.configuration)):
		return errors.New("the configuration is handed to others as another one than is in force")
	case m.self != again.self || !slices.Equal(m.others, again.others) || len(m.peers) != len(m.configuration.Members):
		return fmt.Errorf("this node takes itself for member %d of %d, and is member %d of %d", m.self, len(m.peers), again.self, len(m.configuration.Members))
	case !slices.Equal(m.own, again.own) || m.serving != again.serving || m.home != again.home || m.replica != again.replica:
		return fmt.Errorf("this node takes itself for replica id %d, and is %d, or is wrong about its shard", m.replica, again.replica)
	case has != held:
		return fmt.Errorf("this node holds %d slots, and is in charge of %d, or of others", has.Len(), held.Len())
	case m.growing != growing:
		return fmt.Errorf("this node takes writes for %d slots, and is to keep %d, or others", m.growing.Len(), growing.Len())
	case !has.Contains(&m.based):
		return errors.New("this node says that it is complete in slots that it does not hold")
	case !slices.Equal(m.audience, again.audience):
		return fmt.Errorf("this node sends its writes to %v, and is to send them to %v", m.audience, again.audience)
	case !slices.Equal(m.sources, again.sources):
		return fmt.Errorf("this node takes copies from %v, and can have them from %v", m.sources, again.sources)
	}
	return nil
}
