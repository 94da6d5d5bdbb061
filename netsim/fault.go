package netsim

import (
	"errors"
	"fmt"
	"strconv"
)

// FaultKind is the kind of a fault. The zero value is not a valid kind.
//
// To add a kind, append a constant, update lastKind, add an entry to fault_kind.go, and implement its effect: on
// messages in network.go, on event handling in event.go, on processes in fault_lifecycle.go, on clocks in clock.go, on
// disks in disk.go, or on the conditions reported to a node in outbox.go. The entry determines the text form. Swarm
// generates the kind by default unless the entry sets optIn.
type FaultKind uint8

// The fault kinds, each with an example of its schedule syntax. A link fault applies to the links from one set of
// nodes to another, to all links of a set, or to all links.
const (
	// Partition drops messages between groups: "partition n1,n2 | n3..n6". Nodes in no group can reach all nodes.
	Partition FaultKind = iota + 1
	// Block drops messages in one direction: "block n1 -> n2,n3".
	Block
	// Bridge lets two groups see each other through one node only:
	// "bridge n1,n2 | n4,n5 via n3".
	Bridge
	// Isolate cuts each named node off from all others, or from some:
	// "isolate n3", "isolate n3 from n1,n2".
	Isolate
	// Loss drops messages with a probability: "loss 1/5 n1 -> n2".
	Loss
	// Duplicate delivers messages again, later: "duplicate 1/4 n1,n2".
	Duplicate
	// Reorder delays each message by a random time: "reorder 50ms all". Later messages may overtake a delayed one, even
	// after the fault has ended.
	Reorder
	// Delay delays each message by a fixed time: "delay 100ms n1 -> n2".
	Delay
	// Clog holds messages and delivers them in order, in one burst, when it ends: "clog n1 -> n2".
	Clog
	// Pause stops nodes from handling events, like a long garbage collection. Incoming messages wait: "pause n2".
	Pause
	// Slow delays each event that a node handles, at most until the fault ends: "slow 5ms n2".
	Slow
	// Crash kills processes and restarts them when the fault ends: "crash n1". Unsynced records, outgoing messages that
	// wait for a sync, and messages that arrive in the meantime are lost.
	Crash
	// Wipe is a crash that also erases the disk: "wipe n1". It can destroy the only copy of some data, so random
	// schedules include it only if it is listed in Swarm.Kinds.
	Wipe
	// Skew offsets a node's wall clock until the fault ends: "skew -250ms n1".
	Skew
	// Jump offsets a node's wall clock and then gradually corrects it, at a constant rate over the duration of the
	// fault, as a time daemon would: "jump +2s n1".
	Jump
	// Freeze stops a node's wall clock: "freeze n1".
	Freeze
	// SlowSync delays each sync of a disk, at most until the fault ends: "slow-sync 30ms n1". If the delay is as long
	// as the fault, the disk hangs until then.
	SlowSync
	// Kill is a permanent crash: "kill n3". The process does not restart, even after all other faults have ended.
	// Random schedules include it only on request; see Swarm.Kills.
	Kill
	// Tear is a crash with a torn write: "tear n1". Of the records that were being synced, a random prefix survives,
	// which may be none or all of them.
	Tear
	// FailDisk makes the next sync of a disk fail: "fail-disk n1". The process crashes as in a Tear, and restarts
	// when the fault ends.
	FailDisk
	// FillDisk simulates a nearly full disk by making Outbox.DiskFull report true: "fill-disk n1".
	FillDisk
	// FalseSync makes syncs report success without persisting anything: "false-sync n1". A crash loses those records
	// unless a real sync has followed. No store can guarantee durability under it, so random schedules include it only
	// if it is listed in Swarm.Kinds.
	FalseSync
	// ShortMemory simulates low memory by making Outbox.MemoryShort report true: "short-memory n1". Many state machines
	// ignore memory pressure, so random schedules include memory faults only if they are listed in Swarm.Kinds.
	ShortMemory
	// FillMemory simulates exhausted memory by making both Outbox.MemoryFull and Outbox.MemoryShort report true:
	// "fill-memory n1".
	FillMemory
	// Stop asks processes to shut down gracefully (see Stopper): "stop n1". When the fault ends, any that are still
	// running are killed as in a Crash, and all restart. A state machine may handle an announced shutdown differently
	// from a crash, or may not have time for it, so random schedules include Stop only if it is listed in Swarm.Kinds.
	Stop
	// Replace shuts a node down gracefully, like Stop, and restarts it with an empty disk: "replace n1".
	Replace
	// FailSync makes file syncs fail with a probability: "fail-sync 1/2 n1". The affected data is never written, and
	// the next sync succeeds. This and the following file faults apply to nodes that have files and call
	// Outbox.DiskFails; see package netsim/program. Random schedules include them only if they are listed in
	// Swarm.Kinds.
	FailSync
	// FailFiles makes opening, reading and writing files fail with a probability: "fail-files 1/10 n1". A failed
	// write may still reach the file in part.
	FailFiles
	// FlipBit flips a bit in each written page with a probability: "flip-bit 1/10 n1". The damage is visible after a
	// restart.
	FlipBit
	// LoseWrite drops a written and synced page with a probability: "lose-write 1/10 n1". The old contents are
	// visible after a restart.
	LoseWrite
	// MisplaceWrite writes a page to the wrong location with a probability: "misplace-write 1/10 n1". After a
	// restart, both locations have the wrong contents.
	MisplaceWrite
	// Interrupt delays one goroutine of a program while the others continue. "interrupt 12 n1" suspends the goroutine
	// that reaches the 12th preemption point from now, for the duration of the fault. See Outbox.PassPreemptionPoints.
	// Random schedules include it only if it is listed in Swarm.Kinds.
	Interrupt
	// Echo delivers a copy of a message again, with a probability and after a delay of up to the given time:
	// "echo 1/20 8s all". By then the sender or receiver may have restarted, or their shared state may have changed.
	// Random schedules include it only if it is listed in Swarm.Kinds.
	Echo
	// Break breaks a connection to a server during a request or its response, with a probability: "break 1/5 db1". It
	// applies to nodes that call Outbox.BreaksConnection. Random schedules include it only if it is listed in
	// Swarm.Kinds.
	Break
	// Lag delays single messages, with a probability and by up to the given time, while the others pass:
	// "lag 1/4 600ms all". The delays have a long tail: most are far shorter. Swarm includes it only if it is listed in Swarm.Kinds.
	Lag
	// Unmount crashes processes and restarts them at once on empty disks, as if their volumes were not mounted:
	// "unmount n1". When the fault ends, they crash again, and restart on their own disks. Swarm includes it only if it is
	// listed in Swarm.Kinds.
	Unmount
	lastKind = Unmount
)

// Fault describes one injected fault. Only the fields that its kind uses are set. ParseSchedule lists all forms.
type Fault struct {
	Kind FaultKind
	// When, if set, starts the fault when a node hits a coverage probe instead of at a fixed time. At must then be
	// zero, and the node sets may refer to that node with the placeholders Met and ButMet.
	When Trigger
	// At is the start time and For the duration. For must be positive, except that it is zero for Kill. The fault
	// ends at Config.ChaosEnd at the latest.
	At, For Time
	// Groups are the sides of a Partition (two or more) or a Bridge (two).
	Groups []NodeSet
	// Via is the only node that can reach both groups of a Bridge fault. The value MetNode stands for the node that
	// triggered the fault.
	Via NodeID
	// Nodes are the targets of a node fault. A link fault applies to the links from Nodes to Peers; if Peers is
	// empty, to the links to and from Nodes; and if both are empty, to all links. Isolate cuts both directions
	// between Nodes and Peers.
	Nodes, Peers NodeSet
	// Chance is the probability that a Loss, Duplicate, Echo or Lag fault affects a message.
	Chance Ratio
	// Points is the number of the preemption point at which an Interrupt fault suspends a goroutine, counted from 1
	// since the fault began.
	Points uint32
	// Amount is the maximum delay for Reorder, Echo and Lag, the delay for Delay, Slow and SlowSync, and the offset
	// for Skew and Jump.
	Amount Time
	// Class, if not empty, restricts a link fault to one class of messages (see Config.Class), as in
	// "delay 100ms n1 -> n2 only vote".
	Class string
}

// affectsLink reports whether a link fault or partition applies to the link between two nodes, in that direction.
func (f *Fault) affectsLink(from, to NodeID) bool {
	switch {
	case f.Kind.info().target == onGroups:
		a, b := f.groupIndexOf(from), f.groupIndexOf(to)
		return a >= 0 && b >= 0 && a != b
	case f.Peers != 0:
		return f.Nodes.Has(from) && f.Peers.Has(to) ||
			f.Kind == Isolate && f.Peers.Has(from) && f.Nodes.Has(to)
	case f.Nodes != 0:
		return f.Nodes.Has(from) || f.Nodes.Has(to)
	}
	return true
}

// groupIndexOf returns the index of the group that contains id, or -1.
func (f *Fault) groupIndexOf(id NodeID) int {
	for i, group := range f.Groups {
		if group.Has(id) {
			return i
		}
	}
	return -1
}

// validate returns an error if the fault is malformed, or names a node outside a world of numNodes nodes.
func (f *Fault) validate(numNodes int) error {
	world := FirstNodes(numNodes)
	switch {
	case f.Kind == 0 || f.Kind > lastKind:
		return fmt.Errorf("fault kind %d is unknown", f.Kind)
	case f.At < 0 || f.For < 0 || f.For == 0 && f.Kind != Kill:
		return errors.New("a fault needs a non-negative start time and a positive duration")
	case f.For != 0 && f.Kind == Kill:
		return errors.New("a kill fault is permanent, so it must not have a duration")
	case (f.Nodes|f.Peers)&^placeholderBits&^world != 0:
		return fmt.Errorf("the fault names a node that does not exist; there are %d nodes", numNodes)
	case !f.Nodes.isValidIn(world, f.hasTrigger()) || !f.Peers.isValidIn(world, f.hasTrigger()):
		return errMisplacedPlaceholder
	case f.hasTrigger() && f.At != 0:
		return errors.New("a fault cannot have both a trigger and a start time")
	case f.Kind.info().chance && (f.Chance.Num == 0 || !f.Chance.valid()):
		return fmt.Errorf("the %v fault needs a probability above 0 and at most 1, got %v", f.Kind, f.Chance)
	case !f.Kind.info().chance && f.Chance != Ratio{}:
		return fmt.Errorf("the %v fault does not take a probability, got %v", f.Kind, f.Chance)
	case (f.Kind == Interrupt) != (f.Points > 0):
		return errors.New("an interrupt fault needs a positive number of preemption points (Fault.Points), and other faults must have none")
	case f.Kind.hasDelayOrOffset() && (f.Amount == 0 || f.Amount < 0 && !f.Kind.info().signed):
		return fmt.Errorf("the %v fault needs a positive delay or a nonzero clock offset, such as 50ms, got %v", f.Kind, f.Amount)
	case !f.Kind.hasDelayOrOffset() && f.Amount != 0:
		return fmt.Errorf("the %v fault does not take a delay or clock offset (Fault.Amount), got %v", f.Kind, f.Amount)
	case f.Class != "" && f.Kind.info().target != onLinks:
		return fmt.Errorf("the %v fault cannot be restricted to a class of messages; only faults of links can, such as block and isolate", f.Kind)
	case f.Class != "" && !isValidProbeName(PointSent+f.Class):
		return fmt.Errorf("invalid class of messages %q: use letters, digits, '-', '_', ':' and '.'", f.Class)
	}
	if f.hasTrigger() {
		if err := f.When.validate(world); err != nil {
			return err
		}
	}
	return f.validateTarget(world)
}

var errMisplacedPlaceholder = errors.New(`"met" (the node that triggered the fault) is valid only in a triggered fault and at most once per node set; "but met" must follow other nodes`)

func (f *Fault) validateTarget(world NodeSet) error {
	if f.Kind.info().target == onGroups {
		return f.validatePartitionGroups(world)
	}
	needsNodes := f.Kind.info().target == onNodes || f.Kind == Block || f.Kind == Isolate
	switch {
	case len(f.Groups) != 0 || f.Via != 0:
		return fmt.Errorf("the %v fault does not take groups of nodes (Fault.Groups and Fault.Via)", f.Kind)
	case f.Nodes == 0 && (needsNodes || f.Peers != 0):
		return fmt.Errorf("the %v fault needs at least one target node", f.Kind)
	case f.Peers == 0 && f.Kind == Block:
		return fmt.Errorf("the %v fault needs a direction, such as n1 -> n2", f.Kind)
	case f.Peers != 0 && f.Kind.info().target == onNodes:
		return fmt.Errorf("the %v fault applies to nodes, not links, so Fault.Peers must be empty", f.Kind)
	}
	return nil
}

func (f *Fault) validatePartitionGroups(world NodeSet) error {
	if f.Nodes|f.Peers != 0 {
		return fmt.Errorf("the %v fault takes its nodes from Fault.Groups, so Fault.Nodes and Fault.Peers must be empty", f.Kind)
	}
	if len(f.Groups) < 2 || f.Kind == Bridge && len(f.Groups) != 2 {
		return fmt.Errorf("the %v fault needs groups of nodes, such as n1 | n2,n3 (two for a bridge, two or more for a partition), got %d", f.Kind, len(f.Groups))
	}
	var named NodeSet
	for _, group := range f.Groups {
		if group == 0 || group&^placeholderBits&^world != 0 || group&named != 0 {
			return fmt.Errorf("the groups of the %v fault must be non-empty, disjoint sets of existing nodes", f.Kind)
		}
		if !group.isValidIn(world, f.hasTrigger()) {
			return errMisplacedPlaceholder
		}
		named |= group &^ ButMet
	}
	if f.Kind == Partition && f.Via != 0 {
		return errors.New("a partition fault must not set Fault.Via; only a bridge fault has a node that connects its groups")
	}
	if f.Kind == Bridge && f.Via == MetNode && f.hasTrigger() {
		if named&Met != 0 {
			return errBridgeVia
		}
		return nil
	}
	if f.Kind == Bridge && (f.Via < 0 || !world.Has(f.Via) || named.Has(f.Via)) {
		return errBridgeVia
	}
	return nil
}

var errBridgeVia = errors.New(`the node that connects the groups of a bridge fault ("via") must exist and must not be in either group`)

// format writes the fault in the form that ParseSchedule reads.
func (f *Fault) format(names []string) string {
	effect := f.formatEffect(names)
	if f.Class != "" {
		effect += " only " + f.Class
	}
	switch {
	case f.Kind == Kill && f.hasTrigger():
		return f.When.format(names) + " " + effect
	case f.Kind == Kill:
		return "at " + f.At.String() + " " + effect
	case f.hasTrigger():
		return f.When.format(names) + " " + effect + " for " + f.For.String()
	}
	return "at " + f.At.String() + " for " + f.For.String() + " " + effect
}

// formatEffect formats the fault without its start time and duration.
func (f *Fault) formatEffect(names []string) string {
	text := f.Kind.String()
	if f.Kind.info().chance {
		text += " " + f.Chance.String()
	}
	if f.Kind == Interrupt {
		text += " " + strconv.FormatUint(uint64(f.Points), 10)
	}
	if f.Kind.hasDelayOrOffset() {
		text += " "
		if f.Kind.info().signed && f.Amount > 0 {
			text += "+"
		}
		text += f.Amount.String()
	}
	if f.Kind.info().target == onGroups {
		separator := " "
		for _, group := range f.Groups {
			text += separator + group.format(names)
			separator = " | "
		}
		switch {
		case f.Kind != Bridge:
		case f.Via == MetNode:
			text += " via met"
		default:
			text += " via " + names[f.Via]
		}
		return text
	}
	if f.Nodes == 0 {
		return text + " all"
	}
	text += " " + f.Nodes.format(names)
	if f.Peers == 0 {
		return text
	}
	if f.Kind == Isolate {
		return text + " from " + f.Peers.format(names)
	}
	return text + " -> " + f.Peers.format(names)
}
